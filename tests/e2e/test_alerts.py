"""Almost every alert arrives at Alertmanager when its fault is injected, and none without a fault.

Prometheus evaluates the deployed rules. Where a fault would take hours or fill a disk, the rule
gets a lower limit; tests/templates/test_alerts.py covers the real limits of slow outages. Two
alerts have no test here, because containers share the clock and the memory of their machine:
ClockWrong and OutOfMemory.
"""

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from threading import Thread
from typing import Any

import psycopg
import pytest

from pgha.chaos import disks
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.prometheus import HOST, query, sensitive_rules, wait_for
from tests.e2e.support.settings import PATRONICTL

pytestmark = [pytest.mark.alerts, pytest.mark.long, pytest.mark.usefixtures("cluster")]
PGBACKREST = "cd / && runuser -u postgres -- pgbackrest --stanza=pgha"
BACKGROUND = "systemd-run --quiet --collect --unit"  # followed by the unit's name and its command
WAL_300_MIB = (
    "SELECT pg_logical_emit_message(false, 'fill', repeat('x', 1048576))"
    " FROM generate_series(1, 300)"
)


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


@contextmanager
def fault(host: str, inject: str, undo: str) -> Iterator[None]:
    """Inject a fault with one command, and undo it with another."""
    try:
        bed.on(host, inject, timeout=deadlines.INSTALL)
        yield
    finally:
        bed.on(host, undo)


def replicas() -> list[str]:
    primary = bed.primary()
    return [node for node in bed.NODES if node != primary]


def test_no_alert_fires_without_a_fault() -> None:
    """A switchover and a rolling restart. An alert that would fire later is pending at the end."""
    started = time.time()
    assert bed.pyinfra("day2/switchover.py", "-y").code == 0
    for node in bed.NODES:
        bed.on(node, f"{PATRONICTL} restart --force pgha {node}")
        bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    # The rules have seen the last restart when all metrics are newer by one of their intervals.
    is_calm = f"min(timestamp(up)) > {time.time() + 15} unless on () ALERTS"
    bed.wait_until("no pending alert", lambda: query(is_calm), deadlines.REJOIN)
    window = int(time.time() - started)
    assert query(f'count_over_time(ALERTS{{alertstate="firing"}}[{window}s])') == []


def test_alerts_about_hosts_and_etcd() -> None:
    replica = replicas()[0]
    [(_, free_memory)] = query("min(node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)")
    [(_, free_disk)] = query("min(node_filesystem_avail_bytes / node_filesystem_size_bytes)")
    allocate = f"python3 -c 'import time; x = b\"x\" * {2 << 30}; time.sleep(900)'"
    # Deploys write the metric. A certificate gets older without any change to it.
    expiry, soon = "/var/lib/pgha/metrics/pgha_certificates.prom", int(time.time()) + 5 * 86400
    fill_etcd = (
        "for i in $(seq 8); do head -c 1000000 /dev/zero | tr '\\0' x"
        " | /usr/local/sbin/pgha-etcdctl put /filler || exit; done"
    )
    slow_disk = "strace -f -e trace=fdatasync -e inject=fdatasync:delay_enter=700000 -p"
    write = "for i in $(seq 9); do /usr/local/sbin/pgha-etcdctl put /filler x || :; done"
    faults = (
        (replica, f"{BACKGROUND} pgha-filler {allocate}", "systemctl stop pgha-filler"),
        (replica, fill_etcd, "/usr/local/sbin/pgha-etcdctl del /filler"),
        (
            replica,
            f"apt-get install -qy strace && {BACKGROUND} pgha-slow {slow_disk} $(pidof etcd)"
            f" && {write}",
            "systemctl stop pgha-slow",
        ),
        (
            "haproxy",
            f"sed -i.kept 's/ 1[0-9]*$/ {soon}/' {expiry}",
            f"mv {expiry}.kept {expiry}",
        ),
        (
            "haproxy",
            "systemd-run --quiet --unit pgha-broken false",
            "systemctl reset-failed pgha-broken",
        ),
        ("haproxy", "systemctl stop pgbouncer", "systemctl start pgbouncer"),
        (
            replica,
            "systemctl stop prometheus-postgres-exporter",
            "systemctl start prometheus-postgres-exporter",
        ),
        # The cluster writes to an overlay, which the alerts ignore. Without this service, they
        # cover all disks, also the one below that overlay.
        (replica, "systemctl stop pgha-disks", "systemctl start pgha-disks"),
        (replica, "fallocate -l 4G /var/filler", "rm /var/filler"),  # last: it is a short trend
    )
    with ExitStack() as stack:
        stack.enter_context(
            sensitive_rules(
                MemoryLow=("0.05", f"{free_memory - 0.04}"),
                DiskAlmostFull=("0.05", f"{free_disk - 0.005}"),
                DiskFillsUp=("0.4", "1"),
                EtcdAlmostFull=("0.8", "0.002"),
                EtcdDiskSlow=("[5m]", "[10m]"),
            )
        )
        for each in faults:
            stack.enter_context(fault(*each))
        wait_for(
            "MemoryLow", "DiskAlmostFull", "DiskFillsUp",
            f"EtcdAlmostFull {replica}", f"EtcdDiskSlow {replica}",
            "CertificateExpiresSoon haproxy", "CertificateExpires haproxy",
            "UnitFailed haproxy", "PoolerDown haproxy", f"ExporterDown {replica}",
        )  # fmt: skip


def test_the_alert_names_a_member_whose_disk_hangs() -> None:
    disks.provide(bed.TARGET)
    primary = bed.primary()
    disks.DATA.faults()["hangs"](bed.TARGET, [primary])
    try:
        wait_for(f"MemberHangs {primary}")
    finally:
        disks.repair(bed.TARGET, [primary])


