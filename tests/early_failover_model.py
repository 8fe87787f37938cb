"""A model of a failover that does not wait for the TTL of the leader lock.

pgha/early_failover implements this protocol:

1. A replica that has lost the primary fences itself: it receives and confirms no more WAL.
2. It then votes in etcd, for this revision of the lock.
3. When all voters of Patroni's /sync key have voted, one transaction deletes the lock and writes
   /sync again. Patroni elects a new primary as always.
4. A replica lifts its fence after it has withdrawn its vote, or when it follows the new primary.

The model has no clocks: any step can happen at any time, or never. That covers delayed and lost
messages, crashes, partitions in either direction, false suspicions, and a primary that freezes and
returns. A transaction of etcd is two steps, and a change of a key that it compares cancels it.

One commit is enough, since it can be written at any time. The old primary must never acknowledge it
unless the new one has it. So no commit is lost, and there are no two histories with acknowledged
commits. The expiry of the lock is left out, since that is Patroni's own protocol.
"""

from collections import deque
from collections.abc import Iterator
from enum import StrEnum
from typing import NamedTuple


class Rule(StrEnum):
    """The precautions of the protocol. Each can be left out, to see what it prevents."""

    FENCE_FIRST = "a replica is fenced before it votes"
    FENCE_PERSISTS = "a fence survives a reboot"
    ALL_VOTE = "all voters agree, not only enough that the others are no quorum"
    WITHDRAW_FIRST = "a replica withdraws its vote before it lifts its fence"
    WITHDRAW_UNDER_LOCK = "a withdrawal counts only while the old primary holds the lock"
    CANCEL_LATE_VOTE = "a withdrawal cancels a vote that is still on its way"
    COMPARE_VOTES = "the release compares the revisions of the votes"
    COMPARE_SYNC = "the release compares the revision of /sync"
    REWRITE_SYNC = "the release writes /sync again"
    OLD_LOCK = "only a lock that is older than the TTL is released"


class Replica(NamedTuple):
    has_commit: bool = False  # and has confirmed it; the primary can count that at any later time
    is_fenced: bool = False
    is_voting: bool = False  # the request is on its way to etcd
    has_voted: bool = False
    may_lift: bool = False
    follows_new: bool = False
    election: str = ""  # "candidate", or "compared" with the candidate


class State(NamedTuple):
    replicas: tuple[Replica, ...]
    lock: str = "old"  # "old", "free" or "new"
    is_lock_young: bool = False
    has_voters: bool = True  # in /sync
    is_releasing: bool = False  # the transaction is on its way to etcd
    # How far the old primary is in giving up its replicas, which Patroni does if none streams:
    # "", "read" /sync, "wrote" it without voters, or commits "alone".
    primary: str = ""
    is_acknowledged: bool = False
    is_promoted: bool = False

    @property
    def has_lost_commit(self) -> bool:
        lacking = any(r.election == "candidate" and not r.has_commit for r in self.replicas)
        return self.is_acknowledged and self.is_promoted and lacking

    def with_replica(self, number: int, **changes: object) -> "State":
        changed = self.replicas[number]._replace(**changes)  # type: ignore[arg-type]
        return self._replace(
            replicas=(*self.replicas[:number], changed, *self.replicas[number + 1 :])
        )

    def with_lock(self, lock: str) -> "State":
        """Return the state with a new revision of the lock, for which no vote counts."""
        replicas = tuple(r._replace(is_voting=False, has_voted=False) for r in self.replicas)
        return self._replace(lock=lock, replicas=replicas, is_releasing=False)


Steps = Iterator[tuple[str, State]]


