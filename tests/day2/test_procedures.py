"""The order of each script's steps, on a simulated cluster whose primary is node2."""

import json
import re
from collections.abc import Callable
from itertools import groupby
from pathlib import Path
from typing import Any

import pytest

from pgha.operations.run import PHASES
from tests.support.clusters import READER, ROOT
from tests.support.matrix import UPGRADED
from tests.support.scripts import Run, data, refused, simulate

pytestmark = pytest.mark.slow

Script = Callable[..., Run]
MEMBERS, ALL = "node1 node2 node3", "haproxy node1 node2 node3 pgbackrest"
SWITCHOVER = (
    f"Require a healthy cluster and write a checkpoint: {MEMBERS}",
    "Switch over: node1",
)


@pytest.fixture
def script(secrets_file: Path) -> Script:
    def run(path: str, state: dict[str, Any] | None = None, *more: str, **options: str) -> Run:
        return simulate(path, *more, *data(**options), secrets=secrets_file, **state or {})

    return run


def assert_steps(run: Run, *expected: str) -> None:
    """Require that the steps with these names run exactly so. Others may come between them."""
    assert run.code == 0, run.stderr[-2000:]
    names = {step.rpartition(": ")[0] for step in expected}
    assert [step for step in run.steps if step.rpartition(": ")[0] in names] == [*expected]


def test_every_script_has_a_run_on_the_fake_hosts() -> None:
    tests = "".join(path.read_text() for path in Path(__file__).parent.glob("test_*.py"))
    tests += (ROOT / "tests/support/scripts.py").read_text()
    scripts = {f"day2/{path.name}" for path in (ROOT / "day2").glob("*.py")}
    assert scripts - {*re.findall(r'"(day2/\w+\.py)"', tests)} == set()


def test_a_switchover_begins_with_a_checkpoint(script: Script) -> None:
    assert_steps(script("day2/switchover.py"), *SWITCHOVER)


def test_a_repeated_switchover_says_that_the_first_one_is_finishing(script: Script) -> None:
    run = script("day2/switchover.py", {"primary": "", "faults": {"node1": ["switching"]}})
    assert "a switchover is still finishing" in refused(run)


@pytest.mark.parametrize("stopped", [[], ["node3"]])
def test_a_forced_switchover_to_the_last_replica_suspends_strict_durability(
    script: Script, stopped: list[str]
) -> None:
    run = script("day2/switchover.py", {"stopped": stopped}, force="yes")
    assert run.code == 0, run.stderr[-2000:]
    suspension = ["Suspend strict durability: node1"] if stopped else []
    assert run.steps == [*suspension, "Give the leader lock to the candidate: node1"]


POOL_EVENTS = {
    "restart pgha-pause-pools": "pause", "stop pgha-pause-pools": "resume",
    "--config - || true": "switch", "state drain": "drain", "state ready": "ready",
    "echo paused": "upgrade", "reboot": "reboot",
}  # fmt: skip


@pytest.mark.parametrize(
    ("name", "options", "expected"),
    [
        ("switchover", {}, "pause switch resume"),
        ("reboot", {"reboot_host": "@fake/node2"}, "pause switch resume drain reboot ready"),
        ("upgrade", {}, "drain ready drain ready pause switch resume drain ready"),
        ("upgrade_major", {"major": "19", "confirm": "pgha"}, "pause upgrade resume"),
        ("remove", {"leaving": "@fake/node2", "leaving_group": "postgres"}, "pause switch resume"),
    ],
)
def test_pooled_clients_wait_while_a_member_stops(script, tmp_path, name, options, expected):
    log = tmp_path / "commands"
    state = {"log": str(log), "updates": ["patroni"] * (name == "upgrade")}
    assert script(f"day2/{name}.py", state, **options).code == 0
    found = re.findall("|".join(map(re.escape, POOL_EVENTS)), log.read_text())
    # The simulation logs the commands of operations twice.
    assert " ".join(POOL_EVENTS[text] for text, _ in groupby(found)) == expected


