"""The gate that every promotion passes. All functions are pure.

Patroni's election can choose a member that lacks a commit, and it does not stop replicas from
confirming commits of the old primary. So the member that has won the lock, the candidate, waits in
Patroni's pre_promote:

1. Each other member that sees a candidate fences itself: its PostgreSQL can stream only from the
   member that holds the lock. It then reports where the WAL on its disk ends.
2. A member is covered if it has reported no more WAL than the candidate has. The candidate passes
   when each acknowledged commit must be on a covered member.
3. The new primary records itself. A member lifts its fence when it streams from there.

This also holds for commits that the old primary acknowledges later, such as after a freeze. Each
needs the confirmation of a covered member, and those have confirmed nothing after their report.
"""

import json
from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from ..common.keys import GATE, LOCK, MEMBERS, PRIMARY, SYNC, Keys, Transaction

# Each member's position for a revision of the lock; the last member that has passed; why the last
# candidate has not.
REPORTS, PASSED, REFUSAL = f"{GATE}reports/", f"{GATE}passed", f"{GATE}refusal"
# A member that is up reports within this time. Until then, a silent one may still be covered.
REPORT_SECONDS = 2.0


class Position(NamedTuple):
    """Where WAL ends.

    A later timeline is ahead of any position on an earlier one: its primary has passed the gate, so
    the WAL that it has left behind has no acknowledged commit.
    """

    timeline: int
    lsn: int


# --- what each member does --------------------------------------------------------------------


@dataclass(frozen=True)
class Member:
    """What this member has observed.

    + others: the addresses of all other members
    + fence: the addresses that it is fenced from
    + is_primary: its PostgreSQL runs as a primary, or may do so
    + follows_leader: it streams from the member that holds the lock
    + was_unfenced: its fence was missing for a while, so its report may be too low
    """

    name: str
    others: frozenset[str]
    fence: frozenset[str] = frozenset()
    is_primary: bool = False
    follows_leader: bool = False
    was_unfenced: bool = False


class Step(Enum):
    WAIT = auto()
    STOP = auto()  # PostgreSQL
    RECORD = auto()
    FENCE = auto()
    REPORT = auto()
    LIFT = auto()


def is_settled(keys: Keys) -> bool:
    """Return whether the member that holds the lock has been the primary since it took it."""
    is_recorded = bool(keys.leader) and keys.primary == keys.leader
    return is_recorded and keys[PRIMARY].revision > keys[LOCK].revision


def fence_of(keys: Keys, member: Member) -> frozenset[str]:
    """Return the addresses that a fenced member must not stream from."""
    return member.others - {keys.leader_address}


def next_step(keys: Keys, member: Member) -> Step:
    if not keys.leader_address:
        return Step.WAIT  # a fence stays: its candidate may have been promoted
    if member.is_primary and _is_replaced(keys, member.name):
        return Step.STOP
    if keys.leader == member.name:
        is_current = is_settled(keys) and keys[PRIMARY].revision > keys[SYNC].revision
        if not is_current and (member.is_primary or keys.follows_other_site):
            return Step.RECORD
        return Step.LIFT if member.fence and is_settled(keys) else Step.WAIT
    has_candidate = keys.is_synchronous and not is_settled(keys)
    if (has_candidate or member.fence) and member.fence != fence_of(keys, member):
        return Step.FENCE
    if has_candidate:
        is_due = member.was_unfenced or member.name not in reports(keys)
        return Step.REPORT if is_due and not member.is_primary else Step.WAIT
    # Until it streams from the new primary, its Patroni may be frozen or without etcd, and its
    # PostgreSQL would return to the old one.
    has_left = member.follows_leader or _reads_only_archive(keys, member.name)
    return Step.LIFT if member.fence and has_left else Step.WAIT


def _reads_only_archive(keys: Keys, name: str) -> bool:
    """Return whether a member is a delayed replica. Its Patroni connects it to no primary."""
    return bool(keys.document(MEMBERS + name).get("tags", {}).get("nostream"))


def _is_replaced(keys: Keys, name: str) -> bool:
    """Return whether a primary has to stop. Patroni does that, too, unless it is frozen.

    A frozen primary can also take a free lock again. Patroni prevents this only after the new
    primary has published its timeline.
    """
    passed = keys.document(PASSED).get("name", name)
    is_overtaken = passed != name and keys[PASSED].revision > keys[PRIMARY].revision
    return keys.is_synchronous and not keys.is_paused and (keys.leader != name or is_overtaken)


