"""What in a host's own setup is refused, and what is not."""

import time
from dataclasses import replace
from typing import Any

import pytest

from pgha.facts.environment import Environment
from pgha.facts.foreign import Foreign
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.systems.sshd import days_left, refusing_rule
from pgha.operations.preflight import environment, other_software
from tests.support.clusters import ADDRESSES, cluster_with
from tests.support.harness import PLATFORMS
from tests.support.refusals import in_form

HOME = "/var/lib/postgresql"
# What `sshd -T` prints on Debian 13, as far as it matters here.
DEFAULTS = {
    "pubkeyauthentication": ["yes"],
    "authorizedkeysfile": [".ssh/authorized_keys", ".ssh/authorized_keys2"],
    "authenticationmethods": ["any"],
    "forcecommand": ["none"],
    "chrootdirectory": ["none"],
}


def refusal(
    host: str = "node1", settings: Any = None, links: Any = None, **changes: Any
) -> ClusterError | None:
    """Return the error for a host with these changes to a usual environment, or None.

    + links: where symbolic links lead to
    """
    cluster = cluster_with(**(settings or {}))
    node = Node(cluster, cluster.host(host), PLATFORMS["debian"])
    paths = [(links or {}).get(path, path) for path in environment.request(node)[1]["paths"]]
    usual = Environment(
        paths=paths, sources={"10.0.0.12": ADDRESSES[host]}, can_mount=True,
        sshd=DEFAULTS, groups=["postgres"], ageing="20000::", banner="",
    )  # fmt: skip
    try:
        environment.refuse(node, usual | changes)  # type: ignore[arg-type]
    except ClusterError as error:
        return in_form(error)
    return None


@pytest.mark.parametrize("host", ["node1", "haproxy", "pgbackrest"])
def test_a_usual_host_is_accepted(host: str) -> None:
    assert refusal(host) is None


@pytest.mark.parametrize(
    ("host", "changes", "problem"),
    [
        ("haproxy", {"can_mount": False}, "container without nesting"),
        ("node1", {"links": {"/data/pgdata": "/home/data/pgdata"}},
         "postgresql_data_dir on node1 is in /home (/home/data/pgdata)"),
        ("node1", {"links": {"/var/lib/etcd/pgha": "/tmp/x"}}, "etcd_data_dir"),  # noqa: S108
        ("pgbackrest", {"links": {"/data/pgbackrest": "/root"}}, "is in /root (/root)"),
        ("pgbackrest", {"banner": "/etc/bash.bashrc"}, "/etc/bash.bashrc on pgbackrest prints"),
        ("haproxy", {"sources": {"10.0.0.11": "10.0.0.32"}},
         "haproxy connects to node1 from 10.0.0.32, not from its address 10.0.0.31"),
        ("node1", {"ageing": "18262:30:"}, "the account postgres on node1 has expired"),
        ("pgbackrest", {"sshd": {"allowusers": ["postgres@10.0.0.11"]}},
         "from 10.0.0.12, which backups need: AllowUsers postgres@10.0.0.11"),
    ],
)  # fmt: skip
def test_what_breaks_the_cluster_is_named(host: str, changes: Any, problem: str) -> None:
    error = refusal(host, **changes)
    assert error
    assert problem in error.problem


def test_a_path_in_the_settings_is_refused_like_a_link() -> None:
    error = refusal("pgbackrest", {"pgbackrest_repository_path": "/home/backup/pgbackrest"})
    assert error
    assert "pgbackrest_repository_path on pgbackrest is in /home" in error.problem
    assert refusal("pgbackrest", {"pgbackrest_repository_path": "/homes/pgbackrest"}) is None


@pytest.mark.parametrize("host", ["haproxy", "node1"])
def test_sshd_matters_only_for_backups_over_ssh(host: str) -> None:
    settings = {"pgbackrest_transport": "tls"} if host == "node1" else {}
    assert refusal(host, settings, sshd={"allowusers": ["deploy"]}, banner="/etc/x") is None


