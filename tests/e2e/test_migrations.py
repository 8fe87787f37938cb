"""`pgha try` predicts what real migrations do to the clients of a table with five million rows."""

import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.support import frameworks, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.frameworks import FOLDER, FRAMEWORKS, Program
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.getuid() != 0, reason="nsenter needs root")]

# A lock waits a second for autovacuum, and `pgha try` does not predict waits for other sessions.
TABLES = """
CREATE TABLE IF NOT EXISTS orders WITH (autovacuum_enabled = off) AS
SELECT id, nullif(id, 1000) % 9973 AS a, nullif(id, 1000) % 9973 AS b
FROM generate_series(1, 5000000) id;
CREATE TABLE IF NOT EXISTS customers (id int)"""
PROBES = {"reads": "SELECT FROM {} LIMIT 1", "writes": "INSERT INTO {} (id) VALUES (0)"}
BOTH = {("orders", "reads"), ("orders", "writes")}
# The number of each migration, the start of its verdict, and what it blocks.
MIGRATIONS = {
    "harmless": (11, "no table would be blocked", set()),
    "concurrent index": (12, "no table would be blocked", set()),
    "index": (13, "writes to orders would be blocked for about", {("orders", "writes")}),
    "rewrite": (14, "orders would be blocked for about", BOTH),
    "long transaction": (15, "orders would be blocked for about", BOTH),
    "not null": (16, "the migration would fail: column", set()),
}
WAITING = """SELECT relation::regclass::text,
CASE mode WHEN 'AccessShareLock' THEN 'reads' ELSE 'writes' END,
extract(epoch FROM now() - waitstart)::float FROM pg_locks WHERE waitstart < now() - interval '1 s'
AND mode IN ('AccessShareLock', 'RowExclusiveLock')"""


@pytest.fixture(scope="module")
def state():
    """A commit holds its locks until a replica has its WAL, which `pgha try` does not predict."""
    return states.SINGLE


@pytest.fixture(scope="module")
def with_frameworks(deployed):
    """The start of a command that runs on this machine, with the files of another host."""
    frameworks.install()
    # Real hosts have cores of their own. Here, other containers would slow these two down.
    bed.docker("update", "--cpu-shares=20000", *map(bed.container, (bed.primary(), "pgbackrest")))
    with bed.connect(bed.RW) as session:
        session.execute(TABLES)
        session.execute("VACUUM ANALYZE orders")
    pgha("backup")
    inspect = ["docker", "inspect", "-f", "{{.State.Pid}}", bed.OUTSIDER.container]
    pid = subprocess.check_output(inspect, text=True).strip()
    return ["nsenter", "-m", "-p", "-t", pid, "env", "PATH=/usr/bin", "PYTHONPATH=.", "sh", "-c"]


def on_cluster(name, command):
    """Return the exit status of a migration, and how long clients waited for each table."""
    waits, done = {}, threading.Event()

    def repeat(query):
        with bed.connect(bed.RW) as session:
            while not done.is_set():
                cursor = session.execute(query, prepare=False)
                if query is WAITING:
                    waits.update({(table, kind): seconds for table, kind, seconds in cursor})
                time.sleep(0.05)

    queries = [each.format(table) for each in PROBES.values() for table in ("orders", "customers")]
    with ThreadPoolExecutor(5) as pool:
        clients = pool.map(repeat, [*queries, WAITING])
        try:
            status = Program(name, command, bed.RW).wait()
        finally:
            done.set()
        assert not any(clients)  # raises their errors
    return status, waits


@pytest.mark.parametrize("name", ["django", "rails"])
@pytest.mark.parametrize("kind", MIGRATIONS)
def test_the_verdict_comes_true(with_frameworks, kind, name):
    number, verdict, blocked = MIGRATIONS[kind]
    command = FRAMEWORKS[name].migrate.format(number)
    command = f"env MIGRATIONS=large DJANGO_SETTINGS_MODULE=settings {command}"
    fails = kind == "not null"
    output = pgha(
        "try", "--json", "--max-lock=1s", "--", *with_frameworks, f"cd {FOLDER}/{name}; {command}",
        status=1 if fails else 3 * bool(blocked),
    )  # fmt: skip
    report = json.loads(output[output.index("\n{\n") :])
    assert report["verdict"].startswith(verdict)
    rewriting = [each for each in report["statements"] if each["rewrites"] == ["orders"]]
    assert len(rewriting) == (kind == "rewrite")
    assert all(min(each["wal_bytes"], each["disk_bytes"]) > 150e6 for each in rewriting)
    blocks = (block for each in report["statements"] for block in each["blocks"])
    predicted = {(b["table"], b["kind"]): b["seconds"] for b in blocks if b["seconds"] >= 1}

    status, waits = on_cluster(name, command)
    print(f"{name}, {kind}: predicted {predicted}, measured {waits}")
    assert (bool(status), {*predicted}, {*waits}) == (fails, blocked, blocked)
    assert all(1 / 3 <= predicted[key] / waits[key] <= 3 for key in blocked)
    if rewriting:  # the next copies need not replay this
        pgha("backup")
