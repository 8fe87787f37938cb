"""Injects one fault under load, waits for a healthy cluster, and checks all invariants."""

import json
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from random import Random

from pgha.chaos import clients, disks, invariants
from pgha.chaos.clients import LoadResult
from pgha.chaos.fault import Fault
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Probe, Read, ReplicaCheck
from pgha.chaos.target import Target, wait_until

# All members must stream again within this time per fault, even if that takes pg_rewind or a
# new copy.
RECOVERY_SECONDS = 45.0
# Where a fault must stop all writes, this is how long they must have stopped before it ends.
STOPPED_SECONDS = 10.0

NO_LOSS = "no acknowledged write is lost"
NO_REJECTED = "no failed write is stored"
NO_SPLIT_BRAIN = "no split-brain"
ROUTING = "connections reach the right member"
# Without replica checks, only writes can be judged.
WRITE_ROUTING = "writes reach the primary"
RECOVERY = "replication recovers in time"
EXPECTATION = "the fault has the expected effect"
INVARIANTS = (NO_LOSS, NO_REJECTED, NO_SPLIT_BRAIN, ROUTING, RECOVERY, EXPECTATION)

ReplicaChecks = Callable[[list[ReplicaCheck]], AbstractContextManager[None]]
"""Collects replica checks into a list during a block."""


@dataclass
class Trial:
    """What one fault did; durations in seconds.

    + started: start of the load, in UTC
    + primary, timeline: before and after the fault
    + fault_began, fault_ended: seconds since the epoch
    + outage: longest time without an acknowledged write
    + slowest_write: duration of the slowest acknowledged write
    + streaming_after: from the end of the fault until all members streamed
    + healthy_after: the same until etcd and HAProxy were healthy, too, and writes succeeded
    + last_problem: the last thing that was wrong with replication
    + violations: sentences by invariant
    """

    fault: str
    hosts: list[str]
    started: str
    primary: tuple[str, str] = ("", "")
    timeline: tuple[int, int] = (0, 0)
    fault_began: float = 0.0
    fault_ended: float = 0.0
    acknowledged: int = 0
    failed: int = 0
    unknown: int = 0
    outage: float = 0.0
    slowest_write: float = 0.0
    streaming_after: float = 0.0
    healthy_after: float = 0.0
    last_problem: str = ""
    errors: list[str] = field(default_factory=list)
    violations: dict[str, list[str]] = field(default_factory=dict)

    @property
    def lost(self) -> int:
        """Return the number of acknowledged writes that are not in the database."""
        return len(self.violations[NO_LOSS])

    @property
    def passed(self) -> bool:
        return not any(self.violations.values())

    @property
    def problems(self) -> str:
        """Return the first violation of each invariant, "" if all of them held."""
        return "; ".join(found[0] for found in self.violations.values() if found)

    def __str__(self) -> str:
        primaries = " -> ".join(dict.fromkeys(self.primary))
        return (
            f"{self.fault} on {', '.join(self.hosts)}: no writes for {self.outage:.1f} s"
            f" ({self.acknowledged} acknowledged, {self.failed} failed, {self.unknown} unknown);"
            f" primary {primaries}; streaming after {self.streaming_after:.1f} s,"
            f" healthy after {self.healthy_after:.1f} s"
            + (f"; not as expected: {self.problems}" if self.problems else "")
        )