@pytest.mark.parametrize(
    ("path", "options", "loses"),
    [
        ("day2/switchover.py", {}, True),
        ("day2/reboot.py", {"reboot_host": "@fake/node2"}, True),
        ("day2/reboot.py", {"reboot_host": "@fake/node3"}, False),
        ("day2/upgrade_major.py", {"major": "19", "lose_unlogged_rows": "yes"}, True),
        ("day2/remove.py", {"leaving": "@fake/node2", "leaving_group": "postgres"}, True),
        ("day2/site_switch.py", {"cluster_standby": "../lyon"}, True),
        ("day2/drill.py", {"fault": "switchover"}, True),
    ],
)
def test_unlogged_tables_are_named_before_they_lose_their_rows(
    script: Script, path: str, options: dict[str, str], loses: bool
) -> None:
    state = {"unlogged": ["public.cache in app"], "site": "follows" * ("site" in path)}
    run = script(path, state, *["--dry"] * ("remove" not in path), **options)
    assert run.code == 0, run.stderr[-2000:]
    assert ("lose their rows: public.cache in app" in run.output) == loses


@pytest.mark.parametrize(
    ("path", "options", "name"),
    [
        ("day2/reboot.py", {"reboot_host": "@fake/node2"}, "node2"),
        ("day2/reboot.py", {"reboot_host": "@fake/node3"}, "node3"),
        ("day2/upgrade.py", {}, "node3"),
        ("day2/upgrade_major.py", {"major": "19"}, "node3"),
    ],
)
def test_a_member_that_would_not_start_is_not_stopped(
    script: Script, path: str, options: dict[str, str], name: str
) -> None:
    run = script(path, {"unstartable": [name], "updates": ["patroni"]}, "--dry", **options)
    assert run.code == 1
    assert f"{name}, which would not start again: a file is wrong" in run.output


@pytest.mark.parametrize(
    ("path", "state", "options", "name"),
    [
        ("day2/restore.py", {}, {"target": "latest"}, "node3"),
        ("day2/upgrade_major.py", {}, {"major": "19"}, "node1"),
        ("day2/upgrade_keep.py", UPGRADED, {}, "node3"),
        ("day2/upgrade_undo.py", UPGRADED, {}, "node1"),
    ],
)
def test_additions_are_named_before_a_data_directory_is_replaced(
    script: Script, path: str, state: dict[str, object], options: dict[str, str], name: str
) -> None:
    run = script(path, {**state, "added": {name: ["notes.txt"]}}, "--dry", **options)
    assert run.code == 0, run.stderr[-2000:]
    assert f"{name} may lose what was added to /data/pgdata: notes.txt." in run.output


@pytest.mark.parametrize(
    ("parameters", "warning"),
    [
        ({"Log_Directory": "/l", "log_filename": "f"}, "log_directory and log_filename have no"),
        ({"log_destination": "stderr,CSVLOG"}, "log_destination = csvlog has no effect"),
        ({"log_directory": "/l", "logging_collector": True}, ""),
    ],
)
def test_the_plan_names_parameters_of_log_files_without_effect(
    script: Script, parameters: dict[str, object], warning: str
) -> None:
    run = script("deploy.py", None, "--dry", postgresql_parameters=json.dumps(parameters))
    assert run.code == 0, run.stderr[-2000:]
    assert warning in run.output
    assert ("PostgreSQL logs to the journal" in run.output) == bool(warning)


def test_the_status_names_the_way_back_of_an_upgrade(script: Script) -> None:
    assert re.search(r"node3 .* Old Replica +stopped", script("day2/status.py", UPGRADED).output)


def test_a_plan_ends_with_the_operations_that_would_run(script: Script) -> None:
    changes = script("deploy.py", None, "--dry").output.partition("A deploy would change\n")[2]
    assert re.search(r"Configure HAProxy +@fake/haproxy\n", changes)


def test_a_failover_promotes_the_member_with_the_most_wal(script: Script) -> None:
    run = script("day2/failover.py", {"primary": "", "down": ["node2"]}, confirm="pgha")
    assert_steps(run, "Promote the member, and accept the loss of commits: node3")


