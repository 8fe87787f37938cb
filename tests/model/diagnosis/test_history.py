"""The runs in the lines of hosts, and which of them `pgha why` names."""

import json
from typing import Any

import pytest

from pgha.model.diagnosis.history import Entry, merge, requested_by, text

NOON = 1_772_366_400


def line(at: float, user: str = "alice", task: str = "switchover", **more: Any) -> str:
    values = {"id": user, "machine": "laptop", "command": f"pgha {task}", **more}
    return json.dumps(Entry(time=NOON + at, user=user, task=task, **values).model_dump())


def test_the_lines_of_all_hosts_are_one_run_at_the_time_of_most_clocks() -> None:
    (run,) = merge({"a": [line(900)], "b": [line(0)], "c": [line(9, seconds=9, status=130)]})
    assert (run.began, run.ended, run.result) == (NOON, NOON + 9, "interrupted")
    assert run.hosts == ["a", "b", "c"]


def test_damaged_lines_hide_no_other_one() -> None:
    cut_off = line(0, "bob")[:30] + line(1, command='{"time": 5, "id": "x"}')
    far = line(0, "eve").replace(f"{NOON}.0", "1e99")
    runs = merge({"a": ["", "\0\0", "[]", '{"time": 1}', far, cut_off]})
    assert [(run.who, run.result) for run in runs] == [("alice@laptop", "no end")]


def test_text_of_a_host_controls_no_terminal_and_is_no_markup() -> None:
    bad = "\x1b[2J\n`<b>\u202e"
    runs = merge({"a": [line(0, bad, command=bad, commit=bad, settings=[bad], machine=bad)]})
    assert all(each.isprintable() for each in (*text(runs), requested_by(runs, NOON)))
    assert requested_by(runs, NOON).count("`") == 4


@pytest.mark.parametrize(
    ("at", "named"), [(-60, ""), (5, "alice"), (60, ""), (105, "carol"), (205, "dave"), (300, "")]
)
def test_only_a_run_that_can_have_moved_the_primary_is_named(at: int, named: str) -> None:
    lines = [
        line(10, "alice", seconds=10, status=0),
        line(400, "bob", "backup", seconds=400, status=0),
        line(100, "carol", "reboot"),
        line(210, "dave", "patronictl", seconds=10, status=1),
    ]
    answer = requested_by(merge({"a": lines}), NOON + at)
    users = [user for user in ("alice", "bob", "carol", "dave") if user in answer]
    assert users == [named] * bool(named)
    assert ("has no end" in answer) == (named == "carol")
