"""One fault sends one notification: promtool raises the alerts, and Alertmanager delivers them.

Each case is a cluster of its own, and all of them share one Alertmanager.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, permutations
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from pgha.model import alert_rules
from pgha.model.cluster import Cluster
from pgha.operations.monitoring import server
from tests.e2e.support import sampling
from tests.support import alertmanager, outages
from tests.support.alert_faults import (
    BLOCKED,
    NO_REPOSITORY,
    Fault,
    almost_full,
    becomes,
    every_fault,
    failed_check,
    full,
    lose_repository,
    lost,
    no_candidate,
    refused_login,
    stopped,
)
from tests.support.clusters import WITH_BUCKET, cluster_with
from tests.support.outages import DISK, Alert, Labels, Metrics

pytestmark = [pytest.mark.slow, pytest.mark.first]

KINDS = ("email", "slack", "pagerduty")
FULL = "/data on {} is full"
ALMOST_FULL = "/data on {} has less than 5 % left"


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
    "primary": Case({}, [lost("node1")], ["node1 does not answer"]),
    "replica": Case({}, [lost("node3")], ["node3 does not answer"]),
    "last-replica": Case(TWO, [lost("node2")], ["node2 does not answer"]),
    "etcd": Case(TWO, [lost("node3")], ["node3 does not answer"]),
    "only-etcd": Case(OWN_ETCD, [lost("node4")], ["node4 does not answer"]),
    "haproxy": Case({}, [lost("haproxy")], ["haproxy does not answer"]),
    "shared": Case(SHARED, [lost("node1")], ["node1 does not answer"]),
    "repository-host": Case({}, [lost("pgbackrest")], ["pgbackrest does not answer"]),
    "repository-etcd": Case(ON_REPOSITORY, [lost("pgbackrest")], ["pgbackrest does not answer"]),
    "no-failover": Case(
        {},
        [lost("node1", fails_over=False)],
        [f"node1 does not answer. No member is the primary: {BLOCKED}"],
    ),
    "only-member": Case(
        ONE, [lost("node1", fails_over=False)], ["node1 does not answer. No member is the primary"]
    ),
    "full-primary": Case({}, [full("node1")], [FULL.format("node1")], minutes=22),
    "full-last-replica": Case(TWO, [full("node2")], [FULL.format("node2")]),
    "full-etcd": Case(TWO, [full("node3")], [FULL.format("node3")]),
    "full-repository": Case({}, [full("pgbackrest")], [FULL.format("pgbackrest")]),
    "full-only-member": Case(
        ONE,
        [full("node1", fails_over=False)],
        [f"{FULL.format('node1')}. No member is the primary"],
    ),
    "repository": Case({}, [lose_repository], [NOT_ARCHIVED]),
    "bucket": Case(WITH_BUCKET, [lose_repository], [NOT_ARCHIVED], minutes=36),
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
        {}, [almost_full("pgbackrest"), failed_check("verify")],
        [ALMOST_FULL.format("pgbackrest"),
         "The backup check pgha-check@verify on pgbackrest has failed"],
    ),
    "and-last-standby": Case(
        TWO, [almost_full("node2"), becomes("node2", "waiting")],
        [ALMOST_FULL.format("node2"), "The next failover would not work",
         "There is no synchronous standby"],
        ("node2 receives no changes from the primary",),
    ),
    "and-etcd": Case(
        {}, [stopped("node3", "etcd"), stopped("haproxy", "haproxy")],
        ["etcd on node3 does not answer", "haproxy on haproxy does not answer"],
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


def test_a_large_disk_with_gigabytes_left_is_not_full(tmp_path: Path) -> None:
    m = Metrics(cluster_with(monitoring_networks=["10.2.0.0/24"]), minutes=6)
    m.set("node_filesystem_size_bytes", "node1", 1e13, **DISK)
    m.set("node_filesystem_avail_bytes", "node1", 9e9, 0, **DISK)
    m.set("pgha_disk_free_ratio", "node1", 0, 0, mountpoint="/data", of="space")
    fired = outages.alerts([m], server.alerts(m.cluster), tmp_path)
    assert [each.summary for each in fired] == [ALMOST_FULL.format("node1")]


@pytest.mark.parametrize(("seconds", "alerts"), [(240, []), (330, ["DiskAlmostFull"])])
def test_temporary_files_may_fill_a_disk_for_some_minutes(seconds, alerts, tmp_path) -> None:
    m = Metrics(cluster_with(monitoring_networks=["10.2.0.0/24"]), minutes=7)
    almost_full("node1")(m)
    m.set("node_filesystem_avail_bytes", "node1", 5e10, seconds, **DISK)
    fired = outages.alerts([m], server.alerts(m.cluster), tmp_path)
    assert [each.labels["alertname"] for each in fired] == alerts


# --- an unrelated fault is never hidden -------------------------------------------------------

LAYOUTS = {
    "usual": {}, "two": TWO, "one": ONE, "own-etcd": OWN_ETCD, "shared": SHARED,
    "etcd-on-repository": ON_REPOSITORY, "bucket": WITH_BUCKET,
}  # fmt: skip
# What a first fault causes, or makes impossible, as "layout: first fault > second fault: its page".
CAUSES = (
    # Nothing else happens on a lost host. On a full one, PostgreSQL and etcd stop anyway.
    r"lost (\w+).* > .* \1\b",
    r"full (\w+).* > (stopped PostgreSQL|stopped etcd|filling|full) \1\b",
    r"full node1 > lost node1, no failover",
    # These need a primary, whose absence has paged.
    r"(no failover|stopped PostgreSQL node1|^one: (lost|full) node1)"
    r" > (lost repository|refused login|no candidate|failsafe mode)",
    # These need the repository, or the only etcd.
    r"(lost repository|(lost|full) pgbackrest) > (lost repository|failed restore-test)",
    r"lost pgbackrest > failed verify",
    r"^own-etcd: (lost|full) node4 > failsafe mode",
    # With one of two members, there is no standby. The loss of the other one is named by NoPrimary.
    r"^two: (lost|full|stopped PostgreSQL) node[12].*: (FailoverWouldFail|NoSynchronousStandby)",
    r"^two: (lost|full|stopped PostgreSQL|waiting) node[12] > (lost|full) node[12]:",
)


def page(alert: Labels, fault: str) -> str:
    """Return what identifies a page. Its host may be whichever is the primary."""
    host = alert.get("host", "")
    parts = (alert["alertname"], alert.get("check"), host if host and host in fault else "")
    return " ".join(filter(None, parts))


def pages(cluster: Cluster, cases: Sequence[tuple[str, ...]], folder: Path) -> list[set[str]]:
    """Return what pages while the faults of each case last. The first pages before the second."""
    faults, every = every_fault(cluster), []
    for *earlier, last in cases:
        m = Metrics(cluster, minutes=4, step=30)
        for m.start, name in [*((-270, name) for name in earlier), (0, last)]:
            faults[name](m)
        every.append(m)
    rules = [r for group in server.alert_groups(cluster) for r in group["rules"]]
    critical = [
        rule | {"for": "0s", "annotations": {}}  # only the state at the end matters
        for rule in rules
        if rule["labels"]["severity"] == "critical"
    ]
    firing = outages.firing_at_the_end(every, critical, folder)
    alerts = [each | {"cluster": str(n)} for n, own in enumerate(firing) for each in own]
    # PagerDuty opens one incident for a group, so a second alert in it would wake no one.
    keys, incidents = alertmanager.documented("pagerduty")["route"]["group_by"], defaultdict(list)
    for each in alertmanager.not_held_back(alerts, folder):
        incidents[tuple(map(each.get, keys))].append(each)
    sent = [first for first, *others in incidents.values() if not others]
    return [
        {page(each, case[-1]) for each in sent if each["cluster"] == str(number)}
        for number, case in enumerate(cases)
    ]


@pytest.mark.parametrize("layout", sampling.sample(LAYOUTS, always=["usual"]))
def test_what_pages_alone_also_pages_after_another_fault(layout: str, tmp_path: Path) -> None:
    cluster = cluster_with(monitoring_networks=["10.2.0.0/24"], **LAYOUTS[layout])
    names = [*every_fault(cluster)]
    alone = dict(zip(names, pages(cluster, [(name,) for name in names], tmp_path), strict=True))
    pairs = [*permutations(names, 2)]
    hidden = [
        f"{layout}: {first} > {second}: {each}"
        for (first, second), sent in zip(pairs, pages(cluster, pairs, tmp_path), strict=True)
        for each in sorted(alone[second] - sent)
    ]
    unrelated = [each for each in hidden if not any(re.search(cause, each) for cause in CAUSES)]
    assert not unrelated, "\n".join(unrelated)
