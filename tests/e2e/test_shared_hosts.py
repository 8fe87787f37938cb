"""HAProxy, PostgreSQL and etcd on each of three hosts, with a fourth host for the backups."""

import json
from collections.abc import Iterator

import psycopg
import pytest
import yaml

from pgha.chaos.target import Target
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.testbed import control
from tests.testbed.hosts import secrets_file, virtual_ip

pytestmark = pytest.mark.long

TESTBED = bed.NAME
ADDRESS = virtual_ip(TESTBED)
WRITE = "SELECT pg_logical_emit_message(true, 'test', 'write')"


@pytest.fixture(scope="module")
def small() -> Target:
    """A deployed cluster of four hosts."""
    states.enter_installed(PGHA_SHARED="1")
    bed.deploy()
    return bed.TARGET


@pytest.fixture
def target(small: Target) -> Iterator[Target]:
    """The cluster, which is healthy before and after the test."""
    bed.wait_until("a healthy cluster before the test", small.is_healthy, deadlines.REJOIN)
    yield small
    bed.wait_until("a healthy cluster after the test", small.is_healthy, deadlines.REJOIN)


def connect(port: int = bed.RW) -> psycopg.Connection[tuple[object, ...]]:
    """Return a connection of the application to the virtual IP."""
    password = yaml.safe_load(secrets_file(TESTBED).read_text())["roles"]["app"]
    return psycopg.connect(
        host=ADDRESS, port=port, user="app", dbname="app", password=password, autocommit=True,
        connect_timeout=5, sslmode="verify-full", sslrootcert=str(control.ca_file(TESTBED)),
    )  # fmt: skip


def writes() -> bool:
    """Return whether clients can write, directly and through PgBouncer."""
    try:
        for port in (bed.RW, bed.POOLED):
            with connect(port) as connection:
                connection.execute(WRITE)
    except psycopg.OperationalError:
        return False
    return True


def failed_checks(*options: str) -> dict[str, str]:
    """Run the health checks; return the evidence of those that fail."""
    run = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json", *options)
    checks = json.loads(run.stdout)["checks"]
    return {check["name"]: str(check) for check in checks if check["status"] == "failed"}


def test_a_second_deploy_changes_nothing_and_all_checks_pass(target: Target) -> None:
    assert writes()
    assert bed.deploy().changes == []
    assert failed_checks() == {}


def test_a_package_upgrade_keeps_the_configuration(target: Target) -> None:
    files = "/etc/default/etcd /etc/haproxy/haproxy.cfg /etc/pgbouncer/pgbouncer.ini"
    before = target.control.shell("node1", f"sha256sum {files}")
    options = "-o Dpkg::Options::=--force-confask -o Dpkg::Options::=--force-confnew"
    packages = "etcd-server haproxy pgbouncer keepalived"
    reinstall = f"DEBIAN_FRONTEND=noninteractive apt-get install -qy --reinstall {options}"
    target.control.shell("node1", f"{reinstall} {packages}")
    assert target.control.shell("node1", f"sha256sum {files}") == before
    bed.wait_until("writes", writes, deadlines.SERVICE_BACK)


def test_a_full_haproxy_keeps_the_virtual_ip(target: Target) -> None:
    limit = ("--data", "haproxy_max_connections=20")
    bed.deploy(*limit)
    holder = target.active_haproxy()
    sessions = [connect() for _ in range(20)]
    try:
        with pytest.raises(psycopg.OperationalError, match="timeout"):
            connect()
        assert (
            "all 20 sessions are in use (haproxy_max_connections)"
            in failed_checks(*limit)["writes"]
        )
        assert target.active_haproxy() == holder
        for session in sessions:
            session.execute(WRITE)
        with connect(bed.POOLED) as pooled:  # the limit does not apply to PgBouncer's connections
            pooled.execute(WRITE)
    finally:
        for session in sessions:
            session.close()
    bed.deploy()


def test_the_loss_of_the_host_with_the_primary_and_the_virtual_ip(target: Target) -> None:
    lost = target.active_haproxy()
    if target.primary() != lost:
        run = bed.pyinfra("day2/switchover.py", "-y", "--data", f"candidate={lost}")
        assert run.code == 0, run.stderr[-4000:]
    assert (target.active_haproxy(), target.primary()) == (lost, lost)
    with connect() as connection:
        connection.execute("CREATE TABLE kept AS SELECT 1 AS id")
    target.control.power(lost, "kill")
    try:
        bed.wait_until("writes through another host", writes, deadlines.FAILOVER)
        with connect() as connection:
            assert connection.execute("SELECT id FROM kept").fetchall() == [(1,)]
        assert target.active_haproxy() != lost
    finally:
        target.control.power(lost, "start")
    bed.wait_until("the return of the host", target.is_healthy, deadlines.REJOIN)
    assert bed.deploy().changes == []
    assert failed_checks() == {}


def test_certificates_can_be_rotated(target: Target) -> None:
    with connect() as connection:
        run = bed.pyinfra("day2/rotate_certificates.py", "-y")
        assert run.code == 0, run.stderr[-4000:]
        connection.execute(WRITE)  # no session has ended
    assert writes()
    assert bed.deploy().changes == []
