"""`pgha upgrade --major` from 17 to 18, its test, and its way back, under write load."""

import re
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample
from tests.e2e.support.upgrading import (
    CONFIRM,
    MAJOR,
    Clients,
    change_settings,
    make_upgradable,
    pgha,
    writing,
)

ALL_PASSED = r"(\d+) of \1 checks passed"
pytestmark = [pytest.mark.long, pytest.mark.usefixtures("data")]
UPGRADE = ("day2/upgrade_major.py", "-y", "--data", "major=18", "--data", "confirm=pgha")
UNDO = ("day2/upgrade_undo.py", "-y", "--data", "confirm=pgha")
STATE = "/var/lib/pgha-upgrade/state"
DATA = """
\\c app
SET ROLE app;
DROP TABLE IF EXISTS orders, scratch, "Zoë's table";
CREATE TABLE orders AS SELECT id, id % 10 AS shop, id % 10 AS city
FROM generate_series(1, 200000) id;
ALTER TABLE orders ADD PRIMARY KEY (id);
CREATE INDEX ON orders (shop, id);
CREATE STATISTICS orders_by_city ON shop, city FROM orders;
CREATE UNLOGGED TABLE scratch AS SELECT 1 AS id;
CREATE TABLE "Zoë's table" AS SELECT lo_from_bytea(0, 'a large object') AS object;
CREATE OR REPLACE FUNCTION twice(int) RETURNS int LANGUAGE plpgsql IMMUTABLE
    AS 'BEGIN RETURN 2 * $1; END';
CREATE INDEX ON scratch (twice(id));
VACUUM ANALYZE;
"""
PLANT = "\\c app\nCREATE TABLE planted (a int GENERATED ALWAYS AS (twice(1)) STORED)"
PLANTED = "app: public.twice(integer) in default value for column a of table public.planted"
# PostgreSQL 18 removes this join.
SELF_JOIN = "SELECT max(a.city) FROM orders a JOIN orders b USING (id)"


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.PG17_OF_PGDG


@pytest.fixture(scope="module")
def data(deployed: None) -> None:
    bed.sql(bed.primary(), DATA)


@contextmanager
def writing_to_17() -> Iterator[Clients]:
    with writing() as clients:
        make_upgradable()  # the clients have new tables
        yield clients


def version() -> int:
    with bed.connect(bed.RW) as connection:
        return int(connection.execute("SHOW server_version_num").fetchall()[0][0]) // 10000


def streaming() -> list[str]:
    return sorted(name for name, member in bed.members().items() if member["state"] == "streaming")


def inode(host: str) -> str:
    path = bed.sql(host, "\\c app\nSELECT pg_relation_filepath('orders')")
    return bed.on(host, f"stat -c %i /data/pgdata/{path}")


def test_the_test_finds_what_would_fail() -> None:
    assert "no test of the upgrade to PostgreSQL 18 has passed" in pgha(*MAJOR, *CONFIRM, status=1)
    primary, started = bed.primary(), "SELECT pg_postmaster_start_time()"
    before = bed.sql(primary, started)
    bed.sql(primary, "\\c app\nCREATE TABLE handlers (handler regproc)")
    output = pgha(*MAJOR, "--test", status=1)
    bed.sql(primary, "\\c app\nDROP TABLE handlers")
    assert "public.handlers.handler" in output
    assert "no test of the upgrade" in pgha(*MAJOR, *CONFIRM, status=1)
    assert bed.sql(primary, started) == before


def test_the_test_shows_the_first_error_and_keeps_the_logs() -> None:
    make_upgradable()
    unknown = "UPDATE pg_class SET reloptions = '{unknown=1}' WHERE relname = 'orders'"
    bed.sql(bed.primary(), f"\\c app\n{unknown}")
    output = pgha(*MAJOR, "--test", status=1)
    bed.sql(bed.primary(), "\\c app\nALTER TABLE orders RESET (unknown)")
    assert 'in the database "app": ERROR: unrecognized parameter "unknown"' in output
    (log,) = re.findall(r"all logs of pg_upgrade: (\S+)", output)
    assert "unrecognized parameter" in bed.on("pgbackrest", f"cat {log}")


def test_the_test_names_statements_whose_plan_changes() -> None:
    bed.sql(bed.primary(), "SELECT pg_stat_statements_reset()")
    with bed.connect(bed.RW) as connection:
        connection.execute(SELF_JOIN)
        connection.execute("""SELECT * FROM "Zoë's table" -- \\! echo $(id)""")
    make_upgradable()
    output = pgha(*MAJOR, "--test")
    assert re.search(r"from PostgreSQL 17\.\d+ to 18\.\d+: passed", output)
    assert re.search(r"1 of \d+ statements have another plan", output)
    assert "SELECT max(a.city) FROM orders a" in output


