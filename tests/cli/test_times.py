"""Which target the commands that replace data give to their scripts."""

from time import time
from typing import Any

import click
import pytest

from pgha.cli.commands import restoring
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import parse_target

COMMANDS = [
    (restoring.restore, "target", []),
    (restoring.restore, "as_of", ["latest", "--as-of"]),
    (restoring.clone, "target", []),
    (restoring.clone, "as_of", ["--as-of"]),
    (restoring.restore_table, "target", ["--at"]),
    (restoring.restore_table, "as_of", ["--at=latest", "--as-of"]),
]
GIVEN: dict[str, Any] = {}


@pytest.fixture(autouse=True)
def without_scripts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(restoring, "run", lambda _, data: GIVEN.update(data))


def given(command: click.Command, *words: str) -> dict[str, Any]:
    GIVEN.clear()
    command.main(words, standalone_mode=False)
    return GIVEN


@pytest.mark.parametrize(("command", "name", "words"), COMMANDS)
def test_an_age_becomes_the_fixed_time_that_is_printed(command, name, words, capsys) -> None:
    before = int(time())
    fixed = given(command, *words, "1min")[name]
    assert before <= parse_target(fixed).timestamp + 60 <= time()
    assert capsys.readouterr().err == f"1min is {fixed}\n"
    assert given(command, *words, fixed)[name] == fixed


@pytest.mark.parametrize(("command", "_", "words"), COMMANDS)
@pytest.mark.parametrize("text", ["14:30", "yesterday", "2026-03-01", "2026-03-01 14:30"])
def test_no_zone_and_no_time_of_day_is_guessed(command, _, words, text) -> None:
    with pytest.raises(ClusterError, match="has no time"):
        given(command, *words, text)


@pytest.mark.parametrize(("command", "_", "words"), COMMANDS[:4])
def test_only_a_fixed_time_can_be_confirmed_in_advance(command, _, words) -> None:
    assert given(command, *words, "2026-03-01 14:30Z", "--confirm=shop")["confirm"] == "shop"
    for text in ("1min", "14:30Z"):
        with pytest.raises(ClusterError, match="cannot use --confirm"):
            given(command, *words, text, "--confirm=shop")


@pytest.mark.parametrize("words", [[], ["public.notes", "--load"]])
def test_a_dump_can_accept_the_end_of_an_earlier_state(words) -> None:
    assert given(restoring.restore_table, *words, "--at=latest", "--anyway")["anyway"] == "yes"
