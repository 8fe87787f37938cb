"""The results of health checks, for a healthy cluster and for each problem."""

import json
from dataclasses import replace
from itertools import permutations
from math import inf
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest

from pgha.facts.archive import ArchivedSegment, SwitchedWal
from pgha.facts.files import UnitState
from pgha.facts.gate import GateState
from pgha.facts.network import RoutedSessions, Session
from pgha.facts.packages import PackageUpdates
from pgha.facts.patroni import PatroniViews, View
from pgha.facts.pgbackrest import Backup, Repository
from pgha.facts.postgresql import Values
from pgha.model.cluster import Cluster
from pgha.model.procedures.upgrade.minor import Update
from pgha.model.safety import EtcdMember, PatroniMember
from pgha.model.systems.logs import Cause
from pgha.operations import checks
from pgha.operations.checks import (
    archive,
    backups,
    firewall,
    gate,
    hosts,
    postgresql,
    report,
    routing,
    tls,
    watchdog,
)
from pgha.operations.checks import etcd as etcd_check
from pgha.operations.checks import patroni as patroni_check
from pgha.operations.checks.result import CheckResult, Readings
from tests.support import fact_values, harness
from tests.support.clusters import OFFSITE, SECRETS, cluster_with
from tests.support.results import expect

SEGMENT = "00000003000000000000001A"


# --- disk space -------------------------------------------------------------------------------


def test_disk_space(cluster: Cluster) -> None:
    disks: dict[str, dict[str, int] | None] = {
        "node1": {"/data": 80},
        "node2": {"/": 70, "/wal": 90},
    }
    expect(hosts.disk_space(cluster, disks), "ok", "at least 70 %")
    disks["node3"] = {"/data": 14}
    expect(hosts.disk_space(cluster, disks), "warning", "/data on node3 has 14 % left")
    disks["pgbackrest"] = {"/": 4}
    expect(hosts.disk_space(cluster, disks), "failed", "/ on pgbackrest has 4 % left; /data on")
    disks["node1"] = None
    expect(hosts.disk_space(cluster, disks), "failed", "could not read node1")
    assert hosts.disk_space(cluster, {}) is None


# --- the gate ---------------------------------------------------------------------------------


def test_gate(cluster: Cluster) -> None:
    def evaluate(*lines: str) -> CheckResult | None:
        return gate.evaluate(cluster, {"node1": GateState().process([*lines])})

    assert gate.evaluate(cluster, {}) is None
    running = ("StatusText=off: this member is the primary", "ActiveState=active")
    expect(evaluate(*running, "10.0.0.12 node2"), "ok", "node1 refuse")
    expect(evaluate(*running, "10.9.0.1 node2"), "warning", "'node2' at 10.9.0.1 confirms commits")
    expect(evaluate(*running, " a b"), "warning", "'a b' at a local socket")
    expect(evaluate("ActiveState=inactive", "StatusText="), "failed", "on node1 is not running")
    expect(evaluate(running[1], "StatusText=failing: no space"), "failed", "is failing: no space")
    expect(evaluate(running[1], "StatusText=no member is promoted: x"), "failed", "promoted: x")


# --- SELinux ----------------------------------------------------------------------------------


def test_selinux(cluster: Cluster) -> None:
    expect(hosts.denials(cluster, {"node1": [], "node2": []}), "ok", "on 2 hosts")
    found = {"node1": [], "haproxy": ["haproxy name_connect tcp_socket"], "node2": None}
    expect(hosts.denials(cluster, found), "warning", "haproxy: haproxy name_connect tcp_socket")
    expect(hosts.denials(cluster, {"node1": None}), "skipped", "auditd")
    assert hosts.denials(cluster, {}) is None


# --- restarts ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("service", "file", "status", "evidence"),
    [
        ("ssh", "/usr/lib/libc.so.6", "ok", "on 2 hosts"),  # no service of the cluster
        (
            "patroni",
            "/usr/lib/libssl.so.3",
            "warning",
            "node1: patroni uses a replaced libssl.so.3",
        ),
        ("reboot", "/run/reboot-required", "warning", "node1 needs a reboot"),
    ],
)
def test_restarts(cluster: Cluster, service: str, file: str, status: str, evidence: str) -> None:
    expect(hosts.restarts(cluster, {"node1": {service: file}, "node2": {}}), status, evidence)


# --- etcd -------------------------------------------------------------------------------------


def etcd(cluster: Cluster, **changes: Any) -> CheckResult:
    hosts = cluster.etcd_members
    urls = [cluster.etcd_client_url(host) for host in hosts]
    facts: dict[str, Any] = {
        "members": [EtcdMember(id="1", name=h.name, peer_url="") for h in hosts],
        "health": dict.fromkeys(urls, True),
        "status": [
            {"endpoint": url, "is_leader": url == urls[0], "version": "3.6.14", "db_bytes": 65536}
            for url in urls
        ],
        "alarms": [],
    }
    return etcd_check.evaluate(cluster, **{**facts, **changes})


def test_etcd_is_healthy(cluster: Cluster) -> None:
    expect(etcd(cluster), "ok", "3 of 3", "leader node1", "quorum 2", "64 KiB")


def test_etcd_with_one_member_down(cluster: Cluster) -> None:
    health = {cluster.etcd_client_url(h): h.name != "node2" for h in cluster.etcd_members}
    expect(etcd(cluster, health=health), "failed", "node2 unhealthy", "2 of 3")


