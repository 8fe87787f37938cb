"""Load without a fault: single processes freeze for a moment, which must not cause a failover."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from random import Random

from pgha.chaos import clients, invariants
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Probe
from pgha.chaos.steps import PATRONI, POSTMASTER, main_process
from pgha.chaos.target import Target, wait_until

FREEZE_SECONDS = 3.0


@dataclass
class Baseline:
    """What the clients observed; violations are sentences."""

    seconds: float
    freezes: int
    acknowledged: int
    unacknowledged: int
    outage: float
    violations: list[str]

    def __str__(self) -> str:
        return (
            f"{self.freezes} processes froze in {self.seconds:.0f} s:"
            f" {self.acknowledged} writes acknowledged, {self.unacknowledged} not;"
            f" no writes for {self.outage:.1f} s at most; {len(self.violations)} violations"
        )


def run(
    target: Target,
    random: Random,
    plan: LoadPlan,
    folder: Path,
    seconds: float,
    log: Callable[[str], None],
) -> Baseline:
    """Freeze one random process after the other, each in a healthy cluster."""
    folder.mkdir(parents=True, exist_ok=True)
    wait_until("a healthy cluster", target.is_healthy)
    before, began, count = (target.primary(), target.timeline()), time.monotonic(), 0
    with clients.load(plan, folder / "observations.jsonl") as result:
        while time.monotonic() - began < seconds:
            host, process = random.choice(_processes(target))
            log(f"freezing {process} on {host}")
            # A single command, so that the process resumes even if this program is killed.
            target.control.shell(
                host, f"id={process}; kill -s STOP $id; sleep {FREEZE_SECONDS}; kill -s CONT $id"
            )
            wait_until("a healthy cluster", target.is_healthy)
            count += 1
        after = (target.primary(), target.timeline())
    probes = [item for item in result.observations if isinstance(item, Probe)]
    violations = [
        *invariants.lost_writes(result.writes, result.stored),
        *invariants.rejected_writes(result.writes, result.stored),
        *invariants.split_brain(result.writes, probes, target.addresses),
    ]
    if before != after:
        violations.append(
            f"the primary changed from {before[0]} (timeline {before[1]})"
            f" to {after[0]} (timeline {after[1]})"
        )
    acknowledged = sum(write.outcome == "acknowledged" for write in result.writes)
    return Baseline(
        time.monotonic() - began, count, acknowledged, len(result.writes) - acknowledged,
        invariants.outage(result.writes), violations,
    )  # fmt: skip


def _processes(target: Target) -> list[tuple[str, str]]:
    """Return the processes that may freeze, as pairs of host and shell expression."""
    processes = (PATRONI, POSTMASTER, main_process("etcd"))
    on_nodes = [(node, process) for node in target.names("postgres") for process in processes]
    return [*on_nodes, (target.active_haproxy(), main_process("haproxy"))]
