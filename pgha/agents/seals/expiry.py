"""Decide what becomes of the seal of a file that has left the repository.

pgBackRest expires what is older than a full backup from before the retention period. The seals of
such files are released at once, so they take no space of their own. The catalog is not used for
this, since postgres can write it. Only the times at which root has sealed files count. So a forged
backup releases nothing until it has been there for the whole retention period.
"""

import re
import shutil
from enum import Enum, auto
from functools import cached_property
from pathlib import Path

from . import store
from .store import PRESENT, REPLACED, VANISHED, VIEWS, Repository

MANIFEST = "backup.manifest"
SEGMENT = re.compile(r"[0-9A-F]{24}-")
# pgBackRest dates a backup before it writes the manifest, and may get WAL before the first file.
MARGIN_SECONDS = 3600
VIEW_SECONDS = 3 * 86400  # a view keeps expired files on the disk


class Fate(Enum):
    RELEASED = auto()
    DUE_SOON = auto()
    REPLACED = auto()
    VANISHED = auto()


class Expiry:
    """The rules at one moment."""

    def __init__(self, repository: Repository, now: float) -> None:
        self._oldest = now - repository.retention_seconds
        self._fulls = full_backups(PRESENT)
        self._last_segments: dict[Path, str] = {}

    def fate(self, seal: Path) -> Fate:
        finished = seal.stat().st_mtime
        kind, _, folder, *below = _in_repository(seal)
        if kind == "backup" and below:
            return self._of_backup(folder, finished)
        if kind == "archive" and len(below) == 2 and SEGMENT.match(seal.name):
            return self._of_segment(seal, finished)
        # However old, archive.info and the histories of timelines are needed by the newest backup.
        return Fate.REPLACED

    def _of_backup(self, label: str, finished: float) -> Fate:
        ends = [end for full, end in self._fulls.items() if full.name != label and end > finished]
        if not ends or min(ends) > self._oldest + MARGIN_SECONDS:
            return Fate.VANISHED
        return Fate.RELEASED if min(ends) <= self._oldest else Fate.DUE_SOON

    def _of_segment(self, seal: Path, finished: float) -> Fate:
        for end, begin in self._expiring:
            if finished < begin - MARGIN_SECONDS:
                return Fate.RELEASED if end <= self._oldest else Fate.DUE_SOON
        # pgBackRest expires by name. This includes WAL from just before the backup, and WAL that
        # was archived late. It is kept, since its name could be forged, but raises no alarm.
        is_expected = seal.name <= self._last_segment(seal.parents[1])
        return Fate.REPLACED if is_expected else Fate.VANISHED

    @cached_property
    def _expiring(self) -> list[tuple[float, float]]:
        """Return the end and the beginning of each full backup that lets older files expire."""
        latest = self._oldest + MARGIN_SECONDS
        return sorted((end, _beginning(full)) for full, end in self._fulls.items() if end <= latest)

    def _last_segment(self, archive: Path) -> str:
        """Return the last segment that was archived before the end of such a backup."""
        if archive not in self._last_segments:
            end = max((end for end, _ in self._expiring), default=0)
            earlier = (path for path in archive.glob("*/*") if path.stat().st_mtime <= end)
            self._last_segments[archive] = max((path.name for path in earlier), default="")
        return self._last_segments[archive]


def full_backups(folder: Path) -> dict[Path, float]:
    """Return when each full backup in PRESENT or in a batch has ended."""
    patterns = (f"{tree}backup/*/*F/{MANIFEST}" for tree in ("", "passphrase-*/"))
    return {path.parent: path.stat().st_mtime for each in patterns for path in folder.glob(each)}


def oldest_backup() -> float | None:
    """Return the end of the oldest full backup that is sealed."""
    folders = (PRESENT, *store.batches(VANISHED))
    return min((end for folder in folders for end in full_backups(folder).values()), default=None)


def remove_expired(repository: Repository, now: float) -> None:
    """Remove what has been kept for long enough. The free space on the disk does not matter."""
    oldest = now - repository.retention_seconds
    for batch in store.batches(VANISHED):
        if store.time_of(batch) < oldest:
            shutil.rmtree(batch)
    # To read a backup as of some time, a view needs the backup.info of that time.
    oldest = min(oldest, oldest_backup() or oldest)
    for batch in store.batches(REPLACED):
        if store.time_of(batch) < oldest:
            shutil.rmtree(batch)
    for view in VIEWS.glob("*"):
        if view.stat().st_mtime < now - VIEW_SECONDS:
            shutil.rmtree(view)


def _beginning(full: Path) -> float:
    """Return the time of a backup's first file, even if that has vanished."""
    copies = (batch / full.relative_to(PRESENT) for batch in store.batches(VANISHED))
    paths = (folder / path for folder in (full, *copies) for path in store.files(folder))
    return min((path.stat().st_mtime for path in paths), default=0)


def _in_repository(seal: Path) -> tuple[str, ...]:
    """Return the parts of a seal's path, beginning with `archive` or `backup`."""
    parts = seal.relative_to(PRESENT).parts
    return parts[1:] if parts[0].startswith("passphrase-") else parts