@pytest.mark.parametrize("health", [None, {}])
def test_etcd_without_an_answer_has_no_quorum(cluster: Cluster, health: Any) -> None:
    outcome = etcd(cluster, health=health or {}, members=None, status=[], alarms=None)
    expect(outcome, "failed", "no quorum")


def test_etcd_with_a_member_outside_the_inventory(cluster: Cluster) -> None:
    names = ("", "node1", "node2", "old")
    members = [EtcdMember(id=f"{i}", name=name, peer_url="") for i, name in enumerate(names)]
    found = etcd(cluster, members=members)
    assert "`day2/remove.py --data leaving=old`" in found.hint
    expect(
        found,
        "failed", "node3 is not a member", "old is a member but not", "a member without a name",
    )  # fmt: skip


def test_etcd_with_several_leaders_or_none(cluster: Cluster) -> None:
    for is_leader, problem in ((True, "3 leaders"), (False, "no leader")):
        status = [
            {"endpoint": "x", "is_leader": is_leader, "version": "3.6.14", "db_bytes": 1}
            for _ in range(3)
        ]
        expect(etcd(cluster, status=status), "failed", problem)


def test_etcd_alarms(cluster: Cluster) -> None:
    expect(etcd(cluster, alarms=["NOSPACE"]), "failed", "alarm NOSPACE")
    expect(etcd(cluster, alarms=None), "failed", "could not read the alarms")


def test_etcd_members_that_could_not_be_read_are_not_a_lost_quorum(cluster: Cluster) -> None:
    outcome = etcd(cluster, members=None)
    expect(outcome, "failed", "could not read the members")
    assert "quorum" not in outcome.evidence


def test_a_full_etcd_is_not_reported_as_one_without_a_quorum(cluster: Cluster) -> None:
    full = etcd(cluster, health={}, members=None, status=[], alarms=["NOSPACE"])
    expect(full, "failed", "alarm NOSPACE")
    assert "quorum" not in full.evidence
    assert "etcd is full" in full.hint


# --- versions ---------------------------------------------------------------------------------

FIX = Update("pgbouncer", "1.24.1-1", "1.24.1-1+deb13u3", is_security=True)


def test_a_pending_security_update_is_a_warning(cluster: Cluster) -> None:
    found = {name: hosts.Versions("", [FIX]) for name in ("haproxy", "haproxy2")}
    expect(
        hosts.versions(cluster, found), "warning", "pgbouncer 1.24.1-1+deb13u3 on haproxy, haproxy2"
    )


def test_an_untested_version_is_a_warning(cluster: Cluster) -> None:
    facts = {"PackageUpdates": [], "InstalledPackages": {"patroni": "1:4.10.0-1"}}
    expect(
        hosts.versions(cluster, versions_of("node1", facts)), "warning", "Patroni 4.10.0 is newer"
    )


def test_unreadable_package_lists_are_a_warning(cluster: Cluster) -> None:
    expect(hosts.versions(cluster, {"node1": hosts.Versions("", None)}), "warning", "of node1")


def test_a_vulnerability_behind_the_firewall_is_no_warning(cluster: Cluster) -> None:
    old, new = hosts.Versions("3.5.16-4", []), hosts.Versions("3.6.14-1", [])
    found = hosts.versions(cluster, {"node1": old, "node2": old, "node3": new})
    expect(found, "ok", "etcd 3.5.16-4 (the firewall keeps clients away from CVE-2026-33343")
    assert hosts.versions(cluster, {"node3": new}) == CheckResult("ok", "no update is pending")


def test_a_pgbouncer_without_the_fixes_of_1_26_2_is_named(cluster: Cluster) -> None:
    def result(version: str) -> CheckResult | None:
        facts = {"PackageUpdates": [], "InstalledPackages": {"pgbouncer": version}}
        return hosts.versions(cluster, versions_of("haproxy", facts))

    for version in ("1.24.1-1+deb13u3", "1.26.1-1"):
        expect(result(version), "ok", f"PgBouncer {version}", "CVE-2026-145683")
    assert result("1.26.2-1.pgdg13+1") == CheckResult("ok", "no update is pending")


@pytest.mark.parametrize(
    ("package", "old", "new", "status"),
    [
        ("pgbouncer", "1.26.1-1", "1.26.2-1", "failed"),
        ("pgbouncer", "1.24.1-1+deb13u3", "1.26.1-1", "warning"),
        ("pgbouncer", "1.26.2-1", "1.26.3-1", "warning"),
        ("keepalived", "1.26.1-1", "1.26.2-1", "warning"),
    ],
)
def test_only_the_pending_fix_of_pgbouncer_fails(
    cluster: Cluster, package: str, old: str, new: str, status: str
) -> None:
    found = {"node1": hosts.Versions("", [Update(package, old, new)])}
    expect(hosts.versions(cluster, found), status, f"{package} {new} on node1")


def versions_of(host: str, facts: object, **case: object) -> dict[str, hosts.Versions]:
    check, readings = next(c for c in checks.CHECKS if c.name == "versions"), Readings(dict)
    arguments = {"checks": [check], "readings": readings}
    harness.run(checks.run_checks, {"host": host, "facts": facts, "arguments": arguments, **case})
    return readings["versions"]


