"""Accidents of all kinds, and work that only looks like one. Each line is one transaction."""

from collections.abc import Callable, Sequence

PLAIN = (
    "dropped", "truncated", "deleted", "updated", "old_name", "rewritten", "saved", "merged",
    "refilled", "harmless", "twin", "moved", "late", "billing.bills", "billing.items",
    '"Größe; --"',
)  # fmt: skip
ROWS = "INSERT INTO {0} SELECT i, 'x' FROM generate_series(1, 100) i;"
TABLE = "CREATE TABLE {0} (id int PRIMARY KEY, note text);" + ROWS
PARTITIONED = (
    "CREATE TABLE {0} (id int PRIMARY KEY, note text) PARTITION BY RANGE (id);"
    "CREATE TABLE {0}_low PARTITION OF {0} FOR VALUES FROM (0) TO (41);"
    "CREATE TABLE {0}_high PARTITION OF {0} DEFAULT;" + ROWS
)
SETUP = "\n".join([
    "CREATE SCHEMA billing; CREATE SCHEMA attic; CREATE DATABASE doomed;",
    *map(TABLE.format, PLAIN),
    *map(PARTITIONED.format, ("sales", "events", "visits", "logs", "shifts")),
    "CREATE TABLE parent (id int PRIMARY KEY, note text);", ROWS.format("parent"),
    "CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE, note text);",
    ROWS.format("child"), "DELETE FROM child WHERE id = 1;",
    "CREATE TABLE counter AS SELECT 0 AS n; CREATE MATERIALIZED VIEW report AS TABLE harmless;",
    "ANALYZE;",
])  # fmt: skip
EACH_ROW = (
    "DO $$BEGIN FOR i IN 1..80 LOOP BEGIN {}; EXCEPTION WHEN division_by_zero THEN END; END LOOP;"
    " END$$"
)
LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 9000) i)"

# Statements, and the lines for them: action, table and rows.
Step = Sequence[str]
FIRST: list[Step] = [
    ("DROP TABLE dropped", "DROP TABLE public.dropped 100"),
    ("TRUNCATE truncated", "TRUNCATE public.truncated 100"),
    ("DELETE FROM deleted", "DELETE public.deleted 100"),
    ("UPDATE updated SET note = 'y' WHERE id > 40", "UPDATE public.updated 60"),
    ("DELETE FROM old_name WHERE id > 50", "DELETE public.old_name 50"),
    ("ALTER TABLE old_name RENAME TO new_name",),
    ("TRUNCATE new_name", "TRUNCATE public.new_name 50"),
    ("DELETE FROM rewritten WHERE id > 70", "DELETE public.rewritten 30"),
    ("VACUUM FULL rewritten, pg_class, pg_namespace, pg_inherits, pg_database",),
    ("ALTER TABLE rewritten ALTER id TYPE bigint",),
    ("DROP TABLE sales", "DROP TABLE public.sales 100"),
    ("DROP TABLE events_low", "DROP TABLE public.events_low 40"),
    ("UPDATE moved SET note = NULL", "UPDATE public.moved 100"),
    ("BEGIN; DELETE FROM harmless; TRUNCATE harmless; DROP TABLE twin; ROLLBACK",),
    ("BEGIN; SAVEPOINT s; DELETE FROM harmless; DROP TABLE twin; ROLLBACK TO s; COMMIT",),
    ("CLUSTER harmless USING harmless_pkey; REINDEX TABLE harmless; DROP INDEX IF EXISTS i",),
    ("ALTER TABLE harmless SET UNLOGGED; ALTER TABLE harmless SET LOGGED",),
    ("REFRESH MATERIALIZED VIEW report; CREATE TEMP TABLE t AS TABLE twin; TRUNCATE t",),
    ("BEGIN; CREATE TABLE stage AS TABLE twin; DELETE FROM stage; DROP TABLE stage; COMMIT",),
    (f"UPDATE harmless SET note = {LARGE} WHERE id = 1; DELETE FROM harmless WHERE id < 9",),
    (EACH_ROW.format("UPDATE counter SET n = n + 1"),),
]
SECOND: list[Step] = [
    ("ALTER TABLE moved SET SCHEMA attic; ALTER SCHEMA attic RENAME TO cellar",),
    ("VACUUM FREEZE",),
    ("DROP TABLE rewritten", "DROP TABLE public.rewritten 70"),
    ("TRUNCATE visits", "TRUNCATE public.visits 100"),
    ("TRUNCATE events_high", "TRUNCATE public.events_high 60"),
    ("DELETE FROM logs WHERE id % 2 = 0", "DELETE public.logs 50"),
    ("UPDATE shifts SET id = id + 1000", "UPDATE public.shifts 100"),
    ("DELETE FROM parent", "DELETE public.parent 100", "DELETE public.child 99"),
    (EACH_ROW.format("DELETE FROM saved WHERE id = i; PERFORM 1 / (i % 8)"),
     "DELETE public.saved 70"),
    ("MERGE INTO merged m USING twin t ON m.id = t.id WHEN MATCHED THEN DELETE",
     "DELETE public.merged 100"),
    ("TRUNCATE refilled; INSERT INTO refilled VALUES (1)", "TRUNCATE public.refilled 100"),
    (f"DROP TABLE twin; {TABLE.format('twin')}", "DROP TABLE public.twin 100"),
    ("DELETE FROM billing.items WHERE id > 20", "DELETE billing.items 80"),
    ("DROP SCHEMA billing CASCADE",
     "DROP SCHEMA billing None", "DROP TABLE billing.bills 100", "DROP TABLE billing.items 20"),
    ('DROP TABLE "Größe; --"', 'DROP TABLE public."Größe; --" 100'),
    ("DELETE FROM late", "DELETE public.late 100"),
]  # fmt: skip


def plant(steps: Sequence[Step], sql: Callable[[str], str]) -> list[str]:
    """Run steps; return the expected lines with their transaction, the newest first."""
    script = (
        f"BEGIN; {statement}; SELECT pg_current_xact_id(); COMMIT;" if lines else f"{statement};"
        for statement, *lines in steps
    )
    pairs = zip(sql("\n".join(script)).split(), (step for step in steps if step[1:]), strict=True)
    return [f"{xid} {line}" for xid, step in reversed([*pairs]) for line in step[1:]]
