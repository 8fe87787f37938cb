"""A cluster of one host, which keeps its own backups."""

import configparser
from typing import Any

import pytest

from pgha.operations import status
from pgha.operations.pgbackrest import hosts
from tests.support import harness
from tests.support.clusters import FIVE_HOSTS, OFFSITE, cluster_with
from tests.support.refusals import refusal

EVERYTHING = ("etcd", "postgres", "haproxy", "pgbackrest")
ONE = {**dict.fromkeys(FIVE_HOSTS, ()), "node1": EVERYTHING}


def files(**settings: Any) -> dict[str, str]:
    """Return pgBackRest's files on the one host."""
    case = {"cluster": {"groups": ONE, **settings}, "facts": {"FilesAndUnits": {"paths": "none"}}}
    repository = harness.run(hosts.configure_repository_host, case).files
    database = harness.run(hosts.configure_database_host, case).files
    assert not repository.keys() & database.keys(), "each deploy would write this file twice"
    return repository | database


@pytest.mark.parametrize("transport", ["ssh", "tls"])
def test_pgbackrest_connects_to_no_host(transport: str) -> None:
    written = files(pgbackrest_transport=transport)
    config = configparser.ConfigParser(interpolation=None)
    config.read_string(written[hosts.CONFIG])
    assert config["global"]["repo1-path"] == "/data/pgbackrest"
    assert config["global:archive-push"]["archive-async"] == "y"
    assert [*config["pgha"]] == ["pg1-path", "pg1-port", "pg1-socket-path"]
    assert "tls-server" not in written[hosts.CONFIG]
    assert hosts.SERVER_UNIT not in written


def test_each_repository_has_its_own_queue_and_keys() -> None:
    written = files(pgbackrest_repositories=[OFFSITE])
    main, offsite = (written[f"{hosts.PUSH_CONFIG}-{name}.conf"] for name in ("main", "offsite"))
    assert "repo1-path=/data/pgbackrest\n" in main
    assert "repo2-" not in main
    assert "repo2-s3-bucket=backups\n" in offsite
    assert "-host=" not in main + offsite


def test_a_second_database_host_needs_a_repository_host() -> None:
    error = refusal(groups={**ONE, "node2": ["postgres"]})
    assert "node1 is in the groups postgres and pgbackrest" in error.problem


@pytest.mark.parametrize(
    ("changes", "missing"),
    [
        ({}, []),
        ({"groups": ONE}, ["no failover", "no replica", "no backup elsewhere"]),
        ({"groups": ONE, "pgbackrest_repositories": [OFFSITE]}, ["no failover", "no replica"]),
        ({"groups": {"node2": (), "node3": ()}}, ["no failover", "no replica"]),
    ],
)
def test_the_status_says_what_is_missing(changes: dict[str, Any], missing: list[str]) -> None:
    lines = status.what_is_missing(cluster_with(**changes))
    assert [line.split("  ")[1] for line in lines if line.startswith("  no ")] == missing
    assert bool(lines) == bool(missing)