@pytest.mark.parametrize(
    ("platform", "host", "names"),
    [
        ("debian", "haproxy", "pgbouncer haproxy keepalived prometheus-pgbouncer-exporter"),
        ("debian", "node1", "postgresql-18 patroni etcd-server pgbackrest"),
        ("debian", "node1", "prometheus-node-exporter prometheus-postgres-exporter"),
        ("el8", "node1", "postgresql18-server patroni etcd pgbackrest node_exporter"),
    ],
)
def test_each_update_of_a_program_that_listens_is_a_warning(
    cluster: Cluster, platform: str, host: str, names: str
) -> None:
    settings = {"monitoring_networks": ["10.9.0.0/24"]}
    for name in names.split():
        updates = PackageUpdates().process([f"{name} 9.1-1.pgdg13+1 9.1-2.pgdg13+1 pgdg", "end"])
        found = versions_of(host, {"PackageUpdates": updates}, platform=platform, cluster=settings)
        expect(hosts.versions(cluster, found), "warning", f"{name} 9.1-2.pgdg13+1 on {host}")


def test_other_packages_of_the_cluster_count_only_with_a_security_update(cluster: Cluster) -> None:
    libpq, openssl = (FIX._replace(package=name) for name in ("libpq5", "openssl"))
    updates = [libpq, openssl, Update("postgresql-client-18", "18.1", "18.2")]
    found = versions_of("haproxy", {"PackageUpdates": updates})
    assert found == {"haproxy": hosts.Versions("", [libpq])}
    assert hosts.versions(cluster, {}) is None


def test_collations_matter_only_while_members_run_different_releases(cluster: Cluster) -> None:
    def collations(releases: str, *indexes: str) -> CheckResult | None:
        return postgresql.collations(cluster, {name: (name, indexes) for name in releases.split()})

    expect(collations("trixie forky"), "ok", "no index depends")
    expect(collations("trixie", "names in app"), "ok", "sort text alike", "order of names in app")
    expect(collations("trixie forky", *"abcde"), "failed", "forky and trixie", "a, b, c and 2 more")


# --- Patroni ----------------------------------------------------------------------------------


def test_the_way_back_from_a_major_upgrade_is_a_warning(cluster: Cluster) -> None:
    running = view(member("node1"), member("node2"))
    views = {url: None if name == "node3" else running for name, url in cluster.rest_urls.items()}
    expect(patroni_check.evaluate(cluster, views), "failed", "node3")
    plan = fact_values.MAJOR_PLAN
    expect(patroni_check.evaluate(cluster, views, plan), "warning", "node3 is stopped, and keeps")
    views[cluster.rest_urls["node2"]] = None
    expect(patroni_check.evaluate(cluster, views, plan), "failed", "node2")


def member(name: str, **changes: Any) -> PatroniMember:
    role, state = ("leader", "running") if name == "node1" else ("quorum_standby", "streaming")
    return replace(PatroniMember(name, role, state, timeline=3, lag=0), **changes)


def view(*members: PatroniMember, paused: bool = False) -> View:
    return View(members=list(members), paused=paused)


def patroni(
    cluster: Cluster, *members: PatroniMember, down: str = "", paused: bool = False
) -> CheckResult:
    urls = {host.name: cluster.rest_url(host) for host in cluster.postgres_members}
    members = members or tuple(member(name) for name in urls)
    views = {
        url: None if name == down else view(*members, paused=paused) for name, url in urls.items()
    }
    return patroni_check.evaluate(cluster, views)


def test_patroni_is_healthy(cluster: Cluster) -> None:
    expect(patroni(cluster), "ok", "primary node1 on timeline 3", "2 of 2 replicas",
         "synchronous: node2, node3")  # fmt: skip


ASYNCHRONOUS = [
    PatroniMember(name=n, role=r, state=s, timeline=3, lag=0, pending_restart=False)
    for n, r, s in (("node1", "leader", "running"), ("node2", "replica", "streaming"),
                    ("node3", "replica", "streaming"))
]  # fmt: skip


@pytest.mark.parametrize("level", ["quorum", "strict"])
def test_patroni_without_a_synchronous_standby(level: str) -> None:
    cluster = cluster_with(cluster_durability=level)
    expect(patroni(cluster, *ASYNCHRONOUS), "failed", "no replica is synchronous")
    synchronous = member("node2", role="sync_standby")
    members = (ASYNCHRONOUS[0], synchronous, ASYNCHRONOUS[2])
    expect(patroni(cluster, *members), "ok", "synchronous: node2")


def test_patroni_needs_no_synchronous_standby_with_async_durability() -> None:
    found = patroni(cluster_with(cluster_durability="async"), *ASYNCHRONOUS)
    expect(found, "ok", "2 of 2 replicas")
    assert "synchronous" not in found.evidence


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"state": "stopped"}, "node2 is stopped"),
        ({"timeline": 2}, "timeline 2, not 3"),
        ({"lag": 17 << 20}, "lag of node2 is 17.0 MB, limit 16.0 MB"),
        ({"lag": None}, "lag of node2 is unknown"),
        ({"pending_restart": True}, "node2 has a pending restart"),
        ({"role": "leader", "state": "running"}, "2 leaders: node1, node2"),
    ],
)
def test_patroni_with_an_unhealthy_replica(cluster: Cluster, changes: Any, problem: str) -> None:
    found = patroni(cluster, member("node1"), member("node2", **changes), member("node3"))
    expect(found, "failed", problem)


def test_patroni_allows_a_lag_at_the_limit(cluster: Cluster) -> None:
    at_limit = member("node2", lag=16 << 20)
    expect(patroni(cluster, member("node1"), at_limit, member("node3")), "ok", "16.0 MB")


