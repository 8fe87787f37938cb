"""Compare the WAL of the members, to find the one that has all of it."""

from collections.abc import Collection, Iterator, Mapping
from itertools import combinations
from math import inf
from typing import NamedTuple

from pgha.agents.common.wal import format_lsn
from pgha.model.errors import ClusterError
from pgha.model.text import listed, table

HINT = 'See "Find the right primary" in docs/etcd.md.'


class Wal(NamedTuple):
    """What a member has on its disk.

    + system: the identifier of the database system, which a major upgrade changes
    + forks: for each earlier timeline in its history, where the next one has begun
    + promotion: the first record of its timeline; "" if that is gone. Two promotions at the same
      position can choose the same number.
    + is_kept: it is the replica that keeps the old version after a major upgrade
    """

    version: int
    system: str
    timeline: int
    end: int
    forks: Mapping[int, int]
    promotion: str = ""
    is_primary: bool = False
    is_kept: bool = False

    def contains(self, other: "Wal") -> bool:
        """Return whether it has all WAL of another member, also what that one may still write."""
        earlier = {number: at for number, at in self.forks.items() if number < other.timeline}
        if self.system != other.system or earlier != other.forks:
            return False
        promotions = {self.promotion, other.promotion} - {""}
        if self.timeline == other.timeline and len(promotions) > 1:
            return False
        return self.end_on(other.timeline) >= other.end_on(other.timeline)

    def end_on(self, timeline: int) -> float:
        if timeline != self.timeline:
            return self.forks.get(timeline, -1)
        return inf if self.is_primary else self.end


def rows(members: Mapping[str, Wal]) -> list[str]:
    cells = [("MEMBER", "VERSION", "TIMELINE", "END OF WAL", "FORKED FROM", "")]
    for name, wal in members.items():
        parent = max(wal.forks, default=0)
        fork = f"timeline {parent} at {format_lsn(wal.forks[parent])}" if parent else ""
        note = "runs as a primary" if wal.is_primary else ""
        if wal.is_kept:
            note = "old replica of the upgrade, not compared"
        cells.append((name, str(wal.version), str(wal.timeline), format_lsn(wal.end), fork, note))
    return table(cells)


def right_primary(members: Mapping[str, Wal], dedicated: Collection[str]) -> str:
    """Return the member that has all WAL of the others; raises ClusterError if there is none."""
    compared = {name: wal for name, wal in members.items() if not wal.is_kept}
    if conflicts := [*_conflicts(compared)]:
        raise ClusterError("no member has all WAL", HINT, conflicts)
    complete = [name for name, wal in compared.items() if all(map(wal.contains, compared.values()))]
    if candidates := [name for name in complete if name not in dedicated]:
        return candidates[0]
    if complete:
        raise ClusterError(f"only the dedicated replica {listed(complete)} has all WAL", HINT)
    raise ClusterError("only the old replica of the upgrade could be read", HINT)


def _conflicts(members: Mapping[str, Wal]) -> Iterator[str]:
    for (first, own), (second, other) in combinations(members.items(), 2):
        if own.is_primary and other.is_primary:
            yield f"{first} and {second} both run as a primary: each gets WAL that the other lacks"
        elif own.system != other.system:
            yield f"{first} and {second} have different database systems"
        elif not (own.contains(other) or other.contains(own)):
            yield f"{first} and {second} each have WAL that the other lacks"
