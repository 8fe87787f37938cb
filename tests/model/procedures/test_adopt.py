"""The decisions of `pgha adopt`. tests/e2e/test_adopt.py runs its script."""

import ast
import subprocess
import sys
from pathlib import Path
from typing import Any, cast

import pytest

from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.adopt import Connection, OldHost, OldMember, OldServer, Rule, clients
from pgha.model.procedures.adopt.difference import difference
from pgha.model.procedures.adopt.refusals import primary_of
from pgha.model.procedures.adopt.settings import settings
from pgha.model.settings.literals import wrapped
from pgha.operations.packages.dnf import for_server
from pgha.operations.procedures.adopt.steps import Adoption, script
from tests.support.adoption import BARE, CLUSTER, PLATFORM, RUNNING, SERVER, bare, running
from tests.support.clusters import cluster_with
from tests.support.home import Home

PATRONI: dict[str, Any] = {
    "patronictl": ["/usr/bin/patronictl", "-c", "/etc/my patroni.yml"],
    "members": [OldMember(name="old-1", address=CLUSTER.host("node1").address, state="running")],
}


def server(**changes: Any) -> OldServer:
    return cast(OldServer, {**SERVER, **changes})


def hosts(**changes: OldHost) -> dict[str, OldHost]:
    return {**{host.name: BARE for host in CLUSTER.hosts}, "node1": running(), **changes}


def rule(line: str) -> Rule:
    kind, database, role, *address, method = line.split()
    network = address[0] if address else None
    return Rule(type=kind, databases=[database], roles=[role], address=network, method=method)


def test_the_primary_may_be_any_member() -> None:
    replica = running(server(in_recovery=True), **PATRONI)
    assert primary_of(CLUSTER, PLATFORM, hosts(node1=replica, node3=running(**PATRONI))) == "node3"


@pytest.mark.parametrize(
    ("found", "problem"),
    [
        (hosts(node1=BARE), "no host of the group postgres runs a primary"),
        (hosts(node2=running()), "node1 and node2 each run a primary"),
        (hosts(node1=running(servers=2)), "runs 2 PostgreSQL servers"),
        (hosts(node1=running(unit="")), "not run by a systemd service"),
        (hosts(node1=running(server=None)), "could not log in"),
        (hosts(node1=running(server(version=14))), "needs 15 or newer"),
        (hosts(node1=running(server(version=17))), "postgresql_version is 18, but"),
        (hosts(node1=running(server(running={**RUNNING, "wal_segment_size": "1GB"}))), "of 1GB"),
        (hosts(node1=running(server(running={**RUNNING, "port": "5433"}))), "postgresql_port"),
        (hosts(node1=running(bin="/opt/pg/bin")), "installed in /opt/pg/bin"),
        (hosts(node2=running(server(in_recovery=True))), "not in one Patroni cluster"),
        (hosts(node1=running(**PATRONI),
               node2=running(server(in_recovery=True, identifier="2"), **PATRONI)), "not in one"),
        (hosts(node1=running(**PATRONI, is_paused=True)), "is paused"),
        (hosts(node1=running(**{**PATRONI, "members": None})), "list` fails"),
        (hosts(node1=running(members=[OldMember(name="far", address="10.9.9.9", state="running")])),
         "far .* is not in the group postgres"),
        (hosts(node1=running(members=[{**PATRONI["members"][0], "state": "stopped"}])), "stopped"),
        (hosts(node3=bare(release="debian forky")), "node3 runs debian forky"),
        (hosts(pgbackrest=bare(locales=["C"])), "pgbackrest lacks the locale en_US.UTF-8"),
        (hosts(node2=bare(active=["etcd"])), "nothing to do with this PostgreSQL"),
        (hosts(haproxy=bare(virtual_ips=["10.0.0.30"])), "keepalived on haproxy"),
        (hosts(haproxy=bare(has_tar=False)), "haproxy lacks tar"),
        (hosts(node1=running(**PATRONI, routers=["vip-manager"])), "would give up its address"),
        (hosts(node1=running(**PATRONI, routers=["pgbouncer"])), "Add node1 to the group haproxy"),
        (hosts(pgbackrest=bare(stanzas={"main": ["1"], "crm": ["2"]})), "has the stanza crm"),
        (hosts(pgbackrest=bare(stanzas={"main": ["1"], "unread": []})), "has the stanza unread"),
        (hosts(pgbackrest=bare(archives=["pgha"])), 'path = "/data/pgbackrest/pgha"'),
    ],
)  # fmt: skip
def test_an_unsafe_adoption_is_refused(found: dict[str, OldHost], problem: str) -> None:
    with pytest.raises(ClusterError, match=problem):
        primary_of(CLUSTER, PLATFORM, found)


