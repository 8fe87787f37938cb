"""What was intact in a repository on this host. It is inspected again only after a change.

Each backup costs three calls of pgBackRest, and an incremental one can build on hundreds.
"""

import hashlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from ..common import files
from .repository import Repository

SPOOL = "/var/spool/pgbackrest"


class Memory:
    """The fingerprints of intact files and folders. If its file is lost, that only costs time."""

    def __init__(self, repository: Repository) -> None:
        self.directory = repository.directory
        self.file = Path(SPOOL, f"pgha-intact-{repository.number}")
        self.earlier, self.intact = set[str](), set[str]()
        with suppress(OSError, ValueError):
            self.earlier.update(self.file.read_text().split())

    def require(self, path: str, inspect: Callable[[], None]) -> None:
        """Call `inspect`, which raises on damage, unless the path is as it was when that passed."""
        fingerprint = self._fingerprint(path)
        if fingerprint not in self.earlier:
            inspect()
        if fingerprint:
            self.intact.add(fingerprint)

    def save(self) -> None:
        if self.intact != self.earlier:
            with suppress(OSError):
                files.replace(self.file, "\n".join(self.intact))

    def _fingerprint(self, path: str) -> str | None:
        """Each write, and each change of an owner, a mode or a folder's entries, sets a ctime."""
        if not self.directory:
            return None
        top = Path(self.directory, path)
        try:
            stats = {each: each.stat() for each in (top, *top.rglob("*"))}
        except OSError:
            return None
        state = sorted((str(each), s.st_size, s.st_ctime_ns) for each, s in stats.items())
        return hashlib.sha256(repr(state).encode()).hexdigest()
