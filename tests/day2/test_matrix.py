"""Every task in every condition of a simulated cluster, by the command that users type.

The cells come from the table of tasks. `make unit-slow` runs each task and each condition at least
once, and `make test-matrix` runs all cells.
"""

import os
import re
from dataclasses import replace
from itertools import cycle, product
from pathlib import Path

import pytest

from pgha.model.tasks import NONE, TASKS, WAY_BACK, State
from tests.support.clusters import BUCKET
from tests.support.matrix import CONDITIONS, OWN_REFUSALS, USES, run_cell

pytestmark = pytest.mark.slow

CELLS = [(task, condition) for task in TASKS for condition in CONDITIONS]
if os.environ.get("PGHA_MATRIX") != "whole":
    CELLS = [*zip(TASKS, cycle(CONDITIONS))]
    CELLS = sorted({*CELLS, *product(("switchover", "restart", "reboot"), ["backup"])})


def test_every_task_and_every_state_is_in_the_matrix() -> None:
    assert USES.keys() == TASKS.keys()
    assert {state for condition in CONDITIONS.values() for state in condition.state} == {*State}


@pytest.mark.parametrize(("name", "condition"), CELLS)
def test_a_task_works_or_is_refused_before_any_change(
    name: str, condition: str, secrets_file: Path, tmp_path: Path
) -> None:
    task, use, given = TASKS[name], USES[name], CONDITIONS[condition]
    run, changes = run_cell(use, given, secrets_file, tmp_path)
    assert "Traceback" not in run.output
    is_needed = not given.groups.isdisjoint(task.needs)
    present = given.state | use.state
    is_refused = task.obstacles(present) != NONE or is_needed
    if cause := OWN_REFUSALS.get((name, condition), given.cause if is_refused else ""):
        assert (run.code, changes) == (1, []), run.output
        assert cause in run.stderr
        assert "HINT: " in run.stderr
        assert "day2/" not in run.stderr
        return
    assert run.code == (1 if given.down and use.misses_hosts else use.code), run.output
    assert bool(changes) == use.changes
    is_done = re.search(r"^Done in \d[\w ]+\.\n\Z", run.stderr, re.MULTILINE)
    assert bool(is_done) == (run.code == 0 and not task.answers), run.stderr
    if given.groups & {*task.uses} and (task.script or task.runs_in != ~NONE):
        assert given.down in run.output, "it names the host that it does without"
    if name in ("restart", "reinit", "switchover"):
        is_last = condition == "replica down" or WAY_BACK in present
        assert ("commits have no second copy" in run.stderr) == is_last
    if condition == "backup":
        _require_no_backup_lost(name, run.stderr, changes)
    elif name == "status":
        assert given.cause in run.stdout


def _require_no_backup_lost(name: str, messages: str, changes: list[str]) -> None:
    if "this waits for its end" in messages:
        assert (TASKS[name].backup, changes[0]) == ("waits", "pgbackrest: 'the backup has ended'")
    elif name == "quarantine":  # no backup may start again
        assert "all archiving, backups and expiry" in messages
        assert "it starts again by itself" not in messages
    elif "it starts again by itself" in messages:
        assert TASKS[name].backup != "spares"
    else:
        assert TASKS[name].backup in ("spares", "plans")
        assert not re.search(r"--config -|patronictl (restart|reinit)|reboot", "\n".join(changes))


WITH_BACKUPS = [name for name, task in TASKS.items() if task.needs == ("pgbackrest",)]
BUCKET_CELLS = [(name, "replica down") for name in WITH_BACKUPS[:3]]
if os.environ.get("PGHA_MATRIX") == "whole":
    BUCKET_CELLS = [*product(TASKS, ("healthy", "replica down", "primary down"))]


@pytest.mark.parametrize(("name", "condition"), BUCKET_CELLS)
def test_the_same_holds_without_a_repository_host(
    name: str, condition: str, secrets_file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = USES[name].settings | {"pgbackrest_bucket": BUCKET | {"key_type": "auto"}}
    monkeypatch.setenv("PGHA_GROUPS", '{"pgbackrest": []}')
    monkeypatch.setitem(USES, name, replace(USES[name], settings=settings))
    test_a_task_works_or_is_refused_before_any_change(name, condition, secrets_file, tmp_path)
