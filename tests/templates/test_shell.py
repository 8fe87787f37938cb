"""shellcheck accepts every script that a deploy writes to a host, and every command."""

import subprocess
import sys
from pathlib import Path

import pytest

from pgha.facts.as_owner import AS_OWNER
from tests.support import harness
from tests.support.cases import CASES, operation_of, read_case
from tests.support.clusters import ROOT
from tests.support.rendered import texts

pytestmark = pytest.mark.slow

# By path; the same script with another transport or platform counts as another one.
SCRIPTS = {text: path for _, path, text in texts() if text.startswith("#!")}


@pytest.mark.parametrize("script", SCRIPTS, ids=SCRIPTS.get)
def test_shellcheck(script: str) -> None:
    done = subprocess.run(
        [Path(sys.executable).with_name("shellcheck"), "-"],
        input=script, capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout


INTENDED = {
    "SC2034": "the counter of a loop that retries",
    "SC2041": "a list that Python has filled with one path",
    "SC2043": "the same",
    "SC2194": "the same, in a `case`",
    "SC2046": "output of uname, date or stat, or a list of units, without quotes",
    "SC2069": "only stderr is wanted",
    "SC2120": "a function that gets no units",
    "SC2174": "only the last directory is private",
}


def test_shellcheck_accepts_the_commands_of_facts_and_operations(tmp_path: Path) -> None:
    facts = {path.parent: path for path in (ROOT / "tests/facts/cases").glob("*/*.yaml")}
    commands = {read_case(path).get("command", "") for path in facts.values()}
    commands = {AS_OWNER * ("owner_of" in each) + each for each in commands}  # cases leave it out
    for path in CASES:
        case = read_case(path)
        if case.get("commands"):
            outcome = harness.run(operation_of(path), case)
            commands |= {command.get_raw_value() for command in outcome.commands}
    assert len(commands) > 300
    for number, command in enumerate(commands):
        (tmp_path / str(number)).write_text(command)
    done = subprocess.run(
        [Path(sys.executable).with_name("shellcheck"), "--shell=dash", "--severity=warning",
         f"--exclude={','.join(INTENDED)}", *tmp_path.iterdir()], capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout
