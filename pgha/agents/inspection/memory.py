"""What was intact in a repository. It is inspected again only after a change.

A manifest lists each file of the database, and an incremental backup can build on hundreds.
"""

import hashlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from ..common import files
from .repository import Repository

SPOOL = "/var/spool/pgbackrest"


def report_path(number: int | str) -> Path:
    """Return the file with the time of the last inspection of a repository, and its output."""
    return Path(SPOOL, f"pgha-inspected-{number}")


class Memory:
    """The fingerprints of intact files and folders. If its file is lost, that only costs time."""

    def __init__(self, repository: Repository) -> None:
        self.repository = repository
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
        state = self._state(path)
        return hashlib.sha256(repr([path, *state]).encode()).hexdigest() if state else None

    def _state(self, path: str) -> Sequence[object]:
        """Each write, and each change of an owner, a mode or a folder's entries, sets a ctime.

        On another host, only the names, sizes and times of a folder's files are known.
        """
        if not self.repository.directory:
            return sorted(self.repository.listing(path, "--recurse").items())
        top = Path(self.repository.directory, path)
        try:
            stats = {each: each.stat() for each in (top, *top.rglob("*"))}
        except OSError:
            return []
        return sorted((str(each), s.st_size, s.st_ctime_ns) for each, s in stats.items())
