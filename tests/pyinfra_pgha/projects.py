"""A user's own project on the simulated cluster."""

import json
import os
import subprocess
import sys
from pathlib import Path

from pgha.model.secrets import store
from tests.support import command_line
from tests.support.clusters import ROOT, SECRETS
from tests.support.scripts import ENVIRONMENT, Run

CONFIG_LINE = "import pyinfra_pgha.configure"
HEAD = """\
from io import StringIO
from pyinfra import host, local
from pyinfra.operations import files, python, server
from pyinfra_pgha import ca_certificate, connection_url, deploy_cluster
"""
CALL = "deploy_cluster()\n"
APP = """\
if "web" in host.groups:
    url = connection_url("app", ca_file="/srv/my app/ca.crt")
    files.template(name="Configure the app", src="templates/env.j2", dest="env", url=url)
    files.put(name="Trust the CA", src=StringIO(ca_certificate()), dest="ca.crt")
"""
PASSWORD = SECRETS.role("app")


class Project:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.applied: dict[str, object] = {}
        self.deployed: dict[str, object] = {}  # the ID and the CA on the hosts: see fake.py
        self.write("inventory.py", (ROOT / "tests/inventories/project.py").read_text())
        self.write("config.py", CONFIG_LINE)
        self.write("templates/env.j2", "DATABASE_URL={{ url }}\n")
        store.create(SECRETS, path / "secrets.yml")

    def write(self, name: str, text: str) -> None:
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)

    def use_bare_hosts(self) -> None:
        inventory = (self.path / "inventory.py").read_text()
        self.write("inventory.py", inventory.replace("running as _running", "fake as _running"))

    def deployed_with(self, **settings: object) -> None:
        """Let the hosts have other settings than this run, which is what they have otherwise."""
        self.applied = settings

    def environment(self, web: str = "@local", **state: object) -> dict[str, str]:
        own = {"PGHA_SIMULATION": json.dumps(state), "PGHA_WEB": web}
        own["PGHA_APPLIED"] = json.dumps(self.applied)
        own["PGHA_DEPLOYED"] = json.dumps(self.deployed)
        return os.environ | ENVIRONMENT | own | {"XDG_STATE_HOME": str(self.path / "state")}

    def pyinfra(self, steps: str, *arguments: str, **state) -> Run:
        self.write("deploy.py", HEAD + steps)
        words = ("inventory.py", "deploy.py", *(arguments or ["-y"]))
        return Run(*command_line.run(words, self.environment(**state), "pyinfra", self.path))

    def pgha(self, steps: str, *words: str, **state) -> Run:
        self.write("deploy.py", HEAD + steps)
        return Run(*command_line.run(words, self.environment(**state), "pgha", self.path))

    def start(self, *words: str, typed: str = "", **state) -> Run:
        """Run `pyinfra` or `pgha` in a process of its own, which has imported nothing yet."""
        environment = self.environment(**state)
        done = subprocess.run(
            [sys.executable, "-P", "-m", *words],
            cwd=self.path,
            env=environment,
            input=typed,
            capture_output=True,
            text=True,
            timeout=120,
            start_new_session=True,  # without a terminal, passwords come from stdin
        )
        return Run(done.returncode, done.stdout, done.stderr)

    def run(self, program: str, *words: str, **state) -> Run:
        return Run(*command_line.run(words, self.environment(**state), program, self.path))

    def commands(self) -> list[dict[str, str]]:
        file = self.path / "commands"
        return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def assert_refused(run: Run, text: str) -> None:
    assert run.code == 1
    assert text in run.stderr, run.stderr[-2000:]
    assert "Traceback" not in run.output
    assert "Success" not in run.output
