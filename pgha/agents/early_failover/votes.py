"""When the leader lock moves before its TTL has passed. All functions are pure.

1. A replica votes in etcd, for this revision of the lock, if the primary is lost or hangs. It
   withdraws its vote when the primary answers again.
2. When all replicas have voted, one transaction gives the lock to the one with the most WAL, whose
   Patroni then promotes it. A free lock would return to a hanging primary whose Patroni still runs.

A wrong vote can cause a needless failover, but cannot lose a commit: the gate prevents that.
"""

import json
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, NamedTuple

from ..common.keys import CONFIG, GATE, LOCK, MEMBERS, SWITCHOVER, SYNC, VOTES, Keys, Transaction
from .hangs import REPLACED_PART, Hang

# The primary is lost if it is unreachable for this part of the TTL: 3 of 20 seconds.
PART_OF_TTL = 0.15
# When the last primaries were replaced for a hang. Its cause may follow the load to each new one.
REPLACEMENTS, MOST_REPLACEMENTS, REPLACEMENT_MINUTES = f"{GATE}replacements", 2, 30


class Rank(NamedTuple):
    """How well a replica is suited as the successor: its WAL, and Patroni's failover_priority."""

    lsn: int
    priority: int


@dataclass(frozen=True)
class Voter:
    """What this member has observed.

    + replicas: how many the inventory has, without the dedicated ones
    + lock_age: for how many seconds it has seen this revision of the lock, or no lock
    + unreachable: for how many seconds the host that holds the lock has not answered
    + is_on: the settings allow an early failover, and Patroni calls the gate
    + hang: of the primary
    + replaces_hanging: the same as `is_on`, for a primary that hangs
    + rank: None if it cannot be the successor
    + now: in seconds since the epoch
    """

    name: str
    replicas: int
    lock_age: float = 0.0
    unreachable: float = 0.0
    is_on: bool = True
    hang: Hang = Hang()  # noqa: RUF009  # it is immutable
    replaces_hanging: bool = True
    rank: Rank | None = None
    now: float = 0.0


class Step(Enum):
    WAIT = auto()
    VOTE = auto()
    RELEASE = auto()
    WITHDRAW = auto()
    CANCEL_SWITCHOVER = auto()


def obstacle(keys: Keys, voter: Voter) -> str:
    """Return why this member would wait for the TTL if the primary were lost now, or ""."""
    if reason := _obstacle(keys, voter.name, voter.is_on):
        return reason
    if len(keys.voters) < voter.replicas:
        return "a replica is missing"
    # On a network that fails again and again, failovers would follow each other every few seconds.
    return "the leader lock is younger than its TTL" if voter.lock_age < keys.ttl else ""


def hang_obstacle(keys: Keys, voter: Voter) -> str:
    """Return why this member would keep a primary that hangs, or ""."""
    if reason := _obstacle(keys, voter.name, voter.replaces_hanging):
        return reason
    if len(_replacements(keys, voter.now)) >= MOST_REPLACEMENTS:
        return f"{MOST_REPLACEMENTS} primaries were replaced within {REPLACEMENT_MINUTES} minutes"
    return ""


def _obstacle(keys: Keys, name: str, is_on: bool) -> str:
    if not keys.leader_address:
        return "there is no primary"
    if keys.leader == name:
        return "this member is the primary"
    if not is_on:
        return "it is turned off"
    if keys.is_paused:
        return "Patroni is paused"
    if not keys.waits_for_quorum:
        return "commits do not wait for a quorum"
    return "" if keys.sync_leader == keys.leader and name in keys.voters else "a replica is missing"


def _replacements(keys: Keys, now: float) -> list[float]:
    with suppress(ValueError, TypeError):
        times: list[float] = json.loads(keys[REPLACEMENTS].value)
        return [each for each in times if abs(now - each) < 60 * REPLACEMENT_MINUTES]
    return []


def is_lost(keys: Keys, voter: Voter) -> bool:
    return voter.unreachable >= PART_OF_TTL * keys.ttl and not obstacle(keys, voter)


def is_hanging(keys: Keys, voter: Voter) -> bool:
    has_lasted = voter.hang.cause_after(REPLACED_PART * keys.ttl) and keys.primary == keys.leader
    return bool(has_lasted) and not hang_obstacle(keys, voter)


def next_step(keys: Keys, voter: Voter) -> Step:
    # While a switchover is requested or scheduled, all members leave the lock to its candidate. But
    # that never takes it if it is no synchronous standby any more.
    is_requested = keys.document(SWITCHOVER).get("leader") and not keys.is_paused
    if is_requested and not keys.leader and voter.lock_age >= keys.ttl / 2:
        return Step.CANCEL_SWITCHOVER
    own = _ballot(keys, voter.name)
    if not (is_lost(keys, voter) or is_hanging(keys, voter)):
        # Version 0.2.0 votes with the revision alone.
        is_standing = own or keys[VOTES + voter.name].value == str(keys[LOCK].revision)
        return Step.WITHDRAW if is_standing else Step.WAIT
    if not own or bool(own.get("rank")) != bool(voter.rank):
        return Step.VOTE
    # A replica that still reaches the primary confirms its commits, so writes have not stopped.
    if not all(_ballot(keys, name) for name in keys.voters):
        return Step.WAIT
    # If all members hang, such as on shared storage, no other primary would help.
    return Step.RELEASE if successor(keys) or is_lost(keys, voter) else Step.WAIT


def _ballot(keys: Keys, name: str) -> dict[str, Any]:
    """Return a member's vote against this revision of the lock, or {}."""
    ballot = keys.document(VOTES + name)
    return ballot if ballot.get("lock") == keys[LOCK].revision else {}


def successor(keys: Keys) -> str:
    """Return the voter with the highest rank, or "" if none can be promoted."""
    ranks = {name: _ballot(keys, name).get("rank") or [] for name in keys.voters}
    ready = [name for name in ranks if ranks[name] and keys[MEMBERS + name].lease]
    return max(ready, key=ranks.__getitem__, default="")


def requested_successor(keys: Keys) -> str:
    """Return the candidate of a switchover that is due now, or ""."""
    request = keys.document(SWITCHOVER)
    is_due = request.get("leader") == keys.leader and not request.get("scheduled_at")
    candidate: str = request.get("member") or ""
    is_ready = candidate in keys.voters and keys[MEMBERS + candidate].lease
    return candidate if is_due and is_ready and keys.is_synchronous and not keys.is_paused else ""


def vote(keys: Keys, voter: Voter) -> Transaction:
    ballot = {"lock": keys[LOCK].revision, "rank": voter.rank}
    return Transaction([LOCK], {VOTES + voter.name: json.dumps(ballot)})


def withdrawal(name: str) -> Transaction:
    return Transaction([LOCK], {VOTES + name: None})


def cancellation() -> Transaction:
    return Transaction([LOCK, SWITCHOVER], {SWITCHOVER: None})


def handover(keys: Keys, name: str) -> Transaction:
    """Return the move of the lock to a member, as if its Patroni had taken it. "" frees it."""
    changes = {LOCK: name or None, SWITCHOVER: None}
    return Transaction([LOCK, SYNC, CONFIG], changes, keys[MEMBERS + name].lease)


def release(keys: Keys, voter: Voter) -> Transaction:
    unchanged, changes, lease = handover(keys, successor(keys))
    if not is_lost(keys, voter):
        changes[REPLACEMENTS] = json.dumps([*_replacements(keys, voter.now), voter.now])
    return Transaction([*unchanged, *(VOTES + name for name in keys.voters)], changes, lease)
