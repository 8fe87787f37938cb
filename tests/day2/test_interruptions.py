"""From the state after any command of a task, the same task reaches the same end.

The simulation has no half-finished commands. The suites on containers kill real runs.
"""

import json
from dataclasses import replace
from itertools import groupby

import pytest

from tests.support.matrix import USES, Condition, run_cell

pytestmark = pytest.mark.slow

TASKS = (
    "restore", "clone", "upgrade", "upgrade --major", "upgrade --keep", "upgrade --undo", "remove",
    "destroy", "adopt", "adopt --undo",
)  # fmt: skip


@pytest.mark.parametrize("task", TASKS)
def test_the_same_command_continues(task, secrets_file, tmp_path):
    history = tmp_path / "history"

    def states_after(start):
        history.write_text("")
        use = replace(USES[task], fields=start | {"history": str(history)})
        run, _ = run_cell(use, Condition(), secrets_file, tmp_path)
        assert run.code == 0, f"{start}\n{run.output[-600:]}"
        return [json.loads(line) for line, _ in groupby(history.read_text().splitlines())]

    *unfinished, end = states_after(USES[task].fields)
    assert unfinished
    for state in unfinished:
        assert result(states_after(state)[-1]) == result(end), state


@pytest.mark.parametrize("first", ["node2", "node1"], ids=["primary", "replica"])
def test_an_undo_continues_if_only_one_host_has_finished(first, secrets_file, tmp_path):
    """The fake hosts always finish a step in the same order, and real ones do not."""
    undo, history = USES["adopt --undo"], tmp_path / "history"
    done = ["not-adopted", "undoing", "restored", "started"]
    flags = {host: [*before, *done] for host, before in undo.fields["adoption"].items()}
    flags[first].append("undone")
    use = replace(undo, fields={"adoption": flags, "history": str(history)})
    run, _ = run_cell(use, Condition(), secrets_file, tmp_path)
    assert run.code == 0, run.output[-600:]
    end = json.loads(history.read_text().splitlines()[-1])["adoption"]
    assert all("undone" in end[host] for host in flags)


def result(state):
    moved = {host: len(paths) for host, paths in state["moved"].items()}
    progress = [state[name] for name in ("versions", "upgrade", "adoption")]
    return bool(state["primary"]), {*state["stopped"]}, progress, moved