def test_a_failover_is_refused_while_there_is_a_primary(script: Script) -> None:
    assert "node2" in refused(script("day2/failover.py", confirm="pgha"))


def test_the_primary_hands_over_before_its_reboot(script: Script) -> None:
    assert_steps(
        script("day2/reboot.py", reboot_host="@fake/node2"),
        *SWITCHOVER,
        "Reboot: node2",
    )


def test_updates_reach_one_member_at_a_time_and_the_primary_last(script: Script) -> None:
    def update(node: str) -> tuple[str, ...]:
        return f"Install updates: {node}", f"Restart services: {node}"

    run = script("day2/upgrade.py", {"updates": ["patroni"]})
    steps = (*update("node1"), *update("node3"), *SWITCHOVER, *update("node2"))
    assert_steps(run, f"Download updates: {MEMBERS}", *steps)


def test_the_trial_of_an_upgrade_changes_only_the_repository_host(script: Script) -> None:
    run = script("day2/upgrade_trial.py", major="19")
    assert_steps(run, "Install packages: pgbackrest", "Upgrade a restored copy: pgbackrest")
    assert {step.rpartition(": ")[2] for step in run.steps} == {"pgbackrest"}


def test_a_major_upgrade_leaves_one_member_as_the_way_back(script: Script) -> None:
    assert_steps(
        script("day2/upgrade_major.py", major="19", confirm="pgha"),
        f"Install packages: {ALL}",
        "Start the upgrade on the replicas: node1 node3",
        "Start the upgrade on the primary: node2",
        "Upgrade the primary: node2",
        "Configure Patroni: node1 node2",
        "Create the stanza and the first backup: pgbackrest",
        "Remove the files of the upgrade: node1 node2",
        "Note that the upgrade is finished: node3",
    )


def test_a_major_upgrade_is_strict_again_before_its_backup(script: Script) -> None:
    names = script("day2/upgrade_major.py", major="19", confirm="pgha").names
    backup = names.index("Create the stanza and the first backup")
    assert "Enforce strict durability" in names[:backup]


def test_keeping_an_upgrade_forgets_it_last(script: Script) -> None:
    assert_steps(
        script("day2/upgrade_keep.py", UPGRADED),
        "Delete the data of PostgreSQL 18: node3",
        "Configure Patroni: node3",
        "Remove the files of the upgrade: node3",
    )


def test_the_undo_of_an_upgrade_stops_the_new_version_first(script: Script) -> None:
    assert_steps(
        script("day2/upgrade_undo.py", UPGRADED, confirm="pgha"),
        "Note the undo: node3",
        f"Stop PostgreSQL 19: {MEMBERS}",
        "Let Patroni accept the old data: node1",
        "Configure Patroni: node3",
        "Create the stanza and the first backup: pgbackrest",
        "Configure Patroni: node1 node2",
        "Remove the files of the upgrade: node3",
    )


def test_a_restore_stops_the_cluster_only_when_it_has_reached_the_target(script: Script) -> None:
    assert_steps(
        script("day2/restore.py", target="latest", confirm="pgha"),
        f"Write the restore plan: {MEMBERS}",
        "Restore a backup beside the data and recover it to the target: node1",
        "Stop the replicas: node1 node3",
        f"Stop the primary: {MEMBERS}",
        "Remove the old cluster state from etcd: node1",
        "Promote the restored database: node1",
        "Move the old data aside and start the restored database: node1",
        "Take a full backup: pgbackrest",
        "Re-create the replicas: node2 node3",
        "Remove the restore plan: node2 node3",
        "Remove the restore plan: node1",
    )


def test_a_restore_test_runs_on_the_repository_host(script: Script) -> None:
    run = script("day2/restore_test.py")
    assert run.steps == ["Run a restore test: pgbackrest"]
    assert "20260301-100000F restored in 9 s" in run.output


