"""pgha's services cost no outage that Patroni alone would not have: `make test-baseline`.

--seed repeats a run, and --round="17 42" only these of its rounds. --rounds is their
number, and PGHA_RELEASE tests an earlier commit. .testbed/baseline keeps what the clients have
observed and what the hosts have logged in each round that fails.
"""

import os
import shutil
import time
from datetime import UTC, datetime
from functools import cache

import pytest

from tests.defects import comparison
from tests.defects.comparison import Outcome, Round
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

SEED = int(os.environ.get("PGHA_SEED") or time.time())
ROUNDS = int(os.environ.get("PGHA_ROUNDS") or 9)
NUMBERS = [*map(int, os.environ.get("PGHA_ROUND", "").split())] or range(1, ROUNDS + 1)
RESULTS = STATE / "baseline"
NAMED_SECONDS = 120


@pytest.fixture(scope="module")
def hosts() -> dict[str, bool]:
    """Whether the cluster can be used: a round that fails may leave it in any state."""
    return {"are_healthy": False}


@cache
def alone(round_: Round) -> Outcome:
    with comparison.patroni_alone(bed.TARGET):
        return comparison.run(bed.TARGET, control.load_plan(bed.NAME), round_, RESULTS / "alone")


def compare(round_: Round, folder) -> tuple[bool, str]:
    """Return whether pgha has done no worse than Patroni alone, and what both have done."""
    own = comparison.run(bed.TARGET, control.load_plan(bed.NAME), round_, folder / "clients")
    may_lose = round_.defect and round_.defect.ends_quorum_commit
    assert may_lose or not own.lost, f"{round_}: {own.lost} acknowledged writes are lost"
    # A defect does not make Patroni better, so most rounds need no second run.
    other = alone(Round(None, comparison.PLACES[0], round_.loss))
    other = alone(round_) if own.is_worse_than(other) else other
    was_at_risk = other.lost > own.lost
    return was_at_risk or not own.is_worse_than(other), f"pgha: {own}; Patroni alone: {other}"


def is_named(round_: Round) -> tuple[bool, str]:
    """Return whether status, check and the alert's metric name a defect that stops the gate."""
    metric = "grep -s '^pgha_gate_failing{' /run/pgha-early-failover/metrics.prom"
    with comparison.during(bed.TARGET, round_) as (host, *_):
        bed.wait_until("the metric", lambda: bed.on(host, metric, check=False), NAMED_SECONDS)
        reports = [" ".join(text.split()) for text in (pgha("status"), pgha("check", status=1))]
    return all(f"on {host} is failing" in text for text in reports), "no promotion can be safe"


@pytest.mark.parametrize("number", NUMBERS)
def test_round(hosts: dict[str, bool], number: int) -> None:
    if not hosts["are_healthy"]:
        states.enter(states.DEPLOYED)
    round_, folder = comparison.draw(SEED, number), RESULTS / f"{SEED}-{number}"
    folder.mkdir(parents=True, exist_ok=True)
    since, hosts["are_healthy"] = f"{datetime.now(UTC):%F %T}", False
    try:
        assert round_.defect
        is_listed = round_.defect.stops_the_gate and not os.environ.get("PGHA_RELEASE")
        passed, result = is_named(round_) if is_listed else compare(round_, folder)
    finally:
        control.save_logs(bed.TARGET, since, folder)
    hosts["are_healthy"] = True
    print(f"{round_}: {result}")
    repeat = f"repeat it: make test-baseline SEED={SEED} ROUND={number}"
    assert passed, f"{round_}: {result}\nlogs: {folder}\n{repeat}"
    shutil.rmtree(folder)
