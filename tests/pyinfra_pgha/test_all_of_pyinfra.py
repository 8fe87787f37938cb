"""Each global argument, setting, option and kind of inventory that pyinfra's code has.

With each, pgha's steps behave as without it, or it has its documented effect, or the run is refused
before any change. The run is a deploy in which one command fails, to show what follows a failure.
"""

import json
import re
import socket
import subprocess
import sys
from dataclasses import dataclass, replace
from typing import Any

import pytest
from pyinfra.api import Config
from pyinfra.api.arguments import all_argument_meta
from pyinfra.api.connectors import get_all_connectors

from tests.pyinfra_pgha.projects import CALL, CONFIG_LINE, HEAD, Project
from tests.support.scripts import Run

pytestmark = pytest.mark.slow
PHASES = "--data=phases=system,firewall,haproxy"
INVENTORY = "from tests.inventories.recording import *\n"
GROUPS = ("etcd", "postgres", "haproxy", "pgbackrest")
# pyinfra passes these on, but they have an effect only together with another one.
DEPENDENT = {
    "_use_su_login",
    "_preserve_su_env",
    "_su_shell",
    "_su_password",
    "_doas_user",
    "_dzdo_user",
    "_retry_delay",
    "_retry_until",
}


@dataclass(frozen=True)
class Behavior:
    """What the hosts of the cluster have seen.

    + arguments: each value that some command had, by host, unless it is empty
    + attempts: of the command that fails
    """

    status: int
    operations: tuple[str, ...]
    changed: frozenset[str]
    arguments: frozenset[tuple[str, str, str]]
    attempts: int


@dataclass(frozen=True)
class Case:
    """A value, and what it does.

    + refusal: a part of the error
    + reaches: the argument with which pgha's commands get it, as docs/pyinfra.md says
    + changes_nothing: the run ends before its first operation
    """

    value: str = "True"
    refusal: str = ""
    reaches: str = ""
    changes_nothing: bool = False


