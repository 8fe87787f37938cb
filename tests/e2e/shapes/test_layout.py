"""One cluster has dedicated replicas, zones, the company's certificate and two disks per member.

It begins with PostgreSQL 15. Each test continues where the previous one has ended.
"""

import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import psycopg
import pytest
import yaml

from tests.e2e.support import deadlines, outputs, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder, writing
from tests.support.company import NAME, Company
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

PROXY, REPORTS, DELAYED, HEALTH = "pgbackrest", 5002, 5003, 8080
PORTS = (bed.RW, bed.RO, REPORTS, bed.POOLED)
DATA, WAL = "/data/pgdata/pgdata", "/wal/pgwal"
ZONES = {"node1": "b", "node2": "b", "node3": "a", "node4": "c", "node5": "c"}
# Nothing can be renamed or hard-linked across bind mounts, as with disks.
MOUNT = f"""
umask 022
for path in /data/pgdata {WAL}; do
    mountpoint -q $path && continue
    mkdir -p $path /srv/disks$path && mkdir -m 700 /srv/disks$path/lost+found
    echo "/srv/disks$path $path none bind" >>/etc/fstab && mount $path
done
"""
PURPOSES = f"""
for _name, _data in _nodes:
    _data["zone"] = {ZONES}[_name]
_nodes[3][1]["replica_for"] = "reports"
_nodes[4][1]["replica_delay"] = "1min"
"""


@pytest.fixture(scope="module")
def folder() -> Folder:
    states.enter_bare(PGHA_BASE="debian13-pg15", PGHA_NODES="5", PGHA_SHARED="1")
    return Folder(STATE / bed.NAME / "layout")


def connect(folder: Folder, port: int, sslmode: str = "verify-full") -> psycopg.Connection[Any]:
    """Return a session of a client that trusts only the company's root CA."""
    password = yaml.safe_load((folder.path / "secrets.yml").read_text())["roles"]["app"]
    root = str(folder.path / "root.crt") if sslmode == "verify-full" else None
    return psycopg.connect(
        host=NAME, hostaddr=bed.HOSTS[PROXY].address, port=port, user="app", password=password,
        sslmode=sslmode, sslrootcert=root, autocommit=True,
    )  # fmt: skip


def server_of(folder: Folder, port: int) -> str:
    with connect(folder, port) as session:
        [(address,)] = session.execute("SELECT host(inet_server_addr())")
    return next(name for name, host in bed.HOSTS.items() if host.address == address)


def is_healthy() -> bool:
    states_now = sorted(member["state"] for member in bed.members().values())
    return states_now == ["in archive recovery", "running", *["streaming"] * 3]


@contextmanager
def undisturbed(folder: Folder) -> Iterator[None]:
    """Require that sessions on all ports continue, and that no write of a new one fails."""
    with ExitStack() as stack:
        sessions = [stack.enter_context(connect(folder, port, "require")) for port in PORTS]
        with writing(folder, bed.HOSTS[PROXY].address) as writes:
            yield
        assert writes.errors == []
        assert all(session.execute("SELECT 1").fetchone() for session in sessions)


def assert_layout(folder: Folder) -> None:
    assert ZONES[server_of(folder, bed.RW)] == "b"
    assert {server_of(folder, bed.RO) for _ in range(4)} <= {"node1", "node2", "node3"}
    assert server_of(folder, REPORTS) == "node4"
    assert not re.search("node[45]", bed.sql(bed.primary(), "SHOW synchronous_standby_names"))
    assert bed.sql("node5", "SHOW recovery_min_apply_delay") == "1min"
    for node in bed.NODES:
        assert bed.sql(node, "SHOW data_directory") == DATA
        linked = bed.on(node, f"readlink -f {DATA}*/pg_wal | sort")
        assert linked == bed.on(
            node, f"ls -d {WAL}/pg_wal*"
        )  # all are there, and none is left over


def assert_delayed_replica_follows(folder: Folder) -> None:
    created = bed.sql(bed.primary(), "SELECT pg_current_xact_id()")
    bed.sql(bed.primary(), f"CREATE ROLE role_{created}; SELECT pg_switch_wal()")
    has_role = f"SELECT 1 FROM pg_roles WHERE rolname = 'role_{created}'"
    bed.wait_until("the delayed commit", lambda: bed.sql("node5", has_role), deadlines.DEPLOY)
    assert server_of(folder, DELAYED) == "node5"


def test_the_first_deploy_warns_of_a_zone_and_sizes_the_small_replica(folder: Folder) -> None:
    for node in bed.NODES:
        bed.on(node, MOUNT)
    bed.docker("update", "--cpuset-cpus", "0", bed.container("node4"))
    folder.create()
    folder.configure(
        postgresql_wal_dir=WAL, cluster_primary_zone="b", haproxy_health_port=HEALTH,
        tls_client_names=[NAME], haproxy_check_ms=3000,
    )  # fmt: skip
    folder.describe(bed.NODES, "_nodes[:3]", haproxy=PROXY, pgbackrest=PROXY)
    folder.inventory.write_text(folder.inventory.read_text() + PURPOSES)
    assert "the loss of zone b can cost acknowledged commits" in folder.run("pgha deploy -y")
    assert "Delayed" in outputs.follow(
        folder, "layout", "pgha status", own={"Cluster shop": "Cluster pgha"}
    )
    workers = "SHOW max_parallel_workers"
    assert bed.sql("node4", workers) == "1" != bed.sql("node1", workers)
    assert "never promoted" in folder.refused("pgha switchover node4 -y")


