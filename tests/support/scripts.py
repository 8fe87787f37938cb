"""Whole runs of the scripts on the fake hosts of tests/inventories/fake.py."""

import json
import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from tests.support import command_line
from tests.support.clusters import ROOT

ENVIRONMENT = command_line.NO_DELAY | {"PYINFRA_PROGRESS": "off"}
EVERYTHING_SHOWN = ("-vvv", "--diff", "--debug")


@dataclass(frozen=True)
class Run:
    """The exit status and output of a pyinfra run."""

    code: int
    stdout: str
    stderr: str

    @property
    def output(self) -> str:
        return self.stdout + self.stderr

    @property
    def operations(self) -> list[dict[str, Any]]:
        """Return the operations in the order in which they ran."""
        operations: list[dict[str, Any]] = json.loads(self.stdout)["results"]["operations"]
        return operations

    @property
    def names(self) -> list[str]:
        """Return the names of the operations, also if another script includes deploy.py."""
        return [operation["name"].removeprefix("deploy.py | ") for operation in self.operations]

    @property
    def steps(self) -> list[str]:
        """Return what has changed hosts, in its order, such as "Reboot: node1"."""
        return [
            f"{name}: {' '.join(sorted(host.removeprefix('@fake/') for host in each['success']))}"
            for name, each in zip(self.names, self.operations, strict=True)
            if each["success"]
        ]

    def hosts(self, name: str) -> set[str]:
        """Return the hosts on which operations with this name ran."""
        operations = [operation for operation in self.operations if operation["name"] == name]
        return {host for operation in operations for host in _hosts(operation)}


def _hosts(operation: dict[str, Any]) -> Iterator[str]:
    for outcome in ("success", "error", "no_change"):
        yield from (host.removeprefix("@fake/") for host in operation[outcome])


FAKE = "tests/inventories/fake.py"


def pyinfra(*arguments: str, situation: str = "") -> Run:
    """Run pyinfra's command line on the fake hosts; `situation` is a key of fake.SITUATIONS."""
    return Run(*command_line.run(arguments, os.environ | ENVIRONMENT | {"PGHA_FAKE": situation}))


def simulate(script: str, *arguments: str, secrets: Path, **state: Any) -> Run:
    """Run a script on a cluster in a state; tests/support/simulation.py describes that."""
    inventory = ROOT / "tests/inventories/running.py"
    given = (str(inventory), str(ROOT / script), "-y", "--json", *arguments)
    environment = os.environ | ENVIRONMENT | {"PGHA_SIMULATION": json.dumps(state)}
    return Run(*command_line.run((*given, *data(secrets_file=str(secrets))), environment))


def simulate_pgha(*arguments: str, folder: Path, settings: dict[str, Any], **state: Any) -> Run:
    """Run `pgha` in a folder with a secrets file. It logs the commands to the file `changes`."""
    hosts = ROOT / "tests/inventories" / ("failing.py" if "task" in state else "running.py")
    (folder / "inventory.py").write_text(hosts.read_text())
    (folder / "group_data").mkdir(exist_ok=True)
    lines = (f"{name} = {value!r}\n" for name, value in settings.items())
    (folder / "group_data" / "all.py").write_text("".join(lines))
    environment = os.environ | ENVIRONMENT | {
        "PGHA_SIMULATION": json.dumps({**state, "log": str(folder / "changes")}),
        "PGHA_SUDO_PASSWORD": state.get("sudo_password", ""), "XDG_STATE_HOME": str(folder),
    }  # fmt: skip
    return Run(*command_line.run(("-c", str(folder), *arguments), environment, "pgha"))


def refused(run: Run) -> str:
    """Return the error of a run that must be refused before its first operation, with a hint."""
    assert run.code != 0
    assert "Traceback" not in run.output
    assert "Starting operation" not in run.output
    assert "HINT: " in run.stderr
    return run.stderr


def values_in(secrets_file: Path) -> list[str]:
    """Return every secret in a secrets file."""
    values = yaml.safe_load(secrets_file.read_text())
    del values["generation"], values["id"]
    by_repository = (values.pop(name, {}) for name in ("repositories", "former_passphrases"))
    repositories = [keys for each in by_repository for keys in each.values()]
    return [*map(str, values.values()), *(key for keys in repositories for key in keys.values())]


RESTORE, UNDO = "day2/restore.py", "day2/restore_undo.py"
TARGET = "2026-03-01 11:00:00+00:00"


def restore(*arguments: str, secrets: Path, situation: str = "", script: str = RESTORE) -> Run:
    options = data(secrets_file=str(secrets))
    return pyinfra(FAKE, script, *options, *arguments, situation=situation)


def data(**values: str) -> list[str]:
    return [word for name, value in values.items() for word in ("--data", f"{name}={value}")]