def test_patroni_with_a_lost_member_that_etcd_still_lists(cluster: Cluster) -> None:
    expect(patroni(cluster, down="node2"), "failed", "Patroni on node2 does not answer")


def test_patroni_with_a_missing_member(cluster: Cluster) -> None:
    found = patroni(cluster, member("node1"), member("node2"))
    expect(found, "failed", "node3 is not a member")


def test_patroni_with_members_that_disagree_on_the_leader(cluster: Cluster) -> None:
    one, two, three = (cluster.rest_url(host) for host in cluster.postgres_members)
    healthy = view(*(member(name) for name in ("node1", "node2", "node3")))
    other = view(member("node1", role="replica", state="streaming"),
                 member("node2", role="leader", state="running"), member("node3"))  # fmt: skip
    found = patroni_check.evaluate(cluster, {one: healthy, two: other, three: healthy})
    expect(found, "failed", "2 leaders: node1, node2")


def test_patroni_without_a_leader(cluster: Cluster) -> None:
    replicas = [member(f"node{n}", role="replica", state="running") for n in (1, 2, 3)]
    expect(patroni(cluster, *replicas), "failed", "no leader", "node1 is running")


@pytest.mark.parametrize("views", [None, {}])
def test_patroni_without_an_answer(cluster: Cluster, views: Any) -> None:
    expect(patroni_check.evaluate(cluster, views or {}), "failed", "node1 does not answer")


def test_patroni_paused_is_a_warning(cluster: Cluster) -> None:
    expect(patroni(cluster, paused=True), "warning", "Patroni is paused")


def test_patroni_gets_two_loops_to_report_a_synchronous_standby(cluster: Cluster) -> None:
    urls = [cluster.rest_url(host) for host in cluster.postgres_members]
    healthy = dict.fromkeys(urls, view(*(member(name) for name in ("node1", "node2", "node3"))))
    early = dict.fromkeys(urls, view(*ASYNCHRONOUS))
    check = next(check for check in checks.CHECKS if check.name == "patroni")
    facts = {"PatroniViews": {"in turn": [early, healthy]}}
    readings = Readings(dict)
    with patch("pgha.operations.checks.time.sleep"):
        arguments = {"checks": [check], "readings": readings}
        harness.run(checks.run_checks, {"facts": facts, "arguments": arguments})
    assert patroni_check.evaluate(cluster, *readings["patroni"]["node1"]).status == "ok"


def test_an_election_of_etcd_is_no_failure(cluster: Cluster) -> None:
    leader = cluster.etcd_client_url(cluster.etcd_members[0])
    check = next(check for check in checks.CHECKS if check.name == "etcd")
    facts = {
        "EtcdHealth": {"in turn": [[], ["node1", "node2", "node3"]]},
        "EtcdMembers": ["1 node1 10.0.0.11", "2 node2 10.0.0.12", "3 node3 10.0.0.13"],
        "EtcdStatus": [{"endpoint": leader, "is_leader": True, "version": "3.7.1", "db_bytes": 0}],
        "EtcdAlarms": [],
    }
    readings = Readings(dict)
    with patch("pgha.operations.checks.time.sleep"):
        arguments = {"checks": [check], "readings": readings}
        harness.run(checks.run_checks, {"facts": facts, "arguments": arguments})
    assert etcd_check.evaluate(cluster, *readings["etcd"]["node1"]).status == "ok"


def test_another_host_collects_for_a_lost_one(cluster: Cluster) -> None:
    check = next(check for check in checks.CHECKS if check.name == "patroni")
    healthy = view(*(member(name) for name in ("node1", "node2", "node3")))
    views = {cluster.rest_url(host): healthy for host in cluster.postgres_members}
    readings = Readings(dict)
    arguments = {"checks": [check], "readings": readings}
    case = {"host": "node2", "facts": {"PatroniViews": views}, "arguments": arguments}
    harness.run(checks.run_checks, case)
    assert not readings["patroni"]
    harness.run(checks.run_checks, case | {"active": ["node2", "node3"]})
    assert [*readings["patroni"]] == ["node2"]
    harness.run(checks.run_checks, case | {"host": "node1"})
    assert [*readings["patroni"]] == ["node2"]


# --- routing ----------------------------------------------------------------------------------


def session(cluster: Cluster, name: str, **changes: Any) -> Session:
    is_leader = name == "node1"
    base = Session(
        address=cluster.host(name).address, in_recovery=not is_leader,
        written=is_leader, error="" if is_leader else "ERROR: recovery",
    )  # fmt: skip
    return {**base, **changes}  # type: ignore[typeddict-item]


MEMBERS = [member(f"node{number}") for number in (1, 2, 3)]
NO_ANSWER = Session(
    address="", in_recovery=False, written=False, error='psql: port 5 failed: refused "x"'
)


def writes(cluster: Cluster, *sessions: Session) -> CheckResult:
    return routing.writes(cluster, "haproxy:5000", MEMBERS, sessions)


def reads(cluster: Cluster, *sessions: Session) -> CheckResult:
    return routing.reads(cluster, "haproxy:5001", MEMBERS, sessions)


def test_writes_reach_the_primary(cluster: Cluster) -> None:
    expect(
        writes(cluster, session(cluster, "node1")),
        "ok",
        "haproxy:5000 leads to node1, which accepts writes",
    )