def test_the_certificate_of_the_company_arrives_without_ending_a_session(folder: Folder) -> None:
    company = Company("First")
    company.write(folder.path, company.server(days=(-1, 10)))
    folder.configure(tls_certificate_file="db.crt", tls_key_file="db.key")
    with undisturbed(folder):
        folder.run("pgha deploy -y")
    assert_layout(folder)
    assert "expires in 9 days" in folder.run("pgha check")


def test_a_certificate_of_another_ca_replaces_it(folder: Folder) -> None:
    company = Company("Second")
    company.write(folder.path, company.server())
    assert "Deploy to all hosts" in folder.refused("pgha deploy -y --limit node1")
    with undisturbed(folder):
        folder.run("pgha deploy -y --phases certificates")
    assert all(server_of(folder, port) for port in PORTS)
    assert bed.on("node1", "grep -c BEGIN /etc/pgha/servers.crt") == "2"
    assert "matches its settings" in folder.run("pgha drift")


def test_the_health_port_fails_without_pgbouncer(folder: Folder) -> None:
    def status() -> str:
        request = f"exec 3<>/dev/tcp/{bed.HOSTS[PROXY].address}/{HEALTH}"
        request += r"; printf 'GET /health HTTP/1.0\r\n\r\n' >&3; head -n 1 <&3"
        return folder.run(request).split()[1]

    bed.on(PROXY, "systemctl stop pgbouncer")
    bed.wait_until("an unhealthy host", lambda: status() == "503", deadlines.REJOIN)
    bed.on(PROXY, "systemctl start pgbouncer")
    bed.wait_until("a healthy host", lambda: status() == "200", deadlines.REJOIN)


def test_a_failover_is_early_and_stays_in_the_zone(folder: Folder) -> None:
    old = bed.primary()
    with writing(folder, bed.HOSTS[PROXY].address) as writes:
        bed.wait_until("a write", lambda: writes.acknowledged, deadlines.REJOIN)
    bed.docker("kill", bed.container(old))  # without writes, so that the replicas have the same WAL
    bed.wait_until("a new primary", lambda: bed.primary() not in ("", old), deadlines.REJOIN)
    bed.docker("start", bed.container(old))
    bed.wait_until("a healthy cluster", is_healthy, deadlines.REJOIN)
    logs = "".join(bed.on(node, "journalctl -u pgha-early-failover") for node in bed.NODES)
    assert f"released the leader lock of {old}" in logs
    assert folder.sql("SELECT max(id) FROM written") == str(max(writes.acknowledged))
    assert_delayed_replica_follows(folder)
    assert "running pg_rewind" not in bed.on("node5", "journalctl -u patroni"), "it lost its delay"
    assert_layout(folder)


def test_a_restore_to_before_an_accident_keeps_the_layout(folder: Folder) -> None:
    rows = folder.sql("SELECT count(*) FROM written")
    folder.run("pgha psql -c CHECKPOINT && pgha psql app -c 'DROP TABLE written'")
    accident = re.search(r"\d+-\d+-[0-9A-F]{7,}", folder.run("pgha accidents written"))
    assert accident is not None
    folder.run(f"pgha restore --before {accident[0]} --confirm pgha")
    assert folder.sql("SELECT count(*) FROM written") == rows
    folder.run("pgha reinit node3 -y")
    bed.wait_until("a healthy cluster", is_healthy, deadlines.REJOIN)
    assert_layout(folder)


def test_a_major_upgrade_keeps_the_layout(folder: Folder) -> None:
    assert ": passed" in folder.run("pgha upgrade --major 18 --test")
    with writing(folder, bed.HOSTS[PROXY].address):
        folder.run("pgha upgrade --major 18 --confirm pgha")
    folder.configure(postgresql_version=18)
    assert "checks passed" in folder.run("pgha upgrade --keep -y")
    assert {bed.sql(node, "SHOW server_version_num")[:2] for node in bed.NODES} == {"18"}
    assert_delayed_replica_follows(folder)
    assert_layout(folder)


def test_the_clusters_own_certificate_returns_without_ending_a_session(folder: Folder) -> None:
    folder.configure(tls_certificate_file=None, tls_key_file=None)
    with undisturbed(folder):
        folder.run("pgha deploy -y")
    (folder.path / "root.crt").write_text(bed.on(PROXY, "cat /etc/pgha/ca.crt"))
    assert all(server_of(folder, port) for port in PORTS)
    assert bed.on("node1", "find /etc/pgha -name company.pem -o -name servers.crt") == ""