RULES = [
    rule("local all postgres peer"),
    rule("local all all peer"),
    rule("host all all ::1/ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff scram-sha-256"),
    rule("host shop web 10.1.0.7/255.255.0.0 md5"),
    rule("host all all 10.2.0.0/255.255.0.0 trust"),
    rule("host all all .example.com scram-sha-256"),
    rule("host replication all 10.3.0.0/255.255.0.0 scram-sha-256"),
]
CONFIGURED = {
    "TimeZone": "Asia/Tokyo", "max_connections": "300", "fsync": "off", "port": "5432",
    "max_wal_senders": "10", "ssl_ciphers": "HIGH", "log_filename": "x", "app.code": "007",
}  # fmt: skip


def test_the_settings_keep_what_a_cluster_accepts() -> None:
    old = running(packages=["postgresql-18-cron", "postgresql-18-jit", "postgresql-17-cron"])
    values = settings(old, server(rules=RULES, configured=CONFIGURED))
    assert values["postgresql_parameters"] == {
        "app.code": "007", "max_connections": 300, "timezone": "Asia/Tokyo"
    }  # fmt: skip
    assert values["postgresql_packages"] == ["postgresql-18-cron"]
    assert cluster_with(**values).direct_client_networks == ("10.1.0.0/16",)
    assert {name: ast.literal_eval(wrapped(value)) for name, value in values.items()} == values


def test_a_server_from_the_distribution_keeps_its_packages() -> None:
    sources = [settings(running(has_pgdg=has), server(version=17)) for has in (False, True)]
    assert [each["packages_source"] for each in sources] == ["distribution", "pgdg"]


def test_contrib_does_not_upgrade_a_running_server() -> None:
    names = ["patroni", "postgresql18-contrib"]
    assert for_server(names, {}) == names
    installed = {"postgresql18-server": "18.1-1PGDG.rhel8"}
    assert for_server(names, installed) == ["patroni", "postgresql18-contrib-18.1-1PGDG.rhel8"]


def test_the_difference_names_the_ways_of_clients_that_end() -> None:
    direct = [Connection("10.0.0.31", "10.0.0.11", 5432), Connection("10.7.0.1", "10.0.0.9", 5432)]
    proxied = [Connection(client, "10.0.0.31", 5000) for client in ("10.7.0.2", "192.0.2.7")]
    proxy = bare(listeners={5000: "haproxy", 5434: "haproxy"}, connections=proxied)
    found = hosts(node1=running(connections=direct, routers=["pgpool"]), haproxy=proxy)
    text = " ".join(clients.ending(CLUSTER, found))
    for part in (
        "use 10.0.0.9: on node1", "postgresql_access_rules: 10.7.0.1.", "pgpool on node1",
        "port 5434 (haproxy) on", "cluster_client_networks: 192.0.2.7.",
    ):  # fmt: skip
        assert part in text


def test_the_difference_names_what_is_lost() -> None:
    old = server(
        rules=RULES, configured=CONFIGURED, md5_roles=["legacy"], plain_clients=["web"],
        secret_parameters=["archive_command", "app.jwt_secret"], standbys=["10.9.9.9"],
        physical_slots=["old_1", "barman"],
    )  # fmt: skip
    found = hosts(
        node1=running(old, **PATRONI, listeners={22: "sshd", 5432: "postgres", 80: "web"})
    )
    cluster = cluster_with(**settings(found["node1"], old))
    text = " ".join(
        line for lines in difference(cluster, found, "node1", old).values() for line in lines
    )
    for part in (
        "reach port 5432 (postgres).", "MD5 password: legacy", "without TLS now: web",
        "conf: local all all peer; host all all 10.2.0.0/16 trust; host all all .example.com",
        "limits end: host shop web 10.1.0.0/16 md5.", "Streaming to 10.9.9.9 ends", "slots barman.",
        "not to your archive", "max_connections 100 -> 300", "defaults: app.jwt_secret, fsync.",
    ):  # fmt: skip
        assert part in text
    assert "checkpoint_timeout" not in text, "900s are 15min"


@pytest.mark.parametrize(
    ("name", "part"),
    [
        ("node1", Adoption("primary", running(), False)),
        ("node1", Adoption("replica", running(**PATRONI), False)),
        ("haproxy", Adoption("none", BARE, False)),
    ],
)
def test_shellcheck_accepts_the_script(name: str, part: Adoption) -> None:
    # pgha/facts/as_owner.py uses `local`, which dash and bash have.
    done = subprocess.run(
        [Path(sys.executable).with_name("shellcheck"), "--shell=dash", "-"],
        input=script(Node(CLUSTER, CLUSTER.host(name), PLATFORM), part),
        capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize(
    "arguments",
    [["shop"], ["--from", "10.0.0.11"], ["--undo", "--preview"], ["shop", "--from", "10.0.0.11"]],
)
def test_missing_options_are_refused(tmp_path: Path, arguments: list[str]) -> None:
    assert Home(tmp_path).pgha("adopt", *arguments).returncode == 2
    assert not (tmp_path / "shop").exists()