def test_writes_fail(cluster: Cluster) -> None:
    expect(
        writes(cluster, session(cluster, "node2")),
        "failed",
        "leads to node2, which is not the primary",
    )
    read_only = session(cluster, "node1", written=False, error="ERROR:  read-only")
    expect(writes(cluster, read_only), "failed", "node1 rejects a write")
    expect(writes(cluster, NO_ANSWER), "failed", "haproxy:5000 does not answer: refused")
    expect(writes(cluster), "failed", "could not connect to haproxy:5000")


def test_writes_to_a_writable_server_that_is_not_the_primary(cluster: Cluster) -> None:
    other = session(cluster, "node3", in_recovery=False, written=True)
    expect(writes(cluster, other), "failed", "node3, which is not the primary")


def test_reads_reach_each_replica(cluster: Cluster) -> None:
    both = [session(cluster, name) for name in ("node2", "node3")]
    expect(reads(cluster, *both, *both), "ok", "node2, node3, and rejects writes")


def test_reads_fail(cluster: Cluster) -> None:
    two, three = session(cluster, "node2"), session(cluster, "node3")
    expect(reads(cluster, two, two), "failed", "node3 answered none of 2")
    expect(
        reads(cluster, two, session(cluster, "node1")), "failed", "node1, which is not a replica"
    )
    expect(reads(cluster, two, {**three, "written": True}), "failed", "node3 accepted a write")
    expect(reads(cluster, NO_ANSWER), "failed", "does not answer")
    expect(reads(cluster), "failed", "answered none of 0")


@pytest.mark.parametrize(
    ("first", "status"), [(["node2", "node2"], "ok"), (["", "node2"], "failed")]
)
def test_reads_try_again_for_a_replica_but_excuse_no_failure(cluster, monkeypatch, first, status):
    rounds = iter([first])

    def connect(*_):
        names = next(rounds, ["node2", "node3"])
        return [session(cluster, name) if name else NO_ANSWER for name in names]

    monkeypatch.setattr(routing, "connect", connect)
    monkeypatch.setattr(routing, "read_views", lambda *_, **__: {})
    monkeypatch.setattr(routing, "answering_members", lambda *_: MEMBERS)
    node: Any = SimpleNamespace(cluster=cluster, name="haproxy", host=cluster.host("haproxy"))
    facts: Any = routing.collect_reads(node, SECRETS)
    assert routing.reads(cluster, *facts).status == status


def test_reads_without_a_replica(cluster: Cluster) -> None:
    port, alone = "haproxy:5001", MEMBERS[:1]
    expect(routing.reads(cluster, port, alone, []), "failed", "no replica is streaming")
    outcome = routing.reads(cluster, port, alone, [session(cluster, "node1")])
    assert outcome.evidence == "no replica is streaming"
    without_fallback = cluster_with(haproxy_ro_fallback="none")
    outcome = routing.reads(without_fallback, port, alone, [session(cluster, "node1")])
    expect(outcome, "failed", "no replica is streaming", "node1, which is not a replica")
    single = cluster_with(groups={"node2": ("etcd",), "node3": ("etcd",)})
    expect(routing.reads(single, port, alone, []), "skipped", "no replica")


SHARED: dict[str, Any] = {
    "groups": {"haproxy2": ["haproxy"]},
    "addresses": {"haproxy2": "10.0.0.32"},
    "haproxy_virtual_ip": "10.0.0.30",
}


def test_virtual_ip(cluster: Cluster) -> None:
    shared = cluster_with(**SHARED)
    answering = [session(shared, "node1")]

    def found(*holders: bool, sessions: Any = answering) -> CheckResult | None:
        answers = ((has_address, sessions) for has_address in holders)
        return routing.virtual_ip(shared, dict(zip(("haproxy", "haproxy2"), answers, strict=True)))

    expect(found(True, False), "ok", "haproxy has 10.0.0.30")
    expect(found(False, False), "failed", "none of haproxy, haproxy2 has 10.0.0.30")
    expect(found(True, True), "failed", "haproxy, haproxy2 have 10.0.0.30 at the same time")
    expect(found(True, False, sessions=[NO_ANSWER]), "failed", "10.0.0.30 does not answer: refused")
    expect(routing.virtual_ip(cluster, {}), "skipped", "haproxy_virtual_ip")


def test_virtual_ip_on_a_host_outside_the_run() -> None:
    shared = cluster_with(**SHARED)
    answering = [session(shared, "node1")]
    alone = routing.virtual_ip(shared, {"haproxy2": (False, answering)})
    expect(alone, "ok", "a host outside this run has 10.0.0.30")
    lost = routing.virtual_ip(shared, {"haproxy2": (False, [NO_ANSWER])})
    expect(lost, "failed", "10.0.0.30 does not answer")


def test_reads_ignore_a_lost_replica_that_etcd_still_lists(cluster: Cluster) -> None:
    urls = {host.name: cluster.rest_url(host) for host in cluster.postgres_members}
    healthy = view(*(member(name) for name in urls))
    views = {url: None if name == "node2" else healthy for name, url in urls.items()}
    assert [m.name for m in patroni_check.answering_members(cluster, views)] == ["node1", "node3"]


# --- archive and backups ----------------------------------------------------------------------


