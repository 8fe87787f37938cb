"""Random faults under load: every invariant must hold for each of them.

`make test-long` injects a few of them, `make test-faults` every fault twice.

--seed repeats a run with the same faults in the same order. --faults=every injects every
fault twice, or --rounds times; --only="fault fault" only these. If an invariant is violated,
.testbed/faults keeps the clients' observations and the logs of all hosts. If --records names a
file, the result of each fault is added to it in the format of tests/bench/results/failover.jsonl.
--part=1/3 takes the first third of all faults. --patroni names a version of Patroni on PyPI.
"""

import json
import os
import time
from collections.abc import Callable
from contextlib import chdir
from dataclasses import asdict
from pathlib import Path
from random import Random
from typing import Any

import pytest

from pgha.chaos import catalogue
from pgha.chaos.fault import Fault
from pgha.chaos.trial import INVARIANTS, Trial
from pgha.model.diagnosis.why.causes import Cause
from tests.bench.failover_page import Record
from tests.chaos import archive, baseline
from tests.e2e.support import patroni_from_pypi
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import PART, PARTS
from tests.e2e.support.upgrading import pgha
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

EVERY = os.environ.get("PGHA_FAULTS") == "every"
ROUNDS = int(os.environ.get("PGHA_ROUNDS", 2))
ONLY = os.environ.get("PGHA_ONLY", "").split()
SEED = int(os.environ.get("PGHA_SEED", time.time()))
RESULTS = STATE / "faults" / str(SEED)
RECORDS = os.environ.get("PGHA_RECORDS")
RANDOM_FAULTS = 8
BASELINE_SECONDS = 120.0 / PARTS


def selected_faults() -> list[Fault]:
    """Return the faults of this run."""
    if ONLY:
        return [catalogue.FAULTS[name] for name in ONLY]
    members = len(bed.NODES)
    if EVERY:
        faults = catalogue.possible(members, with_slow=True)[PART - 1 :: PARTS]
        return catalogue.schedule(SEED, ROUNDS * len(faults), faults)
    return catalogue.schedule(SEED, RANDOM_FAULTS, catalogue.possible(members))


@pytest.fixture(scope="module")
def log(request: pytest.FixtureRequest) -> Callable[[str], None]:
    """Print a line immediately, because these tests take minutes."""
    plugins = request.config.pluginmanager
    reporter: Any = plugins.get_plugin("terminalreporter")
    capture: Any = plugins.get_plugin("capturemanager")

    def log_line(line: str) -> None:
        with capture.global_and_fixture_disabled():
            reporter.ensure_newline()
            reporter.write_line(line)
            reporter.flush()

    return log_line


@pytest.fixture(scope="module")
def probe_access(deployed: None) -> None:
    """A cluster whose members accept connections from this machine, bypassing HAProxy."""
    bed.deploy(*control.probe_access(bed.NAME), "--data", "phases=firewall,patroni")
    if version := os.environ.get("PGHA_PATRONI"):
        patroni_from_pypi.install(version)


@pytest.fixture(scope="module")
def reports() -> list[tuple[Fault, str]]:
    """What `pgha why` has printed after each trial that changed the primary."""
    return []


@pytest.fixture(scope="module")
def trials(
    probe_access: None, log: Callable[[str], None], reports: list[tuple[Fault, str]]
) -> list[Trial]:
    """The results of all faults, injected one after the other."""
    trials, random = [], Random(SEED)
    log(f"repeat this run with --seed={SEED}")
    for number, fault in enumerate(selected_faults(), 1):
        folder = RESULTS / f"{number:02}-{fault.name}"
        trial = control.run_trial(bed.NAME, fault, random, control.load_plan(bed.NAME), folder)
        log(f"{number:2}. {trial}")
        if RECORDS:
            record = Record(fault.name, asdict(trial), by="tests")
            with Path(RECORDS).open("a") as lines:
                lines.write(json.dumps(asdict(record)) + "\n")
        if not trial.passed:
            log(f"    observations and logs: {folder}")
        if trial.primary[0] != trial.primary[1]:
            with chdir(folder):
                reports.append((fault, " ".join(pgha("why").split())))
        trials.append(trial)
    return trials


@pytest.mark.parametrize("invariant", INVARIANTS)
def test_invariant_holds_for_every_fault(trials: list[Trial], invariant: str) -> None:
    violations = {
        f"{number}. {trial.fault}": trial.violations[invariant]
        for number, trial in enumerate(trials, 1)
        if trial.violations[invariant]
    }
    assert not violations, f"--seed={SEED}, see {RESULTS}"


def test_why_names_the_cause_of_nine_in_ten_and_never_a_wrong_one(
    trials: list[Trial], reports: list[tuple[Fault, str]]
) -> None:
    unknown = []
    for fault, report in reports:
        (named,) = {c for c in Cause for node in bed.NODES if c.sentence.format(node) in report}
        if named not in (fault.cause, fault.earlier_cause):
            assert "unknown" in named.sentence, f"{fault.name}: {report}"
            unknown.append(fault.name)
    assert len(unknown) <= len(reports) / 10, unknown


def test_archive_is_complete_after_all_faults(trials: list[Trial]) -> None:
    assert archive.problems(bed.TARGET) == []


def test_no_failover_without_a_fault(
    probe_access: None, log: Callable[[str], None], tmp_path: Path
) -> None:
    result = baseline.run(
        bed.TARGET, Random(SEED), control.load_plan(bed.NAME), tmp_path, BASELINE_SECONDS, log
    )
    log(str(result))
    assert result.violations == []
    assert result.freezes > 0
