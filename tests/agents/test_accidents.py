"""The search for accidents, on the WAL of a real PostgreSQL of this machine.

tests/e2e/test_accidents.py has a whole cluster.
"""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from pgha.facts.catalog import CatalogRows
from pgha.model.procedures.restore.names import written
from tests.support import wal_search
from tests.support.accidents import FIRST, SECOND, SETUP, TABLE, plant
from tests.support.local_postgres import BINARIES, needs_postgres

pytestmark = [pytest.mark.slow, needs_postgres]
OPTIONS = f"-h '' -F {wal_search.OPTIONS}"


class Server:
    def __init__(self, home: Path) -> None:
        self.home, self.wal, self.first = home, home / "data/pg_wal", ""

    def run(self, program: str, *arguments: str, stdin: str = "") -> str:
        done = subprocess.run(
            [BINARIES[-1] / program, *arguments], cwd=self.home, user="postgres", input=stdin,
            env={"PGHOST": str(self.home), "PGDATA": "data"}, capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def start(self, options: str = "") -> None:
        self.run("pg_ctl", "start", "-l", "log", "-o", f"{OPTIONS} -k {self.home} {options}")

    def sql(self, script: str) -> str:
        return self.run("psql", "-XAtqv", "ON_ERROR_STOP=1", stdin=script)

    def switch(self) -> str:
        return self.sql(wal_search.SWITCH)

    def forget_wal(self) -> None:
        self.first = self.switch()
        self.sql("CHECKPOINT")

    def now(self) -> float:
        return float(self.sql("SELECT extract(epoch FROM clock_timestamp())"))

    def search(self, since: float = 0) -> tuple[list[str], dict[str, Any]]:
        catalog = self.sql(CatalogRows.query)
        result = wal_search.search(self.home, catalog, self.first, self.switch(), since)
        return [
            f"{each['xid']} {each['action']} {written(each['name'])} {each['rows']}"
            for each in result["accidents"]
        ], result


@pytest.fixture
def server() -> Iterator[Server]:
    with tempfile.TemporaryDirectory(prefix="pgha-") as home:
        shutil.chown(home, "postgres")
        server = Server(Path(home))
        server.run("initdb", "--no-sync", "--data-checksums", "--encoding=UTF8", "--locale=C")
        yield server
        server.run("pg_ctl", "stop", "-m", "immediate")


@pytest.mark.parametrize("are_tables_older", [False, True])
def test_finds_each_accident_and_nothing_else(server: Server, are_tables_older: bool) -> None:
    server.start("-c wal_level=logical" * are_tables_older)
    server.sql(SETUP)
    if are_tables_older:  # and the catalogs are in files that neither the WAL nor the server names
        server.sql("VACUUM FULL pg_class, pg_namespace, pg_inherits")
        server.forget_wal()
    expected = plant(FIRST + SECOND, server.sql)
    lines, result = server.search()
    assert lines == expected
    assert (result["notes"], result["gaps"]) == ([], {})


def test_names_are_read_in_the_encoding_of_their_database(server: Server) -> None:
    names = {"UTF8": "größe", "LATIN9": "€", "WIN1251": "заказы", "KOI8R": "счёт", "SQL_ASCII": "ä"}
    server.start()
    for encoding, name in names.items():
        server.sql(f"""
            CREATE DATABASE "{encoding}" ENCODING '{encoding}' TEMPLATE template0;
            \\connect {encoding}
            SET client_encoding = UTF8; CREATE TABLE "{name}" AS SELECT 1; DROP TABLE "{name}";
        """)
    _, result = server.search()
    assert {each["database"]: each["name"][1] for each in result["accidents"]} == names


def test_a_prepared_transaction_a_huge_record_and_a_database(server: Server) -> None:
    server.start()
    server.sql(TABLE.format("orders") + "CREATE DATABASE doomed")
    xid, _, before = server.sql("""
        BEGIN; DROP TABLE orders; PREPARE TRANSACTION 'a'; ROLLBACK PREPARED 'a';
        BEGIN; DROP TABLE orders; SELECT pg_current_xact_id(); PREPARE TRANSACTION 'b';
        SELECT pg_logical_emit_message(false, '', repeat('x', 34000000)); COMMIT PREPARED 'b';
        SELECT pg_current_wal_insert_lsn(); DROP DATABASE doomed
    """).split()
    lines, result = server.search()
    assert (lines[1:], result["gaps"]) == ([f"{xid} DROP TABLE public.orders 100"], {})
    dropped = result["accidents"][0]
    assert (dropped["action"], dropped["database"]) == ("DROP DATABASE", "doomed")
    records = server.run(
        "pg_waldump", f"-p{server.wal}", f"-s{before}", "-R1664/0/1262", "-rHeap", "-n1"
    )
    assert f"lsn: 0/{dropped['stop']:08X}" in records


def test_a_damaged_segment_is_named_and_the_others_are_searched(server: Server) -> None:
    server.start()
    server.sql(TABLE.format("orders"))
    damaged = server.switch()
    server.sql("CHECKPOINT")
    expected = plant([("DELETE FROM orders", "DELETE public.orders 100")], server.sql)
    with (server.wal / damaged).open("r+b") as file:
        file.seek(100_000)
        file.write(b"damage" * 9)
    lines, result = server.search()
    assert (lines, [*result["gaps"]]) == (expected, [damaged])


def test_a_busy_table_does_not_hide_the_accident_of_its_parent(server: Server) -> None:
    server.start()
    server.sql("""
        CREATE TABLE customers AS SELECT generate_series(1, 5) id;
        CREATE TABLE events AS SELECT generate_series(1, 9000) id; CREATE INDEX ON events (id)
    """)
    both = "DELETE FROM customers; DELETE FROM events WHERE id <= 6"
    expected = plant([(both, "DELETE public.customers 5")], server.sql)
    server.sql("".join(f"DELETE FROM events WHERE id <= {12 * n};" for n in range(2, 510)))
    lines, result = server.search()
    assert (lines, result["notes"]) == (expected, [])


def test_a_child_is_found_by_the_name_of_the_table_that_it_inherits_from(server: Server) -> None:
    server.start()
    server.sql("""
        CREATE TABLE metrics (id int); CREATE TABLE chunk () INHERITS (metrics);
        INSERT INTO chunk SELECT generate_series(1, 9); DELETE FROM metrics
    """)
    (accident,) = server.search()[1]["accidents"]
    assert (accident["name"][1], accident["other_names"]) == ("chunk", [["public", "metrics"]])


def test_a_table_that_was_rewritten_at_its_creation_does_not_count_as_empty(server: Server) -> None:
    server.start()
    server.sql(f"BEGIN; {TABLE.format('orders')} CLUSTER orders USING orders_pkey; COMMIT")
    expected = plant([("TRUNCATE orders", "TRUNCATE public.orders 100")], server.sql)
    assert server.search()[0] == expected


def test_a_rewrite_in_the_same_transaction(server: Server) -> None:
    server.start()
    server.sql(TABLE.format("orders"))
    rewrite = "ALTER TABLE orders ALTER id TYPE int USING -id"
    server.sql(f"BEGIN; {rewrite}; UPDATE orders SET note = '' WHERE abs(id) < 7; COMMIT")
    expected = plant([(f"{rewrite}; TRUNCATE orders", "TRUNCATE public.orders 100")], server.sql)
    assert server.search()[0] == expected


# Three segments, each with a checkpoint and a commit after it.
PAST = f"CHECKPOINT; SELECT pg_logical_emit_message(true, '', ''); {wal_search.SWITCH}" * 3
OPEN = "BEGIN; DELETE FROM orders; PREPARE TRANSACTION 'long';"


@pytest.mark.parametrize("end", ["", "ROLLBACK PREPARED 'long'"])
@pytest.mark.parametrize("clock_error", [-7200, 0, 7200])
def test_a_short_period_needs_only_the_last_checkpoint(
    server: Server, end: str, clock_error: int
) -> None:
    server.start()
    server.sql(TABLE.format("orders") + TABLE.format("items") + "ANALYZE;" + OPEN + PAST)
    since = server.now()
    expected = plant([("DROP TABLE items", "DROP TABLE public.items 100")], server.sql)
    server.sql(f"{end}; {PAST}")
    for file in server.wal.iterdir():
        os.utime(file, (since + clock_error,) * 2)
    lines, result = server.search(since)
    assert (lines, result["notes"]) == (expected, [])
    assert result["total"] <= 5 or clock_error > 0


@pytest.mark.parametrize("is_analyzed", [False, True])
def test_a_table_may_have_shrunk_since_its_estimate(server: Server, is_analyzed: bool) -> None:
    """Autovacuum does not count again after so few changes."""
    server.start()
    server.sql(TABLE.format("shrunk") + TABLE.format("whole") + "ANALYZE")
    server.sql("DELETE FROM shrunk WHERE id <= 45;" + PAST + PAST)
    since = server.now()
    names = ("whole", "shrunk")
    steps = [(f"DELETE FROM {name} WHERE id > 94", f"DELETE public.{name} 6") for name in names]
    expected = plant(steps, server.sql)
    server.sql("ANALYZE" * is_analyzed)
    assert server.search(since)[0] == (expected[:1] if is_analyzed else expected)


def test_a_drop_between_two_rewrites_of_pg_class(server: Server) -> None:
    server.start("-c autovacuum=off")
    server.sql(TABLE.format("items") + "ANALYZE; VACUUM FULL pg_class;" + PAST + PAST)
    since = server.now()
    expected = plant([("DROP TABLE items", "DROP TABLE public.items 100")], server.sql)
    server.sql("VACUUM FULL pg_class")
    assert server.search(since)[0] == expected
    assert not [*server.home.glob("00000001*")]


@pytest.mark.parametrize("is_archived", [True, False])
def test_a_transaction_is_read_from_its_beginning(server: Server, is_archived: bool) -> None:
    server.start()
    server.sql(TABLE.format("orders") + "ANALYZE;" + PAST)
    with subprocess.Popen(
        [BINARIES[-1] / "psql", "-XAtq", "-h", server.home], user="postgres", cwd="/", text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
    ) as session:  # fmt: skip
        assert session.stdin
        assert session.stdout
        print("BEGIN; DELETE FROM orders; SELECT txid_current();", file=session.stdin, flush=True)
        xid = session.stdout.readline().strip()
        if not is_archived:
            server.forget_wal()
        server.sql(PAST)
        since = server.now()
        session.communicate("COMMIT;")
    for file in server.wal.iterdir():
        os.utime(file, (1, 1))
    lines, result = server.search(since)
    assert lines == [f"{xid} DELETE public.orders 100"] * is_archived
    assert any(f"transaction {xid} may have begun" in n for n in result["notes"]) != is_archived
    assert result["total"] <= 5