def test_archiving() -> None:
    expect(archive.archiving(cluster_with(), SEGMENT, [], 1.2), "ok", SEGMENT, "1.2 s")
    late = archive.archiving(cluster_with(), SEGMENT, ["main"], 60)
    expect(late, "failed", f"{SEGMENT} is not in repository main after 60 s")
    late = archive.archiving(cluster_with(), SEGMENT, ["main"], 60, (), "Password expired")
    expect(late, "failed", "after 60 s", "Password expired")
    expect(archive.archiving(cluster_with(), None, [], 0), "failed", "no primary answers")
    expect(archive.archiving(cluster_with(), None, [], 0, ["node1"]), "skipped", "node1")


def units(**changes: str) -> dict[str, UnitState]:
    """Return the units of a healthy repository host, with changes such as diff_timer="inactive"."""
    states = {"full_timer": "active", "diff_timer": "active", "full_service": "inactive"} | changes
    return {
        f"pgbackrest-backup@{name.replace('_', '.')}": UnitState(
            load="loaded", active=active, enabled="enabled", started=0
        )
        for name, active in states.items()
    }


def repository(*kinds: str) -> Repository:
    backups = [
        Backup(
            repository=1,
            label=kind,
            type=kind.removeprefix("damaged "),
            stopped=1000,
            size=1,
            first_wal="",
            damage=kind.startswith("damaged "),
        )
        for kind in kinds
    ]
    return Repository(stanza=True, errors={}, unreadable="", version="18", backups=backups)


def backup(found: Any, timers: Any, now: float) -> CheckResult:
    return backups.backup(cluster_with(), found, timers, now)


def test_backup_that_is_too_old() -> None:
    found = repository("full", "diff")
    expect(backup(found, units(), 1000 + 30 * 3600), "ok", "1 d 6 h ago")
    outcome = backup(found, units(), 1001 + 30 * 3600)
    expect(outcome, "failed", "the last backup is 1 d 6 h old, limit 30 h")


def test_backup_is_recent() -> None:
    outcome = backup(repository("full", "diff"), units(), 1000 + 3 * 3600)
    expect(outcome, "ok", "2 backups", "the last (diff) 3 h 0 min ago")


def test_each_repository_has_its_own_backups_and_limit() -> None:
    found = repository("full", "diff")
    two = cluster_with(pgbackrest_repositories=[OFFSITE | {"max_backup_age_hours": 200}])
    outcome = backups.backup(two, found, units(), 2000)
    expect(outcome, "failed", "offsite: there is no full backup")
    found["backups"].append(
        Backup(
            repository=2, label="x", type="full", stopped=1000, size=1, first_wal="", damage=False
        )
    )
    outcome = backups.backup(two, found, units(), 1000 + 31 * 3600)
    expect(outcome, "failed", "main: the last backup is 1 d 7 h old, limit 30 h")
    assert "offsite" not in outcome.evidence
    expect(backups.backup(two, found, units(), 2000), "ok", "main: 2", "offsite: 1")


@pytest.mark.parametrize(
    ("found", "timers", "problem"),
    [
        (repository("diff"), units(), "no full backup"),
        (None, units(), "could not read the backups: pgBackRest does not answer"),
        (repository("damaged full", "diff"), units(), "no full backup"),
        (repository("full", "damaged diff"), units(), "damaged diff contains damaged pages"),
        (repository("full"), units(diff_timer="inactive"), "diff.timer is inactive"),
        (repository("full"), units(full_service="failed"), "full.service failed"),
        (repository("full"), None, "could not read the state of the timers"),
    ],
)
def test_backup_with_a_problem(found: Any, timers: Any, problem: str) -> None:
    expect(backup(found, timers, 2000), "failed", problem)


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(-5, "0 min"), (59, "0 min"), (3599, "59 min"), (3660, "1 h 1 min"), (90000, "1 d 1 h")],
)
def test_age(seconds: float, text: str) -> None:
    assert backups.age(seconds) == text


# --- firewall ---------------------------------------------------------------------------------


def connections(cluster: Cluster, *wrong: tuple[str, str, int], down: str = "") -> Any:
    """Return which ports every host can connect to.

    + wrong: source, target and port of connections that the firewall handles wrongly
    + down: a service that does not run, such as "node2:2379"
    """
    found: dict[str, dict[str, bool]] = {}
    for source, target in permutations(cluster.hosts, 2):
        for rule in cluster.firewall_rules(target):
            connects = any(source.address in s or s.endswith("/8") for s in rule.sources)
            connects &= f"{target.name}:{rule.port}" != down
            connects ^= (source.name, target.name, rule.port) in wrong
            found.setdefault(source.name, {})[f"{target.address}:{rule.port}"] = connects
    return found


@pytest.fixture
def firewalled() -> Cluster:
    return cluster_with(cluster_client_networks=["10.0.0.0/8"])


def test_firewall_is_correct(firewalled: Cluster) -> None:
    expect(
        firewall.evaluate(firewalled, connections(firewalled)), "ok", "15 forbidden", "2379, 2380"
    )


def test_firewall_that_accepts_a_forbidden_connection(firewalled: Cluster) -> None:
    found = firewall.evaluate(firewalled, connections(firewalled, ("haproxy", "node1", 2379)))
    expect(found, "failed", "haproxy can connect to node1:2379")


def test_firewall_that_rejects_an_allowed_connection(firewalled: Cluster) -> None:
    found = firewall.evaluate(firewalled, connections(firewalled, ("node1", "node3", 2379)))
    expect(found, "failed", "node1 cannot connect to node3:2379")


