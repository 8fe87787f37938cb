"""One fault sends one notification: promtool raises the alerts, and Alertmanager delivers them.

Each case is a cluster of its own, and all of them share one Alertmanager.
"""

from collections.abc import Callable
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from agents.findings.model import ARCHIVE, TAKE_OVER, Unmet
from operations.monitoring import server
from pgha import alert_rules
from pgha.inventory import slot_name
from tests.support import alertmanager, outages
from tests.support.clusters import WITH_BUCKET, cluster_with
from tests.support.outages import DISK, Alert, Metrics

pytestmark = pytest.mark.slow

Fault = Callable[[Metrics], None]
KINDS = ("email", "slack", "pagerduty")
NO_REPOSITORY = "it cannot reach a repository: unable to connect"
FULL = "/data on {} is full"
ALMOST_FULL = "/data on {} has less than 5 % left"
BLOCKED = "node2 may lack commits"


def lose_etcd(m: Metrics, lost: str) -> None:
    """Let the members report what the next failover lacks without the etcd on a host."""
    etcd = [each.name for each in m.cluster.etcd_members]
    for member in sorted({*m.members} - {lost}) if lost in etcd and m.members[1:] else ():
        m.lacks(member, Unmet("quorum", TAKE_OVER, "etcd needs the primary's host"))
        if len(etcd) == 1:
            m.lacks(member, Unmet("etcd", TAKE_OVER, "Patroni gets no answer from etcd"), 45)
            m.set("patroni_failsafe_mode_is_active", member, member == "node1", 15)


def lose_member(m: Metrics, lost: str, successor: str) -> None:
    """Let the others continue without a member. Without a successor, there is no primary."""
    others = [each for each in m.members if each != lost]
    for member in others:
        is_primary = member == successor
        m.role(member, "primary" if is_primary else "streaming" if successor else "waiting", 15)
    if successor:
        m.set("pg_settings_max_slot_wal_keep_size_bytes", successor, 4e9)
        m.set("pg_replication_slots_pg_wal_lsn_diff", successor, 3e9, 60, slot_name=slot_name(lost))
    for proxy in (each.name for each in m.cluster.haproxy_hosts):
        m.set("haproxy_backend_active_servers", proxy, bool(successor), 0, proxy="primary_now")
        replicas = len(others[1:]) if successor else 0
        m.set("haproxy_backend_active_servers", proxy, replicas, 0, proxy="ro_replicas")
    if others and not successor:
        m.set("pgha_gate_blocked", others[0], 1, 0, reason=BLOCKED)
        m.set("pgha_member_hangs", others[0], 1, 30, member=lost, cause="it does not answer")


