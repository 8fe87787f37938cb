"""`pgha upgrade` under write load, on database hosts that also run HAProxy."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg
import pytest

from pgha.model.systems.versions import Feature
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample
from tests.e2e.support.upgrading import (
    BEHIND_THE_POOLS,
    change_settings,
    is_ready,
    pgha,
    publish_updates,
    started,
    writing,
)

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.PG17


@contextmanager
def pooled_reads() -> Iterator[list[str]]:
    """Read in one session of the pooled port during the block, and collect the errors."""
    errors, stop = list[str](), threading.Event()

    def read() -> None:
        try:
            with bed.connect(bed.POOLED, dbname="app_ro", host=bed.VIRTUAL_IP) as connection:
                while not stop.is_set():
                    connection.execute("SELECT pg_sleep(0.05)")
        except psycopg.Error as error:
            errors.append(str(error))

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield errors
    finally:
        stop.set()
        reader.join()


def test_from_debians_packages_to_those_of_pgdg() -> None:
    change_settings(packages_source="pgdg")
    bed.deploy()
    offered = bed.on("node1", "apt-cache policy pgbouncer | awk '/Candidate:/ { print $2 }'")
    checks = pgha("check", status=1 if Feature.SEPARATE_CLIENTS.is_in(offered) else 0)
    assert "pgbouncer 1.26" in checks, "PGDG does not mark it as a security update"
    before = started("node1", "patroni")
    preview = pgha("upgrade", "--preview")
    assert " 4.0.7" in preview
    assert "-> 4.1." in preview
    assert "switches over from" in preview
    assert started("node1", "patroni") == before
    with writing():
        pgha("upgrade", "-y")
    assert "patroni 4.1" in bed.on("node1", "patroni --version")
    bed.deploy()
    assert "is up to date" in pgha("upgrade")


def test_pooled_clients_see_no_error() -> None:
    publish_updates(*BEHIND_THE_POOLS)
    assert "pending updates: " in pgha("check")
    timeline, pooler = bed.TARGET.timeline(), started("node1", "pgbouncer")
    with writing() as clients, pooled_reads() as read_errors:
        output = pgha("upgrade", "-y")
    assert clients.pooled_errors == read_errors == []
    assert bed.TARGET.timeline() == timeline + 1, "there is one switchover"
    assert started("node1", "pgbouncer") == pooler
    assert "no update is pending" in output
    assert "uses replaced files" in output


def test_it_refuses_to_start_on_a_cluster_that_is_not_ready() -> None:
    with bed.connect(bed.RW) as connection, connection.transaction():
        connection.execute("SELECT pg_sleep(2)")
        output = pgha("upgrade", "--max-transaction-seconds", "1", status=1)
    assert "a transaction of app on " in output
    primary = bed.primary()
    replica, other = (name for name in bed.NODES if name != primary)
    for unit, command, refusal in (
        ("patroni", "upgrade", f": {replica} is unreachable"),
        ("patroni", f"reboot {other}", f" while {replica} is down"),
        ("etcd", "reboot pgbackrest", f": etcd on {replica}"),
    ):
        bed.on(replica, f"systemctl stop {unit}")
        output = pgha(*command.split(), "-y", status=1)
        bed.on(replica, f"systemctl start {unit}")
        assert f"cannot {command}{refusal}" in output
        bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)


STEPS = (
    "Download updates", "Install updates", "Move pooled reads", "Restart services",
    "Route reads to all replicas", "Switch over", bed.SWITCHING, "== node3: etcd",
    "== node1: HAProxy",
)  # fmt: skip


def test_the_same_command_continues_a_killed_upgrade() -> None:
    bed.deploy("--data", "packages_locked=true", "--data", "phases=packages")
    publish_updates(*BEHIND_THE_POOLS, "pgbouncer", "keepalived")
    command = bed.command("day2/upgrade.py", "-y", "--data", "packages_locked=true")
    with writing():
        for step in sample(STEPS, always=[bed.SWITCHING]):
            bed.kill_at(step, command)
            bed.wait_until("the cluster to settle", is_ready, deadlines.REJOIN)
        assert bed.pyinfra(*command[4:]).code == 0
    assert "patroni" in bed.on("node1", "apt-mark showhold")
    for host in bed.HOSTS:
        bed.on(host, "apt-mark unhold $(apt-mark showhold)")
    assert "is up to date" in pgha("upgrade")
    assert "DRAIN" not in bed.on("node1", "curl -s '127.0.0.1:7000/;csv' | grep ^ro_replicas")