def test_code_of_an_owner_is_refused_unless_it_is_accepted() -> None:
    bed.sql(bed.primary(), PLANT)
    make_upgradable()
    try:
        for option in (["--test"], CONFIRM):
            output = pgha(*MAJOR, *option, status=1)
            assert PLANTED in output
            assert "add --anyway" in " ".join(output.split())
        assert ": passed" in pgha(*MAJOR, "--test", "--anyway")
    finally:
        bed.sql(bed.primary(), "\\c app\nDROP TABLE planted")


def test_unlogged_rows_are_refused() -> None:
    output = pgha(*MAJOR, *CONFIRM, status=1)
    bed.sql(bed.primary(), "\\c app\nTRUNCATE scratch")
    assert "public.scratch in app" in output
    assert "--lose-unlogged-rows" in output


def test_code_that_comes_after_the_plan_leaves_the_old_cluster() -> None:
    primary = bed.primary()
    with writing_to_17() as clients, ThreadPoolExecutor() as pool:
        run = pool.submit(pgha, *MAJOR, *CONFIRM, status=1)
        bed.on(primary, f"until [ -e {STATE} ]; do sleep 0.02; done", timeout=deadlines.DEPLOY)
        bed.sql(primary, PLANT)
        output = run.result()
    bed.sql(primary, "\\c app\nDROP TABLE planted")
    assert PLANTED in output
    assert "PostgreSQL 17, with all writes" in output
    assert clients.pooled_errors == []
    assert re.search(ALL_PASSED, pgha("check"))


def test_unlogged_rows_of_a_direct_client_stay_in_the_old_cluster() -> None:
    """The row arrives just before the stop of PostgreSQL, after the last check of the run."""
    make_upgradable()
    primary, wrapper = bed.primary(), "/usr/local/bin/systemctl"
    late = "runuser -u postgres -- psql -Xq app -c 'INSERT INTO scratch VALUES (7)'"
    script = f"""#!/bin/sh
[ "$*" != 'disable --quiet --no-reload patroni' ] || {late} || exit 1
exec /usr/bin/systemctl "$@"
"""
    bed.on(primary, f"cat >{wrapper} && chmod 755 {wrapper}", True, script)
    try:
        output = pgha(*MAJOR, *CONFIRM, status=1)
    finally:
        bed.on(primary, f"rm {wrapper}")
        rows = bed.sql(bed.primary(), "\\c app\nTABLE scratch;\nTRUNCATE scratch")
    assert "public.scratch in app" in output
    assert "PostgreSQL 17, with all writes" in output
    assert rows == "7"
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)


def test_an_open_transaction_cancels_it() -> None:
    make_upgradable()
    with bed.connect(bed.POOLED) as connection, connection.transaction():
        connection.execute("SELECT 1")
        output = pgha(*MAJOR, *CONFIRM, status=1)
    assert "could not pause the pools" in output
    assert "PostgreSQL 17, with all writes" in output
    assert re.search(ALL_PASSED, pgha("check"))


def kill_run_and(action: str, state: str) -> str:
    """Start an upgrade. In a state of the primary, kill the run, and the script or its host."""
    primary = bed.primary()
    with subprocess.Popen(bed.command(*UPGRADE), cwd=bed.ROOT, stderr=subprocess.DEVNULL) as run:
        reached = f'until [ "$(cat {STATE} 2>/dev/null)" = {state} ]; do sleep 0.02; done'
        if action == "script":
            reached += "; systemctl kill -s KILL pgha-upgrade"
        bed.on(primary, reached, timeout=deadlines.DEPLOY)
        if action == "host":
            bed.docker("kill", bed.container(primary))
        run.kill()
    if action == "host":
        bed.docker("start", bed.container(primary))
    return primary


def wait_for_state(host: str, state: str) -> None:
    bed.wait_until(
        f"the state {state}", lambda: bed.on(host, f"cat {STATE}", check=False) == state,
        deadlines.REJOIN,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("action", "step"), [("script", "waiting"), ("script", "upgrading"), ("host", "upgrading")]
)
def test_a_fault_before_the_commit_leaves_the_old_cluster(action: str, step: str) -> None:
    with writing_to_17():
        wait_for_state(kill_run_and(action, step), "failed")
        bed.wait_until("a healthy cluster, without any help", bed.TARGET.is_healthy)
    assert version() == 17
    assert "is not finished" in pgha("deploy", status=1)
    pgha("upgrade", "--undo", *CONFIRM)


def test_a_fault_after_the_commit_leaves_the_new_cluster() -> None:
    with writing_to_17():
        wait_for_state(kill_run_and("host", "committed"), "started")
        bed.wait_until("a replica, without any help", lambda: len(streaming()) == 1)
    assert version() == 18
    pgha(*MAJOR)