@pytest.mark.parametrize("down", ["node2:2379", "haproxy:5000"])  # only members, or all hosts
def test_firewall_with_a_stopped_service_is_a_warning(firewalled: Cluster, down: str) -> None:
    found = firewall.evaluate(firewalled, connections(firewalled, down=down))
    expect(found, "warning", down, "the port is closed or the service is down")


def test_cloud_init_is_reported_only_for_affected_hosts(cluster: Cluster) -> None:
    assert firewall.cloud_init(cluster, {}) is None
    found = firewall.cloud_init(cluster, {"node1": "removed", "node2": "conflicts"})
    expect(found, "warning", "removed from node1", "node2 may boot without")


def test_watchdog(cluster: Cluster) -> None:
    assert watchdog.evaluate(cluster, {}) is None
    expect(watchdog.evaluate(cluster, {"node1": "armed", "node2": "ready"}), "ok", "armed on node1")
    found = watchdog.evaluate(cluster, {"node1": "unused", "node2": "missing", "node3": None})
    expect(found, "warning", "node1 has not armed", "node2 has no watchdog", "watchdog of node3")


def test_firewall_ignores_lost_hosts(firewalled: Cluster) -> None:
    some = {k: v for k, v in connections(firewalled).items() if k not in ("node2", "pgbackrest")}
    expect(firewall.evaluate(firewalled, some), "ok", "4 forbidden")
    nodes = {k: v for k, v in some.items() if k != "haproxy"}
    expect(firewall.evaluate(firewalled, nodes), "skipped")
    expect(firewall.evaluate(firewalled, {}), "skipped")


def test_firewall_tries_the_ports_of_other_hosts_in_this_run(firewalled: Cluster) -> None:
    targets = firewall.ports_to_try(
        firewalled, firewalled.host("node1"), ["node1", "node2", "haproxy"]
    )
    assert "10.0.0.12:5432" in targets
    assert "10.0.0.31:5000" in targets
    assert not [target for target in targets if target.startswith(("10.0.0.11", "10.0.0.13"))]


# --- certificates -----------------------------------------------------------------------------


def certificates(
    cluster: Cluster, days_left: dict[str, float], problems: dict[str, list[str]] | None = None
) -> CheckResult | None:
    """Evaluate the certificates of node1, and the problems by host."""
    found = {name: tls.HostCertificates(problems=each) for name, each in (problems or {}).items()}
    found.setdefault("node1", tls.HostCertificates()).days_left = days_left
    return tls.certificates(cluster, found)


def test_certificates_are_valid_and_presented(cluster: Cluster) -> None:
    days = {"pgbouncer@haproxy": 370.0, "etcd@node1": 380.4, "postgres@node1": 361.0}
    found = certificates(cluster, days)
    expect(found, "ok", "3 certificates", "expires in 361 days (postgres@node1)")


def test_certificates_that_are_due_for_renewal(cluster: Cluster) -> None:
    found = certificates(cluster, {"etcd@node1": 29.9, "etcd@node2": 380})
    expect(found, "warning", "expires in 30 days (etcd@node1)")


def test_certificates_that_have_expired_or_are_missing(cluster: Cluster) -> None:
    problems = {"node1": [], "node2": ["certificate of etcd@node2: missing or unreadable"]}
    found = certificates(cluster, {"etcd@node1": -0.1, "etcd@node2": -inf}, problems)
    expect(
        found, "failed", "of etcd@node1 has expired", "node2: certificate of etcd@node2: missing"
    )


def test_certificates_that_services_do_not_present_yet(cluster: Cluster) -> None:
    problems = {"node2": ["port 5432 presents an old certificate"]}
    found = certificates(cluster, {"postgres@node2": 90}, problems)
    expect(found, "failed", "node2: port 5432 presents an old certificate")


def test_certificates_without_hosts(cluster: Cluster) -> None:
    assert tls.certificates(cluster, {}) is None


def test_hosts_without_a_certificate_are_skipped_unless_they_lack_the_ca(cluster: Cluster) -> None:
    expect(certificates(cluster, {}), "skipped", "no service in this run has a certificate")
    problems = {"pgbackrest": ["could not read /etc/pgha/ca.crt"]}
    expect(certificates(cluster, {}, problems), "failed", "pgbackrest: could not read")


# --- hosts and the report ---------------------------------------------------------------------


def test_hosts() -> None:
    expect(report.hosts(["a", "b"], [], []), "ok", "2 hosts answer")
    expect(report.hosts(["a"], ["b"], []), "failed", "could not connect to b")
    unfit = report.hosts(["a"], [], [], [("c: no sudo", "Allow it.")])
    assert (unfit.status, unfit.evidence, unfit.hint) == ("failed", "c: no sudo", "Allow it.")
    expect(report.hosts(["a"], [], ["c"]), "ok", "not in this run: c")


def test_a_check_without_hosts_is_skipped_only_if_the_run_excludes_them() -> None:
    check = checks.CHECKS[0]
    expect(report.not_checked(check, is_included=False), "skipped", "group etcd is in this run")
    expect(report.not_checked(check, is_included=True), "failed", "could be checked")


RESULTS = [
    ("etcd", CheckResult("ok", "3 of 3 members healthy")),
    ("firewall", CheckResult("failed", "haproxy can connect to node1:2379 " * 4, "look there.")),
    ("versions", CheckResult("warning", "etcd is old", "upgrade.")),
]


