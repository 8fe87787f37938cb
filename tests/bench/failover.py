#!/usr/bin/env python3
"""Measure how long writes stop and how many are lost, for every fault.

    python -m tests.bench.failover                    # faults with a goal, 20 times each
    python -m tests.bench.failover --only switchover primary-killed --repeats 5
    python -m tests.bench.failover --beside f4a13fa9  # first on that commit, then compare
    python -m tests.bench.failover --rounds 100       # random faults, for hours
    python -m tests.bench.failover --no-fault 30      # 30 minutes of load without a fault

Runs on its own containers (testbed pgha-bench); --keep leaves them. Every trial is added to
results/failover.jsonl when it ends, so an interrupted run loses nothing. The figures in
docs/failure-modes.md are generated from this file. The run stops when an invariant is violated.
The exception is a slow recovery: the run continues, and fails at the end.
"""

import argparse
import json
import os
import sys
import time
from collections.abc import Sequence
from dataclasses import asdict, replace
from random import Random
from statistics import median
from unittest.mock import patch

from pgha.chaos import catalogue
from pgha.chaos.catalogue import FAULTS
from pgha.chaos.fault import Fault
from pgha.chaos.steps import in_order, set_early_failover
from pgha.chaos.trial import RECOVERY, Trial
from tests.bench import failover_page
from tests.bench.deploy import TESTBED, BenchError, attempt, run_testbed, say
from tests.bench.failover_page import AFTER_TTL, MEASURED, Record
from tests.chaos import archive, baseline
from tests.testbed import control
from tests.testbed.control import ROOT
from tests.testbed.hosts import STATE

CHART = ROOT / "docs" / "images" / "failover.svg"
PAGES = (ROOT / "docs" / "failure-modes.md", ROOT / "docs" / "figures" / "failovers.md")
RESULTS = STATE / "failover"
# The goal is about five minutes without etcd. In tests the same fault lasts a minute.
ETCD_LOST_SECONDS = 300.0


def main(arguments: Sequence[str] | None = None) -> int:
    """Measure what the options request, and generate the pages from all records."""
    options = parser().parse_args(arguments)
    measured = attempt(lambda: measure(options))
    records = failover_page.read()
    print(failover_page.page(records))
    CHART.write_text(failover_page.plot(records))
    for page in PAGES:
        page.write_text(failover_page.with_figures(page.read_text(), records))
    say(f"updated {', '.join(path.name for path in (CHART, *PAGES))}")
    if not options.keep:
        attempt(lambda: run_testbed("down"))
    return 0 if measured else 1


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    kinds = [*dict.fromkeys([*FAULTS, *MEASURED])]
    parser.add_argument("--only", nargs="+", choices=kinds, help="faults to inject")
    parser.add_argument("--repeats", type=int, default=20, help="number of trials for each fault")
    parser.add_argument("--rounds", type=int, help="inject this number of random faults instead")
    parser.add_argument("--seed", type=int, default=int(time.time()), help="repeats a run")
    parser.add_argument("--no-fault", type=float, metavar="MINUTES", help="load without a fault")
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit first")
    parser.add_argument("--keep", action="store_true", help="keep the containers")
    return parser


def measure(options: argparse.Namespace) -> None:
    """Deploy a cluster and run the trials; raises BenchError if an invariant is violated."""
    run_testbed("up")
    earlier = measure_release(options.beside, options.repeats) if options.beside else {}
    target = control.testbed_target(TESTBED)
    target.control.pyinfra("deploy.py", "-y", *control.probe_access(TESTBED))
    say(f"seed {options.seed}")
    random = Random(options.seed)
    if options.no_fault:
        measure_baseline(options.no_fault * 60, random)
    kinds: Sequence[str] = []
    if options.rounds:
        faults = catalogue.possible(len(target.names("postgres")))
        kinds = [fault.name for fault in catalogue.schedule(options.seed, options.rounds, faults)]
    elif options.only or not options.no_fault:
        kinds = repeated(options.only or MEASURED, options.repeats)
    trials = [run_trial(kind, random) for kind in kinds]
    for kind, before in earlier.items():
        if now := [trial.outage for name, trial in zip(kinds, trials, strict=True) if name == kind]:
            say(f"{kind}: {median(now):.1f} s, and {before:.1f} s with {options.beside}")
    if problems := archive.problems(target):
        raise BenchError(f"the archive is incomplete: {problems[0]}")
    if late := [str(trial) for trial in trials if not trial.passed]:
        raise BenchError(f"replication recovered late in {len(late)} of {len(trials)} trials", late)


