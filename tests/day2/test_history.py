"""What runs record on simulated hosts, which execute the real script, and `pgha history`."""

import json
import os
import shlex
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

import pytest

from pgha.model.diagnosis.history import DIRECTORY, Entry, merge
from pgha.model.tasks import TASKS
from tests.support.matrix import USES
from tests.support.scripts import Run, simulate, simulate_pgha

pytestmark = pytest.mark.slow

HOSTS = ["haproxy", "node1", "node2", "node3", "pgbackrest"]
SECRET = "hunter2"


class Cluster:
    """A project, and a folder for each of its hosts."""

    def __init__(self, folder: Path, secrets: Path) -> None:
        self.folder, self.hosts, self.secrets = folder, folder / "hosts", secrets
        shutil.copy(secrets, folder / "secrets.yml")
        for host in HOSTS:
            (self.hosts / host / "etc/pgha").mkdir(parents=True)
            self.set_logger(host, f"cat >>{self.hosts / host}/journal")

    def set_logger(self, host: str, script: str) -> None:
        (self.hosts / host / "logger").write_text(f"#!/bin/sh\n{script}\n")
        (self.hosts / host / "logger").chmod(0o755)

    def directory(self, host: str) -> Path:
        return self.hosts / host / DIRECTORY[1:]

    def pgha(self, line: str, settings: dict[str, Any] | None = None, **state: Any) -> Run:
        words, state = shlex.split(line), {"records": str(self.hosts), **state}
        return simulate_pgha(*words, folder=self.folder, settings=settings or {}, **state)

    def pyinfra(self, script: str, *arguments: str) -> Run:
        return simulate(script, *arguments, secrets=self.secrets, records=str(self.hosts))

    def lines(self, host: str) -> list[str]:
        files = sorted(self.directory(host).glob("*"))
        return [line for file in files for line in file.read_text().splitlines()]

    def runs(self) -> list[dict[str, Any]]:
        return [run.document() for run in merge({host: self.lines(host) for host in HOSTS})]


@pytest.fixture
def cluster(tmp_path: Path, secrets_file: Path) -> Cluster:
    return Cluster(tmp_path, secrets_file)


# The simulation replaces the code of imports, which begins their record.
ON_HOSTS = [name for name, task in TASKS.items() if task.uses and not name.startswith("import")]
LINES = {"patronictl": "patronictl pause", "pgbackrest": "pgbackrest expire"}


@pytest.mark.parametrize("name", ON_HOSTS)
def test_a_task_is_recorded_unless_it_only_reads(name: str, cluster: Cluster) -> None:
    use = USES[name]
    run = cluster.pgha(LINES.get(name, use.line), use.settings, **use.fields)
    assert run.code == use.code, run.output
    expected = [] if TASKS[name].history == "never" else [(name, "succeeded")]
    assert [(each["task"], each["result"]) for each in cluster.runs()] == expected


def test_each_host_gets_both_lines_in_its_file_and_its_journal(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SUDO_USER", "alice\n\x1b[2J$(id)%s\\n\udcff")
    git = ["git", "-C", str(cluster.folder), "-c", "user.name=a", "-c", "user.email=a@example.com"]
    for words in ("init -q", "commit -q --allow-empty -m first", "tag -am v1 v1"):
        subprocess.run([*git, *words.split()], check=True)
    commit = subprocess.check_output([*git, "rev-parse", "HEAD"], text=True)[:12]
    assert cluster.pgha("switchover @fake/node3 -y").code == 0
    for host in HOSTS:
        assert [json.loads(line)["status"] for line in cluster.lines(host)] == [None, 0]
        assert (cluster.hosts / host / "journal").read_text().splitlines() == cluster.lines(host)
        assert cluster.directory(host).stat().st_mode & 0o777 == 0o700

    table = cluster.pgha("history", runs_sessions=True, down=["node1"])
    _, row = table.stdout.splitlines()
    who = rf"alice\n\x1b[2J$(id)%s\n\udcff@{os.uname().nodename}"
    assert row.split()[3:6] == [who, commit, "succeeded"]
    assert row.endswith("  pgha switchover @fake/node3 --yes")
    assert (table.code, "could not read the history of @fake/node1" in table.stderr) == (0, True)

    document = json.loads(cluster.pgha("history --json", runs_sessions=True, down=["node1"]).stdout)
    assert document["unread"] == ["@fake/node1"]
    assert [len(run["hosts"]) for run in document["runs"]] == [4]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("plan", "This deploy"),
        ("destroy", "was not confirmed"),
        ("restore latest", "was not confirmed"),
        ("remove @fake/node3 --from postgres", "Confirm with y"),
        ("restart @fake/node2", "Confirm with y"),
        ("patronictl list", ""),
    ],
)
def test_a_preview_or_a_refusal_writes_nothing(line: str, message: str, cluster: Cluster) -> None:
    assert message in cluster.pgha(line).output
    assert [*cluster.hosts.glob("*/var"), *cluster.hosts.glob("*/journal")] == []


