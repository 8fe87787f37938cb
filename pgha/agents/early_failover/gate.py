"""The gate that every promotion passes. All functions are pure.

Patroni's election can choose a member that lacks a commit, and it does not stop replicas from
confirming commits of the old primary. So the member that has won the lock, the candidate, waits in
Patroni's pre_promote:

1. Each other member that sees a candidate fences itself: its PostgreSQL can stream only from the
   member that holds the lock. It then reports where the WAL on its disk ends.
2. A member is covered if it has reported no more WAL than the candidate has. The candidate passes
   when each acknowledged commit must be on a covered member.
3. Its passage makes it the last primary in the record. A member lifts its fence when it streams
   from there.

This also holds for commits that the old primary acknowledges later, such as after a freeze. Each
needs the confirmation of a covered member, and those have confirmed nothing after their report.

The record only moves forward. A primary that it has left behind is stopped, and has to pass the
gate like any other member, even if its Patroni has taken the lock again. A member that contradicts
the record does not count.

All of this applies to quorum commit. In Patroni's other modes, its election decides alone.
"""

import json
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, NamedTuple

from ..common.keys import GATE, LOCK, MEMBERS, PRIMARY, SYNC, Keys, Transaction, integer, is_true

# Each member's position for a revision of the lock; why the last candidate has not passed.
REPORTS, REFUSAL = f"{GATE}reports/", f"{GATE}refusal"
# Version 0.3 writes a passage here. It runs on some members until a deploy is complete.
RELEASED_PASSAGE = f"{GATE}passed"
# A member that is up reports within this time. Until then, a silent one may still be covered.
REPORT_SECONDS = 2.0


class Position(NamedTuple):
    """Where WAL ends.

    A later timeline is ahead of any position on an earlier one: its primary has passed the gate, so
    the WAL that it has left behind has no acknowledged commit.
    """

    timeline: int
    lsn: int


# --- the record of the last primary -----------------------------------------------------------


class Record(NamedTuple):
    """The member that has last passed the gate, or has been the primary without that.

    + position: all commits from before this record end there; None if that is unknown
    + timeline: the highest one that this or an earlier primary may have written
    + is_promoted: False from its passage until it runs as the primary
    + is_current: /sync has not changed since
    """

    name: str = ""
    position: Position | None = None
    timeline: int = 0
    is_promoted: bool = False
    is_current: bool = False


def last_primary(keys: Keys) -> Record:
    """Return the record. A restore or an upgrade deletes /sync, and so begins a new history."""
    value, revision = keys.document(PRIMARY), keys[PRIMARY].revision
    if not keys.primary or revision < keys[SYNC].created:
        return Record()
    position = _position(value)
    timeline = max(integer(value.get("timeline")), position.timeline if position else 0)
    passed = keys.document(RELEASED_PASSAGE).get("name")
    if isinstance(passed, str) and keys[RELEASED_PASSAGE].revision > revision:
        return Record(passed, None, timeline + 1)
    is_promoted = bool(value.get("promoted", True))
    return Record(keys.primary, position, timeline, is_promoted, revision >= keys[SYNC].revision)


def _record(keys: Keys, name: str, position: Position | None, timeline: int, **more: bool) -> str:
    floor = last_primary(keys).timeline if keys.is_synchronous else 0
    value = {"name": name, "position": position, "timeline": max(floor, timeline), **more}
    return json.dumps(value)


def _position(document: Mapping[str, Any]) -> Position | None:
    with suppress(KeyError, TypeError, ValueError):
        return Position(*map(int, document["position"]))
    return None


def is_settled(keys: Keys) -> bool:
    """Return whether the member that holds the lock has been recorded since it took the lock."""
    is_recorded = bool(keys.leader) and keys.primary == keys.leader
    return is_recorded and keys[PRIMARY].revision > keys[LOCK].revision


def primary_position(keys: Keys) -> Position | None:
    """Return how far the primary has come; None while the lock's holder may be a mere candidate."""
    leader = keys.member(keys.leader)
    is_promoted = leader.get("role") in ("primary", "standby_leader")
    lsn = integer(leader.get("xlog_location"))
    if not (is_settled(keys) and is_promoted and lsn):
        return None
    # After a freeze, the record is more recent than what Patroni has published.
    published = Position(keys.timeline(keys.leader), lsn)
    return max(published, last_primary(keys).position or published)


def is_overtaken(keys: Keys, name: str, timeline: int) -> bool:
    """Return whether the record has left a primary on this timeline behind.

    Its Patroni may wake from a freeze, and renew a lock that is free without any election. A
    primary on a later timeline was promoted by a person, while Patroni was paused.
    """
    last = last_primary(keys)
    return keys.is_synchronous and name != last.name and 0 < timeline <= last.timeline


