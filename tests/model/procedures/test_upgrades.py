"""The order of an upgrade of packages, and the decisions and the report of a major one."""

import base64
import json
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.facts.packages import PackageUpdates
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.pitr import Backup, could_reach
from pgha.model.procedures.restore.targets import parse_target
from pgha.model.procedures.upgrade import major, minor, trial_report
from pgha.model.procedures.upgrade.major import UpgradeState
from pgha.model.procedures.upgrade.minor import HostStep, Part, Pending, Update
from tests.support.clusters import cluster_with
from tests.support.fact_values import MAJOR_PLAN, REPORT
from tests.support.harness import PLATFORMS

MEMBERS = ("node1", "node2", "node3")
OF_MEMBERS = ("pgbackrest", "postgresql-18", "patroni", "etcd-server")


def updates(*names: str) -> list[Update]:
    return [Update(name, "1.0", "1.1") for name in names]


def steps(
    cluster: Cluster, primary: str, reboot: bool = False, /, **work: Pending
) -> list[HostStep]:
    pending = {host.name: work.get(host.name, Pending()) for host in cluster.hosts}
    return minor.steps(cluster, pending, [primary], reboot)


def test_the_order_of_a_complete_upgrade(cluster: Cluster) -> None:
    work = dict.fromkeys(MEMBERS, Pending(updates(*OF_MEMBERS)))
    planned = steps(cluster, "node1", **work, haproxy=Pending(updates("haproxy")))
    assert [f"{step.part} {step.host}" for step in planned] == [
        *(f"{part} node{number}" for part in [*Part][:3] for number in (2, 3, 1)),
        "HAProxy haproxy",
    ]  # fmt: skip
    assert [(s.host, s.part) for s in planned if s.switches_over] == [("node1", Part.POSTGRESQL)]


@given(
    st.sampled_from(MEMBERS),
    st.booleans(),
    st.fixed_dictionaries(dict.fromkeys(MEMBERS, st.builds(
        Pending,
        st.sets(st.sampled_from(OF_MEMBERS)).map(lambda names: updates(*names)),
        st.sampled_from([[], updates("linux-image-amd64")]),
        st.lists(st.sampled_from(["patroni", "etcd", "ssh", "reboot"]), unique=True),
    ))),
)  # fmt: skip
def test_the_primary_stops_last_and_after_one_switchover(
    primary: str, reboot: bool, work: dict[str, Pending]
) -> None:
    planned = steps(cluster_with(), primary, reboot, **work)
    stops = [step for step in planned if step.stops("patroni")]
    assert len({step.host for step in stops}) == len(stops)
    assert [step for step in planned if step.switches_over] == [
        s for s in stops if s.host == primary
    ]
    assert primary not in [step.host for step in stops[:-1]]
    for name, pending in work.items():
        wanted = [update.package for update in [*pending.own, *(pending.system if reboot else ())]]
        assert sorted(p for s in planned if s.host == name for p in s.packages) == sorted(wanted)
    assert reboot or not any(step.reboots for step in planned)


def test_an_interrupted_upgrade_leaves_restarts(cluster: Cluster) -> None:
    (step,) = steps(cluster, "node1", node2=Pending(outdated=["patroni", "ssh"]))
    assert step == HostStep("node2", Part.POSTGRESQL, [], ["patroni"])


def test_packages_that_no_server_uses_restart_nothing(cluster: Cluster) -> None:
    work = {
        "node1": Pending(updates("postgresql-common")),
        "pgbackrest": Pending(updates("libpq5")),
    }
    assert minor.costs(cluster, steps(cluster, "node1", **work)) == ["  no service restarts"]


def test_the_plan_says_when_a_reboot_stops_all_clients(cluster: Cluster) -> None:
    assert "no client can connect" in minor.costs(cluster, [HostStep("haproxy", reboots=True)])[1]


def test_pgbackrest_has_to_end_with_one_version() -> None:
    installed = {"node1": "1.0-1", "pgbackrest": "1.0-2"}
    pending = {"node1": Pending(), "pgbackrest": Pending()}
    minor.require_same_pgbackrest(installed, pending)
    with pytest.raises(ClusterError, match=r"1\.1 on node1, 1\.0-2 on pgbackrest"):
        minor.require_same_pgbackrest(
            installed, pending | {"node1": Pending(updates("pgbackrest"))}
        )


@pytest.mark.parametrize(
    ("line", "is_security"),
    [
        ("libpq5 17.6-0 17.7-0 stable,stable-security", True),
        ("haproxy 3.0.11-1 3.0.11-2 stable", False),
        ("rclone 1.57.0-1.el9 1.57.0-2.el9 -security", True),
    ],
)
def test_security_updates_are_recognized(line: str, is_security: bool) -> None:
    package, old, new, _ = line.split()
    assert PackageUpdates().process([line, "end"]) == [Update(package, old, new, is_security)]


# --- major upgrades ---------------------------------------------------------------------------


