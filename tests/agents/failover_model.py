"""A model of a failover: Patroni's election, and the gate of pgha/agents/early_failover/gate.py.

The model has no clocks: any step can happen at any time, or never. That covers delayed and lost
messages, partitions in either direction, and processes that freeze and return. The leader lock can
become free at any time, which covers its expiry, an early failover and a switchover. A lock
that is handed over is one that becomes free, and whose successor wins without a comparison.

One commit is enough, since it can be written at any time. The old primary must never acknowledge it
unless each promoted member has it. So no commit is lost, and there are no two histories with
acknowledged commits.

Each fault can happen in each state. Where a step has a condition that real hosts do not have, a
comment says why. The model makes two assumptions about time:

- A frozen primary that renews the lock, although another member has passed the gate, is stopped by
  its service before it acknowledges a commit.
- The position that a primary has published or recorded is more recent than the loss of a member's
  data, by the time that this member runs again. Patroni publishes it every few seconds.

Verdicts, passages, that stop and the goals of re-created members come from the product itself.
timeline_model.py has several failovers in a row, and an etcd that goes back to older data.
"""

import json
from collections import deque
from collections.abc import Callable, Iterator
from enum import StrEnum
from functools import cache, partial
from itertools import combinations
from typing import NamedTuple

from pgha.agents.common.keys import CONFIG, LOCK, MEMBERS, PRIMARY, SYNC, Key, Keys
from pgha.agents.early_failover import gate
from pgha.agents.early_failover.gate import Position
from tests.agents import recreation
from tests.agents.recreation import Source


class Hazard(StrEnum):
    """What can coincide with a failover. Without any, Patroni's election alone loses no commit."""

    SWITCHOVER = "the key of a switchover names a candidate, which wins without a comparison"
    CRASH = "a replica crashes, and reports less WAL than it has"
    NO_ETCD = "a replica without etcd answers the election, and keeps streaming"
    DROPPED_VOTER = "the primary removes a replica from /sync that has confirmed a commit"
    LATE_WRITE = "the primary freezes before it writes /sync, and continues without the lock"
    RETURN = "the primary renews a lock that is free, without an election"
    RECREATION = "a member is re-created, and forgets what it has confirmed"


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
    CATCH_UP_FIRST = "a re-created replica reports only when it has caught up"


class Replica(NamedTuple):
    has_commit: bool = False
    has_confirmed: bool = False  # the primary can count that at any later time
    goal: int = 0  # the position from which it counts; 0 once it is there
    is_voter: bool = True
    follows_old: bool = True  # by primary_conninfo
    has_crashed: bool = False
    is_fenced: bool = False
    report: int = -1  # 1 with the commit, 0 without
    role: str = ""  # "candidate", "passed" or "promoted"
    is_recorded: bool = False  # it has passed last
    is_dedicated: bool = False  # it wins no election, and is a voter only until Patroni removes it