def run(
    target: Target,
    fault: Fault,
    random: Random,
    plan: LoadPlan,
    folder: Path,
    replica_checks: ReplicaChecks,
) -> tuple[Trial, LoadResult]:
    """Inject a fault under load, and return its effect and what the clients observed.

    Raises TargetError if the cluster is not healthy again within five minutes.

    + plan: without nodes to probe, a second primary is detected only if clients reach it
    + folder: keeps all observations, and the trial as JSON
    """
    folder.mkdir(parents=True, exist_ok=True)
    wait_until("a healthy cluster before the fault", target.is_healthy)
    if fault.needs_disks:
        disks.provide(target)
    hosts = fault.choose(target, random)
    fault.prepare(target, hosts)
    trial = Trial(fault.name, hosts, f"{datetime.now(UTC):%F %T}")
    primary, timeline = target.primary(), target.timeline()
    checks: list[ReplicaCheck] = []
    plan = replace(plan, clients=[*fault.clients], reconnects=fault.reconnects)
    if fault.is_pooled:
        plan = replace(plan, write=(plan.write[0], plan.pooled_port))
    with clients.load(plan, folder / "observations.jsonl") as result, replica_checks(checks):
        trial.fault_began = time.time()
        try:
            fault.inject(target, hosts)
            time.sleep(fault.duration)
            if fault.changes_primary:
                wait_until("another primary", lambda: target.primary() not in ("", primary))
                elected = time.time()  # a host that returns would end the sessions that hang
                wait_until("a write to the new primary", lambda: result.has_write_since(elected))
        finally:
            trial.fault_ended = time.time()
            fault.recover(target, hosts)
        _wait_for_recovery(target, result, trial)
        trial.primary = primary, target.primary()
        trial.timeline = timeline, target.timeline()
    fault.clean_up(target, hosts)
    _evaluate(trial, result, checks, target, fault)
    (folder / "trial.json").write_text(json.dumps(asdict(trial), indent=2))
    return trial, result


def _wait_for_recovery(target: Target, result: LoadResult, trial: Trial) -> None:
    recovered = time.time()

    def is_streaming() -> bool:
        problem = target.replication_problem()
        trial.last_problem = problem or trial.last_problem
        return not problem

    wait_until("a primary and streaming replicas after the fault", is_streaming)
    trial.streaming_after = time.time() - recovered
    wait_until(
        "a healthy cluster after the fault",
        lambda: target.is_healthy() and result.has_write_since(recovered),
    )
    trial.healthy_after = time.time() - recovered


def _evaluate(
    trial: Trial, result: LoadResult, checks: Sequence[ReplicaCheck], target: Target, fault: Fault
) -> None:
    writes, addresses = result.writes, target.addresses
    probes = [item for item in result.observations if isinstance(item, Probe)]
    reads = [item for item in result.observations if isinstance(item, Read)]
    for outcome in ("acknowledged", "failed", "unknown"):
        setattr(trial, outcome, sum(write.outcome == outcome for write in writes))
    trial.errors = sorted({write.error for write in writes if write.error})
    trial.outage = invariants.outage(writes)
    trial.slowest_write = invariants.slowest_write(writes)
    trial.violations = {
        NO_LOSS: invariants.lost_writes(writes, result.stored),
        NO_REJECTED: invariants.rejected_writes(writes, result.stored),
        NO_SPLIT_BRAIN: [
            *invariants.split_brain(writes, probes, addresses),
            *invariants.old_timeline_writes(writes),
        ],
        ROUTING if checks else WRITE_ROUTING: invariants.routing_errors(
            writes, reads, checks, addresses
        ),
        RECOVERY: []
        if trial.streaming_after <= RECOVERY_SECONDS * fault.count
        else [f"{trial.streaming_after:.1f} s after the fault had ended: {trial.last_problem}"],
        EXPECTATION: _unexpected(trial, probes, fault),
    }


def _unexpected(trial: Trial, probes: Sequence[Probe], fault: Fault) -> list[str]:
    """Return how the fault's effect differs from what the catalogue expects."""
    violations = []
    if fault.expected == "no write fails":
        if trial.failed or trial.unknown:
            violations.append(
                f"{trial.failed} writes failed and {trial.unknown} are unknown: {trial.errors}"
            )
        before, after = trial.timeline
        if before != after:
            violations.append(f"the timeline changed from {before} to {after}")
    if fault.expected == "a twin takes over" and trial.outage >= fault.duration:
        violations.append("writes did not resume before the fault ended")
    if fault.expected == "writes stop":
        violations += [
            f"{probe.node} still acknowledged a write {trial.fault_ended - probe.ended:.1f} s"
            " before the fault ended"
            for probe in probes
            if probe.outcome == "acknowledged"
            and trial.fault_ended - STOPPED_SECONDS < probe.ended < trial.fault_ended
        ][:1]
    return violations