def test_packages_of_extensions_follow_the_version() -> None:
    cluster = cluster_with(postgresql_packages=["postgresql-18-hypopg", "lib2018", "hypopg_18"])
    node = major.at_version(Node(cluster, cluster.host("node1"), PLATFORMS["debian"]), 19)
    assert node.cluster.postgresql.packages == ("postgresql-19-hypopg", "lib2018", "hypopg_19")
    assert node.platform.psql == "/usr/lib/postgresql/19/bin/psql"


@pytest.mark.parametrize(
    ("primary", "replica", "is_open"),
    [
        (UpgradeState(), UpgradeState(), False),
        (UpgradeState(), UpgradeState(MAJOR_PLAN, is_running=True), False),
        (UpgradeState(MAJOR_PLAN, "failed"), UpgradeState(MAJOR_PLAN, is_running=True), False),
        (UpgradeState(MAJOR_PLAN, is_running=True), UpgradeState(MAJOR_PLAN), True),
        (UpgradeState(MAJOR_PLAN, "upgrading"), UpgradeState(MAJOR_PLAN), True),
        (UpgradeState(), UpgradeState(MAJOR_PLAN, "finished"), True),
    ],
)
def test_which_upgrades_are_continued(
    primary: UpgradeState, replica: UpgradeState, is_open: bool
) -> None:
    assert (major.open_plan({"node1": primary, "node3": replica}) == MAJOR_PLAN) == is_open


def test_nothing_else_runs_during_an_undo() -> None:
    with pytest.raises(ClusterError, match="upgrade_undo"):
        major.open_plan({"node3": UpgradeState(MAJOR_PLAN, "finished", is_undo=True)})


def test_strict_durability_needs_a_replica_besides_the_way_back(cluster: Cluster) -> None:
    assert [major.choose_keeper(cluster, name) for name in MEMBERS] == ["node3", "node3", "node2"]
    strict = cluster_with(cluster_durability="strict")
    with pytest.raises(ClusterError, match="no commit would complete"):
        major.choose_keeper(replace(strict, hosts=strict.hosts[1:]), "node2")


def test_only_times_and_labels_select_an_earlier_database() -> None:
    backups = [Backup("20260301-010000F", 1772326860, 1, 1, 0, 1)]
    targets = (
        "2026-03-01 02:00Z",
        "2026-03-01 00:30Z",
        "20260301-010000F",
        "20260201-010000F",
        "latest",
    )
    assert [could_reach(parse_target(t), backups) for t in targets] == [
        True,
        False,
        True,
        False,
        True,
    ]


def report(*rows: tuple[str, Any]) -> trial_report.Report:
    return trial_report.parse([*REPORT, *(f"{kind} {json.dumps(value)}" for kind, value in rows)])


def plan(kind: str, number: int, scan: str, query: str = "SELECT 1") -> tuple[str, Any]:
    texts = [base64.b64encode(text.encode()).decode() for text in ("app", query)]
    node = {"Node Type": scan, "Relation Name": "orders", "Disabled": kind == "after"}
    return kind, [str(number), *texts, [{"Plan": node}]]


def test_extensions_without_an_upgrade_path() -> None:
    installed = [("installed", ["app", name, "1.0"]) for name in ("fine", "stuck", "gone")]
    available = [("available", ["fine", ["1.1", "1.0"]]), ("available", ["stuck", ["2.0"]])]
    found = report(*installed, *available)
    assert (found.missing, found.stuck, found.passed) == (
        ["gone in app"],
        ["stuck 1.0 in app"],
        False,
    )
    assert report(*installed[:2], *available).passed
    screen = "\n".join(trial_report.lines(found))
    assert "stuck 1.0 in app keeps its version" in screen
    assert "HINT: An extension that keeps its version does not stop the upgrade." in screen


def test_a_failure_with_an_older_release_says_so() -> None:
    failed = trial_report.parse(
        ['release ["17.12", 300]', REPORT[1], REPORT[-1], "error ERROR: no"]
    )
    assert "19.1 was released before 17.12" in trial_report.hint(failed)
    assert not failed.passed


def test_statements_without_a_plan_are_counted() -> None:
    failed = ("before", [*plan("before", 2, "Seq Scan")[1][:3], None])
    both = [plan(kind, 1, "Seq Scan") for kind in ("before", "after")]
    text = "\n".join(trial_report.lines(report(*both, failed)))
    assert "0 of 1 statements have another plan; 1 more could not be explained" in text
    assert "could be read and explained" in "\n".join(trial_report.lines(report(failed)))


def test_the_report_fits_one_screen() -> None:
    query = "SELECT \x1b[2J\n" + "x, " * 200
    rows = [plan("before", n, "Seq Scan", query) for n in range(100)]
    rows += [plan("after", n, "Index Scan" if n % 2 else "Seq Scan", query) for n in range(100)]
    lines = trial_report.lines(report(*rows))
    assert "50 of 100 statements have another plan" in lines[5]
    assert lines[7:9] == ["      before: Seq Scan on orders", "      after:  Index Scan on orders"]
    assert len(lines) <= 24
    assert all(len(line) <= 100 and line.isprintable() for line in lines)