class Old(NamedTuple):
    """The old primary."""

    has_commit: bool = False
    goal: int = 0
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
    passage: int = -1  # the position in the record of the member that has passed last

    @property
    def promoted(self) -> list[Replica]:
        return [replica for replica in self.replicas if replica.role == "promoted"]

    @property
    def has_lost_commit(self) -> bool:
        return self.is_acknowledged and not all(each.has_commit for each in self.promoted)

    @property
    def source(self) -> Source | None:
        """The member that holds the lock. Patroni creates no replica without one."""
        if self.lock == "old":
            # After a crash, it is in recovery again, and may report less WAL than it has.
            old = self.old
            return Source(old.has_commit and old.is_running, old.is_running, is_recorded=True)
        for each in self.replicas:
            if each.role == "candidate" or (self.lock == "new" and each.is_recorded):
                return Source(each.has_commit, each.role == "promoted", self.lock == "new")
        return None

    def without_old_primary(self) -> "State":
        """Return the state after its stop. Values that cannot matter any more become equal."""
        replicas = tuple(
            each._replace(has_confirmed=False, follows_old=False, is_fenced=True)
            for each in self.replicas
        )
        return self._replace(replicas=replicas).with_old(is_running=False, has_read=False)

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

    @property
    def is_small(self) -> bool:
        """Return whether all steps are taken. With more members, there would be too many states."""
        return self.replicas < 3

    def quorum(self, state: State) -> int:
        """Return how many voters may lack a commit, as in /sync."""
        return max(0, sum(replica.is_voter for replica in state.replicas) - self.confirmations)

    def steps(self, state: State) -> Steps:
        yield from self.old_primary(state)
        if state.lock != "free":
            yield "the lock expires, or is released", self.with_lock(state, "free")
        if Hazard.RECREATION in self.hazards and self.is_small:
            yield from self.recreations(state)
        # A promoted member takes no step: timeline_model.py has the failovers that follow. One that
        # has passed is either promoted, or loses the lock and is an ordinary replica again.
        for number, replica in enumerate(state.replicas):
            if replica.role == "passed":
                changed = state.with_replica(number, role="promoted")
                yield f"replica {number + 1} is promoted", changed
            elif replica.role != "promoted":
                yield from self.patroni(state, number)
                yield from self.service(state, number) if self.rules else ()

    def recreations(self, state: State) -> Steps:
        """Yield how members get new data, and how they catch up.

        The loss of the old data is part of the same step, since a member without data takes no
        step. A member that loses its data also loses the lock, and with it its role.
        """
        members: list[tuple[str, Replica | Old, Callable[..., State]]] = [
            (f"replica {number + 1}", replica, partial(state.with_replica, number))
            for number, replica in enumerate(state.replicas)
            if not replica.role
        ]
        if state.lock != "old" and not state.old.is_running:
            members.append(("the old primary", state.old, state.with_old))
        is_written = state.old.has_commit or any(each.has_commit for each in state.replicas)
        for name, member, changed in members:
            results = {"gets the commit without confirming it": (is_written, member.goal)}
            if source := state.source:
                results["is restored from a backup"] = (False, recreation.restored(source))
                results["copies the lock's holder"] = (source.position, recreation.copied(source))
                if member.goal == recreation.UNKNOWN:
                    results["gets a goal"] = (member.has_commit, recreation.supplied(source))
            for step, (has_commit, goal) in results.items():
                is_reached = has_commit >= goal
                yield (
                    f"{name} {step}",
                    changed(has_commit=has_commit, goal=0 if is_reached else goal),
                )

    def with_lock(self, state: State, lock: str) -> State:
        """Return the state with a new revision of the lock."""
        keeps_reports = Rule.FOR_ONE_LOCK not in self.rules
        replicas = tuple(
            each._replace(
                role="promoted" if each.role == "promoted" else "",
                report=each.report if keeps_reports else -1,
            )
            for each in state.replicas
        )
        changed = state._replace(lock=lock, replicas=replicas, has_verdict=False)
        return changed if keeps_reports else changed.with_old(report=-1)

    def old_primary(self, state: State) -> Steps:
        """Yield its steps. It need not step down: it may not notice that its lock is gone."""
        old, voters = state.old, [each for each in state.replicas if each.is_voter]
        may_report = not old.is_running or Rule.STOP_FIRST not in self.rules
        if self.rules and state.lock == "candidate" and may_report and self.remembers(old):
            yield "the old primary reports", state.with_old(report=old.has_commit)
        # If it starts again with the same lock, it might as well not have stopped. With a new one,
        # it is a candidate in another failover, which timeline_model.py has.
        if not old.is_running:
            return
        yield "the old primary stops", state.without_old_primary()
        yield "the old primary writes the commit", state.with_old(has_commit=True)
        confirmed = sum(each.has_confirmed for each in voters)
        if old.has_commit and (confirmed >= self.confirmations or not voters):
            yield "the old primary acknowledges the commit", state._replace(is_acknowledged=True)
        if state.lock == "old":
            yield "the old primary reads its lock and /sync", state.with_old(has_read=True)
            yield "the old primary records its position", state.with_old(record=old.has_commit)
        if old.has_read and (state.lock == "old" or Hazard.LATE_WRITE in self.hazards):
            yield from self.writes_of_sync(state)
        # Without a successor, this is the end of an ordinary outage of etcd.
        has_successor = state.promoted or any(each.is_recorded for each in state.replicas)
        may_return = Hazard.RETURN in self.hazards and self.is_small
        if state.lock == "free" and (may_return or not has_successor):
            changed = self.with_lock(state, "old")
            if Rule.STOP_OVERTAKEN in self.rules and must_stop(self.etcd(changed, "old")):
                changed = changed.without_old_primary()
            yield "the old primary renews the lock", changed

    def writes_of_sync(self, state: State) -> Steps:
        has_verdict = state.has_verdict and Rule.COMPARE_SYNC not in self.rules
        state = state._replace(has_verdict=has_verdict, passage=-1)
        state = state.with_old(has_read=False, record=-1)
        alone = tuple(each._replace(is_voter=False) for each in state.replicas)
        yield "the old primary removes all voters from /sync", state._replace(replicas=alone)
        # With no voter to spare, Patroni takes the step above.
        if Hazard.DROPPED_VOTER in self.hazards and self.quorum(state):
            for number in range(self.replicas):
                changed = state.with_replica(number, is_voter=False)
                yield f"the old primary removes replica {number + 1} from /sync", changed

    def patroni(self, state: State, number: int) -> Steps:
        replica, name, old = state.replicas[number], f"replica {number + 1}", state.old
        if old.is_running and old.has_commit and replica.follows_old and not replica.is_fenced:
            goal = replica.goal if replica.goal == recreation.UNKNOWN else 0
            changed = state.with_replica(number, has_commit=True, has_confirmed=True, goal=goal)
            yield f"{name} confirms the commit", changed
        # The gate relies on neither of the next two steps. They are left out where they cannot
        # cause a loss.
        may_follow = not self.rules or (state.lock in ("old", "new") and self.is_small)
        if may_follow and old.is_running:
            changed = state.with_replica(number, follows_old=state.lock == "old")
            yield f"{name} follows the member that holds the lock, if any", changed
        # A crash changes nothing on the disk.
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
            position = replica.has_commit and not replica.has_crashed
            may_report = self.remembers(replica)
            if may_report and (replica.is_fenced or Rule.FENCE_FIRST not in rules):
                yield f"{name} reports", state.with_replica(number, report=position)
            if may_report and self.is_small:
                changed = state.with_replica(number, follows_old=False, report=position)
                yield f"{name} has no service, and streams from the candidate", changed
        if not state.old.is_running:  # a fence only keeps the old primary away
            return
        lifted = state.with_replica(number, is_fenced=False)
        if state.lock == "old":
            yield f"{name} lets its fence pass the old primary", lifted
        if state.lock == "new" and not (replica.follows_old and Rule.FOLLOW_FIRST in rules):
            yield f"{name} lifts its fence", lifted
        if Rule.FENCE_PERSISTS not in rules:  # otherwise, a reboot changes nothing
            yield f"{name} reboots", lifted

    def remembers(self, member: Replica | Old) -> bool:
        return member.has_commit >= member.goal or Rule.CATCH_UP_FIRST not in self.rules

    def candidate(self, state: State, number: int) -> Steps:
        name, position = f"replica {number + 1}", state.replicas[number].has_commit
        reports = {str(n): each.report for n, each in enumerate(state.replicas)}
        if self.passes(state, number, {"old": state.old.report, **reports}):
            yield f"{name} finds that it has all commits", state._replace(has_verdict=True)
        if state.has_verdict:
            passage = position_of_passage(self.etcd(state, str(number)), position)
            unrecorded = tuple(each._replace(is_recorded=False) for each in state.replicas)
            changed = self.with_lock(state._replace(replicas=unrecorded, passage=passage), "new")
            changed = changed.with_replica(
                number, role="passed" if self.is_small else "promoted", is_recorded=True
            )
            if Rule.REWRITE_SYNC in self.rules:
                changed = changed.with_old(has_read=False)
            yield f"{name} passes the gate", changed

    def passes(self, state: State, number: int, reports: dict[str, int]) -> bool:
        own = state.replicas[number]
        ignored = [
            str(n)
            for n, each in enumerate(state.replicas)
            if each.is_dedicated and not self.counts_dedicated
        ]
        return passes(
            self.etcd(state, str(number)),
            tuple((name, at) for name, at in reports.items() if at >= 0 and name not in ignored),
            own.has_commit,
            self.replicas + 1 - len(ignored) if Rule.EARLIER in self.rules else 0,
            not self.remembers(own),
        )

    def etcd(self, state: State, leader: str) -> "Etcd":
        passed = [str(n) for n, each in enumerate(state.replicas) if each.is_recorded]
        return Etcd(
            leader,
            voters=",".join(str(n) for n, each in enumerate(state.replicas) if each.is_voter),
            quorum=self.quorum(state) if Rule.QUORUM in self.rules else 0,
            recorded=passed[0] if passed else "old",
            position=state.passage if passed else state.old.record,
        )

    def stuck_survivors(self, state: State) -> tuple[int, ...]:
        """Return replicas that could show that they have all commits, but of which none passes.

        All other members are lost. They need enough voters, and either all replicas, or the
        position that the old primary has recorded after its last change of /sync.
        """
        numbers = [n for n, each in enumerate(state.replicas) if each.has_commit >= each.goal]
        for count in range(1, len(numbers) + 1):
            for survivors in combinations(numbers, count):
                reports = {str(n): int(state.replicas[n].has_commit) for n in survivors}
                has_quorum = sum(state.replicas[n].is_voter for n in survivors) > self.quorum(state)
                has_earlier = 0 <= state.old.record <= max(reports.values())
                can_show = has_quorum and (has_earlier or count == self.replicas)
                if can_show and not any(self.passes(state, n, reports) for n in survivors):
                    return survivors
        return ()


