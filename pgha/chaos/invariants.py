"""What a cluster has to guarantee during any fault, checked against what its clients observed.

All functions are pure. Those that check an invariant return a sentence for each violation.
"""

import re
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import pairwise

from pgha.agents.common import wal
from pgha.chaos.observations import Probe, Read, ReplicaCheck, Write

# Two members that acknowledge writes within this time are both primaries.
OVERLAP_SECONDS = 0.1
# How long HAProxy may take to notice that a replica has returned. It checks every 0.5 s (with
# haproxy_check_ms = 1000) and waits up to 2 s for the response; clients connect before they read.
ROUTING_SECONDS = 4.0
# The replica checks run twice a second. After a longer gap the state of the member is unknown.
MAX_CHECK_GAP_SECONDS = 2.5


def lost_writes(writes: Iterable[Write], stored: Collection[int]) -> list[str]:
    """Return the acknowledged writes that are missing; `stored` are the ids in the table."""
    return [
        f"write {write.id} is lost: {write.server} acknowledged it at {write.ended:.3f}"
        f" on timeline {write.timeline}"
        for write in writes
        if write.outcome == "acknowledged" and write.id not in stored
    ]


def rejected_writes(writes: Iterable[Write], stored: Collection[int]) -> list[str]:
    """Return the stored writes that were reported as failed; `stored` are the ids in the table."""
    return [
        f"write {write.id} is stored although it failed: {write.error}"
        for write in writes
        if write.outcome == "failed" and write.id in stored
    ]


def split_brain(
    writes: Iterable[Write], probes: Iterable[Probe], addresses: Mapping[str, str]
) -> list[str]:
    """Return where two members acknowledged writes within a tenth of a second.

    A delayed response does not count if its write began before the other member became the primary:
    a host that was frozen sends such responses when it resumes, for writes that are older.

    + addresses: of the members by name
    """
    names = {address: name for name, address in addresses.items()}
    acknowledged = [
        (write.ended, write.began, names.get(write.server, write.server))
        for write in writes
        if write.outcome == "acknowledged"
    ]
    acknowledged += [
        (probe.ended, probe.began, probe.node)
        for probe in probes
        if probe.outcome == "acknowledged"
    ]
    primary, primary_since, last, violations = "", 0.0, 0.0, []
    for ended, began, member in sorted(acknowledged):
        if member != primary:
            if primary and began < primary_since and ended - began > OVERLAP_SECONDS:
                continue
            if primary and ended - last < OVERLAP_SECONDS:
                violations.append(
                    f"{primary} and {member} acknowledged writes {ended - last:.3f} s apart,"
                    f" at {ended:.3f}"
                )
            primary, primary_since = member, ended
        last = ended
    return violations


def old_timeline_writes(writes: Iterable[Write]) -> list[str]:
    """Return the writes that an older timeline accepted after a newer one had acknowledged one."""
    acknowledged = [write for write in writes if write.outcome == "acknowledged"]
    newest, position, violations = "", 0, []
    ends = sorted(acknowledged, key=lambda write: write.ended)
    for write in sorted(acknowledged, key=lambda write: write.began):
        while position < len(ends) and ends[position].ended < write.began:
            newest = max(newest, ends[position].timeline)
            position += 1
        if write.timeline < newest:
            violations.append(
                f"write {write.id} began at {write.began:.3f} on timeline {write.timeline},"
                f" after one on timeline {newest} was acknowledged"
            )
    return violations


def routing_errors(
    writes: Iterable[Write],
    reads: Iterable[Read],
    checks: Iterable[ReplicaCheck],
    addresses: Mapping[str, str],
) -> list[str]:
    """Return writes that were routed to a replica, and reads to the primary without need.

    Reads may go to the primary while no replica passes HAProxy's check, and for the few seconds
    that HAProxy needs to notice a new primary or a replica that has returned.
    """
    names = {address: name for name, address in addresses.items()}
    violations = [
        f"the write port routed to a replica at {write.ended:.3f}: {write.error}"
        for write in writes
        if write.was_read_only
    ]
    by_node: dict[str, list[ReplicaCheck]] = defaultdict(list)
    for check in sorted(checks, key=lambda check: check.at):
        by_node[check.node].append(check)
    for read in reads:
        if read.from_primary:
            since = read.began - ROUTING_SECONDS
            own = by_node[names.get(read.server, "")]
            was_replica = any(check.passed and since < check.at < read.ended for check in own)
            available = [node for node, checks in by_node.items() if _was_available(checks, read)]
            if available and not was_replica:
                violations.append(
                    f"the read port routed to the primary {read.server} at {read.ended:.3f},"
                    f" although {', '.join(available)} had been available for"
                    f" {ROUTING_SECONDS:.0f} s"
                )
    return violations


def _was_available(checks: Sequence[ReplicaCheck], read: Read) -> bool:
    """Return whether a replica passed all checks, without a gap, until after the read."""
    since = read.began - ROUTING_SECONDS
    times = [check.at for check in checks]
    # It may have failed between the last check before the read and the read itself.
    recent = checks[bisect_left(times, since) : bisect_right(times, read.ended) + 1]
    marks = sorted([since, *(check.at for check in recent), read.ended])
    longest_gap = max(later - earlier for earlier, later in pairwise(marks))
    return longest_gap < MAX_CHECK_GAP_SECONDS and all(check.passed for check in recent)


_SEGMENT = re.compile(r"^([0-9A-F]{24})-[0-9a-f]{40}(\.\w+)?$")
_HISTORY = re.compile(r"^([0-9A-F]{8})\.history(-[0-9a-f]{40})?(\.\w+)?$")


def archive_gaps(files: Iterable[str]) -> list[str]:
    """Return missing WAL segments and timeline histories.

    The history of the first timeline is not required: an archive may be younger than its cluster,
    and nothing in it comes before that timeline.

    + files: names of the files in the archive, without their directories
    """
    names = list(files)
    histories = {match[1] for name in names if (match := _HISTORY.match(name))}
    segments = sorted({match[1] for name in names if (match := _SEGMENT.match(name))})
    if not segments:
        return ["there is no WAL in the archive"]
    _, *later = sorted({segment[:8] for segment in segments})
    return wal.gaps(segments[0], segments) + [
        f"timeline {timeline} has no history file"
        for timeline in later
        if timeline not in histories
    ]


def outage(writes: Iterable[Write]) -> float:
    """Return the longest time without an acknowledged write, in seconds."""
    ends = sorted(write.ended for write in writes if write.outcome == "acknowledged")
    return max((later - earlier for earlier, later in pairwise(ends)), default=0.0)


def slowest_write(writes: Iterable[Write]) -> float:
    """Return the duration of the slowest acknowledged write, in seconds."""
    return max((w.ended - w.began for w in writes if w.outcome == "acknowledged"), default=0.0)