class Model(NamedTuple):
    """A cluster whose commits need `confirmations` of its replicas."""

    replicas: int
    confirmations: int
    rules: frozenset[Rule] = frozenset(Rule)

    @property
    def quorum(self) -> int:
        """Return with how many other replicas a candidate compares itself, as in /sync."""
        return self.replicas - self.confirmations

    def steps(self, state: State) -> Steps:
        yield from self.old_primary(state)
        yield from self.release(state)
        for number in range(self.replicas):
            yield from self.service(state, number)
            yield from self.patroni(state, number)

    def old_primary(self, state: State) -> Steps:
        """Yield its steps. It never steps down: it may not notice that its lock is gone."""
        confirmed = sum(replica.has_commit for replica in state.replicas)
        if state.primary == "alone" or confirmed >= self.confirmations:
            yield "the old primary acknowledges the commit", state._replace(is_acknowledged=True)
        if state.primary == "" and state.lock == "old":
            yield "the old primary reads its lock and /sync", state._replace(primary="read")
        if state.primary == "read":
            is_releasing = state.is_releasing and Rule.COMPARE_SYNC not in self.rules
            changed = state._replace(primary="wrote", has_voters=False, is_releasing=is_releasing)
            yield "the old primary removes all voters from /sync", changed
        if state.primary == "wrote":
            yield "the old primary stops waiting for replicas", state._replace(primary="alone")
        if state.lock == "free":
            changed = state.with_lock("old")._replace(is_lock_young=True)
            yield "the old primary takes the lock again", changed
        if state.lock == "old" and state.is_lock_young:
            # The one assumption about time, which Patroni makes, too: no candidate pauses for a
            # whole TTL between its comparison and its attempt to take the lock.
            replicas = tuple(replica._replace(election="") for replica in state.replicas)
            yield "a TTL passes", state._replace(is_lock_young=False, replicas=replicas)

    def release(self, state: State) -> Steps:
        needed = self.replicas if Rule.ALL_VOTE in self.rules else self.quorum + 1
        is_agreed = sum(replica.has_voted for replica in state.replicas) >= needed
        is_too_young = state.is_lock_young and Rule.OLD_LOCK in self.rules
        if state.lock == "old" and state.has_voters and is_agreed and not is_too_young:
            yield "a service counts the votes", state._replace(is_releasing=True)
        if state.is_releasing:
            is_outdated = state.primary == "read" and Rule.REWRITE_SYNC in self.rules
            primary = "" if is_outdated else state.primary
            changed = state.with_lock("free")._replace(primary=primary, has_voters=True)
            yield "etcd releases the lock", changed

    def service(self, state: State, number: int) -> Steps:
        replica, name, rules = state.replicas[number], f"replica {number + 1}", self.rules
        if not replica.is_fenced and state.lock == "old":
            yield f"{name} fences itself", state.with_replica(number, is_fenced=True)
        is_ready = replica.is_fenced or Rule.FENCE_FIRST not in rules
        if is_ready and state.lock == "old" and not (replica.may_lift or replica.has_voted):
            yield f"{name} sends its vote", state.with_replica(number, is_voting=True)
        if replica.is_voting:
            changed = state.with_replica(number, is_voting=False, has_voted=True)
            yield f"etcd stores the vote of {name}", changed
        if replica.is_fenced and (state.lock == "old" or Rule.WITHDRAW_UNDER_LOCK not in rules):
            is_voting = replica.is_voting and Rule.CANCEL_LATE_VOTE not in rules
            is_releasing = state.is_releasing and Rule.COMPARE_VOTES not in rules
            changed = state.with_replica(
                number, is_voting=is_voting, has_voted=False, may_lift=True
            )
            yield f"{name} withdraws its vote", changed._replace(is_releasing=is_releasing)
        lifted = state.with_replica(number, is_fenced=False, may_lift=False)
        if replica.may_lift or replica.follows_new or Rule.WITHDRAW_FIRST not in rules:
            yield f"{name} lifts its fence", lifted
        if Rule.FENCE_PERSISTS not in rules:
            yield f"{name} reboots", lifted

    def patroni(self, state: State, number: int) -> Steps:
        replica, name = state.replicas[number], f"replica {number + 1}"
        if not (replica.is_fenced or replica.follows_new):
            yield f"{name} confirms the commit", state.with_replica(number, has_commit=True)
        candidate = next((r for r in state.replicas if r.election == "candidate"), None)
        if candidate is None and state.lock == "free" and state.has_voters:
            yield f"{name} becomes a candidate", state.with_replica(number, election="candidate")
        if candidate and not replica.election and candidate.has_commit >= replica.has_commit:
            changed = state.with_replica(number, election="compared")
            yield f"the candidate finds that {name} is not ahead", changed
        compared = sum(other.election == "compared" for other in state.replicas)
        if replica.election == "candidate" and state.lock == "free" and compared >= self.quorum:
            changed = state.with_replica(number, follows_new=True).with_lock("new")
            yield f"{name} is promoted", changed._replace(is_promoted=True)
        if state.is_promoted:
            yield f"{name} follows the new primary", state.with_replica(number, follows_new=True)


class Result(NamedTuple):
    """What the exploration has found.

    + counterexample: the shortest way to a lost commit; [] if there is none
    """

    states: int
    can_fail_over: bool
    counterexample: list[str]


def explore(model: Model) -> Result:
    """Visit every reachable state. Those that differ only in the order of replicas count as one."""
    start = State((Replica(),) * model.replicas)
    seen, queue, can_fail_over = {start}, deque([(start, tuple[str, ...]())]), False
    while queue:
        state, path = queue.popleft()
        can_fail_over |= state.is_promoted and state.is_acknowledged
        if state.has_lost_commit:
            return Result(len(seen), can_fail_over, list(path))
        for step, successor in model.steps(state):
            key = successor._replace(replicas=tuple(sorted(successor.replicas)))
            if key not in seen:
                seen.add(key)
                queue.append((successor, (*path, step)))
    return Result(len(seen), can_fail_over, [])