def contradicts(keys: Keys, name: str, position: Position) -> bool:
    """Return whether a member's WAL does not fit the record.

    A later timeline means that a replica was promoted by hand, or that etcd has returned to older
    data. The commits are on the earlier timeline in one case, and on the later one in the other, so
    a person has to decide. A recorded primary with too little WAL has got an older data directory.
    """
    last = last_primary(keys)
    has_shrunk = name == last.name and last.position is not None and position < last.position
    return has_shrunk or 0 < last.timeline < position.timeline


# --- what each member does --------------------------------------------------------------------


@dataclass(frozen=True)
class Member:
    """What this member has observed.

    + others: the addresses of all other members
    + fence: the addresses that it is fenced from
    + is_primary: its PostgreSQL runs as a primary, or may do so
    + timeline: of such a primary; 0 if unknown
    + source: the address that it streams from
    + was_unfenced: its fence was missing for a while, so its report may be too low
    + may_report: its fence would survive a reboot
    """

    name: str
    others: frozenset[str]
    fence: frozenset[str] = frozenset()
    is_primary: bool = False
    timeline: int = 0
    source: str = ""
    was_unfenced: bool = False
    may_report: bool = True


class Step(Enum):
    WAIT = auto()
    STOP = auto()  # PostgreSQL
    RECORD = auto()
    FENCE = auto()
    REPORT = auto()
    LIFT = auto()


def fence_of(keys: Keys, member: Member) -> frozenset[str]:
    """Return the addresses that a fenced member must not stream from.

    These include an overtaken primary that holds the lock: Patroni would rewind this member to it.
    """
    is_primary = keys.member(keys.leader).get("role") == "primary"
    if is_primary and is_overtaken(keys, keys.leader, keys.timeline(keys.leader)):
        return member.others
    # A cascading replica streams from this member, which is no old primary on the last timeline.
    upstream = str(keys.tags(member.name).get("replicatefrom"))
    if is_settled(keys) and 0 < last_primary(keys).timeline <= keys.timeline(upstream):
        return member.others - {keys.leader_address, keys.address(upstream)}
    return member.others - {keys.leader_address}


def next_step(keys: Keys, member: Member) -> Step:
    if member.is_primary and is_overtaken(keys, member.name, member.timeline):
        return Step.STOP
    if not keys.leader_address:
        # Keep the fence: the candidate for which it was set may have been promoted.
        return Step.WAIT
    if keys.leader == member.name:
        last = last_primary(keys)
        is_recorded = is_settled(keys) and last.is_current and last.is_promoted
        # PostgreSQL can skip a timeline's number, and a standby leader follows those of its source.
        is_recorded = is_recorded and last.timeline >= keys.timeline(member.name)
        if not is_recorded and (member.is_primary or keys.follows_other_site):
            return Step.RECORD
        return Step.LIFT if member.fence and is_recorded else Step.WAIT
    if member.is_primary and keys.is_synchronous and not keys.is_paused:
        # Patroni also stops a replaced primary, unless Patroni is frozen.
        return Step.STOP
    has_candidate = keys.is_synchronous and not is_settled(keys)
    if (has_candidate or member.fence) and member.fence != fence_of(keys, member):
        return Step.FENCE
    if has_candidate:
        is_due = member.was_unfenced or member.name not in reports(keys)
        return Step.REPORT if is_due and member.may_report and not member.is_primary else Step.WAIT
    # Until it streams through its fence, its Patroni may be frozen or without etcd, and its
    # PostgreSQL would return to the old primary. A delayed replica connects to no member.
    is_delayed = is_true(keys.tags(member.name).get("nostream"))
    has_left = is_delayed or member.source in member.others - member.fence
    return Step.LIFT if member.fence and has_left else Step.WAIT


def report(keys: Keys, name: str, position: Position) -> Transaction:
    value = {"lock": keys[LOCK].revision, "position": position}
    return Transaction([LOCK], {REPORTS + name: json.dumps(value)})


def record(keys: Keys, name: str, position: Position | None) -> Transaction:
    """Return the record of a primary, whose position was measured after /sync was read."""
    timeline = max(position.timeline if position else 0, keys.timeline(name))
    value = _record(keys, name, position, timeline)
    return Transaction([LOCK, SYNC, PRIMARY], {PRIMARY: value})


def reports(keys: Keys) -> dict[str, Position]:
    """Return the positions of the members that are fenced for the current candidate."""
    return {
        name: position
        for name, each in keys.documents(REPORTS).items()
        if each.get("lock") == keys[LOCK].revision and (position := _position(each))
    }


# --- what the candidate does ------------------------------------------------------------------


