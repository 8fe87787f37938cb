"""Invalid inventories are refused with one line and a hint."""

from collections.abc import Sequence
from typing import Any

import pytest

from pgha.model.errors import ClusterError
from pgha.model.inventory.names import InventoryHost
from pgha.model.inventory.validation import PORT_SETTINGS, build_cluster
from pgha.model.settings import KNOWN_NAMES
from tests.support.clusters import DEFAULTS, REMOVED, cluster_with, five_hosts
from tests.support.refusals import in_form, refusal

# With "pgbackrest@" in front, it is one character longer than a common name can be.
LONG = "n" * 54

# situation: (changes, parts of the problem, part of the hint)
INVALID: dict[str, tuple[dict[str, Any], Sequence[str], str]] = {
    "two_etcd_members": (
        {"groups": {"node3": ["postgres"]}},
        ["etcd has 2 members, an even number"],
        "Add or remove one",
    ),
    "four_etcd_members": (
        {"groups": {"haproxy": ["haproxy", "etcd"]}},
        ["etcd has 4 members"],
        "Add or remove one",
    ),
    **{
        f"no_{group}_host": (
            {"groups": changes},
            [f"the group {group} is missing or empty"],
            "Add its hosts to the inventory",
        )
        for group, changes in {
            "etcd": {f"node{i}": ["postgres"] for i in (1, 2, 3)},
            "postgres": {f"node{i}": ["etcd"] for i in (1, 2, 3)},
            "haproxy": {"haproxy": []},
            "pgbackrest": {"pgbackrest": []},
        }.items()
    },
    "two_repositories": (
        {"groups": {"spare": ["pgbackrest"]}, "addresses": {"spare": "10.0.0.42"}},
        ["the group pgbackrest has 2 hosts"],
        "one repository host",
    ),
    "repository_on_a_database_host": (
        {"groups": {"node1": ["etcd", "postgres", "pgbackrest"], "pgbackrest": []}},
        ["node1", "postgres and pgbackrest"],
        "separate repository host",
    ),
    "duplicate_address": (
        {"addresses": {"node3": "10.0.0.11"}},
        ["node1 and node3 have the address 10.0.0.11"],
        "Use a unique address",
    ),
    **{
        f"host_name_{name!r}": (
            {"groups": {name: ["haproxy"]}, "addresses": {name: "10.0.0.32"}},
            [f"the host name {name!r} contains an unsupported character"],
            "Use letters",
        )
        for name in ("db#1", "db/1", "hä", "-db", "db 1", "a,b")
    },
    "host_names_with_the_same_slot": (
        {"groups": {"Node-4": ["postgres"], "node_4": ["postgres"]},
         "addresses": {"Node-4": "10.0.0.14", "node_4": "10.0.0.15"}},
        ["the host names Node-4 and node_4 are too similar", "the replication slot node_4"],
        "Change more than dots",
    ),
    "address_is_a_name": (
        {"addresses": {"node2": "node2.example.org"}},
        ["the address of node2 cannot be 'node2.example.org'"],
        '("node2", {"address": "192.0.2.11"})',
    ),
    "address_out_of_range": (
        {"addresses": {"haproxy": "10.0.0.256"}},
        ["the address of haproxy", "10.0.0.256"],
        "address",
    ),
    "address_with_a_prefix_length": (
        {"addresses": {"haproxy": "10.0.0.31/24"}},
        ["the address of haproxy"],
        "address",
    ),
    "ipv6_address": (
        {"addresses": {"haproxy": "fd00::31"}},
        ["the address of haproxy", "fd00::31"],
        "address",
    ),
    "no_address": (
        {"data": {"pgbackrest": {"address": REMOVED}}},
        ["the address of pgbackrest cannot be 'pgbackrest'"],
        "address",
    ),
    **{
        f"address_{address!r}": (
            {"data": {"node2": {"address": address, "ssh_hostname": "10.0.0.99"}}},
            [f"the address of node2 cannot be {address!r}"],
            "address",
        )
        for address in (
            "",
            None,
            "0.0.0.0",  # noqa: S104 - is refused
            "127.0.0.1",
            "169.254.0.9",
            "224.0.0.1",
            "240.0.0.1",
            "255.255.255.255",
        )
    },
    "ssh_port_is_true": (
        {"data": {"node2": {"ssh_port": True}}},
        ["the ssh_port of node2 cannot be True"],
        "1 to 65535",
    ),
    "misspelled_group": (
        {"groups": {"node4": ["monitorng", "docker"]}},
        ["node4 is in the group monitorng, but in none of etcd, postgres"],
        "Did you mean the group monitoring?",
    ),
    "group_in_upper_case": (
        {"groups": {"node4": ["ETCD"]}},
        ["node4 is in the group ETCD"],
        "Did you mean the group etcd?",
    ),
    "different_values": (
        {"data": {"node2": {"patroni_ttl": 40}}},
        ["patroni_ttl", "None on node1", "40 on node2"],
        "group_data/all.py",
    ),
    "different_values_of_a_general_setting": (
        {"data": {"haproxy": {"cluster_name": "other"}}},
        ["cluster_name", "'pgha' on node1", "'other' on haproxy"],
        "Set it once for all hosts",
    ),
    "unknown_setting_on_one_host": (
        {"data": {"pgbackrest": {"pgbackrest_retension_days": 3}}},
        ["unknown setting pgbackrest_retension_days"],
        "Did you mean pgbackrest_retention_days?",
    ),
    "unknown_setting_on_an_etcd_host": (
        {"data": {"node3": {"etcd_heartbeat": 100}}},
        ["unknown setting etcd_heartbeat"],
        "Did you mean etcd_heartbeat_ms?",
    ),
    "host_name_too_long_for_a_certificate": (
        {
            "groups": {LONG: ["postgres"]}, "addresses": {LONG: "10.0.0.14"},
            "pgbackrest_transport": "tls",
        },
        [f"the host name {LONG!r} is too long for a certificate", "64 characters"],
        "a shorter host name",
    ),
}  # fmt: skip