def lose_repository(m: Metrics, checker: str = "pgbackrest") -> None:
    """The primary is the last to notice."""
    for member in m.members if m.members[1:] else ():
        m.lacks(member, Unmet("archive", ARCHIVE, NO_REPOSITORY), 75 if member == "node1" else 0)
    for member in m.members if m.cluster.archives_on_replicas else ["node1"]:
        m.set("pg_stat_archiver_failed_count", member, lambda time: time // 60 + 1, 0)
        m.set("pgha_wal_free_bytes", member, 5e10)
        m.set("pgha_archive_backlog_bytes", member, 1e9, 0)
        m.set("pgha_archive_backlog_seconds", member, lambda time: time, 0)
    for check, at in {"archive": 60, **({"verify": 120} if m.members[1:] else {})}.items():
        m.set("pgha_check_finished_timestamp_seconds", checker, at, at, check=check)
        m.set("pgha_check_success", checker, 0, at, check=check)
    for unit in ("pgha-check@archive.service", "pgbackrest-backup@diff.service"):
        m.set("node_systemd_unit_state", checker, 1, 60, name=unit, state="failed")


def lost(host: str, successor: str = "node1") -> Fault:
    def inject(m: Metrics) -> None:
        lose_etcd(m, host)
        if host in m.members:
            lose_member(m, host, successor)
        if m.cluster.host(host).is_repository:
            lose_repository(m, host)
        m.lose(host)

    return inject


def full(host: str, successor: str = "node1") -> Fault:
    def inject(m: Metrics) -> None:
        m.set("node_filesystem_avail_bytes", host, 8e6, 15, **DISK)
        if m.cluster.host(host).is_repository:
            lose_repository(m)
            return
        if m.cluster.host(host).is_etcd:
            m.set("up", host, 0, 15, job="etcd")
            m.set("node_systemd_unit_state", host, 1, 15, name="etcd.service", state="failed")
            lose_etcd(m, host)
        if host in m.members:
            lose_member(m, host, successor)
            m.role(host, "stopped", 15)
            m.set("pgha_member_hangs", host, 1, 15, member=host, cause="its disk is full")
            m.set("pgha_finding", host, 1, 15, kind="resource", level="warning")
            m.set("pgha_findings_timestamp_seconds", host, 0, 15)
            m.lacks(host, Unmet("space", TAKE_OVER, "less than 64 MiB of its disk are free"), 15)

    return inject


def almost_full(host: str) -> Fault:
    return lambda m: m.set("node_filesystem_avail_bytes", host, 4e9, 0, **DISK)


def lost_bucket(m: Metrics) -> None:
    lose_repository(m, checker="node1")


def refused_login(m: Metrics) -> None:
    m.set("pgha_finding", "node1", 1, 0, kind="login", level="failed", subject="app")


def no_candidate(m: Metrics) -> None:
    for member in ("node2", "node3"):
        m.lacks(member, Unmet("tags", TAKE_OVER, "Patroni has the tag nofailover"))


def damaged_backup(m: Metrics) -> None:
    m.set("pgha_check_finished_timestamp_seconds", "pgbackrest", 0, 0, check="verify")
    m.set("pgha_check_success", "pgbackrest", 0, 0, check="verify")


def becomes(host: str, role: str) -> Fault:
    return lambda m: m.role(host, role, 180)


def stopped(host: str, job: str) -> Fault:
    return lambda m: m.set("up", host, 0, 0, job=job)


class Case(NamedTuple):
    """Faults in a cluster, and the first lines of its critical notifications and its warnings."""

    hosts: dict[str, Any]
    faults: list[Fault]
    critical: list[str]
    warnings: tuple[str, ...] = ()
    minutes: int = 9


def groups(**changes: tuple[str, ...]) -> dict[str, Any]:
    return {"groups": changes}


ALL = ("etcd", "postgres", "haproxy")
ONLY_POSTGRES = dict.fromkeys(("node1", "node2", "node3"), ("postgres",))
TWO = groups(node3=("etcd",))
ONE = groups(node2=(), node3=())
OWN_ETCD = groups(**ONLY_POSTGRES, node4=("etcd",))
SHARED = groups(node1=ALL, node2=ALL, node3=ALL, haproxy=())
ON_REPOSITORY = groups(node3=("postgres",), pgbackrest=("pgbackrest", "etcd"))
NOT_ARCHIVED = f"node1 cannot archive WAL: {NO_REPOSITORY}"
ONE_FAULT = {
    "primary": Case({}, [lost("node1", "node2")], ["node1 does not answer"]),
    "replica": Case({}, [lost("node3")], ["node3 does not answer"]),
    "last-replica": Case(TWO, [lost("node2")], ["node2 does not answer"]),
    "etcd": Case(TWO, [lost("node3")], ["node3 does not answer"]),
    "only-etcd": Case(OWN_ETCD, [lost("node4")], ["node4 does not answer"]),
    "haproxy": Case({}, [lost("haproxy")], ["haproxy does not answer"]),
    "shared": Case(SHARED, [lost("node1", "node2")], ["node1 does not answer"]),
    "repository-host": Case({}, [lost("pgbackrest")], ["pgbackrest does not answer"]),
    "repository-etcd": Case(ON_REPOSITORY, [lost("pgbackrest")], ["pgbackrest does not answer"]),
    "no-failover": Case(
        {}, [lost("node1", "")], [f"node1 does not answer. No member is the primary: {BLOCKED}"]
    ),
    "only-member": Case(
        ONE, [lost("node1", "")], ["node1 does not answer. No member is the primary"]
    ),
    "full-primary": Case({}, [full("node1", "node2")], [FULL.format("node1")], minutes=22),
    "full-last-replica": Case(TWO, [full("node2")], [FULL.format("node2")]),
    "full-etcd": Case(TWO, [full("node3")], [FULL.format("node3")]),
    "full-repository": Case({}, [full("pgbackrest")], [FULL.format("pgbackrest")]),
    "full-only-member": Case(
        ONE, [full("node1", "")], [f"{FULL.format('node1')}. No member is the primary"]
    ),
    "repository": Case({}, [lose_repository], [NOT_ARCHIVED]),
    "bucket": Case(WITH_BUCKET, [lost_bucket], [NOT_ARCHIVED], minutes=36),
    "async": Case({"cluster_durability": "async"}, [lose_repository], [NOT_ARCHIVED]),
    "repository-of-one": Case(ONE, [lose_repository], ["node1 cannot archive WAL"], minutes=13),
}
TWO_FAULTS = {
    "and-login": Case(
        {}, [refused_login, lost("node3")],
        ["PostgreSQL refuses logins: app", "node3 does not answer"],
    ),
    "and-host": Case(
        {}, [lost("haproxy"), lost("node3")], ["haproxy does not answer", "node3 does not answer"]
    ),
    "and-repository": Case(
        {}, [lose_repository, lost("node3")], [NOT_ARCHIVED, "node3 does not answer"]
    ),
    "and-tags": Case(
        {}, [no_candidate, lost("haproxy")],
        ["The next failover would not work", "haproxy does not answer"],
        ("node2 could not take over in a failover: Patroni has the tag nofailover",),
    ),
    "and-outage": Case(
        {}, [lost("node3"), becomes("node1", "stopped")],
        ["node3 does not answer. No member is the primary", "PostgreSQL on node1 does not run"],
    ),
    "and-standby": Case(
        {}, [lost("node3"), becomes("node2", "waiting")],
        ["The next failover would not work", "There is no synchronous standby",
         "node3 does not answer"],
        ("node2 receives no changes from the primary",),
    ),
    "and-crash": Case(
        {}, [almost_full("node3"), becomes("node3", "stopped")],
        [ALMOST_FULL.format("node3"), "PostgreSQL on node3 does not run"],
    ),
    "and-damage": Case(
        {}, [almost_full("pgbackrest"), damaged_backup],
        [ALMOST_FULL.format("pgbackrest"),
         "The backup check pgha-check@verify on pgbackrest has failed"],
    ),
    "and-last-standby": Case(
        TWO, [almost_full("node2"), becomes("node2", "waiting")],
        [ALMOST_FULL.format("node2"), "The next failover would not work",
         "There is no synchronous standby"],
        ("node2 receives no changes from the primary",),
    ),
    "and-proxy": Case(
        {}, [full("haproxy"), stopped("haproxy", "haproxy"), stopped("haproxy", "pgbouncer")],
        [FULL.format("haproxy"), "haproxy on haproxy does not answer",
         "PgBouncer on haproxy does not answer"],
    ),
}  # fmt: skip
CASES = ONE_FAULT | TWO_FAULTS


def metrics(name: str) -> Metrics:
    case = CASES[name]
    cluster = cluster_with(cluster_name=name, monitoring_networks=["10.2.0.0/24"], **case.hosts)
    result = Metrics(cluster, case.minutes)
    for inject in case.faults:
        inject(result)
    return result


def raised(name: str, folder: Path) -> list[Alert]:
    """Return the alerts of a case on the cluster's own monitoring host."""
    own = metrics(name)
    return outages.alerts([own], server.alerts(own.cluster), folder)


def check_order(case: Case, alerts: list[Alert]) -> None:
    """The cause fires before Alertmanager would send any consequence, and outlasts them."""
    [cause] = [each for each in alerts if [each.summary] == case.critical]
    assert cause.end == case.minutes * 60
    for each in alerts:
        is_cause = each.labels["alertname"] in ("HostDown", "DiskAlmostFull")
        wait = 120 if each.labels.get("origin", "none") != "none" and not is_cause else 30
        assert cause.start < each.start + wait, each


def expected_lines(kind: str) -> list[str]:
    return sorted(
        f"{line} ({name})"
        for name, case in CASES.items()
        for line in (*case.critical, *(case.warnings if kind != "pagerduty" else ()))
    )


def test_each_fault_sends_one_notification(tmp_path: Path) -> None:
    alerts = {name: raised(name, tmp_path) for name in CASES}
    for name, case in ONE_FAULT.items():
        check_order(case, alerts[name])
    posted = [
        {"labels": each.labels, "annotations": {"summary": each.summary}}
        for each in chain(*alerts.values())
    ]
    for kind in KINDS:
        (tmp_path / kind).mkdir()
        assert alertmanager.first_lines(kind, posted, tmp_path / kind) == expected_lines(kind)


@pytest.mark.parametrize("kind", KINDS)
def test_consequences_wait_for_as_long_as_the_check_of_the_order_assumes(kind: str) -> None:
    matchers = ['origin!~"|none"', 'alertname!~"HostDown|DiskAlmostFull"']
    route = alertmanager.documented(kind)["route"]
    assert route["routes"][-1] == {"matchers": matchers, "group_wait": "2m"}
    assert "group_wait" not in route


def test_a_shared_prometheus_has_the_same_alerts(tmp_path: Path) -> None:
    clusters = {name: metrics(name) for name in ("only-etcd", "only-member", "full-last-replica")}
    rules = alert_rules.merged({n: server.alert_groups(m.cluster) for n, m in clusters.items()})
    shared = outages.alerts([*clusters.values()], alert_rules.text(rules), tmp_path)
    own = [alert for name in clusters for alert in raised(name, tmp_path)]
    assert sorted(shared, key=str) == sorted(own, key=str)


def test_a_disk_that_is_almost_full_is_not_also_said_to_fill_up(tmp_path: Path) -> None:
    alerts = [
        {
            "labels": {"alertname": name, "cluster": "shop", "host": "node1", "mountpoint": disk},
            "annotations": {"summary": f"{name} {disk}"},
        }
        for name, disk in (("DiskAlmostFull", "/a"), ("DiskFillsUp", "/a"), ("DiskFillsUp", "/b"))
    ]
    lines = ["DiskAlmostFull /a (shop)", "DiskFillsUp /b (shop)"]
    assert alertmanager.first_lines("email", alerts, tmp_path) == lines


def test_a_disk_that_was_reported_is_reported_again_when_it_is_full(tmp_path: Path) -> None:
    m = Metrics(cluster_with(monitoring_networks=["10.2.0.0/24"]), minutes=9)
    almost_full("node1")(m)
    m.set("node_filesystem_avail_bytes", "node1", 8e6, 360, **DISK)
    fired = outages.alerts([m], server.alerts(m.cluster), tmp_path)
    assert {each.summary: each.end for each in fired} == {
        ALMOST_FULL.format("node1"): 540,
        FULL.format("node1"): 540,
    }


@pytest.mark.parametrize(("seconds", "alerts"), [(240, []), (330, ["DiskAlmostFull"])])
def test_temporary_files_may_fill_a_disk_for_some_minutes(seconds, alerts, tmp_path) -> None:
    m = Metrics(cluster_with(monitoring_networks=["10.2.0.0/24"]), minutes=7)
    almost_full("node1")(m)
    m.set("node_filesystem_avail_bytes", "node1", 5e10, seconds, **DISK)
    fired = outages.alerts([m], server.alerts(m.cluster), tmp_path)
    assert [each.labels["alertname"] for each in fired] == alerts
