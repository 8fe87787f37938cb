"""What a member does next. All functions are pure.

1. A replica that has lost the primary fences itself: it confirms no more WAL.
2. It then votes in etcd, for this revision of the leader lock.
3. When all replicas have voted, the old primary cannot acknowledge a commit any more. One
   transaction deletes the lock, and Patroni elects a new primary as always.
4. A replica lifts its fence after it has withdrawn its vote, or when it follows the new primary.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, NamedTuple
from urllib.parse import urlsplit

LOCK, SYNC, CONFIG, MEMBERS, VOTES = "leader", "sync", "config", "members/", "early-failover/"
# The primary is lost if it is unreachable for this part of the TTL: 3 of 20 seconds.
PART_OF_TTL = 0.15


class Key(NamedTuple):
    """A key in etcd. One that does not exist has revision 0."""

    value: str = ""
    revision: int = 0


@dataclass(frozen=True)
class Keys:
    """The keys of the cluster at one revision of etcd, by their name below its prefix."""

    by_name: Mapping[str, Key] = field(default_factory=dict)

    def __getitem__(self, name: str) -> Key:
        return self.by_name.get(name, Key())

    def document(self, name: str) -> dict[str, Any]:
        return dict(json.loads(self[name].value or "{}"))

    @property
    def leader(self) -> str:
        return self[LOCK].value

    @property
    def leader_address(self) -> str:
        """Return the address of the member that holds the lock, or ""."""
        url: str = self.document(MEMBERS + self.leader).get("conn_url", "")
        return urlsplit(url).hostname or ""

    @property
    def voters(self) -> list[str]:
        """Return the replicas that may confirm commits."""
        return [name for name in (self.document(SYNC).get("sync_standby") or "").split(",") if name]

    @property
    def ttl(self) -> float:
        return float(self.document(CONFIG).get("ttl", 30))  # Patroni's default

    def has_voted(self, name: str) -> bool:
        return self[VOTES + name].value == str(self[LOCK].revision)


@dataclass(frozen=True)
class Member:
    """What this member has observed.

    + replicas: how many the inventory has
    + lock_age: for how many seconds it has seen this revision of the lock
    + fenced: the address that it is fenced from, or ""
    + unreachable: for how many seconds nothing has arrived from the member that holds the lock
    + follows_leader: it streams from that member, or is that member and has been promoted
    """

    name: str
    replicas: int
    lock_age: float = 0.0
    fenced: str = ""
    unreachable: float = 0.0
    follows_leader: bool = False


class Step(Enum):
    WAIT = auto()
    FENCE = auto()
    VOTE = auto()
    RELEASE = auto()
    WITHDRAW = auto()  # and lift the fence if that succeeds
    LIFT = auto()


class Transaction(NamedTuple):
    """Changes of keys that apply only if other keys still have the revision that was read.

    + changes: the new values by name; None deletes a key
    """

    unchanged: list[str]
    changes: dict[str, str | None]


def obstacle(keys: Keys, member: Member) -> str:
    """Return why this member would wait for the TTL if the primary were lost now, or ""."""
    config = keys.document(CONFIG)
    if not keys.leader_address:
        return "there is no primary"
    if keys.leader == member.name:
        return "this member is the primary"
    if config.get("pause"):
        return "Patroni is paused"
    if config.get("synchronous_mode") != "quorum" or config.get("standby_cluster"):
        return "commits do not wait for a quorum"
    is_complete = member.name in keys.voters and len(keys.voters) >= member.replicas
    if keys.document(SYNC).get("leader") != keys.leader or not is_complete:
        return "a replica is missing"
    # A candidate of the last election may still try to take the lock, with an outdated comparison.
    if member.lock_age < keys.ttl:
        return "the leader lock is younger than its TTL"
    return ""


def next_step(keys: Keys, member: Member) -> Step:
    if member.fenced and member.fenced != keys.leader_address:
        # The lock is gone, perhaps through this member's vote. The old primary may still run, and
        # would acknowledge commits that this member confirms after the election has compared it.
        return Step.LIFT if keys.leader_address and member.follows_leader else Step.WAIT
    if obstacle(keys, member) or member.unreachable < PART_OF_TTL * keys.ttl:
        return Step.WITHDRAW if member.fenced else Step.WAIT
    if not member.fenced:
        return Step.FENCE
    if not keys.has_voted(member.name):
        return Step.VOTE
    # A quorum would not do: a fenced replica may have confirmed a commit earlier, and one without
    # a fence could add the missing confirmation after the election.
    return Step.RELEASE if all(map(keys.has_voted, keys.voters)) else Step.WAIT


def vote(keys: Keys, name: str) -> Transaction:
    """Return the vote of a member. If it arrives late, the withdrawal has canceled it."""
    return Transaction([LOCK, VOTES + name], {VOTES + name: str(keys[LOCK].revision)})


def withdrawal(name: str) -> Transaction:
    """Return the withdrawal of a vote, which fails if the lock has been released meanwhile."""
    return Transaction([LOCK], {VOTES + name: ""})


def release(keys: Keys) -> Transaction:
    """Return the release of the lock.

    Before the old primary commits without replicas, it removes them from /sync, if that key is
    unchanged. Writing the key again makes this fail.
    """
    votes = [VOTES + name for name in keys.voters]
    return Transaction([LOCK, SYNC, CONFIG, *votes], {LOCK: None, SYNC: keys[SYNC].value})