@dataclass(frozen=True)
class Candidate:
    """What the member that holds the lock has observed.

    + position: None if it is unknown, or may be less than this member has confirmed
    + members: how many the inventory has. Dedicated replicas count, too: one may have confirmed
      commits before it got its purpose.
    + waited: for how many seconds it has been at the gate
    + followers: the positions of members that stream from it. That replaces a fence and a report:
      their Patroni returns them to another member only if that one holds the lock.
    """

    name: str
    position: Position | None
    members: int
    waited: float = 0.0
    followers: Mapping[str, Position] = field(default_factory=dict)


class Verdict(NamedTuple):
    """Whether the candidate passes; None while it has to wait. `reason` is for people."""

    passes: bool | None
    reason: str


def has_all_commits(keys: Keys, covered: Collection[str], position: Position, members: int) -> bool:
    """Return whether each acknowledged commit is on the candidate, whose WAL ends at `position`."""
    last = last_primary(keys)
    if last.is_current and last.name in covered:
        return True
    # An overtaken primary may have written /sync. That says nothing about its successor's commits.
    is_foreign = not last.is_current and last.name not in (keys.sync_leader, *covered)
    if is_foreign and position.timeline <= last.timeline:
        return False
    if len({keys.sync_leader, *keys.voters} & {*covered}) <= keys.quorum:
        return False
    # That covers the commits since /sync was written. Patroni removes a voter without checking that
    # the others have what it has confirmed. These earlier commits are on the primary, they end
    # before its recorded position, and each is on at least two members.
    has_primary = {keys.sync_leader, last.name or keys.sync_leader} <= {*covered}
    has_earlier = last.is_current and last.position is not None and position >= last.position
    return has_primary or has_earlier or len(covered) >= members - 1


def verdict(keys: Keys, candidate: Candidate) -> Verdict:
    """Return whether a member may be promoted."""
    name, position, last = candidate.name, candidate.position, last_primary(keys)
    if keys.leader != name:
        return Verdict(False, f"{name} does not hold the leader lock")
    if not keys.is_synchronous:
        return Verdict(True, "commits have not waited for a quorum")
    if position and contradicts(keys, name, position):
        return Verdict(False, f"the WAL of {name} contradicts the record of the last primary")
    if is_settled(keys) and last.is_promoted:
        return Verdict(True, f"{name} has been the primary since it took the leader lock")
    if position is None:
        reason = f"the WAL of {name} is unreadable or incomplete"
        return Verdict(False if candidate.waited >= REPORT_SECONDS else None, reason)
    known = {**candidate.followers, **reports(keys), name: position}
    positions = {each: end for each, end in known.items() if not contradicts(keys, each, end)}
    covered = sorted(each for each in positions if positions[each] <= position)
    if has_all_commits(keys, covered, position, candidate.members):
        return Verdict(True, f"{name} has all WAL of {', '.join(covered)}")
    best = max(positions, key=positions.__getitem__)
    if has_all_commits(keys, positions, positions[best], candidate.members):
        is_final = candidate.waited >= REPORT_SECONDS or {*keys.voters} <= positions.keys()
        return Verdict(False if is_final else None, f"{best} has WAL that {name} lacks")
    return Verdict(False if candidate.waited >= keys.ttl else None, _unknown(keys, positions))


def has_passed(keys: Keys) -> bool:
    """Return whether the passage of the member that holds the lock is in etcd already."""
    last = last_primary(keys)
    return is_settled(keys) and last.is_current and not last.is_promoted


def passage(keys: Keys, name: str, position: Position | None) -> Transaction:
    """Return the end of the gate, which fails if the verdict is outdated.

    Before the old primary commits without replicas, it removes them from /sync, if that key is
    unchanged. Writing the key again makes this fail. The record keeps the lowest position that has
    all earlier commits. So the next candidate needs no more than this one if no promotion follows.
    """
    last, sync = last_primary(keys), {SYNC: keys[SYNC].value} if keys.is_synchronous else {}
    is_compared = not (is_settled(keys) and last.is_promoted)
    bounds = (position if is_compared else None, last.position if last.is_current else None)
    timeline = (position.timeline if position else last.timeline) + 1
    value = _record(keys, name, min(filter(None, bounds), default=None), timeline, promoted=False)
    return Transaction([LOCK, SYNC, PRIMARY], {**sync, PRIMARY: value})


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
    return keys[REFUSAL].value if keys[REFUSAL].revision > keys[PRIMARY].revision else ""


def _unknown(keys: Keys, answering: Collection[str]) -> str:
    silent = sorted({last_primary(keys).name, keys.sync_leader, *keys.voters} - {"", *answering})
    return f"the last commit may be only on {' and '.join(silent) or 'a member that is down'}"
