"""What is derived from hosts and settings: firewall, pg_hba.conf, dynamic configuration."""

from collections.abc import Callable, Sequence
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.agents.common.keys import is_suspended
from pgha.model.cluster import ARCHIVE_PUSH, Cluster
from pgha.model.inventory.names import InventoryHost
from pgha.model.inventory.validation import build_cluster
from pgha.model.postgres.access import pg_hba, pg_ident
from pgha.model.postgres.patroni_config import (
    bootstrap_configuration,
    dynamic_configuration,
    merge_settings,
)
from pgha.model.settings import profiles
from tests.support.clusters import DEFAULTS, OFFSITE, cluster_with, inventory_of

NODES = ("10.0.0.11/32", "10.0.0.12/32", "10.0.0.13/32")
PROXY, REPOSITORY = "10.0.0.31/32", "10.0.0.41/32"
CLIENTS = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")
FIREWALL_RULES: dict[str, dict[int, Sequence[str]]] = {
    "node1": {2379: NODES, 2380: NODES, 8008: (*NODES, PROXY), 5432: (*NODES, PROXY, REPOSITORY)},
    "haproxy": {5000: CLIENTS, 5001: CLIENTS, 6432: CLIENTS},
    "pgbackrest": {},
}


@pytest.mark.parametrize(("host", "rules"), FIREWALL_RULES.items(), ids=FIREWALL_RULES)
def test_firewall_rules(host: str, rules: dict[int, Sequence[str]], cluster: Cluster) -> None:
    assert _rules(cluster, host) == {port: set(sources) for port, sources in rules.items()}


def test_database_hosts_without_etcd_may_connect_to_etcd() -> None:
    cluster = cluster_with(
        groups={"node2": ["postgres"], "node3": ["postgres"]}, addresses={"node3": "10.0.9.9"}
    )
    rules = _rules(cluster, "node1")
    assert rules[2379] == {"10.0.0.11/32", "10.0.0.12/32", "10.0.9.9/32"}
    assert rules[2380] == {"10.0.0.11/32"}
    assert 2379 not in _rules(cluster, "node3")


def test_a_prometheus_can_connect_only_to_the_ports_with_metrics() -> None:
    cluster = cluster_with(
        groups={"watch": ("monitoring",)},
        addresses={"watch": "10.0.0.51"},
        monitoring_networks=["10.2.0.0/24"],
    )
    rules = _rules(cluster, "node1")
    metrics = [8008, 9100, 9187, 9379]
    own, other = "10.0.0.51/32", "10.2.0.0/24"
    assert [port for port, sources in rules.items() if own in sources] == metrics
    assert sorted(port for port, sources in rules.items() if other in sources) == metrics


def test_firewall_rules_use_the_ports_of_the_settings() -> None:
    cluster = cluster_with(
        etcd_client_port=1, etcd_peer_port=2, patroni_rest_port=3, postgresql_port=4,
        haproxy_rw_port=5, haproxy_ro_port=6, pgbouncer_port=7,
    )  # fmt: skip
    assert set(_rules(cluster, "node1")) == {1, 2, 3, 4}
    assert set(_rules(cluster, "haproxy")) == {5, 6, 7}


def test_clients_cannot_connect_to_postgresql_on_an_haproxy_host() -> None:
    cluster = cluster_with(groups={"node3": ["etcd", "postgres", "haproxy"]})
    assert _open_to_clients(cluster, "node3") == {5000, 5001, 6432}


SHARED: dict[str, Any] = {
    "groups": {"haproxy2": ["haproxy"]},
    "addresses": {"haproxy2": "10.0.0.32"},
    "haproxy_virtual_ip": "10.0.0.30",
}


def test_certificates_of_all_members_contain_the_virtual_ip() -> None:
    cluster = cluster_with(**SHARED)
    for node in cluster.postgres_members:
        (postgres,) = (i for i in cluster.identities(node) if i.service == "postgres")
        assert {"10.0.0.30", "10.0.0.31", "10.0.0.32"} <= set(postgres.addresses)


def test_certificates_that_clients_see_contain_their_names() -> None:
    cluster = cluster_with(tls_client_names=["db.example.com"])
    with_name = {
        identity.name
        for host in cluster.hosts
        for identity in cluster.identities(host)
        if "db.example.com" in identity.dns
    }
    assert with_name == {"postgres@node1", "postgres@node2", "postgres@node3", "pgbouncer@haproxy"}


