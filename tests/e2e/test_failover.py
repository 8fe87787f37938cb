"""Failover, and the return of lost hosts."""

import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Event, Thread
from typing import Any

import psycopg
import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

pytestmark = pytest.mark.el


def query(port: int, sql: str) -> Any:
    """Return the first value of a query through HAProxy, or None if the connection fails."""
    try:
        with bed.connect(port) as connection:
            row = connection.execute(sql).fetchone()
            return row[0] if row else None
    except psycopg.OperationalError:
        return None


@contextmanager
def connecting_clients() -> Iterator[None]:
    """Start to connect twice a second. In the end, HAProxy must have answered or closed all."""
    ends, clients = Event(), list[socket.socket]()

    def connect() -> None:
        while not ends.wait(0.5):
            client = socket.create_connection((bed.HOSTS["haproxy"].address, bed.RW))
            client.sendall(bytes.fromhex("0000000804d2162f"))  # a request for TLS
            clients.append(client)

    thread = Thread(target=connect)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()
    for client in clients:
        client.settimeout(deadlines.SERVICE_BACK)
        with client, suppress(ConnectionResetError):
            client.recv(1)


SERVER = "SELECT host(inet_server_addr()) || ' ' || pg_is_in_recovery()"


def test_writes_and_reads_are_routed(cluster: None) -> None:
    leader = bed.primary()
    assert query(bed.RW, SERVER) == f"{bed.HOSTS[leader].address} false"
    replicas = {f"{bed.HOSTS[node].address} true" for node in bed.NODES if node != leader}

    def readers() -> set[str]:
        servers = {query(bed.RO, SERVER) for _ in range(6)}
        assert f"{bed.HOSTS[leader].address} false" not in servers
        return servers

    # HAProxy uses a replica that has just returned after its next health check.
    bed.wait_until(
        "reads from both replicas", lambda: readers() == replicas, deadlines.SERVICE_BACK
    )


def test_haproxy_routes_writes_to_the_primary_right_after_its_start(cluster: None) -> None:
    for command in ("reload", "restart", "reload"):
        bed.on("haproxy", f"systemctl {command} haproxy")
        servers = [query(bed.RW, SERVER) for _ in range(5)]
        assert servers == [f"{bed.HOSTS[bed.primary()].address} false"] * 5, command


@pytest.mark.long
@pytest.mark.debian_smoke
def test_a_killed_primary_is_replaced_and_returns_as_a_replica(cluster: None) -> None:
    old = bed.primary()
    with bed.connect(bed.RW) as connection:
        connection.execute("CREATE TABLE IF NOT EXISTS kept (id int PRIMARY KEY)")
        connection.execute("INSERT INTO kept VALUES (1) ON CONFLICT DO NOTHING")
    try:
        with connecting_clients():
            bed.docker("kill", "-s", "KILL", bed.HOSTS[old].container)
            address = bed.wait_until(
                "a new primary", lambda: query(bed.RW, SERVER), deadlines.FAILOVER
            ).split()[0]
        assert address != bed.HOSTS[old].address
        assert query(bed.RW, "SELECT count(*) FROM kept") == 1
        assert query(bed.RW, "SELECT pg_logical_emit_message(true, 'test', 'write')") is not None
    finally:
        bed.docker("start", bed.HOSTS[old].container)
    bed.wait_until("streaming on the old primary", bed.healthy, deadlines.REJOIN)
    assert bed.primary() != old
    assert bed.deploy().changes == []
    assert bed.primary() != old, "a deploy must not move the primary back"


@pytest.mark.long
def test_a_lost_primary_returns_to_an_idle_cluster(cluster: None) -> None:
    """Its data has diverged, and the new primary has written nothing since its last WAL segment."""
    old = bed.primary()
    bed.on(old, "pkill -STOP -f 'postgres: .*walsender'")
    bed.sql(old, "SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS unsent ()")
    bed.docker("kill", "-s", "KILL", bed.container(old))
    try:
        bed.wait_until("a new primary", lambda: bed.primary() not in ("", old), deadlines.FAILOVER)
        in_recovery = "SELECT pg_is_in_recovery()"
        bed.wait_until(
            "its promotion", lambda: bed.sql(bed.primary(), in_recovery) == "f", deadlines.FAILOVER
        )
        bed.sql(bed.primary(), "SELECT pg_switch_wal()")
    finally:
        bed.docker("start", bed.container(old))
    bed.wait_until("streaming on the old primary", bed.healthy, deadlines.REJOIN)
    assert "Done!" in bed.on(old, "journalctl -u patroni | grep pg_rewind: | tail -1")


def etcd_url(node: str) -> str:
    return f"https://{bed.HOSTS[node].address}:2379"


@pytest.mark.long
def test_a_deploy_recreates_a_member_with_a_new_disk(cluster: None) -> None:
    victim = next(node for node in bed.NODES if node != bed.primary())
    bed.on(victim, "systemctl stop patroni; rm -rf /data/pgdata /var/lib/etcd/pgha")
    bed.on(victim, "systemctl kill -s KILL etcd")
    # etcd restarts, and must not form a new cluster of one member under its old name.
    alone = f"{bed.ETCDCTL} --endpoints {etcd_url(victim)} --command-timeout=2s member list"
    for _ in range(5):
        assert bed.on(victim, f"{alone} 2>/dev/null; sleep 1", check=False) == ""
    refused = bed.pyinfra("deploy.py", "-y")
    assert refused.code != 0
    assert f"/data/pgdata on {victim} is missing" in refused.stderr
    assert "Starting operation" not in refused.stderr
    started = bed.on(victim, "systemctl start patroni 2>&1", check=False)
    assert "Assertion failed" in started, "without a deploy, Patroni must not use the system's disk"
    run = bed.deploy("--data", f"new_data={victim}")
    assert "Join or restart etcd members, one at a time" in run.changes
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)
    endpoints = ",".join(etcd_url(node) for node in bed.NODES)
    health = bed.on("node1", f"{bed.ETCDCTL} --endpoints {endpoints} endpoint health 2>&1")
    assert health.count("is healthy") == 3
    members = bed.on("node1", f"{bed.ETCDCTL} --endpoints {endpoints} member list")
    assert members.count("started") == 3
    assert bed.deploy().changes == []


@pytest.mark.long
def test_a_deploy_refuses_a_data_directory_that_patroni_does_not_manage(cluster: None) -> None:
    config = bed.platform().patroni_config
    victim = next(node for node in bed.NODES if node != bed.primary())
    bed.on(victim, f"systemctl stop patroni; mv {config} /root/patroni.was")
    version = bed.on(victim, "cat /data/pgdata/PG_VERSION; stat -c %Y /data/pgdata/base")
    try:
        run = bed.pyinfra("deploy.py", "-y")
        assert run.code == 1
        assert "that Patroni does not manage" in run.stderr
        assert "HINT" in run.stderr
        assert "Starting operation" not in run.stderr
    finally:
        bed.on(victim, f"mv /root/patroni.was {config}")
    assert bed.on(victim, "cat /data/pgdata/PG_VERSION; stat -c %Y /data/pgdata/base") == version
    bed.deploy()
