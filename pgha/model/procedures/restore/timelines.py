"""Which timeline a restore follows: the user's, the primary's, or else the newest one."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from pgha.agents.common import wal
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.pitr import Archive, Backup, timeline_history
from pgha.model.tasks import option
from pgha.model.text import VERBATIM, listed


def choose(archive: Archive, timeline: int) -> Archive:
    """Return the archive with the user's timeline; raises ClusterError if it has no such one."""
    if timeline not in archive.timelines:
        raise ClusterError(
            f"the archive has no timeline {timeline}",
            _with_list("Choose one of these:", archive, archive.timelines),
        )
    return replace(archive, chosen=timeline)


def require_certain(archive: Archive, backups: Sequence[Backup]) -> None:
    """Refuse (ClusterError) to follow the newest timeline if an older one may be the cluster's.

    An older timeline reaches further after a replica was promoted by hand, and then has the last
    commits. But it also does after a failover, if the old primary has archived WAL that no replica
    had. Only the times of the files differ, and a copy of the repository has new ones.
    """
    if archive.in_use or not archive.segments:
        return
    # Backups are taken of the primary's timeline, so the cluster has left those before it.
    oldest = max((backup.timeline for backup in backups), default=0)
    newest = archive.newest_timeline
    older = [t for t in archive.timelines if oldest <= t < newest]
    if rivals := [t for t in older if _end(archive, t) > _end(archive, newest)]:
        both = sorted([*rivals, newest])
        hint = (
            f"Compare their data with `pgha psql --at latest --timeline {both[0]}` and so on."
            f" Then add {option('timeline', 'NUMBER')}."
        )
        raise ClusterError(
            f"cannot tell which of the timelines {listed([*map(str, both)])} the cluster has used"
            " last",
            _with_list(hint, archive, both),
        )


def _end(archive: Archive, timeline: int) -> int:
    """Return the number of a timeline's last segment, or of the one in which it has begun."""
    own = (wal.segment_number(name) for name in archive.segments if int(name[:8], 16) == timeline)
    return max(own, default=_begin(archive, timeline) // wal.SEGMENT_BYTES)


def _begin(archive: Archive, timeline: int) -> int:
    return timeline_history(archive, timeline)[-1].begin if timeline in archive.histories else 0


def _with_list(hint: str, archive: Archive, timelines: Collection[int]) -> str:
    """Return a hint with a line for each timeline: where it ends, and how it has begun."""
    lines = [hint]
    for timeline in sorted(timelines):
        last = wal.segment_name(timeline, _end(archive, timeline))
        line = f"timeline {timeline}: WAL up to {last}"
        match archive.histories.get(timeline, "").strip().rpartition("\n")[2].split(maxsplit=2):
            case [parent, position, reason]:
                line += f", left timeline {parent} at {position} ({reason})"
        lines.append(f"{VERBATIM}{line}")
    return "\n".join(lines)