# situation: (changes, the two purposes of the port, the host)
PORT_CLASHES: dict[str, tuple[dict[str, Any], tuple[str, str], str]] = {
    "both_ports_of_etcd": ({"etcd_peer_port": 2379}, ("etcd clients", "etcd peers"), "node1"),
    "etcd_and_patroni": ({"patroni_rest_port": 2380}, ("etcd peers", "Patroni REST"), "node1"),
    "patroni_and_postgresql": ({"postgresql_port": 8008}, ("Patroni REST", "PostgreSQL"), "node1"),
    "reads_and_writes": ({"haproxy_ro_port": 5000}, ("writes", "reads"), "haproxy"),
    "statistics_and_reads": (
        {"haproxy_stats_port": 5001},
        ("reads", "HAProxy statistics"),
        "haproxy",
    ),
    "haproxy_on_a_database_host": (
        {"groups": {"node3": ["etcd", "postgres", "haproxy"]}, "haproxy_rw_port": 5432},
        ("PostgreSQL", "writes"),
        "node3",
    ),
    "statistics_on_a_database_host": (
        {"groups": {"node3": ["etcd", "postgres", "haproxy"]}, "haproxy_stats_port": 8008},
        ("Patroni REST", "HAProxy statistics"),
        "node3",
    ),
}

VALID: dict[str, dict[str, Any]] = {
    "forwarded_ssh_port": {"data": {"node2": {"ssh_port": 5432}}},
    "same_port_on_different_hosts": {"haproxy_rw_port": 5432, "haproxy_stats_port": 8008},
    "haproxy_on_a_database_host": {"groups": {"node3": ["etcd", "postgres", "haproxy"]}},
    "etcd_on_separate_hosts": {
        "groups": {f"node{i}": ["postgres"] for i in (1, 2, 3)} | {"e": ["etcd"]},
        "addresses": {"e": "10.0.0.51"},
    },
    "one_etcd_member": {"groups": {"node2": ["postgres"], "node3": ["postgres"]}},
    "group_that_pyinfra_adds": {"groups": {"haproxy": ["haproxy", "inventory"]}},
    "longest_host_name_for_a_certificate": {
        "groups": {LONG[1:]: ["postgres"]},
        "addresses": {LONG[1:]: "10.0.0.14"},
        "pgbackrest_transport": "tls",
    },
    "long_host_name_without_pgbackrest_tls": {
        "groups": {LONG: ["postgres"]},
        "addresses": {LONG: "10.0.0.14"},
    },
    "setting_on_a_host_without_the_component": {"data": {"haproxy": {"patroni_ttl": 99}}},
}


