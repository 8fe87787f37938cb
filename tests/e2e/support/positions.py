"""PostgreSQL judges what the gate reads. Each test that leaves a healthy cluster ends with this."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from pgha.chaos.target import TargetError
from pgha.operations.patroni.early_failover import PROGRAM, UNIT
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

# Releases before 0.5 cannot print a position.
HAS_GATE = f"systemctl -q is-active {UNIT} && {PROGRAM} 2>&1 | grep -q ^position"
PSQL = "PGOPTIONS='-c search_path=pg_catalog' PGCONNECT_TIMEOUT=5 psql -XAtq -f -"
SERVER = """
SELECT json_build_object(
    'timeline', CASE WHEN pg_is_in_recovery()
        THEN (SELECT to_hex(received_tli) FROM pg_stat_wal_receiver WHERE status = 'streaming')
        ELSE left(pg_walfile_name(pg_current_wal_lsn() + 1), 8) END,
    'flushed', CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() - '0/0' END,
    'confirmed', (SELECT json_object_agg(host(client_addr), flush_lsn - '0/0')
        FROM pg_stat_replication WHERE state = 'streaming' AND usename = 'replicator')
)
"""
# This runs with the modules that the host has, in place of their main program.
WITH_MODULES = f"""sh -c "$(sed 's/-m agents.early_failover/-/' {PROGRAM})" """
GATE = """
import json
from agents.early_failover import dcs, gate, settings
own = settings.load()
end = own.postgres.position()
counts = bool(end and own.postgres.remembers(end))
etcd = dcs.Dcs(own, lambda: None)  # the modules of 0.5.0 require a callback
for _ in own.etcd_endpoints:
    try:
        keys = etcd.current(own)
    except Exception:
        continue
    counts = counts and not (keys.is_synchronous and gate.contradicts(keys, own.name, end))
    break
print(json.dumps([*(end or (0, 0)), counts]))
"""


def _answer(node, command, stdin):
    """Return the JSON that a command prints; None if it fails."""
    with suppress(subprocess.TimeoutExpired, ValueError):
        return json.loads(bed.on(node, command, False, stdin, "postgres", timeout=20))
    return None


def _on_each(nodes, command, stdin):
    with ThreadPoolExecutor() as pool:
        answers = pool.map(lambda node: _answer(node, command, stdin), nodes)
        return dict(zip(nodes, answers, strict=True))


def _expected():
    """Return the timeline and the least position of each primary, and of those that stream."""
    servers = _on_each(bed.NODES, f"cd / && {HAS_GATE} && {PSQL}", SERVER)
    if not all(servers.values()):
        return {}
    names = {bed.HOSTS[node].address: node for node in bed.NODES}
    expected: dict[str, tuple[int, int]] = {}
    for node, server in servers.items():
        if server["timeline"]:
            ends = {bed.HOSTS[node].address: server["flushed"], **(server["confirmed"] or {})}
            timeline = int(server["timeline"], 16)
            expected |= {
                names[at]: (timeline, end) for at, end in ends.items() if at in names and end
            }
    return expected


def assert_true():
    """Each position has the primary's timeline, includes what was confirmed, and counts."""
    expected = _expected()
    read: dict[str, list[int] | None] = {}

    def is_true(node):
        timeline, end, counts = read[node] or (0, 0, False)
        return timeline == expected[node][0] and end >= expected[node][1] and counts

    def are_true():
        # The last confirmed bytes can belong to a record that is not complete yet.
        read.update(_on_each([*expected], WITH_MODULES, GATE))
        return all(map(is_true, expected)) or not _has_same_timelines(expected)

    try:
        bed.wait_until("true positions", are_true, deadlines.POSITIONS)
    except TargetError:
        raise AssertionError(f"PostgreSQL has {expected}, but the gate reads {read}") from None


def _has_same_timelines(before):
    """Return whether the cluster is still as it was. A test may have left a change under way."""
    now = _expected()
    return {node: now[node][0] for node in now} == {node: before[node][0] for node in before}
