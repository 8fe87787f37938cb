"""restore.py and restore_undo.py on five @fake hosts: summaries, and refusals before any change."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from pgha.facts.restore import DataDir, Finding, RestoreState
from pgha.model.errors import ClusterError
from pgha.operations.procedures.restore import finish, undo
from pgha.operations.procedures.restore.plan import RestorePlan, read_plan, unfinished_plan
from tests.support import harness
from tests.support.clusters import cluster_with
from tests.support.fact_values import DIRECTORIES, PLAN
from tests.support.scripts import (
    RESTORE,
    TARGET,
    UNDO,
    Run,
    data,
    refused,
    restore,
)

pytestmark = pytest.mark.slow


def test_a_dry_run_prints_the_summary_once_and_needs_no_confirmation(secrets_file: Path) -> None:
    run = restore("--dry", *data(target=TARGET), secrets=secrets_file)
    assert run.code == 0, run.stderr
    assert "Traceback" not in run.output
    assert "Starting operation" not in run.output
    assert run.stderr.count("Restore of pgha to") == 1
    summary = run.stderr[run.stderr.index("Restore of pgha to") :].splitlines()[:8]
    old_data = summary[6].split()[4]
    assert summary == [
        "Restore of pgha to time 2026-03-01 11:00:00.000000+00",
        "  from         backup 20260301-010000F (2026-03-01 01:01:00 UTC) of repository main",
        "  timeline     1",
        "  primary      @fake/node1; the replicas are re-created from it",
        "  disk space   2158 MiB on each of @fake/node1, @fake/node2, @fake/node3",
        "               the data, a tenth more, and 2048 MiB that stay free",
        f"  old data     kept in {old_data} on each of them",
        "  lost         everything committed after the target; timeline 1 of the archive keeps it",
    ]
    assert old_data.startswith("/data/pgdata.before-2")


def test_the_summary_mentions_that_another_database_is_replaced(secrets_file: Path) -> None:
    run = restore("--dry", *data(target=TARGET), secrets=secrets_file, situation="another_database")
    assert "  replaces     another database, which is running now" in run.stderr
    assert "  note         no primary has the current roles: " in run.stderr


def test_one_etcd_member_that_answers_is_enough(secrets_file: Path) -> None:
    run = restore("--dry", *data(target=TARGET), secrets=secrets_file, situation="no_etcdctl")
    assert run.code == 0, run.stderr


REFUSED: dict[str, tuple[dict[str, str], str, list[str]]] = {
    "no target": ({}, "", ["no recovery target", "a time with its zone"]),
    "not confirmed": ({"target": TARGET}, "", ["was not confirmed", "-y is not enough"]),
    "another name": ({"target": TARGET, "confirm": "shop"}, "", ["was not confirmed"]),
    "not a target": ({"target": "tonight"}, "", ["'tonight' is not a recovery target"]),
    "in the future": ({"target": "2026-03-01 12:00:01Z"}, "", ["is in the future"]),
    "too early": ({"target": "2026-03-01 01:00:59Z"}, "", ["before the end of the oldest backup"]),
    "not archived": ({"target": "0/A000000"}, "", ["to lsn 0/A000000: the archive lacks"]),
    "unknown backup": ({"target": "20250101-010000F"}, "", ["no backup 20250101-010000F"]),
    "unknown repository": (
        {"target": TARGET, "repository": "offsite"},
        "",
        ["there is no repository 'offsite'", "Choose from main."],
    ),
    "disk too small": (
        {"target": TARGET},
        "no_room",
        ["@fake/node3 has 300 MiB free", "needs 2158 MiB", "/data/pgdata.before-*"],
    ),
    "Patroni is paused": ({"target": TARGET}, "paused", ["Patroni is paused", "patronictl resume"]),
    "no etcd quorum": (
        {"target": TARGET},
        "no_quorum",
        ["etcd has no quorum", '"etcd has lost its quorum" in docs/etcd.md'],
    ),
    "mount point": ({"target": TARGET}, "mounted", ["on @fake/node3 is a mount point"]),
    "backup with a tablespace": (
        {"target": TARGET},
        "tablespaces",
        ["20260301-010000F contains tablespaces", "far at /srv/far", "restore by hand"],
    ),
    "unfinished restore to another target": (
        {"target": TARGET, "confirm": "pgha"},
        "another_restore",
        ["a restore to latest is unfinished", "--data target=latest", "day2/restore_undo.py"],
    ),
}


@pytest.mark.parametrize(("options", "situation", "parts"), REFUSED.values(), ids=REFUSED)
def test_refuses_before_any_change(
    options: dict[str, str], situation: str, parts: list[str], secrets_file: Path
) -> None:
    error = refused(restore("-y", *data(**options), secrets=secrets_file, situation=situation))
    assert [part for part in parts if part not in error] == []


def test_refuses_a_run_without_all_database_hosts(secrets_file: Path) -> None:
    options = data(target=TARGET, confirm="pgha")
    error = refused(restore("-y", "--exclude", "@fake/node3", *options, secrets=secrets_file))
    assert "needs @fake/node3, but it is not part of this run" in error


def test_continues_an_unfinished_restore_to_the_same_target(secrets_file: Path) -> None:
    options = ("--dry", *data(target="latest"))
    run = restore(*options, secrets=secrets_file, situation="another_restore")
    assert run.code == 0, run.stderr
    assert "Restore of pgha to latest continues (begun 20260301T110000Z)" in run.stderr


def changes(run: Run) -> dict[str, set[str]]:
    """Return the operations that ran commands, in order, with the hosts on which they did."""
    hosts: dict[str, set[str]] = {}
    name = ""
    for line in run.stderr.splitlines():
        if "Starting operation: " in line:
            name = line.partition("Starting operation: ")[2].strip()
        elif line.endswith("Success"):
            hosts.setdefault(name, set()).add(line.partition("/")[2].partition("]")[0])
    return hosts


@pytest.mark.parametrize(
    ("situation", "script"), [("restored", RESTORE), ("undone_in_place", UNDO)]
)
def test_a_continued_run_repeats_no_step_that_is_complete(
    situation: str, script: str, secrets_file: Path
) -> None:
    """Every step up to the new replicas is complete, and the plan is not removed yet."""
    options = ("-y", *data(target="latest", confirm="pgha"))
    run = restore(*options, secrets=secrets_file, situation=situation, script=script)
    changed = changes(run)
    assert (
        changed.keys()
        & {
            "Archive all WAL",
            "Restore a backup beside the data and recover it to the target",
            "Stop the replicas",
            "Stop the primary",
            "Remove the old cluster state from etcd",
            "Promote the restored database",
            "Move the old data aside and start the restored database",
            "Run stanza-upgrade",
            "Take a full backup",
            "Re-create the replicas",
        }
        == set()
    )
    assert list(changed.items())[-1] == ("Remove the restore plan", {"node1", "node2", "node3"})
    assert "Starting operation: Print the report" in run.stderr


def test_the_report_of_a_finished_restore(capsys: pytest.CaptureFixture[str]) -> None:
    log = {"label": "20260301-010000F", "last": "2026-03-01 11:59:59.5+00", "timeline": "4",
           "stopped": "before commit of transaction 745", "lsn": "0/3000110",
           "disabled": "job 1 in app", "subscriptions": "orders in app"}  # fmt: skip
    progress = {"RestoreProgress": {"has": {"data": "in production", "aside": "shut down"}}}
    case = {
        "host": "node2",
        "facts": {"RecoveryLog": log, "PatroniStatus": {"node2": "leader"}, **progress}
        | {"ReviewList": [Finding("bob", "LOGIN", True), Finding("eve", "CREATEDB", False)]},
        "peers": {"node1": progress, "node3": progress},
    }
    harness.run(finish.finish, case)
    lines = capsys.readouterr().out.splitlines()
    assert [line for line in lines if "duration" not in line] == [
        "",
        "Restore of pgha to 2026-03-01 12:00:00Z is done",
        "  backup       20260301-010000F",
        "  last commit  2026-03-01 11:59:59.5+00",
        "  stopped      before commit of transaction 745",
        "  LSN          0/3000110",
        "  timeline     1, before: 3",
        "  disabled     job 1 in app; docs/clone.md says why",
        "  incomplete   subscriptions orders in app, see docs/restore.md",
        "  locked       role bob: LOGIN",
        "  returned     role eve: CREATEDB",
        "  to unlock    ALTER ROLE … LOGIN PASSWORD …, see docs/restore.md",
        "  old data     /data/pgdata.before-20260301T130000Z on node1, node2, node3, until you"
        " remove it",
        "  to undo      day2/restore_undo.py --data target=20260301T130000Z",
        "  The health checks follow. If one fails, fix the cause and run verify.py. Do not run",
        "  this again: another restore would lose all changes since this one.",
    ]


def test_a_plan_is_read_as_it_was_written() -> None:
    assert read_plan(json.loads(PLAN.text)) == PLAN


# --- undo -------------------------------------------------------------------------------------


def test_an_undo_needs_a_confirmation(secrets_file: Path) -> None:
    run = restore("-y", secrets=secrets_file, script=UNDO, situation="another_restore")
    assert "was not confirmed" in refused(run)


def test_an_undo_only_cancels_a_restore_before_the_primary_is_stopped(secrets_file: Path) -> None:
    run = restore("--dry", secrets=secrets_file, script=UNDO, situation="another_restore")
    assert run.code == 0, run.stderr
    assert "The primary was not stopped" in run.stderr


def test_refuses_an_undo_without_a_restore(secrets_file: Path) -> None:
    run = restore("-y", *data(confirm="pgha"), secrets=secrets_file, script=UNDO)
    assert "There is no restore to undo." in refused(run)


def host(**states: str) -> RestoreState:
    """Return the progress of a host, given the state of each of its directories."""
    directories = {
        DIRECTORIES[name]: DataDir(system="7", state=state, timeline=3)
        for name, state in states.items()
    }
    return RestoreState(
        plan={}, mark="", patroni="active", directories=directories, free_mib=1, immovable=""
    )


def target(directory: str) -> str:
    return DIRECTORIES[directory].partition(".before-")[2]


def plan_undo(
    *hosts: RestoreState,
    unfinished: RestorePlan | None = None,
    has_primary: bool = False,
    target: str = target("aside"),
) -> RestorePlan:
    by_name = dict(zip(("node1", "node2", "node3"), hosts, strict=True))
    return undo.new_plan(cluster_with(), by_name, unfinished, has_primary, target)


PRIMARY, REPLICA = "shut down", "shut down in recovery"


def test_the_old_primary_becomes_the_primary_again() -> None:
    plan = plan_undo(host(data="x", aside=REPLICA), host(data="x", aside=PRIMARY), host(data="x"))
    assert (plan.host, plan.source, plan.backups) == ("node2", DIRECTORIES["aside"], ())


def test_the_target_selects_one_of_several_restores() -> None:
    hosts = (
        host(data="x", older=PRIMARY, aside=REPLICA),
        host(data="x", older=REPLICA, aside=PRIMARY),
        host(data="x"),
    )
    assert plan_undo(*hosts).host == "node2"
    assert plan_undo(*hosts, target=target("older")).host == "node1"


@pytest.mark.parametrize(
    ("selected", "problem"),
    [("", "no restore is unfinished"), ("20200101T000000Z", "no host has")],
    ids=["no target", "already undone"],
)
def test_a_repeated_undo_is_refused(selected: str, problem: str) -> None:
    hosts = (host(data="x", aside=PRIMARY), host(data="x"), host(data="x"))
    with pytest.raises(ClusterError, match=problem) as error:
        plan_undo(*hosts, target=selected)
    assert f"--data target={target('aside')}" in str(error.value)


def test_data_that_was_not_moved_is_started_in_place() -> None:
    plan = plan_undo(
        host(data=PRIMARY), host(data=REPLICA, restored="x"), host(data=REPLICA), unfinished=PLAN
    )
    assert (plan.host, plan.source) == ("node1", DIRECTORIES["data"])


def test_the_plan_to_cancel_a_restore_has_no_host() -> None:
    hosts = (host(data="x"), host(data="x"), host(data="x"))
    assert plan_undo(*hosts, unfinished=PLAN, has_primary=True).host == ""


@pytest.mark.parametrize(
    ("unfinished", "hosts", "problem"),
    [
        (PLAN, [host(data=REPLICA), host(data="x", aside=PRIMARY), host(data=REPLICA)],
         "is incomplete: node1"),
        (None, [host(data="x", aside=PRIMARY)] * 2 + [host(data="x")], "2 hosts have a"),
        (None, [host(data="x", aside=REPLICA)] * 3, "0 hosts have a"),
        (None, [host(data="x")] * 3, "no host has a"),
    ],
    ids=["some members replaced", "two primaries", "no primary", "old data removed"],
)  # fmt: skip
def test_refuses_an_undo_that_could_lose_commits(
    unfinished: RestorePlan | None, hosts: list[RestoreState], problem: str
) -> None:
    with pytest.raises(ClusterError, match=problem):
        plan_undo(*hosts, unfinished=unfinished)


def test_an_undo_refuses_a_primary_that_was_replaced_later() -> None:
    """It was stopped for maintenance, and another host took over, which then crashed."""
    newer = host(data="x", aside="in production")
    newer["directories"][DIRECTORIES["aside"]]["timeline"] = 4
    with pytest.raises(ClusterError, match="that of node2 is newer"):
        plan_undo(host(data="x", aside=PRIMARY), newer, host(data="x"))


def test_an_undo_continues_after_an_interruption_while_it_replaced_the_plans() -> None:
    plans = (PLAN, replace(PLAN, target="undo"), None)
    hosts = {
        f"node{number}": host() | {"plan": json.loads(plan.text) if plan else {}}
        for number, plan in enumerate(plans)
    }
    assert unfinished_plan(hosts) == plans[1]