ARGUMENTS = {
    "name": Case("'shop'"),
    "_sudo": Case("False"),
    "_sudo_user": Case("'www'"),
    "_use_sudo_login": Case(),
    "_sudo_password": Case("'word'", reaches="_sudo_password"),
    "_preserve_sudo_env": Case(),
    "_su_user": Case("'www'"),
    "_use_su_login": Case(),
    "_preserve_su_env": Case(),
    "_su_shell": Case("'bash'"),
    "_su_password": Case("'word'"),
    "_doas": Case(),
    "_doas_user": Case("'www'"),
    "_dzdo": Case(),
    "_dzdo_user": Case("'www'"),
    "_shell_executable": Case("'fish'"),
    "_chdir": Case("'/srv'"),
    "_env": Case("{'PGHOST': 'far'}"),
    "_success_exit_codes": Case("[0, 1]"),
    "_timeout": Case("30"),
    "_get_pty": Case(),
    "_stdin": Case("'yes'"),
    "_temp_dir": Case("'/var/tmp'", reaches="_temp_dir"),
    "_ignore_errors": Case(),
    "_continue_on_error": Case(),
    "_if": Case("[lambda: False]", refusal="the condition _if"),
    "_parallel": Case("1"),
    "_run_once": Case(),
    "_serial": Case(),
    "_retries": Case("2"),
    "_retry_delay": Case("1"),
    "_retry_until": Case("lambda _: True"),
}
SETTINGS = {
    "FAIL_PERCENT": Case("90"),
    "CONNECT_TIMEOUT": Case("1"),
    "TEMP_DIR": Case("'/var/tmp'", reaches="_temp_dir"),
    "DEFAULT_TEMP_DIR": Case("'/var/tmp'"),
    "PARALLEL": Case("1"),
    "REQUIRE_PYINFRA_VERSION": Case("'>=3'"),
    "REQUIRE_PACKAGES": Case("['nonesuch']", refusal="requirements"),
    "SU_USER": Case("'www'"),
    "USE_SU_LOGIN": Case(),
    "SU_SHELL": Case("'bash'"),
    "PRESERVE_SU_ENV": Case(),
    "SU_PASSWORD": Case("'word'"),
    "SUDO": Case(),
    "SUDO_USER": Case("'www'"),
    "PRESERVE_SUDO_ENV": Case(),
    "USE_SUDO_LOGIN": Case(),
    "SUDO_PASSWORD": Case("'word'", reaches="_sudo_password"),
    "DOAS": Case(),
    "DOAS_USER": Case("'www'"),
    "DZDO": Case(),
    "DZDO_USER": Case("'www'"),
    "IGNORE_ERRORS": Case(),
    "SHELL": Case("'fish'"),
    "DIFF": Case(),
    "RETRY": Case("2"),
    "RETRY_DELAY": Case("1"),
    "INHERIT_ENV": Case("['PATH']"),
    "ENV": Case("{'PGHOST': 'far'}"),
}
OPTIONS = {
    "verbosity": Case("-vvv"),
    "dry": Case("--dry", changes_nothing=True),
    "diff": Case("--diff"),
    "yes": Case(""),  # without it, and with Enter at each question
    "limit": Case("--limit=@fake/[nhp]*"),
    "exclude": Case("--exclude=web"),
    "fail_percent": Case("--fail-percent=90"),
    "data": Case("--data=role=web --data=force=true --data=release=7"),
    "group_data": Case("--group-data=templates"),
    "config_filename": Case("--config=other.py", refusal=CONFIG_LINE),
    "chdir": Case("--chdir=."),
    "sudo": Case("--sudo"),
    "sudo_user": Case("--sudo --sudo-user=www"),
    "same_sudo_password": Case("--same-sudo-password", reaches="_sudo_password"),
    "use_sudo_password": Case("--use-sudo-password"),
    "use_sudo_login": Case("--use-sudo-login"),
    "su_user": Case("--su-user=www"),
    "dzdo": Case("--dzdo"),
    "dzdo_user": Case("--dzdo --dzdo-user=www"),
    "shell_executable": Case("--shell-executable=fish"),
    "parallel": Case("--parallel=2"),
    "no_wait": Case("--no-wait", refusal="the hosts wait for each other"),
    "serial": Case("--serial", refusal="the hosts wait for each other"),
    "retry": Case("--retry=2"),
    "retry_delay": Case("--retry=2 --retry-delay=1"),
    "ssh_user": Case("--ssh-user=admin"),
    "ssh_port": Case("--ssh-port=2222"),
    "ssh_key": Case("--ssh-key=key"),
    "ssh_key_password": Case("--ssh-key-password=word"),
    "ssh_password": Case("--ssh-password=word"),
    "ssh_password_prompt": Case("--ssh-password-prompt"),
    "support": Case("--support", changes_nothing=True),
    "debug": Case("--debug"),
    "debug_all": Case("--debug-all"),
    "debug_facts": Case("--debug-facts", changes_nothing=True),
    "debug_operations": Case("--debug-operations", changes_nothing=True),
    "json_output": Case("--json"),
    "version": Case("--version", changes_nothing=True),
}
WITH_PROMPTS = ("yes", "same_sudo_password", "ssh_password_prompt")
# By the end of the name of pyinfra's function, or by the connector that only lists hosts.
INVENTORIES = {
    "files": Case("inventories/production.py"),
    "func": Case("hosts.groups", refusal="reads group_data/ only for an inventory that is a file"),
    "iterable": Case("hosts.postgres", refusal="the group etcd is missing"),
    "terraform": Case("@terraform/hosts", refusal="the group etcd is missing"),
    "vagrant": Case("@vagrant", refusal="the group etcd is missing"),
}
# What these programs print. The run ends before a login, since such hosts have no groups.
PROGRAMS = {
    "terraform": """echo '{"hosts": {"value": ["127.0.0.1"]}}'""",
    "vagrant": """case $1 in status) echo 1,one,state,running;;
        *) echo Host one; echo '  HostName 127.0.0.1';; esac""",
}


def listed_by_pyinfra() -> dict[str, set[str]]:
    """Ask another process: this import would replace the threads of the tests."""
    program = (
        "from pyinfra_cli import cli, inventory; import json;"
        "options = [each.name for each in cli.cli.params if each.opts[0][0] == '-'];"
        "print(json.dumps([options, dir(inventory)]))"
    )
    options, names = json.loads(subprocess.check_output([sys.executable, "-c", program]))
    kinds = re.findall(r"make_inventory_from_(\w+)", " ".join(names))
    listing = [name for name, each in get_all_connectors().items() if not each.handles_execution]
    return {
        "arguments": {*all_argument_meta},
        "settings": {name for name in dir(Config()) if name.isupper()},
        "options": {*options},
        "inventories": {*kinds, *listing},
    }


def test_each_entry_has_a_case():
    cases = {
        "arguments": ARGUMENTS,
        "settings": SETTINGS,
        "options": OPTIONS,
        "inventories": INVENTORIES,
    }
    assert {kind: {*each} for kind, each in cases.items()} == listed_by_pyinfra()


def prepare(project: Project, call: str = CALL) -> Project:
    project.write("inventory.py", INVENTORY)
    project.write("deploy.py", HEAD + call)
    return project


def deploy(project: Project, *options: str, inventory: str = "inventory.py") -> Run:
    return project.run("pyinfra", inventory, "deploy.py", "-y", PHASES, *options)


def records(project: Project) -> list[dict[str, Any]]:
    file = project.path / "record"
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def _has_effect(name: str, value: Any) -> bool:
    if name == "_stdin":  # pgha's own input differs between runs
        return repr(value) == ARGUMENTS[name].value
    return bool(value) and name not in DEPENDENT and not (name == "_timeout" and value > 86400)


