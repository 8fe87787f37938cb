"""The table of tasks, and their commands in messages."""

import pytest

from pgha.model import tasks
from pgha.model.settings.options import Options
from pgha.model.tasks import (
    NO_PRIMARY,
    NONE,
    PAUSED,
    RESTORE,
    TASKS,
    UPGRADE,
    State,
    command,
    option,
)
from tests.support.clusters import ROOT


def test_every_script_and_every_option_has_a_task() -> None:
    scripts = {"deploy.py", "verify.py", *(f"day2/{path.name}" for path in ROOT.glob("day2/*.py"))}
    assert {task.script for task in TASKS.values()} - {""} == scripts
    options = {name for task in TASKS.values() for name in task.options.split()}
    assert options == Options.model_fields.keys()


def test_a_new_script_is_allowed_nothing() -> None:
    task = tasks.of_script("day2/new.py", {})
    assert all(task.obstacles(state) for state in State)
    assert (task.locks, task.may_exclude, len(task.needs)) == (True, False, 5)


@pytest.mark.parametrize(
    ("script", "data", "name"),
    [
        ("deploy.py", {"phases": "etcd"}, "deploy"),
        ("deploy.py", {"phases": "certificates"}, "rotate certificates"),
        ("day2/rotate_certificates.py", {"ca": "prepare"}, "rotate ca"),
        ("day2/restore_table.py", {"load": "yes"}, "restore-table --load"),
    ],
)
def test_options_select_a_task(script: str, data: dict[str, str], name: str) -> None:
    assert tasks.of_script(script, data).name == name


def test_two_unfinished_procedures_can_be_taken_back_but_not_continued() -> None:
    both = RESTORE | UPGRADE | NO_PRIMARY
    assert TASKS["restore"].obstacles(both) == UPGRADE
    assert TASKS["upgrade --major"].obstacles(both) == RESTORE
    assert TASKS["restore --undo"].obstacles(both) == NONE
    assert TASKS["upgrade --undo"].obstacles(both) == NONE
    assert TASKS["restore --undo"].obstacles(both | PAUSED) == PAUSED


def test_messages_have_the_form_that_started_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    def texts() -> list[str]:
        return [
            command("restore", target="2026-03-01 11:00+00"),
            command("upgrade --test", major=19),
            command("remove", leaving="node3", leaving_group="etcd"),
            option("new_repository", "yes"),
        ]

    assert texts() == [
        "day2/restore.py --data target='2026-03-01 11:00+00'",
        "day2/upgrade_trial.py --data major=19",
        "day2/remove.py --data leaving=node3 --data leaving_group=etcd",
        "--data new_repository=yes",
    ]
    monkeypatch.setattr(tasks, "has_own_commands", True)
    assert texts() == [
        "pgha restore '2026-03-01 11:00+00'",
        "pgha upgrade --test --major 19",
        "pgha remove node3 --from etcd",
        "--new-repository",
    ]