def test_vrrp_peers(cluster: Cluster) -> None:
    shared = cluster_with(**SHARED)
    peers = {host.name: shared.vrrp_peers(host) for host in shared.hosts}
    assert {name: addresses for name, addresses in peers.items() if addresses} == {
        "haproxy": ("10.0.0.32",),
        "haproxy2": ("10.0.0.31",),
    }
    assert not any(cluster.vrrp_peers(host) for host in cluster.hosts)


def test_pg_hba(cluster: Cluster) -> None:
    per_node = [
        line
        for node in NODES
        for line in (
            f"hostssl replication replicator {node} scram-sha-256",
            f"hostssl postgres rewind_user {node} scram-sha-256",
        )
    ]
    assert list(pg_hba(cluster)) == [
        "local all postgres peer",
        "local all all scram-sha-256",
        "local replication replicator peer map=pgha-local",
        *per_node,
        "hostssl app app 10.0.0.41/32 scram-sha-256",
        f"hostssl postgres pgbouncer {PROXY} cert clientname=DN map=pgha",
        f"hostssl app app {PROXY} scram-sha-256",
        f"hostssl all postgres,replicator,rewind_user,pgbouncer,monitoring {PROXY} reject",
        f"hostssl all all {PROXY} scram-sha-256",
        f"hostssl all all {PROXY} reject",
        "hostssl all postgres,replicator,rewind_user,pgbouncer,monitoring 127.0.0.1/32 reject",
        "hostssl all all 127.0.0.1/32 scram-sha-256",
    ]


def test_clients_may_bypass_haproxy_if_a_setting_allows_it(cluster: Cluster) -> None:
    direct = cluster_with(postgresql_access_rules=[{}, {"networks": ["10.1.0.0/16"]}])
    assert _rules(direct, "node1")[5432] - _rules(cluster, "node1")[5432] == {"10.1.0.0/16"}
    assert tuple(line for line in pg_hba(direct) if line not in pg_hba(cluster)) == (
        "hostssl all postgres,replicator,rewind_user,pgbouncer,monitoring 0.0.0.0/0 reject",
        "hostssl all all 10.1.0.0/16 scram-sha-256",
    )


def test_pg_ident_maps_the_certificates_of_all_haproxy_hosts() -> None:
    assert pg_ident(cluster_with(**SHARED)) == (
        "pgha-local postgres replicator",
        'pgha "OU=pgbouncer@haproxy" pgbouncer',
        'pgha "OU=pgbouncer@haproxy2" pgbouncer',
    )


def test_etcd_endpoints(cluster: Cluster) -> None:
    assert (
        cluster.etcd_endpoints
        == "https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379"
    )


def test_dynamic_configuration(cluster: Cluster) -> None:
    config = dynamic_configuration(cluster)
    assert {key: config[key] for key in ("ttl", "loop_wait", "retry_timeout")} == {
        "ttl": 20,
        "loop_wait": 3,
        "retry_timeout": 5,
    }
    parameters = config["postgresql"]["parameters"]
    assert parameters.items() >= DEFAULTS["postgresql_parameters"].items()
    assert parameters["archive_command"] == f'{ARCHIVE_PUSH} "%p"'
    assert parameters["password_encryption"] == "scram-sha-256"
    assert config["postgresql"]["use_pg_rewind"] is True
    assert config["failsafe_mode"] is config["check_timeline"] is True


@pytest.mark.parametrize(
    ("settings", "kept"),
    [
        ({}, f"{DEFAULTS['verify_max_archive_backlog_mib']}MB"),
        ({"postgresql_parameters": {"max_wal_size": 256}}, "256MB"),
        ({"postgresql_max_slot_wal_keep_mib": 64}, "128MB"),
        ({"postgresql_parameters": {"wal_keep_size": "2GB"}}, "2GB"),
    ],
)
def test_replicas_keep_the_accepted_archive_backlog(settings: dict[str, Any], kept: str) -> None:
    config = dynamic_configuration(cluster_with(**settings))
    assert config["postgresql"]["parameters"]["wal_keep_size"] == kept