def measure_release(commit: str, repeats: int) -> dict[str, float]:
    """Deploy an earlier commit, and return its medians. The next deploy upgrades its cluster."""
    outages: dict[str, list[float]] = {"primary-killed": [], "switchover": []}
    with patch.dict(os.environ, PGHA_RELEASE=commit):
        control.DockerControl(TESTBED).pyinfra("deploy.py", "-y", *control.probe_access(TESTBED))
        for kind in repeated([*outages], repeats):
            plan = control.load_plan(TESTBED)
            trial = control.run_trial(TESTBED, FAULTS[kind], Random(), plan, RESULTS / commit)
            say(f"{commit}: {trial}")
            outages[kind].append(trial.outage)
    return {kind: median(values) for kind, values in outages.items()}


def repeated(kinds: Sequence[str], times: int) -> list[str]:
    """Repeat each kind in a row, so that no failover waits for the young lock of a switchover."""
    return [kind for kind in kinds for _ in range(1 if kind == "etcd-lost" else times)]


def run_trial(kind: str, random: Random) -> Trial:
    """Inject a fault and save its effect; raises BenchError unless the run can continue."""
    is_pooled = kind == "switchover-pooled"
    fault = FAULTS["switchover" if is_pooled else kind.removesuffix(AFTER_TTL)]
    if kind.endswith(AFTER_TTL):
        fault = without_early_failover(fault)
    if kind == "etcd-lost":
        fault = replace(fault, duration=ETCD_LOST_SECONDS)
    plan = control.load_plan(TESTBED, control.POOLED if is_pooled else control.RW)
    folder = RESULTS / f"{time.strftime('%H%M%S')}-{kind}"
    trial = control.run_trial(TESTBED, fault, random, plan, folder)
    control.save_logs(control.testbed_target(TESTBED), trial.started, folder)  # for a profile
    save(Record(kind, asdict(trial)))
    say(str(replace(trial, fault=kind)))
    # After a slow recovery, the cluster is healthy again, so the next trial is still valid.
    if any(found for invariant, found in trial.violations.items() if invariant != RECOVERY):
        raise BenchError(f"{kind} violated an invariant: {trial}", [f"see {folder}"])
    return trial


def without_early_failover(fault: Fault) -> Fault:
    """Return a fault of the primary's host during which the replicas wait for the TTL."""

    return replace(
        fault,
        prepare=in_order(fault.prepare, set_early_failover(False)),
        clean_up=in_order(fault.clean_up, set_early_failover(True)),
    )


def measure_baseline(seconds: float, random: Random) -> None:
    """Run the load without a fault, and save the result."""
    target, plan = control.testbed_target(TESTBED), control.load_plan(TESTBED)
    result = baseline.run(target, random, plan, RESULTS / "no-fault", seconds, say)
    save(Record("no-fault", asdict(result)))
    say(str(result))
    if result.violations:
        raise BenchError(f"without a fault: {result.violations[0]}", [f"see {RESULTS}"])


def save(record: Record) -> None:
    """Add a record to the file immediately."""
    with failover_page.RECORDS.open("a") as lines:
        lines.write(json.dumps(asdict(record)) + "\n")


if __name__ == "__main__":
    sys.exit(main())
