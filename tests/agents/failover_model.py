"""A model of a failover: Patroni's election, and the gate of agents/early_failover/gate.py.

The model has no clocks: any step can happen at any time, or never. That covers delayed and lost
messages, partitions in either direction, and processes that freeze and return. The leader lock can
become free at any time, which covers its expiry, an early failover and a switchover. A lock
that is handed over is one that becomes free, and whose successor wins without a comparison.

One commit is enough, since it can be written at any time. The old primary must never acknowledge it
unless each promoted member has it. So no commit is lost, and there are no two histories with
acknowledged commits.

It makes one assumption about time. A frozen primary that takes the lock again, although another
member has passed the gate, is stopped by its service before it acknowledges a commit.
"""

import json
from collections import deque
from collections.abc import Iterator
from enum import StrEnum
from functools import cache
from typing import NamedTuple

from agents.common.keys import PRIMARY, SYNC, Key, Keys
from agents.early_failover import gate
from agents.early_failover.gate import Position


class Hazard(StrEnum):
    """What can coincide with a failover. Without any, Patroni's election alone loses no commit."""

    SWITCHOVER = "the key of a switchover names a candidate, which wins without a comparison"
    CRASH = "a replica crashes, and reports less WAL than it has"
    NO_ETCD = "a replica without etcd answers the election, and keeps streaming"
    DROPPED_VOTER = "the primary removes a replica from /sync that has confirmed a commit"
    LATE_WRITE = "the primary freezes before it writes /sync, and continues without the lock"
    RETURN = "the primary takes the lock again before its successor has published a timeline"


class Rule(StrEnum):
    """The precautions of the gate. Each can be left out, to see what it prevents."""

    FENCE_FIRST = "a replica is fenced before it reports"
    FENCE_PERSISTS = "a fence survives a reboot"
    FOLLOW_FIRST = "a replica lifts its fence only when it follows the new primary"
    FROM_DISK = "a report says what is on the disk"
    STOP_FIRST = "the old primary reports only when it has stopped"
    FOR_ONE_LOCK = "a report counts for one revision of the lock"
    QUORUM = "more members of /sync are covered than may lack a commit"
    EARLIER = "commits from before the last change of /sync are covered, too"
    COMPARE_SYNC = "the passage fails if /sync has changed since the verdict"
    REWRITE_SYNC = "the passage writes /sync again"
    STOP_OVERTAKEN = "a primary is stopped when another member has passed"


class Replica(NamedTuple):
    has_commit: bool = False  # and has confirmed it; the primary can count that at any later time
    is_voter: bool = True
    follows_old: bool = True  # by primary_conninfo
    has_crashed: bool = False
    is_fenced: bool = False
    report: int = -1  # 1 with the commit, 0 without
    role: str = ""  # "candidate", or "promoted"
    is_dedicated: bool = False  # it wins no election, and is a voter only until Patroni removes it


class Old(NamedTuple):
    """The old primary."""

    has_commit: bool = False
    is_running: bool = True
    has_read: bool = False  # its lock and /sync, which it can write once if it is unchanged
    report: int = -1
    record: int = 0  # its recorded position; -1 if /sync is newer


class State(NamedTuple):
    replicas: tuple[Replica, ...]
    old: Old = Old()
    lock: str = "old"  # "old", "free", "candidate" or "new"
    has_verdict: bool = False  # the passage is on its way to etcd
    is_acknowledged: bool = False

    @property
    def promoted(self) -> list[Replica]:
        return [replica for replica in self.replicas if replica.role == "promoted"]

    @property
    def has_lost_commit(self) -> bool:
        return self.is_acknowledged and not all(each.has_commit for each in self.promoted)

    def with_replica(self, number: int, **changes: object) -> "State":
        changed = self.replicas[number]._replace(**changes)  # type: ignore[arg-type]
        return self._replace(
            replicas=(*self.replicas[:number], changed, *self.replicas[number + 1 :])
        )

    def with_old(self, **changes: object) -> "State":
        return self._replace(old=self.old._replace(**changes))  # type: ignore[arg-type]


Steps = Iterator[tuple[str, State]]