def test_the_table_fits_the_width_and_ends_with_a_summary() -> None:
    lines = report.table(RESULTS, width=80)
    assert all(len(line.replace("\x1b", "")) <= 80 + 10 for line in lines)  # plus the color codes
    assert any("FAILED" in line for line in lines)
    assert "HINT: look there." in "\n".join(lines)
    assert lines[-1] == "  1 of 3 checks failed: firewall"


def test_the_summary_without_failures() -> None:
    skipped = CheckResult("skipped", "a single database host has no replica")
    assert report.summary([RESULTS[0], RESULTS[2], ("reads", skipped)]) == (
        "1 of 3 checks passed, warning: versions, skipped: reads"
    )


def test_the_document_is_ok_unless_a_check_failed() -> None:
    found = json.loads(report.document("pgha", RESULTS))
    assert (found["cluster"], found["ok"]) == ("pgha", False)
    assert found["checks"][0] == {
        "name": "etcd", "status": "ok", "evidence": "3 of 3 members healthy", "hint": "",
    }  # fmt: skip
    assert json.loads(report.document("pgha", RESULTS[2:]))["ok"]


def test_a_failed_check_shows_the_last_errors(cluster: Cluster) -> None:
    check = next(check for check in checks.CHECKS if check.name == "patroni")
    facts = {"LastError": Cause("no such directory", "Create it.")}
    here = harness.FakeHost("node1", facts, cluster, harness.Outcome())
    failed = CheckResult("failed", "node1 is starting", "Look there.", ["node1"])
    with harness._fake_pyinfra({"active": ["node1", "node2"]}, cluster, here):
        found = report.explain(cluster, check, failed)
        passed = report.explain(cluster, check, CheckResult("ok", "1 of 1"))
        other = report.explain(cluster, check, replace(failed, faulty=["node3"]))
    assert other.evidence == "node1 is starting", "the error of a healthy member is no evidence"
    assert found.evidence == "node1 is starting; last error on node1: no such directory"
    assert found.hint == "Create it. Look there."
    assert passed.evidence == "1 of 1"


# --- parameters -------------------------------------------------------------------------------

SAFE = Values(server={"fsync": "on", "synchronous_commit": "on"}, overrides=[])


def test_parameters_are_safe(cluster: Cluster) -> None:
    expect(postgresql.parameters(cluster, {"node1": SAFE, "node2": SAFE}), "ok", "node1, node2")
    assert postgresql.parameters(cluster, {}) is None


def test_an_unsafe_parameter_on_one_member(cluster: Cluster) -> None:
    unsafe = Values(server={"fsync": "off"}, overrides=[])
    found = postgresql.parameters(cluster, {"node1": SAFE, "node2": unsafe})
    expect(found, "failed", "fsync = off on node2")


@pytest.mark.parametrize(
    ("role", "database", "scope"),
    [
        ("app", "", "for role app"),
        ("", "shop", "for database shop"),
        ("app", "shop", "for role app in database shop"),
        ("", "", "for all roles"),
    ],
)
def test_commits_that_do_not_wait_for_a_replica(
    cluster: Cluster, role: str, database: str, scope: str
) -> None:
    values = Values(server=SAFE["server"], overrides=[(role, database, "synchronous_commit=off")])
    found = postgresql.parameters(cluster, {"node1": values})
    expect(found, "failed", f"synchronous_commit = off {scope}")
    asynchronous = cluster_with(cluster_durability="async")
    expect(postgresql.parameters(asynchronous, {"node1": values}), "ok")


# --- facts ------------------------------------------------------------------------------------


def test_sessions_are_parsed() -> None:
    output = [
        "try", "answer|10.0.0.11|5432|f", "written|0/C0000A0",
        "try", "answer|10.0.0.12|5432|t", "ERROR:  cannot assign TransactionIds during recovery",
        "try", 'psql: error: connection to server at "x", port 5001 failed: refused', "\tIs it up?",
        "end",
    ]  # fmt: skip
    primary, replica, failed = RoutedSessions().process(output)
    assert (primary["address"], primary["in_recovery"], primary["written"]) == (
        "10.0.0.11", False, True,
    )  # fmt: skip
    assert (replica["in_recovery"], replica["written"]) == (True, False)
    assert (failed["address"], failed["error"][-7:]) == ("", "refused")


def test_the_password_is_not_part_of_the_command() -> None:
    command = RoutedSessions().command("/bin/psql", "10.0.0.31", 5000, "app", "app", 4)
    assert "read -r PGPASSWORD" in str(command)
    assert "PGPASSWORD=" not in str(command)


def test_the_output_of_other_facts_is_parsed() -> None:
    assert SwitchedWal().process([SEGMENT]) == SEGMENT
    assert SwitchedWal().process(["replica"]) == ""
    assert SwitchedWal().process([SEGMENT, "unknown"]) is None
    assert ArchivedSegment().process(["18-1/x.zst", "end"]) == "18-1/x.zst"
    assert ArchivedSegment().process(["end"]) is None
    command = str(ArchivedSegment().command("pgha", SEGMENT, repository=2))
    assert command.count("--repo=2 ") == 2


def test_views_of_members_are_parsed() -> None:
    answer = json.dumps({"members": [{"name": "node1", "role": "leader", "state": "running",
                                      "timeline": 1}], "pause": True})  # fmt: skip
    found = PatroniViews().process([f"https://a {answer}", "https://b null"])
    assert found["https://b"] is None
    assert found["https://a"] is not None
    assert found["https://a"]["paused"]
    assert found["https://a"]["members"][0].name == "node1"
