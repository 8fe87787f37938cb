"""Routing by HAProxy, also while replicas lag or are down, Patroni crashes, or HAProxy restarts."""

import os
import re
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import psycopg
import pytest

from pgha.chaos import steps
from pgha.model.systems.versions import Feature
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

SERVER = "SELECT host(inet_server_addr()), pg_is_in_recovery()"
WRITE = "SELECT pg_logical_emit_message(true, 'test', repeat('x', 1000000))"
Answer = tuple[str, bool]


def server(port: int) -> Answer | None:
    """Return the host that answers a new connection, and whether it is a replica."""
    try:
        with bed.connect(port) as connection:
            address, is_replica = connection.execute(SERVER).fetchone() or ("", False)
    except psycopg.OperationalError:
        return None
    return next(name for name, host in bed.HOSTS.items() if host.address == address), is_replica


def read_servers(times: int = 6) -> set[str]:
    """Return the hosts that answer new connections for reads; "" for a rejected connection."""
    return {answer[0] if (answer := server(bed.RO)) else "" for _ in range(times)}


def wait_for_reads_from(names: set[str]) -> None:
    bed.wait_until(f"reads from {names}", lambda: read_servers() == names, deadlines.SERVICE_BACK)


def replicas() -> list[str]:
    primary = bed.primary()
    return [node for node in bed.NODES if node != primary]


@contextmanager
def settings(**values: object) -> Iterator[None]:
    """Change HAProxy's settings until the block ends."""
    data = [
        word for name, value in values.items() for word in ("--data", f"haproxy_{name}={value}")
    ]
    bed.deploy("--data", "phases=haproxy", *data)
    try:
        yield
    finally:
        bed.deploy("--data", "phases=haproxy")


def signal_replay(node: str, signal: str) -> None:
    """Send STOP or CONT to the startup process. Patroni would resume a replay paused with SQL."""
    bed.on(node, f"kill -{signal} $(pgrep -f '^postgres: pgha: startup ')")


@pytest.mark.long
def test_a_lagging_replica_keeps_its_sessions_but_gets_no_new_ones(cluster: None) -> None:
    lagging, other = replicas()
    with settings(ro_max_lag_mib=2):
        wait_for_reads_from({lagging, other})
        sessions = [bed.connect(bed.RO) for _ in range(2)]
        signal_replay(lagging, "STOP")
        try:
            for _ in range(6):
                bed.sql(bed.primary(), WRITE)
            wait_for_reads_from({other})
            servers = {str((session.execute(SERVER).fetchone() or [""])[0]) for session in sessions}
            assert servers == {bed.HOSTS[node].address for node in (lagging, other)}
        finally:
            signal_replay(lagging, "CONT")
        wait_for_reads_from({lagging, other})
        for session in sessions:
            session.close()


@pytest.mark.long
def test_reads_without_a_replica_go_to_the_primary_unless_the_settings_forbid_it(
    cluster: None,
) -> None:
    primary, lost = bed.primary(), replicas()
    for node in lost:
        bed.on(node, "systemctl stop patroni")
    try:
        wait_for_reads_from({primary})
        with settings(ro_fallback="none"):
            wait_for_reads_from({""})
        wait_for_reads_from({primary})
    finally:
        for node in lost:
            bed.on(node, "systemctl start --no-block patroni")
    wait_for_reads_from(set(lost))


def test_a_crash_of_patroni_ends_no_session_and_causes_no_failover(cluster: None) -> None:
    primary, timeline = bed.primary(), bed.members()[bed.primary()]["timeline"]
    pid = "systemctl show -p MainPID --value patroni"
    with bed.connect(bed.RW) as connection:
        old = bed.on(primary, pid)
        bed.on(primary, f"kill -9 {old}")

        def is_back() -> bool:
            connection.execute("SELECT pg_logical_emit_message(true, 'test', 'write')")
            return bed.healthy() and bed.on(primary, pid) not in (old, "0")

        bed.wait_until("restart of Patroni", is_back, deadlines.SERVICE_BACK)
    assert bed.members()[primary]["timeline"] == timeline
    assert bed.primary() == primary


def test_haproxy_routes_correctly_right_after_its_start(cluster: None) -> None:
    primary = bed.primary()
    for _ in range(3):
        bed.on("haproxy", "systemctl restart haproxy")
        answers: list[Answer] = []
        end = time.monotonic() + deadlines.COMMAND
        while len(answers) < 5:
            assert time.monotonic() < end
            if answer := server(bed.RW):
                answers.append(answer)
                assert answer == (primary, False)
            if answer := server(bed.RO):
                assert answer[1], "a connection for reads reached the primary"


