"""The report of `pgha try`, from the log of a real PostgreSQL."""

import json
import math
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from chaos.target import wait_until
from operations.sessions.copies import migration
from pgha import PROJECT
from pgha.errors import ClusterError
from pgha.procedures.migration import log
from pgha.procedures.migration.report import Report, parse_limit
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = pytest.mark.slow

TABLES = """CREATE TABLE orders AS SELECT generate_series(1, 50000) AS id, NULL::int AS total;
CREATE INDEX by_id ON orders (id); CREATE TABLE versions AS SELECT 1 AS id;
CREATE INDEX tiny ON versions (id)"""
LOGGING = "-c logging_collector=on -c log_destination=jsonlog -c log_filename=copy"
LONG = "BEGIN; {}; SELECT pg_sleep(1.5); COMMIT;"


def tried(sql):
    with running_server(LOGGING) as server, ThreadPoolExecutor() as pool:

        def relations():
            query = f"SELECT json_agg(r) FROM ({migration.RELATIONS}) r"
            return {row.pop("oid"): row for row in json.loads(server.sql(query, database="app"))}

        server.sql("CREATE ROLE app LOGIN; CREATE DATABASE app OWNER app")
        server.sql(TABLES, "app", "app")
        before, status, file = relations(), 1, server.data / "log/copy.json"
        observe = (PROJECT / "templates/copies/observe.sql").read_text()
        observer = pool.submit(server.sql, f"{observe}; CALL pgha_observe()", database="app")
        wait_until("a sample", lambda: "pgha_observe" in file.read_text())
        with suppress(AssertionError):
            server.sql(sql, "app", "app")
            status = 0
        (server.data / "pgha-end").touch()
        observer.result()
        after = before | relations()
        known = {oid: log.Relation(**after[oid]) for oid in before}
        entries = map(json.loads, file.read_text().splitlines())
        return Report("app", status, log.statements(entries, known))


@needs_postgres
@pytest.mark.parametrize(
    ("sql", "verdict", "line"),
    [
        (LONG.format("ALTER TABLE orders ALTER id TYPE bigint"), "orders would", "rewrites orders"),
        (LONG.format("REINDEX INDEX by_id"), "orders would", "until its transaction ends"),
        (LONG.format("REINDEX INDEX tiny"), "versions would", "until its transaction ends"),
        (LONG.format("CLUSTER versions USING tiny"), "versions", "until its transaction ends"),
        (LONG.format("CREATE INDEX ON orders (id)"), "writes to orders", "blocks writes of orders"),
        (LONG.format("UPDATE orders SET total = 1"), "changed rows of orders", "MB of WAL"),
        (LONG.format("UPDATE versions SET id = 2; CREATE TABLE new ()"), "no table", "pg_sleep"),
        ("CREATE INDEX CONCURRENTLY ON orders (id)", "no table", "1 statement in"),
        ("ALTER ROLE app PASSWORD 'secret' \x1b", "the migration would fail", "'…' \\x1b"),
    ],
)
def test_the_report(sql, verdict, line):
    report = tried(sql)
    *lines, last = report.lines(math.inf)
    assert last.startswith(verdict)
    assert line in "\n".join(lines)
    assert report.exit_status(1) == {"no": 0, "the": 1}.get(verdict.split()[0], 3)


@needs_postgres
@pytest.mark.parametrize(
    ("first", "second", "tables"),
    [
        ("REINDEX INDEX tiny", "ALTER TABLE orders ADD x int", {"orders"}),
        ("TRUNCATE versions", "CLUSTER orders USING by_id", {"orders"}),
        ("LOCK versions", 'LOCK public."orders"', {"orders"}),
        ("LOCK /* orders */ -- by_id\n versions", "ALTER TABLE orders ADD x int", {"orders"}),
        ("LOCK VERSIONS", "REINDEX INDEX by_id", {"orders"}),
        ("LOCK versions", "DROP INDEX by_id", {"orders"}),
        ("TRUNCATE versions", "UPDATE orders SET total = 1", {"orders"}),
        ("REINDEX INDEX tiny", "SELECT pg_sleep(0.2) FROM versions", set()),
    ],
)
def test_a_quick_statement_and_the_next_have_their_own_locks(first, second, tables):
    statements = tried(f"BEGIN; {first}; {second}; SELECT pg_sleep(0.5); COMMIT;").statements
    locked = [{block.table for block in each.blocks} for each in statements[1:3]]
    assert locked == [{"versions"}, tables]


def test_a_long_migration_fits_a_screen_and_shows_its_worst_lock():
    statements = [
        log.Statement("x" * 999, 1, None, [log.Block(f"t{n}", log.READS, n % 241)], ["t"])
        for n in range(300)
    ]
    lines = "\n".join(Report("app", 0, statements).lines(math.inf)).splitlines()
    assert (len(lines) <= 24, max(map(len, lines)) <= 100) == (True, True)
    assert lines[-1] == "t240, t239, t238 and 22 more would be blocked for about 4 min"


@pytest.mark.parametrize(
    "text", ["30", "30s", " 30 Sec", "30000ms", ".5min", "0.5 minutes", "0.5m"]
)
def test_a_limit_has_many_spellings(text):
    assert parse_limit(text) == 30


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b"\xe4", "not text in UTF-8"),
        (b"a\0", "not text in UTF-8"),
        (b"\xef\xbb\xbf\n", "is empty"),
    ],
)
def test_an_unusable_file_is_refused_before_the_restore(tmp_path, content, problem):
    (tmp_path / "a.sql").write_bytes(content)
    with pytest.raises(ClusterError, match=problem):
        migration.of_file(tmp_path / "a.sql")
