"""Text reaches a script as it was typed, although pyinfra guesses a type for each `--data`."""

import json
import os
from pathlib import Path

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from pgha.model.settings import TEXT_NAMES
from pgha.model.settings.options import Options
from tests.support import command_line
from tests.support.clusters import ROOT
from tests.support.scripts import ENVIRONMENT, FAKE, pyinfra

OPTIONS = sorted(TEXT_NAMES & Options.model_fields.keys())
JSON = st.recursive(st.none() | st.booleans() | st.floats() | st.text(), st.lists, max_leaves=3)
TEXTS = (
    st.from_regex(r"[-+ ]?[0-9]{1,4}([._eE][0-9]{1,3})? ?", fullmatch=True)
    | JSON.map(json.dumps)
    | st.sampled_from(["True", "FALSE", "None", "a=b", "--dry", "١٢٣"])
    | st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), min_size=1)
)
SHOW = "from pgha.operations import run\nprint(run.options().model_dump_json())\n"
# Ends a run of `pgha` as soon as its script would begin.
SHOWING_INVENTORY = """
import os as _os
from pyinfra.context import ctx_host as _host
from pyinfra import inventory as _inventory
from pgha.operations import run as _run
from tests.inventories.fake import etcd, haproxy, pgbackrest, postgres

def _show(*_):
    _host.set(next(iter(_inventory)))
    print(_run.options().model_dump_json(), flush=True)
    _os._exit(0)

_run.cluster = _run.require_hosts = _show
"""
# For each option that takes text, the words of a command that gives it.
COMMANDS = {
    "as_of": "restore latest --as-of={}",
    "candidate": "switchover -- {}",
    "confirm": "destroy --confirm={}",
    "database": "restore-table --at=latest --database={}",
    "drop": "deploy --drop={}",
    "fault": "drill -- {}",
    "leaving": "remove -- {}",
    "new_data": "deploy --new-data={}",
    "phases": "deploy --phases={}",
    "reboot_host": "reboot -- {}",
    "replaced_hosts": "deploy --replaced-hosts={}",
    "repository": "test-backup --repository={}",
    "role": "client-certificate -- {}",
    "rotate": "deploy --set=rotate={}",
    "secret": "password -- {}",
    "secrets": "rotate passwords -- {}",
    "tables": "restore-table --at=latest -- {}",
    "target": "restore -- {}",
}
FEW = settings(max_examples=3, suppress_health_check=[*HealthCheck])


def test_each_option_takes_text_or_a_choice_or_a_number():
    others = {name: Options.model_fields[name] for name in Options.model_fields.keys() - OPTIONS}
    assert all("Literal" in str(each) or "int" in str(each) for each in others.values())
    assert {*OPTIONS} - COMMANDS.keys() == {"into"}, "pgha makes that path absolute"


@settings(FEW, max_examples=15)
@given(st.fixed_dictionaries(dict.fromkeys({*OPTIONS} - {"rotate"}, TEXTS)))
@example(dict.fromkeys({*OPTIONS} - {"phases"}, "2024_01"))
@example(dict.fromkeys({*OPTIONS} - {"phases"}, "null"))
def test_data_arrives_as_typed(tmp_path: Path, values):
    (tmp_path / "show.py").write_text(SHOW)
    data = [f"--data={name}={text}" for name, text in values.items()]
    run = pyinfra(FAKE, str(tmp_path / "show.py"), "-y", "--limit=haproxy", *data)
    arrived = json.loads(run.stdout)
    assert {name: arrived[name] for name in values} == values


@pytest.mark.slow
@pytest.mark.parametrize("name", COMMANDS)
@FEW
@given(text=TEXTS.map(str.strip).filter(lambda text: text and "," not in text))  # as in lists
@example(text="2024_01")
def test_options_of_pgha_arrive_as_typed(tmp_path: Path, name, text):
    (tmp_path / "inventory.py").write_text(SHOWING_INVENTORY)
    words = tuple(word.replace("{}", text) for word in COMMANDS[name].split())
    variables = ENVIRONMENT | {"XDG_STATE_HOME": str(tmp_path), "PYTHONPATH": str(ROOT)}
    _, stdout, stderr = command_line.run(words, os.environ | variables, "pgha", tmp_path)
    assert stdout, stderr
    assert json.loads(stdout)[name] == text


@pytest.mark.parametrize(("text", "value"), [("007", "007"), ('"007"', "007"), ("null", None)])
def test_a_setting_is_text_unless_it_is_null(tmp_path: Path, text, value):
    (tmp_path / "show.py").write_text("from pyinfra import host\nprint(repr(host.data.zone))\n")
    run = pyinfra(FAKE, str(tmp_path / "show.py"), "-y", "--limit=haproxy", f"--data=zone={text}")
    assert run.stdout == f"{value!r}\n"