def test_reads_reach_only_replicas_during_a_reload(cluster: None) -> None:
    expected = {(node, True) for node in replicas()}
    with ThreadPoolExecutor(60) as pool:
        reload = pool.submit(bed.on, "haproxy", "systemctl reload haproxy")
        sessions = []
        while not reload.done():
            sessions.append(pool.submit(server, bed.RO))
            time.sleep(0.1)
        reload.result()
        sessions += [pool.submit(server, bed.RO) for _ in range(6)]
    assert {session.result() for session in sessions} == expected


def test_no_write_reaches_a_replica_if_patroni_hangs_when_haproxy_starts(cluster: None) -> None:
    # HAProxy checks the members in the order of the inventory. The primary has to fail first.
    if bed.primary() != "node1":
        assert bed.pyinfra("day2/switchover.py", "-y", "--data", "candidate=node1").code == 0
    hanging = ("node1", "node3")
    for node in hanging:
        bed.on(node, f"{steps.KEEP_FROZEN} kill -STOP {steps.PATRONI}")
    try:
        bed.on("haproxy", "systemctl restart haproxy")
        with ThreadPoolExecutor(60) as pool:
            sessions = []
            for _ in range(60):
                sessions.append(pool.submit(server, bed.RW))
                time.sleep(0.05)  # new sessions throughout the first three seconds
    finally:
        steps.THAW(bed.TARGET, hanging)
    # Until its first check, an old HAProxy takes a replica for the primary. It rejects writes.
    has_state = bed.supports("haproxy", Feature.INIT_STATE)
    replicas = {(node, True) for node in bed.NODES if not has_state}
    assert {session.result() for session in sessions} <= {None, ("node1", False), *replicas}
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    # HAProxy refuses sessions until its next health check.
    answer = bed.wait_until("a session for writes", lambda: server(bed.RW), deadlines.SERVICE_BACK)
    assert answer == ("node1", False)


@pytest.mark.long
def test_vacuum_cancels_no_long_report(cluster: None) -> None:
    count = "SELECT count(*) FROM old_rows"
    with bed.connect(bed.RW) as writer, bed.connect(bed.RO) as reader:
        writer.execute("CREATE TABLE old_rows AS SELECT generate_series(1, 1000) AS x")
        bed.wait_until("the table on the replica", lambda: exists(reader), deadlines.COMMAND)
        try:
            with reader.transaction():
                reader.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
                assert reader.execute(count).fetchone() == (1000,)
                writer.execute("DELETE FROM old_rows")
                writer.execute("VACUUM old_rows")
                # Without hot_standby_feedback, PostgreSQL cancels the report after 30 s.
                reader.execute("SELECT pg_sleep(35)")
                assert reader.execute(count).fetchone() == (1000,)
        finally:
            writer.execute("DROP TABLE old_rows")


def exists(connection: psycopg.Connection[Any]) -> bool:
    return connection.execute("SELECT to_regclass('old_rows')").fetchone() != (None,)


def logged(host: str, unit: str, text: str) -> str:
    """Return the last line that contains a text in the journal of a unit."""
    command = f"journalctl -q -o cat -n 1000 -u {unit} | grep -F '{text}' | tail -1"
    return bed.wait_until(f"{text} in a log", lambda: bed.on(host, command), deadlines.COMMAND)


def test_logs_lead_from_a_query_to_its_client(cluster: None) -> None:
    with bed.connect(bed.RW, application_name="report") as connection:
        with socket.socket(fileno=os.dup(connection.fileno())) as client:
            port = client.getsockname()[1]
        with pytest.raises(psycopg.errors.UndefinedTable):
            connection.execute("SELECT * FROM missing")
        line = logged(bed.primary(), "patroni", 'relation "missing"')
        seen = re.search(r" app@app report ([\d.]+)\((\d+)\) ERROR: ", line)
        assert seen, line
        assert f":{port} [" in logged("haproxy", "haproxy", f"as {seen[1]}:{seen[2]}")


def test_waiting_pools_reach_a_new_primary_that_is_still_listed_as_a_replica(cluster: None) -> None:
    """The quick check sends them to a member's listener before the slow one sees its promotion."""
    replica = next(node for node in bed.NODES if node != bed.primary())
    bed.wait_until("its state", lambda: "NOLB" in bed.server_state("haproxy", "rw", replica))
    request_tls = f"""import socket
client = socket.socket(socket.AF_UNIX)
client.connect(b"\\0pgha-{replica}".ljust(108, b"\\0"))
client.sendall(bytes.fromhex("0000000804d2162f"))
print(client.recv(1).decode())"""
    assert bed.on("haproxy", "python3", stdin=request_tls) == "S"
