"""The report of `pgha try`, from the log of a real PostgreSQL."""

import math
import subprocess

import pytest

from pgha.model.diagnosis.migration import log
from pgha.model.diagnosis.migration.report import Report, parse_limit
from pgha.model.errors import ClusterError
from pgha.operations.sessions.copies import migration
from tests.support import local_copy
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = pytest.mark.slow

TABLES = """CREATE TABLE orders AS SELECT generate_series(1, 50000) AS id, NULL::int AS total;
CREATE INDEX by_id ON orders (id); CREATE TABLE versions AS SELECT 1 AS id;
CREATE INDEX tiny ON versions (id); CREATE UNLOGGED TABLE cache (id int);
CREATE TABLE items AS SELECT 1 AS id; CREATE MATERIALIZED VIEW totals AS TABLE items;
CREATE UNIQUE INDEX ON totals (id);
CREATE TABLE products (id int PRIMARY KEY); INSERT INTO products VALUES (1), (2);
ALTER TABLE items ADD CONSTRAINT sold FOREIGN KEY (id) REFERENCES products NOT VALID"""
LONG = "BEGIN; {}; SELECT pg_sleep(1.5); COMMIT;"


@pytest.fixture(scope="module")
def server():
    with running_server(f"{local_copy.OPTIONS} -c max_prepared_transactions=1") as server:
        server.sql("CREATE ROLE app LOGIN; CREATE DATABASE shop OWNER app IS_TEMPLATE true")
        server.sql(TABLES, "app", "shop")
        yield server


def tried(server, sql, *options, others=(), user="app"):
    """Return the report on psql, which by default ignores errors."""
    local_copy.reset(server, dict.fromkeys(["app", *others], "shop"))
    server.sql("ALTER DATABASE postgres OWNER TO postgres")
    server.sql("REVOKE ALL ON DATABASE postgres FROM PUBLIC")
    psql = [server.bin / "psql", "-Xq", "-U", user, "-d", "app", *options]
    return local_copy.measure(
        server, lambda: subprocess.run(psql, input=sql.encode(), env=server.environment).returncode
    )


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
def test_the_report(server, sql, verdict, line):
    report = tried(server, sql, "-vON_ERROR_STOP=1")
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
def test_a_quick_statement_and_the_next_have_their_own_locks(server, first, second, tables):
    sql = f"BEGIN; {first}; {second}; SELECT pg_sleep(0.5); COMMIT;"
    statements = tried(server, sql).statements
    locked = [{block.table for block in each.blocks} for each in statements[1:3]]
    assert locked == [{"versions"}, tables]


@needs_postgres
@pytest.mark.parametrize(
    "sql",
    [
        "ALTER TABLE orders ADD note text",
        "CREATE INDEX CONCURRENTLY ON orders (total)",
        "ALTER TABLE orders ADD CHECK (total > 0) NOT VALID",
        LONG.format("ALTER TABLE items VALIDATE CONSTRAINT sold"),
        LONG.format("REFRESH MATERIALIZED VIEW CONCURRENTLY totals"),
        LONG.format("INSERT INTO orders VALUES (0); UPDATE items SET id = 2 WHERE false"),
        "CREATE TABLE new AS TABLE orders;" + LONG.format("UPDATE new SET id = 1; LOCK new"),
    ],
)
def test_a_harmless_migration_has_no_reservation(server, sql):
    document = tried(server, sql).document(1)
    assert (document["passed"], document["reservations"]) == (True, {})


@needs_postgres
def test_a_validation_does_not_hold_the_rows_of_an_earlier_transaction(server):
    key = "ALTER TABLE items ADD CONSTRAINT key FOREIGN KEY (id) REFERENCES products NOT VALID"
    slow = "ALTER TABLE items ADD CONSTRAINT slow CHECK (pg_sleep(0.3) IS NOT NULL) NOT VALID"
    validate = "ALTER TABLE items VALIDATE CONSTRAINT key, VALIDATE CONSTRAINT slow"
    sql = f"UPDATE items SET id = 2; {key}; {slow}; {validate};"
    statements = tried(server, sql).statements
    assert (statements[-1].error, statements[-1].blocks) == (None, [])


@needs_postgres
@pytest.mark.parametrize(
    ("sql", "status", "kind", "verdict"),
    [
        (
            LONG.format("SELECT FROM items FOR SHARE"),
            3,
            "locked_rows",
            "locked rows of items would",
        ),
        ("ALTER TABLE cache ADD x int", 0, "unlogged_tables", "no table"),
        ("ALTER TABLE cache ADD x int NOT NULL", 1, "unlogged_tables", "cannot tell"),
        ("INSERT INTO orders (id) TABLE cache", 1, "unlogged_tables", "cannot tell"),
        ("ALTER TABLE orders ALTER total SET NOT NULL", 1, "ignored_errors", "the migration would"),
        (
            "\\! psql -X -U nobody app; true\nSELECT",
            1,
            "ignored_errors",
            "the migration would fail",
        ),
        ("SELECT FROM databasechangelog", 0, "ignored_errors", "no table"),
        ("TABLE changes; CREATE TABLE changes ()", 0, "ignored_errors", "no table"),
        ("TABLE changes; CREATE TABLE other ()", 1, "ignored_errors", "the migration would fail"),
    ],
)
def test_what_a_copy_cannot_show_is_in_the_verdict(server, sql, status, kind, verdict):
    report = tried(server, sql.replace("psql", f"{server.bin}/psql"))
    document = report.document(1)
    assert (report.exit_status(1), [*document["reservations"]]) == (status, [kind])
    assert document["verdict"].startswith(verdict)
    assert document["verdict"].endswith(document["reservations"][kind])


@needs_postgres
def test_a_database_is_observed_or_closed(server, monkeypatch):
    monkeypatch.setattr(migration, "MOST_DATABASES", 2)
    sql = f"\\c queue\n{LONG.format('LOCK orders')}\n\\c reports"
    verdict = tried(server, sql, others=["queue", "reports"]).verdict(math.inf)
    assert verdict.startswith(
        'the migration would fail: database "reports" is not currently accepting connections;'
        " orders (database queue) would be blocked for about "
    )


@needs_postgres
def test_a_lock_that_stops_the_samples_is_a_failure(server):
    waiting = "SELECT FROM pg_locks WHERE NOT granted"
    until = f"WHILE EXISTS ({waiting}) = %s LOOP END LOOP;"
    sql = f"DO $$BEGIN LOCK pg_database; {until % 'false'} {until % 'true'} END$$"
    with pytest.raises(ClusterError, match="has locked a system catalog"):
        tried(server, sql, user="postgres")


@needs_postgres
def test_a_prepared_transaction_that_stays_is_a_failure(server):
    with pytest.raises(ClusterError, match="has left a prepared transaction"):
        tried(server, "BEGIN; LOCK orders; PREPARE TRANSACTION 'left'")
    server.sql("ROLLBACK PREPARED 'left'", database="app")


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
        ("SELECT".encode("utf-16"), "not text in UTF-8"),
        (b"\xef\xbb\xbf\n", "is empty"),
    ],
)
def test_an_unusable_file_is_refused_before_the_restore(tmp_path, content, problem):
    (tmp_path / "a.sql").write_bytes(content)
    with pytest.raises(ClusterError, match=problem):
        migration.of_file(tmp_path / "a.sql")