@pytest.mark.parametrize(("changes", "problem", "hint"), INVALID.values(), ids=INVALID)
def test_refuses(changes: dict[str, Any], problem: Sequence[str], hint: str) -> None:
    error = refusal(**changes)
    assert [part for part in problem if part not in error.problem] == []
    assert hint in error.hint


@pytest.mark.parametrize(("changes", "purposes", "host"), PORT_CLASHES.values(), ids=PORT_CLASHES)
def test_refuses_port_clashes(
    changes: dict[str, Any], purposes: tuple[str, str], host: str
) -> None:
    error = refusal(**changes)
    assert f"on {host} is used for {purposes[0]} and {purposes[1]}" in error.problem
    assert [name for name in error.hint.split() if name.strip(".") in PORT_SETTINGS.values()]


def test_a_port_clash_names_both_settings() -> None:
    assert refusal(haproxy_ro_port=5000).hint == "Change haproxy_rw_port or haproxy_ro_port."


def test_every_port_has_a_setting() -> None:
    data = {"node2": {"replica_for": "reports"}, "node3": {"replica_delay": "1h"}}
    cluster = cluster_with(pgbackrest_transport="tls", haproxy_health_port=8080, data=data)
    purposes = {rule.purpose for host in cluster.hosts for rule in cluster.firewall_rules(host)}
    assert PORT_SETTINGS.keys() == purposes | {"HAProxy statistics"}
    assert set(PORT_SETTINGS.values()) <= KNOWN_NAMES


@pytest.mark.parametrize("changes", VALID.values(), ids=VALID)
def test_accepts(changes: dict[str, Any]) -> None:
    cluster_with(**changes)


def test_refuses_a_duplicate_name() -> None:
    duplicate = InventoryHost("node1", frozenset({"postgres"}), DEFAULTS | {"address": "10.0.0.77"})
    with pytest.raises(ClusterError) as caught:
        build_cluster([*five_hosts(), duplicate])
    assert "two hosts have the name node1" in in_form(caught.value).problem


def test_refuses_an_empty_inventory() -> None:
    with pytest.raises(ClusterError, match="the group etcd is missing"):
        build_cluster([])


def test_the_default_address_is_that_of_pyinfra() -> None:
    data = {"node1": {"address": REMOVED, "ssh_hostname": "10.0.0.99"}}
    assert cluster_with(data=data).host("node1").address == "10.0.0.99"


def test_a_setting_is_read_from_the_hosts_of_its_component() -> None:
    cluster = cluster_with(data={"haproxy": {"patroni_ttl": 99}})
    assert cluster.patroni.ttl == 20


@pytest.mark.parametrize(
    "settings",
    [
        {"postgresql_databases": {"app": {"slots": {"cdc": {}}}}},
        {"postgresql_databases": {"app": {"parameters": {"transaction_timeout": "1min"}}}},
        {"postgresql_roles": {"app": {"member_of": ["pg_maintain"]}}},
    ],
)
def test_what_needs_postgresql_17_is_refused_with_that_reason(settings: dict[str, object]) -> None:
    settings = {"postgresql_parameters": {"wal_level": "logical"}, **settings}
    cluster_with(postgresql_version=17, **settings)
    with pytest.raises(ClusterError, match="needs PostgreSQL 17 or newer"):
        cluster_with(postgresql_version=16, **settings)


@pytest.mark.parametrize("group", ["web", "hosts", "workers", "backend", "staging", "prometheus"])
def test_a_host_of_another_group_is_left_out_with_its_data(group: str) -> None:
    other = InventoryHost("web 1", frozenset({group}), {"haproxy_mode": "http", "address": "x"})
    assert build_cluster([other, *five_hosts()], DEFAULTS) == cluster_with()