def test_alerts_about_sessions() -> None:
    primary = bed.primary()
    burn_ids = "yes 'SELECT pg_current_xact_id();' | head -n 1500 | runuser -u postgres -- psql -Xq"
    with ExitStack() as stack:
        stack.enter_context(
            sensitive_rules(
                ConnectionsAlmostUsed=("0.85", "0.5"),
                HaproxyAlmostFull=("0.85", "0.001"),
                LongTransaction=("6 * 3600", "5"),
                TransactionIdsRunOut=("1e9", "1000"),
            )
        )
        stack.enter_context(
            fault(primary, f"{PATRONICTL} pause pgha", f"{PATRONICTL} resume --wait pgha")
        )
        restart = f"{PATRONICTL} edit-config --force -p max_locks_per_transaction="
        stack.enter_context(fault(primary, f"{restart}65 pgha", f"{restart}null pgha"))
        bed.on(primary, f"cd / && {burn_ids} >/dev/null")

        def connect(port: int) -> psycopg.Connection[Any]:
            session = bed.connect(port, prepare_threshold=None)
            stack.callback(session.close)
            return session

        for _ in range(50):
            connect(bed.RW)

        def use_pool() -> None:
            """Open transactions until one has to wait for a connection of the pool."""
            with suppress(psycopg.Error):  # the last one ends with its connection
                while True:
                    connect(bed.POOLED).execute("BEGIN")

        Thread(target=use_pool, daemon=True).start()
        wait_for(
            f"ConnectionsAlmostUsed {primary}", "HaproxyAlmostFull", f"LongTransaction {primary}",
            "TransactionIdsRunOut", "ClientsWaitForPool", "PatroniPaused",
            f"RestartPending {primary}",
        )  # fmt: skip


def test_alerts_about_replicas() -> None:
    """One replica stops replaying WAL. The other one loses its primary, and is then promoted."""
    primary, (slow, cut_off) = bed.primary(), replicas()
    route = f"blackhole {bed.HOSTS[primary].address}"
    with ExitStack() as stack:
        stack.enter_context(sensitive_rules(SlotRetainsWal=("/ 2", "/ 100")))
        stack.enter_context(
            fault(primary, f"{PATRONICTL} pause --wait pgha", f"{PATRONICTL} resume --wait pgha")
        )
        bed.sql(slow, "SELECT pg_wal_replay_pause()")
        stack.callback(bed.sql, slow, "SELECT pg_wal_replay_resume()")
        with fault(cut_off, f"ip route add {route}", f"ip route del {route}"):
            bed.sql(primary, WAL_300_MIB)
            wait_for("ReplicaLags", f"ReplicaNotStreaming {cut_off}", f"SlotRetainsWal {primary}")
        bed.sql(cut_off, "SELECT pg_promote()")
        wait_for("SeveralPrimaries")
        bed.on(cut_off, "runuser -u postgres -- pkill -QUIT -o -x postgres")
        wait_for(f"MemberDown {cut_off}")


def test_alerts_about_a_lost_primary() -> None:
    primary = bed.primary()
    with ExitStack() as stack:
        stack.enter_context(sensitive_rules())
        stop = "systemctl stop patroni", "systemctl start patroni"
        others = replicas()
        for node in others:
            stack.enter_context(fault(node, *stop))
        wait_for(f"ServiceDown {others[0]}", "NoServerForReads", "NoSynchronousStandby")
        stack.enter_context(fault(primary, *stop))
        wait_for("NoPrimary", "NoServerForWrites")
        bed.on(others[0], stop[1])
        wait_for("NoMemberIsPromoted")  # the primary has lost its voters


def test_alert_about_the_gate() -> None:
    node, unit = replicas()[0], "pgha-early-failover"
    with sensitive_rules(), fault(node, f"systemctl stop {unit}", f"systemctl start {unit}"):
        wait_for(f"GateDown {node}")
    hook = "/usr/local/bin/pgha-pre-promote"
    with sensitive_rules(), fault(node, f"chmod -x {hook}", f"chmod +x {hook}"):
        wait_for(f"GateFails {node}")


def test_alert_about_a_suspension_of_strict_durability() -> None:
    edit = f"{PATRONICTL} edit-config --force -s synchronous_mode_strict"
    with sensitive_rules(), fault(bed.primary(), f"{edit}=false", f"{edit}=true"):
        wait_for("DurabilitySuspended")


def test_alerts_about_etcd() -> None:
    with ExitStack() as stack:
        stack.enter_context(sensitive_rules())
        for node in replicas():
            stack.enter_context(fault(node, "systemctl stop etcd", "systemctl start etcd"))
        wait_for("EtcdWithoutLeader", "FailsafeMode")


def test_alerts_about_backups() -> None:
    primary = bed.primary()
    with ExitStack() as stack:
        stack.enter_context(
            sensitive_rules(
                ArchivingFails=("[30m]", "[1m]"),
                BackupTooOld=("* 3600", "* 0"),
                BackupCheckOverdue=("* 86400", "* 1"),
            )
        )
        stack.enter_context(fault(primary, f"{PGBACKREST} stop", f"{PGBACKREST} start"))
        bed.sql(primary, "SELECT pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal()")
        backup, check = "/data/pgbackrest/backup/pgha/latest", "systemctl start pgha-check@verify"
        damage = f"mv {backup}/bundle {backup}/lost && ! {check}"
        stack.enter_context(fault(HOST, damage, f"mv {backup}/lost {backup}/bundle && {check}"))
        wait_for(
            f"ArchivingFails {primary}", "BackupCheckFails", "BackupTooOld", "BackupCheckOverdue"
        )
