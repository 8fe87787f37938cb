"""A model of several failovers in a row, in which the record can become wrong.

failover_model.py has each order of the steps in one failover. Here, a failover is one step. In
return, the members have timelines, a person can promote a replica, and etcd can go back to the data
from before the first failover. Verdicts, passages and records are those of the service itself.
"""

import json
from collections import deque
from collections.abc import Iterator
from itertools import combinations
from typing import NamedTuple

from pgha.agents.common.keys import CONFIG, LOCK, SYNC, Key, Keys
from pgha.agents.early_failover import gate
from pgha.agents.early_failover.gate import Position

NAMES = ("a", "b", "c")
MOST_TIMELINES = 4
MOST_COMMITS = 1  # one is enough, since it can be written at any time

Wal = tuple[tuple[int, int], ...]
"""The timeline of each record, and the number of its commit; 0 if it is none."""

Etcd = tuple[tuple[str, Key], ...]


def end(wal: Wal) -> Position:
    return Position(wal[-1][0], len(wal))


def written(etcd: Etcd, *steps: dict[str, str | None]) -> Etcd:
    """Return etcd after some transactions. Only the order of revisions is kept."""
    keys = dict(etcd)
    for changes in steps:
        revision = max((key.revision for key in keys.values()), default=0) + 1
        keys |= {name: Key(value or "", revision) for name, value in changes.items()}
    order = sorted({key.revision for key in keys.values()})
    return tuple((n, Key(k.value, order.index(k.revision) + 1)) for n, k in sorted(keys.items()))


def with_primary(etcd: Etcd, name: str, wal: Wal) -> Etcd:
    """Return etcd after a primary has written /sync, and has recorded itself."""
    voters = ",".join(each for each in NAMES if each != name)
    etcd = written(etcd, {SYNC: json.dumps({"leader": name, "sync_standby": voters, "quorum": 1})})
    return written(etcd, gate.record(Keys(dict(etcd)), name, end(wal)).changes)


FIRST_WAL: Wal = ((1, 0),)
EMPTY = written((), {CONFIG: '{"synchronous_mode": "quorum"}', LOCK: "a"})
FIRST_ETCD = with_primary(EMPTY, "a", FIRST_WAL)


class State(NamedTuple):
    wals: tuple[Wal, ...] = (FIRST_WAL,) * len(NAMES)
    etcd: Etcd = FIRST_ETCD
    primary: str = "a"
    commits: int = 0  # all are acknowledged
    timelines: int = 1
    by_hand: str = ""  # the replica that a person has promoted

    def wal(self, name: str) -> Wal:
        return self.wals[NAMES.index(name)]

    def with_wal(self, wal: Wal, *names: str) -> "State":
        return self._replace(wals=tuple(wal if n in names else self.wal(n) for n in NAMES))

    def promoted(self, name: str) -> "State":
        wal = (*self.wal(name), (self.timelines + 1, 0))
        return self.with_wal(wal, name)._replace(timelines=self.timelines + 1)

    @property
    def has_lost_commit(self) -> bool:
        kept = {number for _, number in self.wal(self.primary)} if self.primary else None
        return kept is not None and not kept >= {*range(1, self.commits + 1)}


class Model(NamedTuple):
    """What can happen besides failovers.

    + is_unnoticed: the gate loses its evidence. etcd also goes back if its recorded primary has
      missed the failover, too. Or Patroni does not rewind the promoted replica after a failover.
    """

    promotes_by_hand: bool = False
    goes_back: bool = False
    is_unnoticed: bool = False

    def steps(self, state: State) -> Iterator[tuple[str, State]]:
        if state.primary:
            yield from self.with_primary(state)
        elif state.timelines < MOST_TIMELINES:
            yield from self.elections(state)
        if self.goes_back and (self.is_unnoticed or end(state.wal("a")).timeline > 1):
            yield "etcd goes back", state._replace(etcd=FIRST_ETCD, primary="")

    def with_primary(self, state: State) -> Iterator[tuple[str, State]]:
        primary, wal = state.primary, state.wal(state.primary)
        yield f"{primary} stops", state._replace(primary="")
        for name in (each for each in NAMES if each != primary):
            yield f"{name} follows {primary}", state.with_wal(wal, name)
            if state.commits < MOST_COMMITS:
                longer = (*wal, (end(wal).timeline, state.commits + 1))
                changed = state.with_wal(longer, primary, name)._replace(commits=state.commits + 1)
                yield f"{name} confirms a commit of {primary}", changed
            if self.promotes_by_hand and state.timelines == 1:
                yield f"{name} is promoted by hand", state.promoted(name)._replace(by_hand=name)

    def elections(self, state: State) -> Iterator[tuple[str, State]]:
        """Yield the promotions. Any member can win the lock, or still hold it."""
        for name in NAMES:
            others = [each for each in NAMES if each != name]
            if dict(state.etcd)[LOCK].value == name:
                yield from self.gate(state, state.etcd, name, ())
            for count in range(len(NAMES)):
                for reporting in combinations(others, count):
                    yield from self.gate(state, written(state.etcd, {LOCK: name}), name, reporting)

    def gate(
        self, state: State, etcd: Etcd, name: str, reporting: tuple[str, ...]
    ) -> Iterator[tuple[str, State]]:
        keys = Keys(dict(etcd))
        ends = {each: end(state.wal(each)) for each in NAMES}
        candidate = gate.Candidate(name, ends[name], len(NAMES), 0, {n: ends[n] for n in reporting})
        if gate.verdict(keys, candidate).passes:
            changed = state.promoted(name)
            etcd = written(etcd, gate.passage(keys, name, ends[name]).changes)
            wal = changed.wal(name)
            changed = changed._replace(primary=name, etcd=with_primary(etcd, name, wal))
            if not self.is_unnoticed:
                changed = changed.with_wal(wal, state.by_hand)._replace(by_hand="")
            yield f"{name} passes with the reports of {[*reporting]}", changed


def explore(model: Model) -> tuple[list[str], int]:
    """Return the shortest way to a lost commit, or [], and the last timeline of any primary."""
    seen, queue, last = {State()}, deque([(State(), tuple[str, ...]())]), 0
    while queue:
        state, path = queue.popleft()
        if state.has_lost_commit:
            return [*path], last
        last = max(last, end(state.wal(state.primary or "a")).timeline)
        for step, successor in model.steps(state):
            if successor not in seen:
                seen.add(successor)
                queue.append((successor, (*path, step)))
    return [], last
