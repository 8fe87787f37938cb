"""Decide what becomes of the seal of a file that has left the repository.

pgBackRest expires what is older than a full backup from before the retention period. The seals of
such files are released at once, so they take no space of their own. The catalog is not used for
this, since postgres can write it. Only the times at which root has sealed files count. So a forged
backup releases nothing until it has been there for the whole retention period.
"""

import os
import re
import shutil
from enum import Enum, auto
from functools import cache
from pathlib import Path

from . import store
from .store import PRESENT, REPLACED, VANISHED, VIEWS, Repository

BEGUN = Path("begun")  # has a file for each full backup, with the time of its first file
MANIFEST = "backup.manifest"
SEGMENT = re.compile(r"[0-9A-F]{24}-")
HISTORY = re.compile(r"[0-9A-F]{8}\.history")
OTHER_WAL = re.compile(r"[0-9A-F]{24}\.([0-9A-F]{8}\.backup$|partial)")
INFO = re.compile(r"(archive|backup)\.info(\.copy)?")
# pgBackRest dates the end of a backup before it writes the manifest, and by another host's clock.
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
        self._begins = {full: min(_beginning(full), end) for full, end in self._fulls.items()}
        self._last_segment = cache(self._find_last_segment)

    def fate(self, seal: Path, has_successor: bool = False) -> Fate:
        finished, tree = seal.stat().st_mtime, _tree(seal)
        kind, _, folder, *below = seal.relative_to(tree).parts
        if kind == "backup" and below:
            return self._after(finished, [full for full in self._fulls if full.name != folder])
        if kind == "archive" and len(below) == 2 and SEGMENT.match(seal.name):
            return self._of_segment(seal, finished)
        is_history = kind == "archive" and len(below) == 1 and HISTORY.fullmatch(seal.name)
        if not (is_history or INFO.fullmatch(seal.name)):
            return Fate.REPLACED if OTHER_WAL.match(seal.name) else Fate.VANISHED
        # However old these are, the newest backup needs them. So they are never released at once.
        if has_successor or (is_history and self._is_expired_history(seal)):
            return Fate.REPLACED
        # They also leave with the backups of a former passphrase.
        own = [end for full, end in self._fulls.items() if _tree(full) == tree]
        others = [full for full in self._fulls if _tree(full) != tree]
        fate = self._after(max(own, default=0), others)
        return Fate.REPLACED if fate is Fate.RELEASED else fate

    def _after(self, finished: float, fulls: list[Path]) -> Fate:
        """Return the fate of a file that any later one of these backups makes needless."""
        ends = [self._fulls[full] for full in fulls if self._fulls[full] > finished]
        if not ends or min(ends) > self._oldest + MARGIN_SECONDS:
            return Fate.VANISHED
        return Fate.RELEASED if min(ends) <= self._oldest else Fate.DUE_SOON

    def _of_segment(self, seal: Path, finished: float) -> Fate:
        later = [full for full, begin in self._begins.items() if finished < begin - MARGIN_SECONDS]
        if (fate := self._after(finished, later)) is not Fate.VANISHED:
            return fate
        # pgBackRest expires by name. This includes WAL from just before the backup, and WAL that
        # was archived late. It is kept, since its name could be forged, but raises no alarm.
        is_expected = seal.name <= self._last_segment(seal.parents[1])
        return Fate.REPLACED if is_expected else Fate.VANISHED

    def _is_expired_history(self, seal: Path) -> bool:
        """Return whether pgBackRest may have expired this history.

        A restore needs none for its backup's own timeline. So that one leaves with the archive of
        an earlier major version, and from pgBackRest 2.61 on as soon as a backup is old enough.
        """
        timeline, last = seal.name[:8], self._last_segment(seal.parent)[:8]
        has_old_backup = any(end <= self._oldest + MARGIN_SECONDS for end in self._fulls.values())
        return timeline < last or (timeline == last and has_old_backup)

    def _find_last_segment(self, archive: Path) -> str:
        """Return the last segment from before the end of a backup that lets WAL expire.

        That is an old backup, or the first one of a new archive, as after a major upgrade.
        """
        folders = (batch / archive.relative_to(PRESENT) for batch in store.batches(REPLACED))
        paths = (path for folder in (archive, *folders) for path in folder.glob("*/*"))
        times = {path.name: path.stat().st_mtime for path in paths if SEGMENT.match(path.name)}
        ends, first = sorted(self._fulls.values()), min(times.values(), default=0)
        old = [end for end in ends if end <= self._oldest + MARGIN_SECONDS]
        last = max([0, *old, *[end for end in ends if end >= first][:1]])
        return max((name for name, time in times.items() if time <= last), default="")


def full_backups(folder: Path) -> dict[Path, float]:
    """Return when each full backup in PRESENT or in a batch has ended."""
    patterns = (f"{tree}backup/*/*F/{MANIFEST}" for tree in ("", "passphrase-*/"))
    return {path.parent: path.stat().st_mtime for each in patterns for path in folder.glob(each)}


def oldest_backup() -> float | None:
    """Return the end of the oldest full backup that is sealed."""
    return min(_sealed_backups().values(), default=None)


def _sealed_backups() -> dict[Path, float]:
    folders = (PRESENT, *store.batches(VANISHED))
    return {full: end for folder in folders for full, end in full_backups(folder).items()}


def remove_expired(repository: Repository, now: float) -> None:
    """Remove what has been kept for long enough. The free space on the disk does not matter."""
    oldest = now - repository.retention_seconds
    for batch in store.batches(VANISHED):
        if store.time_of(batch) < oldest or not any(store.files(batch)):  # or all have returned
            shutil.rmtree(batch)
    # To read a backup as of some time, a view needs the backup.info of that time.
    oldest = min(oldest, oldest_backup() or oldest)
    for batch in store.batches(REPLACED):
        if store.time_of(batch) < oldest:
            shutil.rmtree(batch)
    labels = {full.name for full in _sealed_backups()}
    for mark in BEGUN.glob("*"):
        if mark.name not in labels:
            mark.unlink()
    for view in VIEWS.glob("*"):
        if view.stat().st_mtime < now - VIEW_SECONDS:
            shutil.rmtree(view)


def note_beginning(label: str, at: float) -> None:
    """Record the time of a full backup's file, if it is the earliest one."""
    mark = BEGUN / label
    if not mark.exists() or at < mark.stat().st_mtime:
        BEGUN.mkdir(0o700, exist_ok=True)
        mark.touch()
        os.utime(mark, (at, at))


def _beginning(full: Path) -> float:
    return mark.stat().st_mtime if (mark := BEGUN / full.name).exists() else 0


def _tree(path: Path) -> Path:
    """Return the folder with `archive` and `backup` that a path in PRESENT belongs to."""
    top = path.relative_to(PRESENT).parts[0]
    return PRESENT / top if top.startswith("passphrase-") else PRESENT
