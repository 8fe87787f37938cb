"""One round of `make test-baseline`: a quiet defect, routine work, and the loss of the primary.

A valid, but unusual value of Patroni counts as a defect here.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import NamedTuple

from pgha.chaos import clients, invariants, steps
from pgha.chaos.catalogue import FAULTS
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Read
from pgha.chaos.target import Target, TargetError, wait_until
from tests.defects import on_hosts
from tests.defects.inputs import DEFECTS, Defect
from tests.defects.routine import TASKS
from tests.defects.values import VALUES

LOSSES = ("primary-killed", "postmaster-killed", "patroni-stopped")
PLACES = ("a replica", "the replicas", "the primary", "all members")
# Longer than a primary may hang; and than the TTL with one refused candidate.
QUIET_SECONDS, OUTAGE_SECONDS = 25, 60
RETURN_SECONDS = 90  # of a member after a task; with some defects, it never returns
# What two runs of the same round can differ by.
MARGIN_SHARE, MARGIN_SECONDS = 0.1, 8

UNITS = "pgha-early-failover pgha-unfreeze"
DROP_INS = " ".join(f"/etc/systemd/system/{unit}.service.d" for unit in UNITS.split())
RELOAD = "systemctl daemon-reload && systemctl reload patroni"
WITHOUT_SERVICES = steps.shell(
    f"for each in {DROP_INS}; do mkdir -p $each;"
    " printf '[Unit]\\nConditionPathExists=/never' >$each/off.conf; done;"
    f" systemctl stop {UNITS}; rm -f /var/lib/pgha-early-failover/fence;"
    f" {steps.nft('add table inet pgha_fence; delete table inet pgha_fence')}\n"
    f"sed -i 's/^  pre_promote:/  #&/' {on_hosts.PATRONI_FILE}; {RELOAD}"
)
WITH_SERVICES = steps.shell(
    f"rm -r {DROP_INS}; sed -i 's/^  #  pre_promote:/  pre_promote:/' {on_hosts.PATRONI_FILE};"
    f" {RELOAD} && systemctl start {UNITS}"
)


class Round(NamedTuple):
    defect: Defect | None
    place: str
    loss: str
    task: str = ""

    def __str__(self) -> str:
        parts = (f"{self.defect} on {self.place}", self.task, self.loss)
        return ", then ".join(filter(None, parts))

    def hosts(self, target: Target) -> list[str]:
        primary = target.primary()
        replicas = [name for name in target.names("postgres") if name != primary]
        choices = (replicas[:1], replicas, [primary], [primary, *replicas])
        return choices[PLACES.index(self.place)]


def draw(seed: int, number: int) -> Round:
    """Return a round. The kinds of inputs take turns, so one with few defects is not left out."""
    possible = [defect for defect in (*DEFECTS, *VALUES) if on_hosts.is_possible(defect)]
    kinds = sorted({defect.kind for defect in possible})
    cycle, index = divmod(number - 1, len(kinds))
    defects = [defect for defect in possible if defect.kind == kinds[index]]
    Random(f"{seed}/{kinds[index]}").shuffle(defects)
    random = Random(f"{seed}/{number}")
    choices = (random.choice(each) for each in (PLACES, LOSSES, ("", "", "", *TASKS)))
    return Round(defects[cycle % len(defects)], *choices)


class Outcome(NamedTuple):
    """What the clients have seen.

    + writes, reads: the shares that were served before the task, or before the primary was lost
    + kept_primary: until then
    + outage: seconds from the loss to the next write, at most OUTAGE_SECONDS
    """

    writes: float
    reads: float
    kept_primary: bool
    outage: float
    lost: int

    def __str__(self) -> str:
        outage = f"{self.outage:.0f} s" if self.outage < OUTAGE_SECONDS else "no failover"
        replaced = "" if self.kept_primary else ", primary replaced"
        return f"{self.writes:.0%} of writes, {self.reads:.0%} of reads{replaced}, {outage}"

    def is_worse_than(self, other: "Outcome") -> bool:
        shares = (other.writes - self.writes, other.reads - self.reads)
        is_later = self.outage > other.outage + MARGIN_SECONDS
        return max(shares) > MARGIN_SHARE or is_later or self.kept_primary < other.kept_primary


@contextmanager
def patroni_alone(target: Target) -> Iterator[None]:
    WITHOUT_SERVICES(target, target.names("postgres"))
    try:
        yield
    finally:
        WITH_SERVICES(target, target.names("postgres"))


@contextmanager
def during(target: Target, round_: Round) -> Iterator[list[str]]:
    """Give the hosts of a round their defect, and yield them."""
    hosts = round_.hosts(target)
    nothing = on_hosts.Steps(steps.do_nothing, steps.do_nothing)
    begin, end = on_hosts.steps_of(target, round_.defect) if round_.defect else nothing
    begin(target, hosts)
    try:
        yield hosts
    finally:
        for host in hosts:
            wait_until("systemd", lambda: target.output(host, "systemctl show -p Version"))  # noqa: B023
            end(target, [host])


def do_task(target: Target, task: str) -> None:
    """Run a task on the first replica, which has the defect unless only the primary has it."""
    replicas = [name for name in target.names("postgres") if name != target.primary()]
    with suppress(TargetError):  # the outage afterwards shows whether that has done any harm
        TASKS[task](target, replicas[:1])
        wait_until("its return", target.is_healthy, RETURN_SECONDS)


def run(target: Target, plan: LoadPlan, round_: Round, file: Path, tries: int = 2) -> Outcome:
    """Run a round on a healthy cluster, and leave a healthy one."""
    wait_until("a healthy cluster", target.is_healthy)
    primary, fault = target.primary(), FAULTS[round_.loss]
    # Open sessions keep commits waiting, while other writers connect for each write.
    plan = replace(plan, nodes={}, reconnects=True, pause=0.2, clients=["stays connected"] * 4)
    with clients.load(plan, file) as seen:
        with during(target, round_):
            began = time.time()
            time.sleep(QUIET_SECONDS)
            kept_primary, ended = target.primary() in (primary, ""), time.time()
            if round_.task:
                do_task(target, round_.task)
            victim = [target.primary() or primary]
            try:
                with suppress(TargetError):  # PostgreSQL may have stopped already
                    fault.inject(target, victim)
                lost = time.time()
                with suppress(TargetError):
                    wait_until("a write", lambda: seen.has_write_since(lost), OUTAGE_SECONDS)
                outage = time.time() - lost
            finally:
                fault.recover(target, victim)
        wait_until("a healthy cluster after the round", target.is_healthy)
    writes = [
        each.outcome == "acknowledged"
        for each in seen.writes
        if began < each.ended < ended
        and each.id % (plan.writers + len(plan.clients)) < plan.writers
    ]
    reads = [
        bool(each.server)
        for each in seen.observations
        if isinstance(each, Read) and began < each.ended < ended
    ]
    missing = invariants.lost_writes(seen.writes, seen.stored)
    if not (reads or missing) and tries > 1:  # the only reader was in a query to a lost replica
        return run(target, plan, round_, file, tries - 1)
    shares = (sum(served) / len(served) if served else 0 for served in (writes, reads))
    return Outcome(next(shares), next(shares), kept_primary, outage, len(missing))