@pytest.mark.parametrize(
    ("options", "rule"),
    [
        ({}, None),
        ({"allowusers": ["deploy"]}, "AllowUsers deploy"),
        ({"allowusers": ["deploy", "postgres"]}, None),
        ({"allowusers": ["post*"]}, None),
        ({"allowusers": ["postgre?@10.0.0.0/24"]}, None),
        ({"allowusers": ["postgres@10.0.0.*"]}, None),
        ({"allowusers": ["postgres@10.1.0.0/16"]}, "AllowUsers postgres@10.1.0.0/16"),
        ({"allowusers": ["[p]ostgres"]}, "AllowUsers [p]ostgres"),
        ({"denyusers": ["root", "postgres"]}, "DenyUsers root postgres"),
        ({"allowgroups": ["ssh-users"]}, "AllowGroups ssh-users"),
        ({"allowgroups": ["ssl-cert"]}, None),
        ({"denygroups": ["postgres"]}, "DenyGroups postgres"),
        ({"pubkeyauthentication": ["no"]}, "PubkeyAuthentication no"),
        ({"authenticationmethods": ["publickey,keyboard-interactive"]},
         "AuthenticationMethods publickey,keyboard-interactive"),
        ({"authenticationmethods": ["publickey,password", "publickey"]}, None),
        ({"authorizedkeysfile": ["/etc/ssh/keys/%u"]}, "AuthorizedKeysFile /etc/ssh/keys/%u"),
        ({"authorizedkeysfile": ["/etc/ssh/keys/%u", "%h/.ssh/authorized_keys"]}, None),
        ({"forcecommand": ["internal-sftp"]}, "ForceCommand internal-sftp"),
        ({"chrootdirectory": ["/srv"]}, "ChrootDirectory /srv"),
    ],
)  # fmt: skip
def test_the_rule_of_sshd_that_refuses_a_login(options: Any, rule: str | None) -> None:
    groups = ["postgres", "ssl-cert"]
    assert refusing_rule(DEFAULTS | options, groups, HOME, "10.0.0.41") == rule


TODAY = int(time.time()) // 86400


@pytest.mark.parametrize(
    ("ageing", "days"),
    [
        ("", None),
        ("20000::", None),
        (f"{TODAY - 10}:30:", 20),
        (f"{TODAY - 30}:30:", 0),
        (f"{TODAY - 31}:30:", -1),
        (f"{TODAY}:30:{TODAY}", -1),
        (f"{TODAY}:-1:{TODAY + 8}", 7),
        ("0:99999:", -1),
    ],
)
def test_an_account_expires(ageing: str, days: int | None) -> None:
    assert days_left(ageing) == days


@pytest.mark.parametrize(
    ("host", "port", "unit"),
    [
        ("node1", 9379, "etcd.service"),
        ("node1", 9187, "prometheus-postgres-exporter.service"),
        ("haproxy", 8405, "haproxy.service"),
    ],
)
def test_the_metrics_of_a_deployed_host_are_not_those_of_other_software(
    host: str, port: int, unit: str
) -> None:
    cluster = cluster_with(monitoring_networks=["10.2.0.0/24"])
    node = Node(cluster, cluster.host(host), PLATFORMS["debian"])
    other_software.refuse(
        node, Foreign(listeners={port: unit}, files=[], overrides=[], postgres="")
    )
    with pytest.raises(ClusterError, match=f"already listens on port {port}"):
        other_software.refuse(
            node, Foreign(listeners={port: "shop.service"}, files=[], overrides=[], postgres="")
        )


def with_home(home: str) -> tuple[Node, Foreign]:
    cluster = cluster_with()
    node = Node(cluster, cluster.host("node1"), replace(PLATFORMS["debian"], home=home))
    return node, Foreign(listeners={}, files=[], overrides=[], postgres=f"{home}:/bin/bash")


@pytest.mark.parametrize("unusable", ["/home/postgres", "/data/pgdata", "/srv/a;b"])
def test_postgres_keeps_its_home_if_the_services_can_use_it(unusable: str) -> None:
    other_software.refuse(*with_home("/var/lib/pgsql"))
    with pytest.raises(ClusterError, match="which the services cannot use"):
        other_software.refuse(*with_home(unusable))


@pytest.mark.parametrize(
    "path", ["/etc/pgbackrest/pgbackrest.conf", "/usr/local/lib/python3.13/dist-packages/patroni"]
)
def test_what_overrides_the_clusters_files_stops_only_a_first_deploy(
    path: str, capsys: pytest.CaptureFixture[str]
) -> None:
    node, foreign = with_home(HOME)
    foreign["overrides"].append(path)
    with pytest.raises(ClusterError, match=path):
        other_software.refuse(node, foreign)
    other_software.refuse(node, foreign, is_deployed=True)
    assert f"Warning: {path}" in capsys.readouterr().err