class Etcd(NamedTuple):
    """What is in etcd. `position` is that of the record, or -1 if /sync is newer."""

    leader: str
    voters: str
    quorum: int
    recorded: str
    position: int

    def keys(self, reports: tuple[tuple[str, int], ...] = ()) -> Keys:
        is_old = self.recorded == "old"
        record = {"name": self.recorded, "position": [1, max(self.position, 0)]}
        values = {
            CONFIG: ({"synchronous_mode": "quorum"}, 1),
            MEMBERS + self.leader: ({"conn_url": "postgres://leader"}, 1),
            SYNC: ({"leader": "old", "sync_standby": self.voters, "quorum": self.quorum}, 2),
            PRIMARY: (
                record if is_old else record | {"timeline": 2, "promoted": False},
                1 if self.position < 0 else 3,
            ),
            **{gate.REPORTS + name: ({"lock": 4, "position": [1, at]}, 5) for name, at in reports},
        }
        keys = {
            name: Key(json.dumps(value), revision) for name, (value, revision) in values.items()
        }
        return Keys({**keys, LOCK: Key(self.leader, 4)})


@cache
def passes(
    etcd: Etcd, reports: tuple[tuple[str, int], ...], position: int, members: int, forgot: bool
) -> bool:
    candidate = gate.Candidate(etcd.leader, None if forgot else Position(1, position), members)
    return bool(gate.verdict(etcd.keys(reports), candidate).passes)


