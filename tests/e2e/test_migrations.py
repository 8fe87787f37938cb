"""`pgha try` predicts what real migrations do to the clients of a table with five million rows."""

import json
import os
import shlex
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.support import deadlines, frameworks, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.frameworks import FOLDER, FRAMEWORKS, Program
from tests.e2e.support.upgrading import pgha
from tests.testbed.hosts import STATE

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


def tried(start, command, status=0):
    output = pgha("try", "--json", "--max-lock=1s", "--", *start, command, status=status)
    return json.loads(output[output.index("\n{\n") :])


@pytest.mark.parametrize(
    "command",
    [
        f"cd $(mktemp -d); django-admin startproject new .; cat {FOLDER}/django/from_manual.py"
        " >>new/settings.py; python3 manage.py migrate",
        f"cd {FOLDER}/rails; ruby app.rb 1",
    ],
    ids=["django", "rails"],
)
def test_the_first_migrations_pass_without_a_reservation(with_frameworks, command):
    report = tried(with_frameworks, command)
    assert (report["verdict"], report["reservations"]) == ("no table would be blocked", {})


@pytest.fixture(scope="module")
def with_tools(with_frameworks):
    """Tools that ignore DATABASE_URL. Their files name another server."""
    packages = "default-jre-headless sqitch libdbd-pg-perl postgresql-client"
    install = f"apt-get -q -y install --no-install-recommends {packages}"
    bed.on("outsider", install, timeout=deadlines.INSTALL)
    npm = ["npm", "install", "--silent", "--ignore-scripts", "--prefix", str(STATE / "liquibase")]
    subprocess.run([*npm, "liquibase@4.28.1"], check=True, timeout=deadlines.INSTALL)
    programs = STATE / "liquibase/node_modules/liquibase/dist/liquibase"
    bed.docker("cp", str(programs), f"{bed.OUTSIDER.container}:/opt/liquibase")
    bed.on("outsider", "ln -s /opt/liquibase/liquibase /usr/bin/")
    return with_frameworks


@pytest.mark.parametrize("name", ["liquibase", "alembic", "sqitch"])
def test_the_lines_of_the_manual_lead_a_tool_to_the_copy(with_tools, name):
    lines = (bed.ROOT / "docs/copies.md").read_text().splitlines()
    (line,) = (each for each in lines if "try -- sh -c" in each and f"{name} " in each)
    report = tried(with_tools, f"cd {FOLDER}/own_settings; {shlex.split(line)[-1]}", status=3)
    assert report["verdict"].startswith("customers would be blocked for about")


@pytest.mark.parametrize("name", ["django", "rails"])
@pytest.mark.parametrize("kind", MIGRATIONS)
def test_the_verdict_comes_true(with_frameworks, kind, name):
    number, verdict, blocked = MIGRATIONS[kind]
    command = FRAMEWORKS[name].migrate.format(number)
    command = f"env MIGRATIONS=large DJANGO_SETTINGS_MODULE=settings {command}"
    fails = kind == "not null"
    status = 1 if fails else 3 * bool(blocked)
    report = tried(with_frameworks, f"cd {FOLDER}/{name}; {command}", status)
    assert (report["verdict"].startswith(verdict), report["reservations"]) == (True, {})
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