class Model(NamedTuple):
    """A cluster whose commits need `confirmations` of its replicas; without rules, no gate."""

    replicas: int
    confirmations: int
    rules: frozenset[Rule] = frozenset(Rule)
    hazards: frozenset[Hazard] = frozenset(Hazard)
    dedicated: int = 0  # how many of the replicas have just become dedicated ones
    counts_dedicated: bool = True  # as members, at the gate

    def quorum(self, state: State) -> int:
        """Return how many voters may lack a commit, as in /sync."""
        return max(0, sum(replica.is_voter for replica in state.replicas) - self.confirmations)

    def steps(self, state: State) -> Steps:
        yield from self.old_primary(state)
        if state.lock != "free":
            yield "the lock expires, or is released", self.with_lock(state, "free")
        for number, replica in enumerate(state.replicas):
            if replica.role != "promoted":
                yield from self.patroni(state, number)
                yield from self.service(state, number) if self.rules else ()

    def with_lock(self, state: State, lock: str) -> State:
        """Return the state with a new revision of the lock."""
        keeps_reports = Rule.FOR_ONE_LOCK not in self.rules
        replicas = tuple(
            each._replace(
                role=each.role.replace("candidate", ""), report=each.report if keeps_reports else -1
            )
            for each in state.replicas
        )
        changed = state._replace(lock=lock, replicas=replicas, has_verdict=False)
        return changed if keeps_reports else changed.with_old(report=-1)

    def old_primary(self, state: State) -> Steps:
        """Yield its steps. It need not step down: it may not notice that its lock is gone."""
        old, voters = state.old, [each for each in state.replicas if each.is_voter]
        may_report = not old.is_running or Rule.STOP_FIRST not in self.rules
        if self.rules and state.lock == "candidate" and may_report:
            yield "the old primary reports", state.with_old(report=old.has_commit)
        if not old.is_running:
            return
        yield "the old primary stops", state.with_old(is_running=False, has_read=False)
        yield "the old primary writes the commit", state.with_old(has_commit=True)
        confirmed = sum(each.has_commit for each in voters)
        if old.has_commit and (confirmed >= self.confirmations or not voters):
            yield "the old primary acknowledges the commit", state._replace(is_acknowledged=True)
        if state.lock == "old":
            yield "the old primary reads its lock and /sync", state.with_old(has_read=True)
            yield "the old primary records its position", state.with_old(record=old.has_commit)
        if old.has_read and (state.lock == "old" or Hazard.LATE_WRITE in self.hazards):
            yield from self.writes_of_sync(state)
        may_return = Hazard.RETURN in self.hazards and Rule.STOP_OVERTAKEN not in self.rules
        if state.lock == "free" and (may_return or not state.promoted):
            yield "the old primary takes the lock again", self.with_lock(state, "old")

    def writes_of_sync(self, state: State) -> Steps:
        has_verdict = state.has_verdict and Rule.COMPARE_SYNC not in self.rules
        state = state._replace(has_verdict=has_verdict).with_old(has_read=False, record=-1)
        alone = tuple(each._replace(is_voter=False) for each in state.replicas)
        yield "the old primary removes all voters from /sync", state._replace(replicas=alone)
        if Hazard.DROPPED_VOTER in self.hazards and self.quorum(state):
            for number in range(self.replicas):
                changed = state.with_replica(number, is_voter=False)
                yield f"the old primary removes replica {number + 1} from /sync", changed

    def patroni(self, state: State, number: int) -> Steps:
        replica, name, old = state.replicas[number], f"replica {number + 1}", state.old
        if old.is_running and old.has_commit and replica.follows_old and not replica.is_fenced:
            yield f"{name} confirms the commit", state.with_replica(number, has_commit=True)
        # The gate relies on neither of the next two steps. They are left out where they cannot
        # cause a loss, or five members would take minutes to explore.
        if not self.rules or (state.lock == "new" and self.replicas < 3):
            changed = state.with_replica(number, follows_old=state.lock == "old")
            yield f"{name} follows the member that holds the lock, if any", changed
        if Hazard.CRASH in self.hazards and Rule.FROM_DISK not in self.rules:
            yield f"{name} crashes", state.with_replica(number, has_crashed=True)
        if state.lock == "free" and not replica.is_dedicated and self.wins_election(state, number):
            changed = self.with_lock(state, "candidate" if self.rules else "new")
            role = "candidate" if self.rules else "promoted"
            yield f"{name} wins the election", changed.with_replica(number, role=role)

    def wins_election(self, state: State, number: int) -> bool:
        own = state.replicas[number]
        votes = sum(
            other.is_voter
            and (Hazard.NO_ETCD in self.hazards or not other.follows_old)
            and own.has_commit >= (other.has_commit and not other.has_crashed)
            for other in (*state.replicas[:number], *state.replicas[number + 1 :])
        )
        return Hazard.SWITCHOVER in self.hazards or (own.is_voter and votes >= self.quorum(state))

    def service(self, state: State, number: int) -> Steps:
        replica, name, rules = state.replicas[number], f"replica {number + 1}", self.rules
        if replica.role == "candidate":
            yield from self.candidate(state, number)
        elif state.lock == "candidate":
            yield f"{name} fences itself", state.with_replica(number, is_fenced=True)
            if replica.is_fenced or Rule.FENCE_FIRST not in rules:
                position = replica.has_commit and not replica.has_crashed
                yield f"{name} reports", state.with_replica(number, report=position)
        lifted = state.with_replica(number, is_fenced=False)
        if state.lock == "old":
            yield f"{name} lets its fence pass the old primary", lifted
        if state.lock == "new" and not (replica.follows_old and Rule.FOLLOW_FIRST in rules):
            yield f"{name} lifts its fence", lifted
        if Rule.FENCE_PERSISTS not in rules:
            yield f"{name} reboots", lifted

    def candidate(self, state: State, number: int) -> Steps:
        name, position = f"replica {number + 1}", state.replicas[number].has_commit
        reports = {"old": state.old.report} | {
            str(n): position if n == number else each.report
            for n, each in enumerate(state.replicas)
            if self.counts_dedicated or not each.is_dedicated
        }
        if has_all_commits(
            covered=tuple(member for member in reports if 0 <= reports[member] <= position),
            position=position,
            voters=",".join(str(n) for n, each in enumerate(state.replicas) if each.is_voter),
            quorum=self.quorum(state) if Rule.QUORUM in self.rules else 0,
            record=state.old.record,
            members=len(reports) if Rule.EARLIER in self.rules else 0,
        ):
            yield f"{name} finds that it has all commits", state._replace(has_verdict=True)
        if state.has_verdict:
            changed = self.with_lock(state, "new").with_replica(number, role="promoted")
            if Rule.REWRITE_SYNC in self.rules:
                changed = changed.with_old(has_read=False, record=-1)
            yield f"{name} passes the gate", changed