def behavior(project: Project, run: Run) -> Behavior:
    commands = [each for each in records(project) if "host" in each]
    arguments = {
        (each["host"], name, str(value))
        for each in commands
        for name, value in each["arguments"].items()
        if _has_effect(name, value)
    }
    return Behavior(
        run.code,
        tuple(re.findall(r"Starting.* operation: .*", run.stderr)),
        frozenset(each["host"] for each in commands if each["changes"]),
        frozenset(arguments),
        sum(each["fails"] for each in commands),
    )


@pytest.fixture(scope="module")
def usual(tmp_path_factory: pytest.TempPathFactory) -> Behavior:
    project = prepare(Project(tmp_path_factory.mktemp("usual")))
    seen = behavior(project, deploy(project))
    assert (seen.status, seen.attempts, len(seen.changed)) == (1, 1, 5)
    assert "irewall" in seen.operations[-1]
    return seen


def assert_outcome(case: Case, project: Project, run: Run, usual: Behavior) -> None:
    seen = behavior(project, run)
    assert "Traceback" not in run.output
    if case.refusal or case.changes_nothing:
        assert case.refusal in run.stderr
        assert (seen.status, seen.changed) == (int(bool(case.refusal)), frozenset())
        return
    reached = {each for each in seen.arguments if each[1] == case.reaches}
    assert bool(reached) == bool(case.reaches)
    assert replace(seen, arguments=seen.arguments - reached) == usual, run.stderr[-2000:]


@pytest.mark.parametrize("name", ARGUMENTS)
def test_a_global_argument_in_the_data_and_in_the_call(project, usual, name):
    case = ARGUMENTS[name]
    prepare(project, f"deploy_cluster({name}={case.value})")
    project.write("group_data/all.py", f"{name} = {case.value}")
    assert_outcome(case, project, deploy(project), usual)


def test_global_arguments_in_the_data_do_not_reach_other_commands(project):
    def switchover():
        project.write("record", "")
        return behavior(project, project.run("pgha", "switchover", "-y", "@fake/node1"))

    prepare(project)
    usual = switchover()
    assert (usual.status, bool(usual.changed)) == (0, True)
    lines = (f"{name} = {case.value}\n" for name, case in ARGUMENTS.items() if not case.reaches)
    project.write("group_data/all.py", "".join(lines))
    assert switchover() == usual


@pytest.mark.parametrize("name", SETTINGS)
def test_a_setting(project, usual, name):
    case = SETTINGS[name]
    lines = ("from pyinfra import config", CONFIG_LINE, f"config.{name} = {case.value}")
    prepare(project).write("config.py", "\n".join(lines))
    assert_outcome(case, project, deploy(project), usual)


def test_a_proxy_reaches_the_commands(project):
    prepare(project, "deploy_cluster(_env={'https_proxy': 'http://far', 'PGHOST': 'far'})")
    values = {each[2] for each in behavior(project, deploy(project)).arguments if each[1] == "_env"}
    assert values == {"{'https_proxy': 'http://far'}"}


@pytest.mark.parametrize("name", OPTIONS)
def test_an_option(project, usual, name):
    case = OPTIONS[name]
    options = case.value.split()
    prepare(project)
    if name in WITH_PROMPTS:
        words = ("pyinfra", "inventory.py", "deploy.py", PHASES, *options)
        run = project.start(*words, typed="word\n" * bool(options) + "\n" * 9)
    else:
        run = deploy(project, *options)
    assert_outcome(case, project, run, usual)
    if name == "parallel":
        assert max(each.get("logins", 0) for each in records(project)) == 2


@pytest.mark.parametrize("name", INVENTORIES)
def test_a_kind_of_inventory(project, usual, name, monkeypatch):
    case = INVENTORIES[name]
    prepare(project).write("group_data/all.py", "pgbackrest_retention_days = 99")
    project.deployed_with(pgbackrest_retention_days=99)
    project.write("inventories/production.py", INVENTORY)
    project.write("inventories/group_data/all.py", "secrets_file = '../secrets.yml'")
    groups = ", ".join(f"{group}={group}" for group in GROUPS)
    project.write("hosts.py", f"{INVENTORY}def groups():\n    return dict({groups})\n")
    if name in PROGRAMS:
        project.write(f"bin/{name}", f"#!/bin/sh\n{PROGRAMS[name]}\n")
        (project.path / "bin" / name).chmod(0o755)
        monkeypatch.setenv("PATH", str(project.path / "bin"), prepend=":")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        run = deploy(project, f"--ssh-port={closed.getsockname()[1]}", inventory=case.value)
    assert_outcome(case, project, run, usual)