@pytest.mark.parametrize(
    ("durability", "mode", "strict", "start_timeout"),
    [("quorum", "quorum", False, 0), ("strict", "quorum", True, 0), ("async", False, False, 60)],
)
def test_durability(durability: str, mode: Any, strict: bool, start_timeout: int) -> None:
    config = dynamic_configuration(cluster_with(cluster_durability=durability))
    assert config["synchronous_mode"] == mode
    assert config["synchronous_mode_strict"] is strict
    assert config["primary_start_timeout"] == start_timeout


@pytest.mark.parametrize(
    ("changes", "is_strict"),
    [
        ({}, True),
        ({"groups": {"node3": ["etcd"]}}, False),
        ({"cluster_durability": "quorum"}, False),
    ],
)
def test_three_members_are_strict_by_default(changes: dict[str, Any], is_strict: bool) -> None:
    cluster = cluster_with(**changes)
    assert dynamic_configuration(cluster)["synchronous_mode_strict"] is is_strict
    first = bootstrap_configuration(cluster)
    assert (first["synchronous_mode_strict"], is_suspended(first)) == (False, is_strict)


def test_only_an_explicit_strict_is_merged_before_a_replica_streams(cluster: Cluster) -> None:
    live = bootstrap_configuration(cluster)
    assert merge_settings(live, cluster).patch == {}
    explicit = cluster_with(cluster_durability="strict")
    assert merge_settings(live, explicit).patch == {"synchronous_mode_strict": True}


def test_only_async_limits_the_lag_on_failover() -> None:
    """With quorum commit, a limit would prevent a failover after a bulk load."""
    limits = {}
    for durability in ("quorum", "strict", "async"):
        config = dynamic_configuration(cluster_with(cluster_durability=durability))
        limits[durability] = config["maximum_lag_on_failover"]
    assert limits["async"] == 1048576
    assert min(limits["quorum"], limits["strict"]) > 1 << 50


def test_a_timing_profile_applies_only_to_settings_that_are_none() -> None:
    cluster = cluster_with(cluster_timing="relaxed", patroni_loop_wait=7)
    patroni, etcd = cluster.patroni, cluster.etcd
    assert (patroni.ttl, patroni.loop_wait, patroni.retry_timeout) == (45, 7, 15)
    assert (etcd.heartbeat_ms, etcd.election_ms) == (300, 3000)
    assert cluster.haproxy.check_ms == 2000


@pytest.mark.parametrize("profile", profiles.PROFILES)
def test_every_timing_profile_leaves_time_for_failsafe_mode(profile: str) -> None:
    patroni = cluster_with(cluster_timing=profile).patroni
    assert patroni.ttl - patroni.loop_wait - 2 * patroni.retry_timeout >= 5


def test_timing_profiles_contain_the_same_settings() -> None:
    fast, relaxed = profiles.PROFILES["fast"], profiles.PROFILES["relaxed"]
    assert (
        fast.keys()
        == relaxed.keys()
        == {
            name
            for name, value in DEFAULTS.items()
            if value is None
            and name not in {"haproxy_virtual_ip", "pgbackrest_process_max", "clone_source"}
            and name not in {"cluster_primary_zone", "haproxy_health_port", "postgresql_wal_dir"}
            and not name.endswith(("_file", "_bucket"))
        }
    )


def test_archive_command_with_several_repositories() -> None:
    config = dynamic_configuration(cluster_with(pgbackrest_repositories=[OFFSITE]))
    command = config["postgresql"]["parameters"]["archive_command"]
    assert command == f'{ARCHIVE_PUSH} "%p"'
    assert "pgbackrest" in command, "`pgbackrest check` would fail"


@pytest.mark.parametrize(("nodes", "senders"), [(1, 20), (3, 20), (9, 20), (10, 22), (15, 32)])
def test_wal_senders_and_slots(nodes: int, senders: int) -> None:
    cluster = build_cluster(inventory_of([1], range(1, nodes + 1), [20], 21))
    parameters = dynamic_configuration(cluster)["postgresql"]["parameters"]
    assert (parameters["max_wal_senders"], parameters["max_replication_slots"]) == (
        senders,
        senders,
    )


def _rules(cluster: Cluster, host: str) -> dict[int, set[str]]:
    rules = cluster.firewall_rules(cluster.host(host))
    assert len({rule.port for rule in rules}) == len(rules)
    return {rule.port: set(rule.sources) for rule in rules}