@cache
def has_all_commits(
    covered: tuple[str, ...], position: int, voters: str, quorum: int, record: int, members: int
) -> bool:
    """Return what the service itself decides."""
    sync = {"leader": "old", "sync_standby": voters, "quorum": quorum}
    primary = {"name": "old", "position": [1, record]}
    keys = {
        SYNC: Key(json.dumps(sync), revision=2),
        PRIMARY: Key(json.dumps(primary), revision=1 if record < 0 else 3),
    }
    return gate.has_all_commits(Keys(keys), covered, Position(1, position), members)


class Result(NamedTuple):
    """What the exploration has found.

    + counterexample: the shortest way to a lost commit; [] if there is none
    """

    states: int
    can_fail_over: bool
    counterexample: list[str]


def explore(model: Model) -> Result:
    """Visit every reachable state. Those that differ only in the order of replicas count as one."""
    start = State(tuple(Replica(is_dedicated=n < model.dedicated) for n in range(model.replicas)))
    seen, queue, can_fail_over = {start}, deque([(start, tuple[str, ...]())]), False
    while queue:
        state, path = queue.popleft()
        can_fail_over |= bool(state.promoted) and state.is_acknowledged
        if state.has_lost_commit:
            return Result(len(seen), can_fail_over, list(path))
        for step, successor in model.steps(state):
            key = successor._replace(replicas=tuple(sorted(successor.replicas)))
            if key not in seen:
                seen.add(key)
                queue.append((successor, (*path, step)))
    return Result(len(seen), can_fail_over, [])