@cache
def position_of_passage(etcd: Etcd, position: int) -> int:
    passage = gate.passage(etcd.keys(), etcd.leader, Position(1, position))
    return int(json.loads(passage.changes[PRIMARY] or "")["position"][1])


@cache
def must_stop(etcd: Etcd) -> bool:
    member = gate.Member("old", frozenset(), is_primary=True, timeline=1)
    return gate.next_step(etcd.keys(), member) is gate.Step.STOP


class Result(NamedTuple):
    """What the exploration has found.

    + counterexample: the shortest way to a lost commit; [] if there is none
    + outage: the same to a state in which the gate refuses survivors that could show all commits
    """

    states: int
    can_fail_over: bool
    counterexample: list[str]
    outage: list[str]


def explore(model: Model) -> Result:
    """Visit every reachable state. Those that differ only in the order of replicas count as one."""
    start = State(tuple(Replica(is_dedicated=n < model.dedicated) for n in range(model.replicas)))
    seen, queue, can_fail_over = {start}, deque([(start, tuple[str, ...]())]), False
    outage: list[str] = []
    while queue:
        state, path = queue.popleft()
        can_fail_over |= bool(state.promoted) and state.is_acknowledged
        if state.has_lost_commit:
            return Result(len(seen), can_fail_over, list(path), outage)
        # The lock can become free in each state, which changes nothing that survivors could show.
        is_open = model.rules and state.lock == "free" and not (state.promoted or outage)
        if is_open and (stuck := model.stuck_survivors(state)):
            outage = [*path, f"only the replicas {[number + 1 for number in stuck]} survive"]
        for step, successor in model.steps(state):
            if successor == state:
                continue
            key = successor._replace(replicas=tuple(sorted(successor.replicas)))
            if key not in seen:
                seen.add(key)
                queue.append((successor, (*path, step)))
    return Result(len(seen), can_fail_over, [], outage)
