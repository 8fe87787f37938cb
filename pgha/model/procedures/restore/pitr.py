"""Point-in-time recovery: the backup and timeline that each target needs.

A target is refused if the repository shows that it cannot be reached. Only the recovery itself can
show whether a transaction or a restore point is in the archived WAL.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from itertools import pairwise, takewhile

from pgha.agents.common import wal
from pgha.agents.common.wal import LSN, SEGMENT_BYTES, format_lsn, parse_lsn
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import Target
from pgha.model.tasks import option

RESTORE_BY_HAND = (
    "Stop Patroni on all members and restore by hand, see https://pgbackrest.org/user-guide.html."
)


@dataclass(frozen=True)
class Backup:
    """A backup in the repository.

    + stop_time: in seconds since the epoch
    + size: of the whole database, in bytes
    + start_lsn, stop_lsn: in bytes; recovery has to replay at least the WAL between them
    """

    label: str
    stop_time: int
    size: int
    timeline: int
    start_lsn: int
    stop_lsn: int


@dataclass(frozen=True)
class Archive:
    """The WAL archive: names of segments, and the content of history files by timeline ID.

    + in_use: the timeline of the running primary, if that is known
    + path: in the repository
    + chosen: the timeline that the user wants to follow instead of the cluster's
    """

    segments: frozenset[str]
    histories: Mapping[int, str]
    in_use: int = 0
    path: str = field(default="", compare=False)
    chosen: int = 0

    @property
    def timelines(self) -> set[int]:
        return {int(name[:8], 16) for name in self.segments} | set(self.histories)

    @property
    def newest_timeline(self) -> int:
        return max(self.timelines, default=0)

    @property
    def timeline(self) -> int:
        """The timeline that restores follow."""
        return self.chosen or self.in_use or self.newest_timeline

    @property
    def strays(self) -> list[int]:
        """The newer timelines, such as that of a replica that was promoted by hand."""
        own = self.in_use or self.newest_timeline
        return sorted(timeline for timeline in self.timelines if timeline > own)

    def of_primary(self, timeline: int | None) -> "Archive":
        """Return the archive of a cluster whose primary writes this timeline, if it has one."""
        return replace(self, in_use=timeline) if timeline and timeline in self.timelines else self

    def followed_by(self, later: "Archive") -> "Archive":
        histories = {**later.histories, **self.histories}
        return replace(self, segments=self.segments | later.segments, histories=histories)

    def paths_of(self, timeline: int) -> list[str]:
        """Return the directories with the segments of a timeline, and then its history file."""
        names = sorted({name[:16] for name in self.segments if int(name[:8], 16) == timeline})
        return [f"{self.path}/{name}" for name in (*names, f"{timeline:08X}.history")]


@dataclass(frozen=True)
class RecoveryPath:
    """The backups to try, in this order, and the timeline that recovery follows."""

    backups: tuple[Backup, ...]
    timeline: int


@dataclass(frozen=True)
class HistoryEntry:
    """A timeline of a history and its LSNs in bytes; the last timeline has no `end`."""

    timeline: int
    begin: int
    end: int | None


def timeline_history(archive: Archive, timeline: int) -> tuple[HistoryEntry, ...]:
    """Return a timeline's history, from its first ancestor to itself.

    Only timeline 1 has no history file. An archive that was created after the last timeline switch
    has no WAL of earlier timelines, so the file is not needed there.
    """
    if timeline > 1 and timeline not in archive.histories:
        if min(archive.timelines, default=0) == timeline:
            return (HistoryEntry(timeline, 0, None),)
        raise ClusterError(
            f"the archive lacks the history file of timeline {timeline}",
            f"Archive {timeline:08X}.history from a member's pg_wal,"
            ' see "Restore the cluster to a point in time" in docs/restore.md.',
        )
    history, begin = list[HistoryEntry](), 0
    for line in archive.histories.get(timeline, "").splitlines():
        words = line.split()
        if len(words) < 2:
            continue
        parent, position, *_ = words
        if parent.isdigit() and LSN.fullmatch(position):
            end = parse_lsn(position)
            history.append(HistoryEntry(int(parent), begin, end))
            # A restore to a time before a failover still lists the timelines that it gave up.
            history = [entry for entry in history if entry.begin <= end]
            history[-1] = replace(history[-1], end=end)
            begin = end
    return (*history, HistoryEntry(timeline, begin, None))


def contains(history: Sequence[HistoryEntry], timeline: int, lsn: int) -> bool:
    """Return whether an LSN on a timeline belongs to the history."""
    return any(e.timeline == timeline and (e.end is None or lsn <= e.end) for e in history)


def first_missing_segment(
    archive: Archive, history: Sequence[HistoryEntry], start: int
) -> tuple[str, int]:
    """Return the first WAL segment from the LSN `start` on that the archive lacks, and its LSN."""
    number = start // SEGMENT_BYTES
    while (name := segment_in_history(history, number)) in archive.segments:
        number += 1
    return name, number * SEGMENT_BYTES


def segment_in_history(history: Sequence[HistoryEntry], number: int) -> str:
    """Return the segment that recovery reads: of the newest timeline that has begun by then."""
    entry = max((e for e in history if e.begin // SEGMENT_BYTES <= number), key=lambda e: e.begin)
    return wal.segment_name(entry.timeline, number)


def segments_of(archive: Archive, history: Sequence[HistoryEntry]) -> list[str]:
    """Return the segments of a history that the archive spans, also the missing ones."""
    numbers = [
        number
        for name in archive.segments
        if segment_in_history(history, number := wal.segment_number(name)) == name
    ]
    first, last = min(numbers, default=1), max(numbers, default=0)
    return [segment_in_history(history, number) for number in range(first, last + 1)]


# --- the path to a target ---------------------------------------------------------------------


def find_path(
    target: Target, backups: Sequence[Backup], archive: Archive, now: float
) -> RecoveryPath:
    """Return the path to a target; raises ClusterError if the repository shows that there is none.

    + now: the time on the repository host, in seconds since the epoch
    """
    if not backups:
        raise ClusterError("the repository has no complete backup", "See `pgbackrest info`.")
    if target.kind == "backup":
        return _path_to_backup(target, backups, archive)
    if target.kind == "time" and target.timestamp > now:
        raise ClusterError(
            f"{target.value} is in the future (on the repository host it is {_format_time(now)})",
            "Use latest to replay all archived WAL.",
        )
    timeline = archive.timeline
    history = timeline_history(archive, timeline)
    if target.kind == "before" and not contains(history, target.timeline, target.lsn):
        raise ClusterError(
            f"the transaction {target.value} is not in the history of timeline {timeline}",
            "A restore has given it up, or it is from another cluster. Run `pgha accidents` again,"
            f" or add {option('timeline', target.timeline)}.",
        )
    usable = [backup for backup in backups if contains(history, backup.timeline, backup.stop_lsn)]
    usable.sort(key=lambda backup: backup.stop_time, reverse=True)
    if not usable:
        raise ClusterError(
            f"no backup belongs to the history of timeline {timeline}",
            "Use the label of a backup as the target. It restores the state at the backup's end.",
        )
    # PostgreSQL cannot stop recovery before the end of the backup.
    earlier = tuple(backup for backup in usable if _ends_before(backup, target))
    if not earlier:
        oldest = usable[-1]
        by_time = target.kind == "time"
        end = _format_time(oldest.stop_time) if by_time else format_lsn(oldest.stop_lsn)
        raise ClusterError(
            f"{target.value} is before the end of the oldest backup, {oldest.label}",
            f"Use a target after {end}.",
        )
    if target.kind in ("latest", "lsn", "before"):
        _refuse_wal_gap(target, earlier[0], archive, history)
    if target.kind == "name":
        # The point may be behind a gap. An older backup would lead to an earlier one of that name.
        gaps = (n for n, each in enumerate(earlier, 1) if _ends_early(each, archive, history))
        earlier = earlier[: next(gaps, None)]
    # A transaction or restore point may be older than the newest backup: only its WAL shows that.
    return RecoveryPath(earlier if target.kind in ("xid", "name") else earlier[:1], timeline)


def segments_to(
    target: Target, first: Backup, backups: Sequence[Backup], archive: Archive, now: float
) -> int:
    """Estimate the WAL segments from a backup to a target, assuming a steady rate of WAL."""
    last = max(map(wal.segment_number, archive.segments), default=0) * wal.SEGMENT_BYTES
    later = [(b.stop_time, b.stop_lsn) for b in backups if b.stop_time > first.stop_time]
    time, lsn = min([*later, (now, last)])
    share = ((target.timestamp or time) - first.stop_time) / max(time - first.stop_time, 1)
    return int(max((target.lsn or lsn) - first.start_lsn, 0) * share) // wal.SEGMENT_BYTES + 1


def could_reach(target: Target, backups: Sequence[Backup]) -> bool:
    """Return whether a target can belong to these backups; only times and labels show that."""
    if target.kind == "backup":
        return any(backup.label == target.value for backup in backups)
    return target.kind != "time" or any(_ends_before(backup, target) for backup in backups)


def _ends_before(backup: Backup, target: Target) -> bool:
    if target.kind == "time":
        return backup.stop_time < target.timestamp
    return target.kind not in ("lsn", "before") or backup.stop_lsn <= target.lsn


def _path_to_backup(target: Target, backups: Sequence[Backup], archive: Archive) -> RecoveryPath:
    backup = next((backup for backup in backups if backup.label == target.value), None)
    if backup is None:
        newest = max(backups, key=lambda backup: backup.stop_time).label
        raise ClusterError(
            f"there is no backup {target.value}",
            f"`pgbackrest info` lists all backups. The newest one is {newest}.",
        )
    history = (HistoryEntry(backup.timeline, 0, None),)
    name, gap = first_missing_segment(archive, history, backup.start_lsn)
    if gap < backup.stop_lsn:
        raise ClusterError(
            f"the archive lacks WAL segment {name}, which backup {backup.label} needs",
            "Use another backup.",
        )
    return RecoveryPath((backup,), backup.timeline)


def _refuse_wal_gap(
    target: Target, backup: Backup, archive: Archive, history: Sequence[HistoryEntry]
) -> None:
    """Refuse a target behind a missing WAL segment: recovery would end there without an error."""
    name, gap = first_missing_segment(archive, history, backup.start_lsn)
    if target.kind != "latest" and target.lsn >= gap:
        hint = f"Use an LSN before {format_lsn(gap)}. WAL of the last minute may still arrive."
    elif target.kind == "latest" and _ends_early(backup, archive, history):
        hint = f"To restore only the WAL before the gap, use an LSN before {format_lsn(gap)}."
    else:
        return
    raise ClusterError(f"cannot recover to {target}: the archive lacks WAL segment {name}", hint)


def _ends_early(backup: Backup, archive: Archive, history: Sequence[HistoryEntry]) -> bool:
    """Return whether the last timeline begins, or has WAL, behind a segment that is missing."""
    _, gap = first_missing_segment(archive, history, backup.start_lsn)
    own = (name for name in archive.segments if int(name[:8], 16) == history[-1].timeline)
    last = max(map(wal.segment_number, own), default=history[-1].begin // SEGMENT_BYTES)
    return last > gap // SEGMENT_BYTES


def _format_time(seconds: float) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"


def skip_tablespaces(
    path: RecoveryPath, tablespaces: Mapping[str, Sequence[str]], is_named: bool = False
) -> RecoveryPath:
    """Return the path without backups that contain tablespaces.

    pgBackRest restores a tablespace to its original directory, where it would overwrite live data.

    + tablespaces: by backup label. A backup without an entry could not be read, and is left out
    + is_named: the target is a restore point, so older backups could lead to another one
    """
    select = takewhile if is_named else filter
    backups = tuple(select(lambda backup: tablespaces.get(backup.label) == [], path.backups))
    if not backups:
        label = path.backups[0].label
        raise ClusterError(
            f"backup {label} contains tablespaces, and a restore would overwrite their directories:"
            f" {', '.join(tablespaces[label])}",
            RESTORE_BY_HAND,
        )
    return RecoveryPath(backups, path.timeline)


def backup_arguments(backups: Sequence[Backup]) -> tuple[str, ...]:
    """Return the backups as arguments of pgha-restore, which tries one after the other.

    An older backup is tried only if the target is not in the WAL after the next newer backup. Its
    recovery ends at that backup's last segment, given as `label=<16 digits>`.
    """
    arguments = [backups[0].label]
    for newer, backup in pairwise(backups):
        last = wal.segment_name(0, newer.stop_lsn // SEGMENT_BYTES)
        arguments.append(f"{backup.label}={last[8:]}")
    return tuple(arguments)