def report(keys: Keys, name: str, position: Position) -> Transaction:
    value = {"lock": keys[LOCK].revision, "position": position}
    return Transaction([LOCK], {REPORTS + name: json.dumps(value)})


def record(name: str, position: Position | None) -> Transaction:
    """Return the record of a primary, whose position was measured after /sync was read."""
    value = {"name": name, "position": position}
    return Transaction([LOCK, SYNC, PASSED], {PRIMARY: json.dumps(value)})


def reports(keys: Keys) -> dict[str, Position]:
    """Return the positions of the members that are fenced for the current candidate."""
    return {
        name: Position(*each["position"])
        for name, each in keys.documents(REPORTS).items()
        if each["lock"] == keys[LOCK].revision
    }


# --- what the candidate does ------------------------------------------------------------------


class Verdict(NamedTuple):
    """Whether the candidate passes; None while it has to wait. `reason` is for people."""

    passes: bool | None
    reason: str


def has_all_commits(keys: Keys, covered: Collection[str], position: Position, members: int) -> bool:
    """Return whether each acknowledged commit is on one of the covered members.

    + position: of the candidate
    + members: how many the inventory has. Dedicated replicas count, too: one may have confirmed
      commits before it got its purpose.
    """
    # A record is outdated by any later write of /sync, so also by a member that has passed.
    last = keys.document(PRIMARY) if keys[PRIMARY].revision > keys[SYNC].revision else {}
    if last.get("name") in covered:
        return True
    if len({keys.sync_leader, *keys.voters} & {*covered}) <= keys.quorum:
        return False
    # That covers the commits since /sync was written. Patroni removes a voter without checking that
    # the others have what it has confirmed. These earlier commits are on the primary, they end
    # before its recorded position, and each is on at least two members.
    has_earlier = bool(last.get("position")) and position >= Position(*last["position"])
    return keys.sync_leader in covered or has_earlier or len(covered) >= members - 1


def verdict(
    keys: Keys, name: str, position: Position | None, members: int, waited: float
) -> Verdict:
    """Return whether a member may be promoted.

    + waited: for how many seconds it has been at the gate
    """
    if keys.leader != name:
        return Verdict(False, f"{name} does not hold the leader lock")
    if not keys.is_synchronous:
        return Verdict(True, "commits have not waited for replicas")
    if is_settled(keys):
        return Verdict(True, f"{name} has been the primary since it took the leader lock")
    if position is None:
        return Verdict(False, f"could not read the end of the WAL on {name}")
    positions = reports(keys) | {name: position}
    covered = sorted(each for each in positions if positions[each] <= position)
    if has_all_commits(keys, covered, position, members):
        return Verdict(True, f"{name} has all WAL of {', '.join(covered)}")
    best = max(positions, key=positions.__getitem__)
    if has_all_commits(keys, positions, positions[best], members):
        is_final = waited >= REPORT_SECONDS or {*keys.voters} <= positions.keys()
        return Verdict(False if is_final else None, f"{best} has WAL that {name} lacks")
    return Verdict(False if waited >= keys.ttl else None, _unknown(keys, positions))


def passage(keys: Keys, name: str) -> Transaction:
    """Return the end of the gate, which fails if the verdict is outdated.

    Before the old primary commits without replicas, it removes them from /sync, if that key is
    unchanged. Writing the key again makes this fail.
    """
    sync = {SYNC: keys[SYNC].value} if keys.is_synchronous else {}
    return Transaction([LOCK, SYNC, PRIMARY], {**sync, PASSED: json.dumps({"name": name})})


def refusal(reason: str) -> Transaction:
    return Transaction([LOCK], {REFUSAL: reason})


# --- what people see --------------------------------------------------------------------------


def obstacle(keys: Keys, members: int) -> str:
    """Return why no member is promoted, or "".

    Without enough members, Patroni elects no candidate, so the gate has no verdict.
    """
    if is_settled(keys) or not keys.is_synchronous:
        return ""
    states = keys.documents(MEMBERS)
    running = [name for name in states if states[name].get("state") == "running"]
    if not (keys.leader or has_all_commits(keys, running, Position(2**32, 0), members)):
        return _unknown(keys, running)
    is_current = keys[REFUSAL].revision > max(keys[PRIMARY].revision, keys[PASSED].revision)
    return keys[REFUSAL].value if is_current else ""


def _unknown(keys: Keys, answering: Collection[str]) -> str:
    silent = sorted({keys.sync_leader, *keys.voters} - {*answering})
    return f"the last commit may be only on {' and '.join(silent) or 'a member that is down'}"
