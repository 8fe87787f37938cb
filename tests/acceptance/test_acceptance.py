"""What the acceptance test refuses, where it goes on, and what its report hides."""

import re
import runpy
import subprocess
from pathlib import Path

import pytest

from pgha.model.errors import ClusterError
from tests.acceptance import hosts, run
from tests.acceptance.journey import Failed, Journey
from tests.acceptance.report import Report
from tests.support.clusters import ROOT, cluster_with


@pytest.mark.parametrize(
    ("text", "hidden"),
    [
        ("db1.corp.example and db1, not db10", "HOST1 and HOST1, not db10"),
        ("10.0.0.1:5432, 10.0.0.12/24 and 8.8.4.4.", "HOST1:5432, ADDRESS/24 and ADDRESS."),
        ("fe80::1%eth0 [2001:db8::7]:22", "ADDRESS%eth0 [ADDRESS]:22"),
        ("http://me:word@proxy.corp:3128/a", "http://SERVER/a"),
        ("password=s3cr3t+db1", "password=SECRET"),
        ("at 12:30:01 on 127.0.0.1, Patroni 4.1.5", "at 12:30:01 on 127.0.0.1, Patroni 4.1.5"),
    ],
)
def test_the_report_hides(text, hidden):
    aliases = dict.fromkeys(["db1", "db1.corp.example", "10.0.0.1", ""], "HOST1")
    assert Report("1", aliases=aliases, secrets={"s3cr3t+db1", ""}).hide(text) == hidden


def test_a_directory_with_data_is_found(tmp_path):
    for name in ("new/lost+found", "used/.hidden"):
        (tmp_path / name).mkdir(parents=True)
    command = ["sh", "-c", hosts.DATA, "sh", "new", "used", "absent"]
    lines = subprocess.check_output(command, cwd=tmp_path, text=True).splitlines()
    assert {*lines} & {*command} == {"used"}


def test_any_host_with_data_is_refused(monkeypatch):
    monkeypatch.setattr(hosts, "read", lambda name, *_: ["/data"] if name == "pgbackrest" else [])
    with pytest.raises(ClusterError, match="pgbackrest, which has data: /data"):
        hosts.require_empty(cluster_with())


def take_all(failing, folder, monkeypatch):
    """Return the commands and the report of a journey in which one command fails."""
    commands = []

    def attempt(_, name, *__):
        commands.append(name)
        output = "roles: {app: hunter22}" if name == "password" else ""
        return subprocess.CompletedProcess([], name == failing, output, "Error: no hunter22 | x")

    monkeypatch.setattr(Journey, "attempt", attempt)
    monkeypatch.setattr(Journey, "drill", lambda *_: "")
    monkeypatch.setattr(hosts, "read", lambda name, *_: [f"{name} lost 10.0.0.99"])
    run.take_all(Journey(Path(), cluster_with()), Report("1"), folder / "report")
    return commands, (folder / "report").read_text()


def test_the_journey_goes_on_after_a_failure(tmp_path, monkeypatch):
    commands, report = take_all("backup", tmp_path, monkeypatch)
    assert commands[-1] == "destroy"
    assert re.search(r"\| Back up \| FAILED \| \d+ \| no SECRET \\\| x \|", report)
    assert "## Back up: node2\n\n    node2 lost ADDRESS" in report
    assert "hunter22" not in report


def test_a_failed_backup_is_described_by_the_error_of_pgbackrest(monkeypatch):
    log = "09:42:19 P00  ERROR: [047]: unable to create path\n09:42:19 P00   INFO: aborted\n"
    monkeypatch.setattr(Journey, "attempt", lambda *_: subprocess.CompletedProcess([], 1, log, ""))
    with pytest.raises(Failed, match=r"^\[047\]: unable to create path$"):
        Journey(Path(), cluster_with()).back_up()


def test_nothing_is_destroyed_after_a_failed_deploy(tmp_path, monkeypatch):
    commands, report = take_all("deploy", tmp_path, monkeypatch)
    assert commands == ["deploy", "password"]
    assert "| Destroy | skipped |" in report


def test_the_settings_beside_the_inventory_of_vagrant_load_without_a_testbed(tmp_path, monkeypatch):
    monkeypatch.setattr("tests.testbed.system.STATE", tmp_path)
    for name in ("docker", "vagrant"):
        assert runpy.run_path(str(ROOT / f"inventories/group_data/{name}.py"))["secrets_file"]
