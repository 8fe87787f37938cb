"""The early failover: replicas release the lock of a lost primary. All functions are pure.

1. A replica that has lost the primary votes in etcd, for this revision of the leader lock. It
   withdraws its vote when the primary answers again.
2. When all replicas have voted, one transaction deletes the lock. Patroni then elects a new primary
   as if the lock had expired.

A wrong vote can cause a needless failover, but cannot lose a commit: the gate prevents that.
"""

from dataclasses import dataclass
from enum import Enum, auto

from .keys import CONFIG, LOCK, SWITCHOVER, SYNC, VOTES, Keys, Transaction

# The primary is lost if it is unreachable for this part of the TTL: 3 of 20 seconds.
PART_OF_TTL = 0.15


@dataclass(frozen=True)
class Voter:
    """What this member has observed.

    + replicas: how many the inventory has, without the dedicated ones
    + lock_age: for how many seconds it has seen this revision of the lock, or no lock
    + unreachable: for how many seconds the host that holds the lock has not answered
    + is_on: the settings allow an early failover, and Patroni calls the gate
    """

    name: str
    replicas: int
    lock_age: float = 0.0
    unreachable: float = 0.0
    is_on: bool = True


class Step(Enum):
    WAIT = auto()
    VOTE = auto()
    RELEASE = auto()
    WITHDRAW = auto()
    CANCEL_SWITCHOVER = auto()


def obstacle(keys: Keys, voter: Voter) -> str:
    """Return why this member would wait for the TTL if the primary were lost now, or ""."""
    if not keys.leader_address:
        return "there is no primary"
    if keys.leader == voter.name:
        return "this member is the primary"
    if not voter.is_on:
        return "it is turned off"
    if keys.is_paused:
        return "Patroni is paused"
    if keys.document(CONFIG).get("synchronous_mode") != "quorum" or keys.follows_other_site:
        return "commits do not wait for a quorum"
    is_complete = voter.name in keys.voters and len(keys.voters) >= voter.replicas
    if keys.sync_leader != keys.leader or not is_complete:
        return "a replica is missing"
    # On a network that fails again and again, failovers would follow each other every few seconds.
    if voter.lock_age < keys.ttl:
        return "the leader lock is younger than its TTL"
    return ""


def next_step(keys: Keys, voter: Voter) -> Step:
    # While a switchover is requested or scheduled, all members leave the lock to its candidate. But
    # that never takes it if it is no synchronous standby any more.
    is_requested = keys.document(SWITCHOVER).get("leader") and not keys.is_paused
    if is_requested and not keys.leader and voter.lock_age >= keys.ttl / 2:
        return Step.CANCEL_SWITCHOVER
    if obstacle(keys, voter) or voter.unreachable < PART_OF_TTL * keys.ttl:
        # Version 0.2.0 votes with the revision alone.
        is_standing = keys[VOTES + voter.name].value in (_ballot(keys), str(keys[LOCK].revision))
        return Step.WITHDRAW if is_standing else Step.WAIT
    if not has_voted(keys, voter.name):
        return Step.VOTE
    # A replica that still reaches the primary confirms its commits, so writes have not stopped.
    return Step.RELEASE if all(has_voted(keys, name) for name in keys.voters) else Step.WAIT


def has_voted(keys: Keys, name: str) -> bool:
    return keys[VOTES + name].value == _ballot(keys)


def _ballot(keys: Keys) -> str:
    """Return a vote. Version 0.2.0 must not count it: it has no gate, and expects a fence."""
    return f"lost {keys[LOCK].revision}"


def vote(keys: Keys, name: str) -> Transaction:
    return Transaction([LOCK], {VOTES + name: _ballot(keys)})


def withdrawal(name: str) -> Transaction:
    return Transaction([LOCK], {VOTES + name: None})


def cancellation() -> Transaction:
    return Transaction([LOCK, SWITCHOVER], {SWITCHOVER: None})


def release(keys: Keys) -> Transaction:
    votes = [VOTES + name for name in keys.voters]
    return Transaction([LOCK, SYNC, CONFIG, *votes], {LOCK: None})