def test_a_primary_that_leaves_hands_over_and_loses_its_data_last(script: Script) -> None:
    assert_steps(
        script("day2/remove.py", leaving="@fake/node2", leaving_group="postgres"),
        f"Record the hosts that leave: {ALL}",
        *SWITCHOVER,
        "Stop HAProxy and PostgreSQL: node2",
        "Configure Patroni: node1 node3",
        "Configure HAProxy: haproxy",
        "Delete the data: node2",
        f"Forget the hosts that have left: {ALL}",
    )


def test_only_one_host_asks_etcd_while_a_member_leaves(
    script: Script, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Another host could ask during the election that follows the removal of etcd's leader."""
    groups = '{"node3": ["postgres"], "pgbackrest": ["pgbackrest", "etcd"]}'
    monkeypatch.setenv("PGHA_GROUPS", groups)
    run = script("day2/remove.py", leaving="@fake/node3")
    assert run.code == 0, run.stderr[-2000:]
    assert run.hosts("Remove etcd members, one at a time") == {"node1"}


def test_a_removal_continues_when_the_others_have_closed_their_ports(
    script: Script, monkeypatch: pytest.MonkeyPatch
) -> None:
    groups = '{"node1": ["postgres"], "pgbackrest": ["pgbackrest", "etcd"]}'
    monkeypatch.setenv("PGHA_GROUPS", groups)
    state = {"leaving": ["@fake/node1"], "stopped": ["node1"], "shut_out": ["node1"]}
    state["etcd"] = ["node2", "node3", "pgbackrest"]
    run = script("day2/remove.py", state, leaving="@fake/node1")
    assert_steps(run, "Forget the hosts that have left: haproxy node2 node3 pgbackrest")


def test_a_deploy_with_the_host_ends_its_interrupted_removal(script: Script) -> None:
    forget = f"Forget the hosts that have left: {ALL}"
    assert forget in script("deploy.py", {"leaving": ["@fake/node3"]}).steps
    assert forget not in script("deploy.py", {"leaving": ["node4"]}).steps


def test_a_restore_leaves_the_way_back_from_an_upgrade_alone(script: Script) -> None:
    run = script("day2/restore.py", UPGRADED, target="latest", confirm="pgha")
    assert_steps(run, "Stop the replicas: node1", "Re-create the replicas: node2")
    assert [step for step in run.steps if "node3" in step] == []
    assert "that member stays as it is" in run.stderr


def test_a_restore_names_the_import_that_it_breaks(script: Script) -> None:
    run = script("day2/restore.py", {"imports": ["shop"]}, "--dry", target="latest")
    assert "the import of shop is open; it cannot continue afterwards" in run.stderr


def test_an_adoption_has_each_phase_or_leaves_it_to_the_deploy(script: Script) -> None:
    names = script("day2/adopt.py", {"adoption": {}}, confirm="pgha").names
    later = {phase for phase in PHASES if f"== {phase} ==" not in names}
    assert later == {"firewall", "patroni", "monitoring"}


def test_a_cluster_is_destroyed_without_a_failover_and_keeps_its_backups(script: Script) -> None:
    assert_steps(
        script("day2/destroy.py", confirm="pgha"),
        "Stop the replicas: node1 node3",
        f"Stop PostgreSQL: {MEMBERS}",
        f"Set the backups aside: {MEMBERS} pgbackrest",
        f"Delete the data: {ALL}",
        f"Put back what the host had before: {ALL}",
    )


def test_backups_are_not_called_deleted_without_their_host(script: Script) -> None:
    options = {"confirm": "pgha and its backups", "delete_backups": "yes"}
    run = script("day2/destroy.py", {"down": ["pgbackrest"]}, **options)
    assert (run.code, run.stdout) == (1, ""), "no operation has run"
    assert "cannot delete the backups without" in run.stderr


def test_an_adoption_prepares_everything_before_its_restart(script: Script) -> None:
    assert_steps(
        script("day2/adopt.py", {"adoption": {}}, confirm="pgha"),
        f"Install packages: {ALL}",
        f"Download the packages of the services: haproxy {MEMBERS}",
        "Create Patroni's roles, and pause the old one: node2",
        f"Set the old files aside: {ALL}",
        f"Install packages: {ALL}",
        "Enable etcd authentication: node1",
        "Restart PostgreSQL under Patroni: node2",
        "Allow replicas: node2",
        f"Allow deploys: {ALL}",
    )


def test_the_undo_of_an_adoption_stops_the_primary_last(script: Script) -> None:
    flags = {"node2": ["begun", "saved", "role.primary", "replicated"]}
    assert_steps(
        script("day2/adopt_undo.py", {"adoption": flags}, confirm="pgha"),
        f"Refuse deploys: {ALL}",
        "Stop the replica: haproxy node1 node3 pgbackrest",
        "Stop the primary: node2",
        f"Put the old files back: {ALL}",
        "Start the old primary: node2",
    )


FORGETTING = "Remove the old synchronous standbys from etcd: node1"


def test_the_following_site_asks_for_the_change(script: Script) -> None:
    run = script("day2/site_switch.py", {"site": "follows"}, cluster_standby="../lyon")
    assert run.steps == [FORGETTING, "Request the change of site: node2"]


def test_a_site_is_promoted_only_if_the_other_one_is_lost(script: Script) -> None:
    options = {"cluster_standby": "../lyon", "confirm": "pgha"}
    run = script("day2/site_promote.py", {"site": "alone"}, **options)
    assert run.steps == [FORGETTING, "Promote this site: node2"]
    assert "site switch" in refused(script("day2/site_promote.py", {"site": "follows"}, **options))


@pytest.mark.parametrize("path", ["day2/status.py", "verify.py"])
def test_a_report_changes_nothing(path: str, script: Script) -> None:
    assert script(path).steps == []


def test_drift_names_what_a_deploy_would_change(script: Script) -> None:
    run = script("day2/drift.py")
    assert run.code == 3
    assert re.search(r"@fake/haproxy +Configure HAProxy", run.output)


def test_drift_names_a_member_whose_postgresql_does_not_answer(script: Script) -> None:
    run = script("day2/drift.py", {"faults": {"node1": ["no session"]}})
    assert re.findall(r"(\S+) +could not compare roles", run.output) == ["@fake/node1"]


@pytest.mark.parametrize(
    ("path", "key"),
    [("day2/client_certificate.py", "app.key"), ("day2/export_monitoring.py", "prometheus/*.key")],
)
def test_a_new_key_is_private(path: str, key: str, script: Script, tmp_path: Path) -> None:
    folders = ("--chdir", str(tmp_path), "--group-data", str(ROOT / "group_data"))
    run = script(path, None, *folders, role="app", monitoring_networks='["10.9.0.0/24"]')
    assert run.code == 0, run.stderr[-2000:]
    assert [file.stat().st_mode & 0o777 for file in tmp_path.glob(key)] == [0o600]


@pytest.mark.parametrize(
    ("rules", "warnings"),
    [
        ([{}], 1),
        ([{"method": "cert"}, {"role": "alice"}], 1),
        ([{}, {"role": "team", "method": "cert"}], 0),
        ([{}, {"role": "alice", "method": "cert"}], 0),
    ],
)
def test_a_certificate_that_no_rule_accepts_is_reported(rules, warnings, script, tmp_path) -> None:
    folders = ("--chdir", str(tmp_path), "--group-data", str(ROOT / "group_data"))
    roles = {"app": {}, "team": {"login": False}, "alice": {"member_of": ["team"]}}
    data = {"postgresql_roles": json.dumps(roles), "postgresql_access_rules": json.dumps(rules)}
    run = script("day2/client_certificate.py", None, *folders, role="alice", **data)
    assert run.code == 0, run.stderr[-2000:]
    assert run.output.count("alice cannot log in with this certificate") == warnings


def test_a_quarantine_locks_postgres_out_before_it_admits_readers(script: Script) -> None:
    run = script("day2/quarantine.py", confirm="pgha", clone_readers=json.dumps([READER]))
    assert_steps(
        run,
        "Lock out the account postgres: pgbackrest",
        "Allow other clusters to read the repository: pgbackrest",
    )