def test_pyinfra_records_a_deploy_and_its_settings_but_no_dry_run(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    applied = {"pgbouncer_pool_size": 7, "postgresql_parameters": {"app.key": SECRET}}
    monkeypatch.setenv("PGHA_APPLIED", json.dumps(applied | {"postgresql_packages": [SECRET]}))
    given = ("--data", "pgbouncer_pool_size=9", "--data", "restarts=later")
    assert cluster.pyinfra("deploy.py", "--dry", *given).code == 0
    assert cluster.runs() == []
    assert cluster.pyinfra("deploy.py", *given, "--ssh-password", SECRET).code == 0
    assert cluster.pyinfra("day2/switchover.py").code == 0
    deploy, switchover = cluster.runs()
    assert "deploy.py " in deploy["command"]
    assert "--data pgbouncer_pool_size=... --data restarts=later" in deploy["command"]
    names = {"pgbouncer_pool_size: 7 -> 9", "postgresql_parameters.app.key", "postgresql_packages"}
    assert names <= {*deploy["settings"]}
    assert switchover["settings"] == [], "it applies none"
    assert SECRET not in str(cluster.lines("node1"))


@pytest.mark.parametrize(
    ("line", "recorded"),
    [
        (f"psql -c \"ALTER ROLE app PASSWORD '{SECRET}'\"", "pgha psql ..."),
        (f"patronictl edit-config -p primary_conninfo={SECRET}", "pgha patronictl edit-config ..."),
        (f"pgbackrest --repo1-cipher-pass={SECRET} expire", "pgha pgbackrest ..."),
        (f"deploy -y --set 'postgresql_parameters={{\"app.key\": \"{SECRET}\"}}'",
         "pgha deploy --set postgresql_parameters=... --yes"),
        (f"reconnect postgresql://app:{SECRET}@db/app", "pgha reconnect ..."),
    ],
)  # fmt: skip
def test_a_command_has_no_secret(line: str, recorded: str, cluster: Cluster) -> None:
    cluster.pgha(line)
    assert [run["command"] for run in cluster.runs()] == [recorded]
    assert SECRET not in str(cluster.lines("node1"))


def test_data_for_own_steps_is_hidden_even_with_the_name_of_an_option(cluster: Cluster) -> None:
    (cluster.folder / "config.py").write_text("import pyinfra_pgha.configure\n")
    (cluster.folder / "deploy.py").write_text(
        "import pyinfra_pgha\npyinfra_pgha.deploy_cluster()\n"
    )
    run = cluster.pgha(f"deploy -y --set secret={SECRET}")
    commands = [each["command"] for each in cluster.runs()]
    assert commands == ["pgha deploy --set secret=... --yes"], run.output


@pytest.mark.parametrize("name", ["deploy", "restart", "patronictl"])
def test_a_failure_is_recorded(name: str, cluster: Cluster) -> None:
    assert cluster.pgha(LINES.get(name, USES[name].line), task=name).code == 1
    assert [run["result"] for run in cluster.runs()] == ["failed"]


@pytest.mark.parametrize("line", ["switchover", "patronictl pause"])
def test_broken_hosts_neither_fail_nor_hold_up_a_run(line: str, cluster: Cluster) -> None:
    cluster.directory("node1").mkdir(parents=True)
    for name in ("runs", "sessions"):
        (cluster.directory("node1") / name).symlink_to("/dev/full")
    cluster.set_logger("node3", "exec sleep 30 >/dev/null 2>&1")
    began = time.monotonic()
    assert cluster.pgha(line).code == 0
    assert time.monotonic() - began < 10
    journal = (cluster.hosts / "node1/journal").read_text().splitlines()
    for lines in (cluster.lines("node2"), journal):
        assert [run.result for run in merge({"": lines})] == ["succeeded"]
    assert [run.result for run in merge({"": cluster.lines("node3")})] == ["no end"]


def test_a_full_file_replaces_the_older_one(cluster: Cluster) -> None:
    entry = Entry(id="0", user="bob", machine="old", task="deploy", command="pgha deploy")
    line = json.dumps(entry.model_dump()) + "\n"
    cluster.directory("node1").mkdir(parents=True)
    (cluster.directory("node1") / "runs.old").write_text("the oldest\n")
    (cluster.directory("node1") / "runs").write_text(line * (2**21 // len(line) + 1))
    cluster.pgha("switchover")
    assert {*(cluster.directory("node1") / "runs.old").read_text().splitlines(True)} == {line}
    assert (cluster.directory("node1") / "runs").read_text().count("\n") == 2
    assert len(cluster.pgha("history", runs_sessions=True).stdout.splitlines()) == 3


def test_only_a_deploy_begins_a_file_on_a_host_without_the_cluster(cluster: Cluster) -> None:
    shutil.rmtree(cluster.hosts / "node1/etc")
    assert cluster.pgha("destroy --confirm pgha").code == 0
    assert not (cluster.hosts / "node1/var").exists()
    assert (cluster.hosts / "node1/journal").read_text().count("pgha destroy") == 2
    cluster.pgha("deploy -y")
    assert len(cluster.lines("node1")) == 1