def test_the_way_back_discards_later_writes_and_says_so() -> None:
    with bed.connect(bed.RW) as connection:
        connection.execute("DELETE FROM orders WHERE id <= 1234")
    bed.wait_until(
        "statistics",
        lambda: "234 or more" in pgha("upgrade", "--undo", "--preview"),
    )
    assert "was not confirmed" in pgha("upgrade", "--undo", status=1)
    steps = (
        "Stop PostgreSQL 18", "Let Patroni accept", "Configure Patroni", "Create the stanza",
        "== replicas", "Update roles",
    )  # fmt: skip
    for step in sample(steps, always=["Let Patroni accept"]):
        bed.kill_at(step, bed.command(*UNDO))
    assert "is not finished" in pgha(*MAJOR, status=1)
    assert re.search(ALL_PASSED, pgha("upgrade", "--undo", *CONFIRM))
    assert version() == 17
    assert bed.sql(streaming()[0], "\\c app\nSELECT count(*) FROM orders") == "200000"
    assert bed.deploy().changes == []


def test_the_same_command_continues_a_killed_run() -> None:
    steps = (
        "Install packages", "Start the upgrade on the replicas", "Start the upgrade on the primary",
        "Upgrade the primary", "Check the result on the replicas", "Configure Patroni",
        "Create the stanza", "Record the applied", "Remove the files",
    )  # fmt: skip
    with writing_to_17():
        for step in sample(steps, always=["Upgrade the primary"]):
            bed.kill_at(step, bed.command(*UPGRADE))
        pgha(*MAJOR, *CONFIRM)
    assert version() == 18


def test_the_way_back_without_the_lost_primary() -> None:
    lost = bed.primary()
    bed.docker("kill", bed.container(lost))
    pgha("upgrade", "--undo", *CONFIRM, status=1)  # the checks miss that host
    assert version() == 17
    assert len(streaming()) == 1
    bed.docker("start", bed.container(lost))
    bed.up()
    assert bed.primary() != lost
    pgha("upgrade", "--undo", *CONFIRM)
    assert len(streaming()) == 2


def test_pooled_clients_wait_and_replicas_keep_their_files() -> None:
    inodes, began = {name: inode(name) for name in bed.NODES}, time.time()
    with writing_to_17() as clients:
        bed.sql(bed.primary(), "\\c app\nDELETE FROM orders WHERE id > 100000")
        pgha("backup")
        bed.sql(bed.primary(), "\\c app\nDELETE FROM orders WHERE id > 50000")
        bed.sql(bed.primary(), "\\c app\nINSERT INTO scratch VALUES (1)")
        output = pgha(*MAJOR, *CONFIRM, "--lose-unlogged-rows")
    assert clients.pooled_errors == []
    assert "postgresql_version = 18" in output
    primary, (replica,) = bed.primary(), streaming()
    assert [inode(primary), inode(replica)] == [inodes[primary], inodes[replica]]
    assert "pg_rewind" not in bed.on(replica, f"journalctl -u patroni --since @{began:.0f}")
    facts = """\\c app
        SELECT count(*) FROM orders; SELECT count(*) FROM pg_stats_ext;
        SELECT convert_from(lo_get(object), 'UTF8') FROM "Zoë's table";"""
    assert bed.sql(replica, facts).splitlines() == ["50000", "1", "a large object"]
    amcheck = "/usr/lib/postgresql/18/bin/pg_amcheck --heapallindexed -d app"
    bed.on(primary, f"{amcheck} --install-missing", user="postgres")
    bed.on(replica, amcheck, user="postgres")


def test_backups_from_before_stay_restorable() -> None:
    assert "Set postgresql_version = 18" in pgha("switchover", status=1)
    change_settings(postgresql_version=18)
    label = re.findall(r"diff backup: (\S+)", pgha("pgbackrest", "info"))[-1]
    assert "of PostgreSQL 17" in pgha("restore", label, "--preview", status=1)
    (schema,) = {
        *re.findall(r"restored_\w+", pgha("restore-table", "orders", "--at", label, "--load"))
    }
    assert bed.sql(bed.primary(), f"\\c app\nSELECT count(*) FROM {schema}.orders") == "100000"
    pgha("test-backup")


def test_keep() -> None:
    (keeper,) = {*bed.NODES} - {bed.primary(), *streaming()}
    assert f"{keeper} is stopped, and keeps PostgreSQL 17" in pgha("check")
    assert f"deploys need --exclude {keeper}" in pgha("deploy", status=1)
    pgha("deploy", "--exclude", keeper)
    with writing():
        for step in ("Delete the data", "Configure Patroni"):
            bed.kill_at(step, bed.command("day2/upgrade_keep.py", "-y"))
        assert re.search(ALL_PASSED, pgha("upgrade", "--keep", "-y"))
        pgha("switchover", keeper)
    assert bed.deploy().changes == []
    assert "kept or taken back already" in pgha("upgrade", "--undo", *CONFIRM, status=1)