def _open_to_clients(cluster: Cluster, host: str) -> set[int]:
    clients = {str(network) for network in cluster.general.client_networks}
    return {port for port, sources in _rules(cluster, host).items() if sources & clients}


# --- any inventory -----------------------------------------------------------------------------

NUMBERS = st.sets(st.integers(1, 7), min_size=1)


@st.composite
def inventories(draw: st.DrawFn) -> list[InventoryHost]:
    """Return a valid inventory, in which hosts can be in several groups."""
    etcd = draw(NUMBERS.filter(lambda numbers: len(numbers) % 2 == 1))
    postgres = draw(NUMBERS)
    repository = draw(st.sampled_from([n for n in range(1, 9) if n not in postgres]))
    return inventory_of(etcd, postgres, draw(NUMBERS), repository)


@given(inventories())
def test_clients_can_connect_only_to_haproxy_hosts(hosts: list[InventoryHost]) -> None:
    cluster = build_cluster(hosts)
    for host in cluster.hosts:
        assert _open_to_clients(cluster, host.name) == (
            {5000, 5001, 6432} if host.is_haproxy else set()
        )


# The expected rules, written independently of Cluster.firewall_rules.
USERS: dict[int, Callable[[Cluster], set[str]]] = {
    2379: lambda c: _addresses(c, "etcd", "postgres"),
    2380: lambda c: _addresses(c, "etcd"),
    8008: lambda c: _addresses(c, "postgres", "haproxy"),
    5432: lambda c: _addresses(c, "postgres", "haproxy", "pgbackrest"),
}
SERVERS = {2379: "etcd", 2380: "etcd", 8008: "postgres", 5432: "postgres", 5000: "haproxy",
           5001: "haproxy", 6432: "haproxy"}  # fmt: skip


@given(inventories())
def test_ports_are_open_only_to_hosts_that_use_them(hosts: list[InventoryHost]) -> None:
    cluster = build_cluster(hosts)
    for host in cluster.hosts:
        rules = _rules(cluster, host.name)
        assert set(rules) == {port for port, group in SERVERS.items() if group in host.groups}
        for port in rules.keys() & USERS.keys():
            assert rules[port] == USERS[port](cluster)


@given(inventories())
def test_pg_hba_allows_only_hosts_of_the_cluster(hosts: list[InventoryHost]) -> None:
    cluster = build_cluster(hosts)
    lines = [line.split() for line in pg_hba(cluster)]
    methods = {" ".join(line[3 if line[0] == "local" else 4 :]) for line in lines}
    certificate = "cert clientname=DN map=pgha"
    assert methods == {"peer", "peer map=pgha-local", "scram-sha-256", "reject", certificate}
    networks = {line[3] for line in lines if line[0] == "hostssl"}
    assert {line[0] for line in lines} == {"local", "hostssl"}
    assert networks == {"127.0.0.1/32", *_addresses(cluster, "postgres", "haproxy", "pgbackrest")}


@given(inventories())
def test_pg_hba_rejects_system_roles_first(hosts: list[InventoryHost]) -> None:
    cluster = build_cluster(hosts)
    for proxy in cluster.haproxy_hosts:
        from_proxy = [line.split() for line in pg_hba(cluster) if f"{proxy.address}/32" in line]
        any_database = [line for line in from_proxy if line[1] == "all"]
        assert any_database[0][2:] == [
            "postgres,replicator,rewind_user,pgbouncer,monitoring",
            f"{proxy.address}/32",
            "reject",
        ]


@given(inventories())
def test_only_pgbouncer_logs_in_without_a_password(hosts: list[InventoryHost]) -> None:
    lines = [line.split() for line in pg_hba(build_cluster(hosts))]
    assert {tuple(line[1:3]) for line in lines if "cert" in line} == {("postgres", "pgbouncer")}


@given(inventories())
def test_etcd_endpoints_contain_all_members(hosts: list[InventoryHost]) -> None:
    cluster = build_cluster(hosts)
    assert len(cluster.etcd_endpoints.split(",")) == len(cluster.etcd_members)
    assert all(cluster.etcd_client_url(m) in cluster.etcd_endpoints for m in cluster.etcd_members)


def _addresses(cluster: Cluster, *groups: str) -> set[str]:
    return {f"{host.address}/32" for group in groups for host in cluster.group(group)}
