"""Dedicated replicas and zones: what the inventory accepts, and what follows from it."""

from dataclasses import replace

import pytest

from pgha.model import safety
from pgha.model.cluster import Node
from pgha.model.deploy.plan import NEW_PURPOSE, Running, plan
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.inventory import zones
from pgha.model.postgres import member_config
from pgha.model.procedures.upgrade.major import choose_keeper
from pgha.model.safety import PatroniMember
from pgha.model.systems import platforms
from pgha.model.systems.sizing import Hardware
from tests.support.clusters import cluster_with

MORE = {"node4": ("postgres",), "node5": ("postgres",), "haproxy2": ("haproxy",)}
REPORTS = {"replica_for": "reports"}
MEMBERS = [
    PatroniMember("node1", "leader", "running"),
    PatroniMember("node2", "quorum_standby", "streaming", lag=0, replayed=5),
    PatroniMember("node3", "quorum_standby", "streaming", lag=9, replayed=4, is_preferred=True),
    PatroniMember("node4", "replica", "starting", lag=0, replayed=9, purpose="reports"),
]


@pytest.mark.parametrize(("text", "seconds"), [("30min", 1800), (" 4 H", 14400), ("1 day", 86400)])
def test_dedicated_replicas_confirm_no_commits_and_keep_no_way_back(text, seconds):
    cluster = cluster_with(groups=MORE, data={"node4": REPORTS, "node5": {"replica_delay": text}})
    assert cluster.host("node5").delay_seconds == seconds
    assert (cluster.confirmations, cluster_with(groups=MORE).confirmations) == (1, 2)
    assert choose_keeper(cluster, "node1") == "node3"


@pytest.mark.parametrize(
    ("data", "problem"),
    [
        ({"node3": {"replica_delay": 3600}}, "cannot be 3600"),
        ({"node3": {"replica_delay": "500ms"}}, "cannot be '500ms'"),
        ({"node3": {"replica_delay": "14d"}}, "pgbackrest_retention_days"),
        ({"node3": {"replica_dealy": "1h"}}, "Did you mean replica_delay"),  # codespell:ignore
        ({"node3": {"replica_for": "delayed"}}, "cannot be 'delayed'"),
        ({"node3": {**REPORTS, "replica_delay": "1h"}}, "has both"),
        ({"node2": {"replica_delay": "1h"}, "node3": {"replica_delay": "2h"}}, "different values"),
        ({"haproxy": REPORTS}, "not in the group postgres"),
        (dict.fromkeys(("node1", "node2", "node3"), REPORTS), "no database host can be"),
    ],
)
def test_a_mistake_is_refused(data, problem):
    with pytest.raises(ClusterError, match=problem):
        cluster_with(data=data)


@pytest.mark.parametrize(("setting", "own"), [("16GB", "512MB"), ("64MB", None)])
def test_a_small_replica_gets_no_more_buffers_than_fit(setting, own):
    cluster = cluster_with(
        data={"node3": REPORTS}, postgresql_parameters={"shared_buffers": setting}
    )
    platform = platforms.of({"ID": "debian", "VERSION_CODENAME": "trixie"}, 18)
    node = Node(cluster, cluster.host("node3"), platform, hardware=Hardware(1990, 1, 50_000))
    assert member_config.parameters(node).get("shared_buffers") == own


def test_only_a_replica_gets_a_purpose():
    cluster, applied = cluster_with(data={"node3": REPORTS}), {"node3": Record()}
    running = Running(primary="node1", purposes={"node3": ""})
    assert plan(cluster, applied, running)[NEW_PURPOSE] == ["node3: (not set) -> reports"]
    with pytest.raises(ClusterError, match="node3 is the primary"):
        plan(cluster, applied, replace(running, primary="node3"))


def test_the_preferred_zone_comes_after_the_commits():
    assert safety.plan_switchover(MEMBERS, None)[1].name == "node3"
    behind = [*MEMBERS[:2], replace(MEMBERS[2], role="replica")]
    assert safety.plan_switchover(behind, None)[1].name == "node2"
    assert safety.plan_failover(MEMBERS[1:], None).name == "node2"


def test_a_dedicated_replica_is_no_candidate():
    with pytest.raises(ClusterError, match="never promoted"):
        safety.plan_switchover(MEMBERS, "node4")
    with pytest.raises(ClusterError, match="never promoted"):
        safety.plan_failover(MEMBERS[1:], "node4")


@pytest.mark.parametrize(
    ("letters", "durability", "expected"),
    [
        ("       ", "quorum", []),
        ("abcabab", "quorum", []),
        ("abcaAab", "quorum", ["only on node1, node4 and node5"]),
        ("aabbcab", "quorum", ["zone a costs etcd's quorum"]),
        ("abcabcc", "quorum", ["zone c leaves clients without"]),
        ("abca ab", "quorum", ["the zone of node5 is unknown"]),
        ("abcabab", "async", ["zone a can cost", "zone b can cost", "zone c can cost"]),
    ],
)
def test_the_risks_of_zones(letters, durability, expected):
    names = ("node1", "node2", "node3", "node4", "node5", "haproxy", "haproxy2")
    data = {name: {"zone": zone} for name, zone in zip(names, letters, strict=True)}
    risks = zones.risks(cluster_with(groups=MORE, data=data, cluster_durability=durability))
    assert all(part in risk for part, risk in zip(expected, risks, strict=True))


def test_the_preferred_zone_needs_a_promotable_member():
    data = {"node1": {"zone": 1}, "node3": {"zone": 2, **REPORTS}}
    assert cluster_with(data=data, cluster_primary_zone=1).preferred_members[0].name == "node1"
    with pytest.raises(ClusterError, match="Their zones are 1"):
        cluster_with(data=data, cluster_primary_zone="2")
