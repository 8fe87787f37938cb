"""Random combinations of faults and actions under load break no invariant: `make test-random`.

Each round ends with a restore of the archive, which must have every acknowledged row. Every fourth
round first loses a primary whose archiver is behind.

--seed repeats a run, and --round="17 42" only these of its rounds. --rounds is their
number, and PGHA_RELEASE tests an earlier commit. .testbed/random keeps what the clients have
observed and what the hosts have logged in each round that fails.
"""

import json
import os
import runpy
import shutil
import time
from collections.abc import Sequence
from pathlib import Path
from random import Random

import pytest

from pgha.chaos import observations
from pgha.chaos.fault import Fault
from pgha.chaos.observations import Write
from pgha.chaos.target import Target, TargetError
from tests.chaos import archive, search
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

SEED = int(os.environ.get("PGHA_SEED") or time.time())
ROUNDS = int(os.environ.get("PGHA_ROUNDS") or 10)
NUMBERS = [*map(int, os.environ.get("PGHA_ROUND", "").split())] or range(1, ROUNDS + 1)
PROBE_ACCESS = control.probe_access(bed.NAME)


def rolling_deploy(target: Target, _: Sequence[str]) -> None:
    """Deploy a new value of a parameter, which restarts each member."""
    settings = runpy.run_path(str(bed.ROOT / "inventories/group_data/docker.py"))
    changed = {"max_files_per_process": 1000 + int(time.time()) % 1000}
    parameters = f"postgresql_parameters={json.dumps(settings['postgresql_parameters'] | changed)}"
    options = ("--data", "phases=patroni", "--data", parameters)
    target.control.pyinfra("deploy.py", "-y", *PROBE_ACCESS, *options)


def run_and_restore(fault: Fault, folder: Path) -> str:
    """Inject a fault, then restore the archive; return what is wrong, or ""."""
    target, plan = control.testbed_target(bed.NAME), control.load_plan(bed.NAME)
    label = archive.back_up(target)
    trial = control.run_trial(bed.NAME, fault, Random(), plan, folder)
    if not trial.passed:
        return str(trial)
    print(trial)
    with (folder / "observations.jsonl").open() as lines:
        writes = [each for each in observations.from_lines(lines) if isinstance(each, Write)]
    try:
        lost = archive.lost_in_restore(target, bed.platform().postgresql_bin, label, plan, writes)
    except TargetError as error:
        lost = [str(error)]
    if lost:
        control.save_logs(target, trial.started, folder)
    return f"{fault.name}: the archive lacks acknowledged rows: {lost[0]}" if lost else ""


@pytest.fixture(scope="module")
def hosts() -> dict[str, bool]:
    """Whether the cluster can be used: a round that fails may leave it in any state."""
    return {"are_healthy": False}


@pytest.mark.parametrize("number", NUMBERS)
def test_round(hosts: dict[str, bool], number: int) -> None:
    if not hosts["are_healthy"]:
        states.enter(states.DEPLOYED)
        bed.deploy(*PROBE_ACCESS, "--data", "phases=firewall,patroni")
    round_, steps = search.draw(SEED, number, rolling_deploy), list[str]()
    fault, folder = search.as_fault(round_, steps.append), STATE / "random" / f"{SEED}-{number}"
    hosts["are_healthy"] = False
    try:
        backlog = archive.PRIMARY_LOST_WITH_BACKLOG
        problem = run_and_restore(backlog, folder / "backlog") if number % 4 == 1 else ""
        problem = problem or run_and_restore(fault, folder)
        hosts["are_healthy"] = True
    except TargetError as error:
        problem = str(error)
    if problem:
        lines = [problem, f"clients: {', '.join(round_.clients) or 'the usual ones'}", *steps]
        lines += [f"logs: {folder}", f"repeat it: make test-random SEED={SEED} ROUND={number}"]
        pytest.fail("\n".join(lines), pytrace=False)
    shutil.rmtree(folder)
