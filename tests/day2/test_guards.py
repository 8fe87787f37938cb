"""The one rule for refusals, on a simulated cluster whose primary is node2."""

import shlex
import shutil
from typing import Any

import pytest

from pgha.model.tasks import TASKS
from tests.support.clusters import ROOT
from tests.support.scripts import simulate_pgha

pytestmark = pytest.mark.slow
SWITCHOVER, RESTORE = "switchover @fake/node3", "restore latest --confirm pgha"
RESTART, REBOOT = "restart @fake/node3", "reboot @fake/node3 -y"
UPGRADE, MAJOR = "upgrade -y", "upgrade --major 19 --confirm pgha"
LOGICAL = {"postgresql_parameters": {"wal_level": "logical"}}
ASYNC = {"settings": {"cluster_durability": "async"}}
ALL = ("node1", "node2", "node3")


def with_fault(fault: str, *hosts: str) -> dict[str, Any]:
    return {"faults": {host: [fault] for host in hosts}}


def stopped(*members: str) -> dict[str, Any]:
    return {"states": dict.fromkeys(members, "stopped")}


# The command is there to end this state, or a test has no result.
OUTAGES = [
    (SWITCHOVER, with_fault("no test", "node2")),
    (SWITCHOVER, with_fault("no test", *ALL)),
    (SWITCHOVER, {"faults": {"node2": ["no test"], "node3": ["archive"]}}),
    (SWITCHOVER, with_fault("gate", "node2")),
    ("switchover", {"faults": {"node1": ["no test"], "node3": ["lag"]}}),
    (RESTART, stopped("node3")),
    (RESTART, stopped("node1", "node3")),
    (RESTART, {"primary": "", **stopped(*ALL)}),
    (RESTART, with_fault("slow", "node3")),
    (REBOOT, stopped("node3")),
    (REBOOT, with_fault("lag", "node3")),
    (REBOOT, with_fault("etcd", "node3")),
    (REBOOT, with_fault("slow", "node3")),
    ("reboot @fake/node2 -y", with_fault("no test", "node2")),
    ("reinit @fake/node3", {"unstartable": ["node3"], **stopped("node1")}),
    ("failover --confirm pgha", {"primary": "", "down": ["node2"], "unstartable": [*ALL]}),
    (RESTORE, {"primary": "", "unstartable": [*ALL], **with_fault("gate", *ALL)}),
]
# A guard predicts trouble, with these words.
PREDICTIONS = [
    (SWITCHOVER, with_fault("gate", "node3"), "node3 could not take over"),
    (SWITCHOVER, with_fault("start", "node2"), "node2 could not return"),
    (SWITCHOVER, with_fault("pools", "haproxy"), "could not pause the pools"),
    (SWITCHOVER, stopped("node1"), "node1 is not streaming"),
    (SWITCHOVER, with_fault("lag", "node3"), "node3 lags"),
    ("switchover", with_fault("lag", "node1", "node3"), "node1 lags"),
    ("switchover", {"faults": {"node1": ["data"], "node3": ["gate"]}}, "node3 could not take over"),
    (RESTART, {"unstartable": ["node3"]}, "would not start again"),
    (RESTART, stopped("node1"), "node1 is stopped"),
    (REBOOT, {"unstartable": ["node3"]}, "would not start again"),
    (REBOOT, stopped("node1"), "node1 is stopped"),
    (REBOOT, with_fault("lag", "node1"), "node1 lags"),
    (REBOOT, with_fault("etcd", "node1"), "etcd on @fake/node1 is not healthy"),
    (REBOOT, with_fault("transaction", "node2"), "has been open for 900 s"),
    (REBOOT, {"down": ["node1"]}, "node1 is down"),
    (UPGRADE, with_fault("gate", "node1", "node3"), "could not take over"),
    (UPGRADE, stopped("node1") | with_fault("dedicated", "node1"), "node1 is stopped"),
    ("switchover", {"faults": {"node1": ["gate"], "node3": ["lag"]}}, "node1 could not take over"),
    (MAJOR, {"unstartable": ["node3"]}, "would not start again"),
    (RESTORE, with_fault("space", "node1"), "a second copy"),
]
# The hosts have another durability than the settings.
NO_QUORUM_COMMIT = {"faults": {"node1": ["asynchronous"], "node3": ["asynchronous", "lag"]}}
# Going on could lose data.
DANGERS = [
    (SWITCHOVER, ASYNC | with_fault("lag", "node3"), "node3 lags"),
    (f"{SWITCHOVER} --force", ASYNC | with_fault("lag", "node3"), "node3 lags"),
    (f"{SWITCHOVER} --force", NO_QUORUM_COMMIT, "node3 lags"),
    ("switchover", with_fault("data", "node1", "node3"), "could not take over (data)"),
    (SWITCHOVER, stopped("node3"), "node3 is not streaming"),
    (SWITCHOVER, {"has_quorum": False}, "no quorum"),
    (REBOOT, {"primary": ""}, "primary"),
    (SWITCHOVER, with_fault("data", "node3"), "node3 could not take over (data)"),
    (SWITCHOVER, with_fault("no session", "node2"), "could not read the replication slots"),
    (UPGRADE, stopped("node1"), "node1 is stopped"),
    (UPGRADE, with_fault("etcd", "node1"), "is not healthy"),
    (MAJOR, with_fault("lag", "node3"), "node3 lags"),
    (MAJOR, stopped("node3"), "node3 is stopped"),
    (MAJOR, {"unlogged": ["public.cache in app"]}, "--lose-unlogged-rows"),
    (MAJOR, stopped("node1") | with_fault("dedicated", "node1"), "node1 is stopped"),
]


@pytest.fixture
def pgha(tmp_path, secrets_file):
    shutil.copy(secrets_file, tmp_path / "secrets.yml")

    def run(line: str, state: dict[str, Any]):
        words = shlex.split(line)
        state = {"settings": LOGICAL if words[0] == "switchover" else {}} | state
        return simulate_pgha(*words, folder=tmp_path, updates=["patroni"], **state)

    return run


@pytest.mark.parametrize(("line", "state"), OUTAGES, ids=str)
def test_no_guard_stands_between_an_outage_and_its_command(pgha, line, state):
    run = pgha(line, state)
    assert run.code == 0, run.output


@pytest.mark.parametrize(("line", "state", "problem"), PREDICTIONS, ids=str)
def test_a_prediction_has_one_override(pgha, line, state, problem):
    refused, overridden = pgha(line, state), pgha(f"{line} --anyway", state)
    assert refused.code == 1
    assert problem in refused.output
    assert "add --anyway" in refused.output
    assert overridden.code == 0, overridden.output
    assert "Warning: " in overridden.output
    assert "takes over without waiting" not in overridden.output


@pytest.mark.parametrize(("line", "state", "problem"), DANGERS, ids=str)
def test_a_danger_to_data_has_none(pgha, line, state, problem):
    run = pgha(f"{line} --anyway", state)
    assert run.code == 1
    assert problem in run.output
    assert "--anyway" not in run.output


def test_the_override_chooses_no_candidate_without_data(pgha):
    run = pgha("switchover --anyway", {"faults": {"node1": ["data"], "node3": ["gate"]}})
    assert "to @fake/node3" in run.output
    assert "to @fake/node1" not in run.output


def test_a_reboot_fails_if_its_member_does_not_return(pgha):
    run = pgha(REBOOT, stopped("node3") | with_fault("lasting", "node3"))
    assert run.code == 1
    assert "a healthy cluster" in run.output


def test_the_manual_has_each_command_with_the_override():
    page = (ROOT / "docs/maintenance.md").read_text().partition("## Override a refusal")[2]
    names = {name.split()[0] for name, task in TASKS.items() if "anyway" in task.options}
    assert {name for name in names if f"`{name}`" not in page.partition("\n## ")[0]} == set()
