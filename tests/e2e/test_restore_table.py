"""Tables are restored beside the live data while the cluster keeps running."""

import json
from collections.abc import Iterator

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.restores import WORK, fail_over, target_between_writes, writing

pytestmark = [pytest.mark.backup, pytest.mark.long]
SCRIPT = ("day2/restore_table.py", "-y")
DUMPS = f"{WORK}/dumps"
HISTORY = """
DROP TABLE IF EXISTS sold, "moved";
CREATE TABLE sold (id serial PRIMARY KEY, at timestamptz DEFAULT now()) PARTITION BY RANGE (id);
CREATE TABLE sold_first PARTITION OF sold FOR VALUES FROM (0) TO (500);
CREATE TABLE sold_later PARTITION OF sold FOR VALUES FROM (500) TO (100000);
INSERT INTO sold SELECT generate_series(1, 1000);
"""

RESTORE_LARGE_OBJECTS = """
WITH lost AS MATERIALIZED (SELECT lo_create(loid) AS loid FROM (
    SELECT loid FROM {0}.pgha_large_objects EXCEPT SELECT oid FROM pg_largeobject_metadata) AS ids)
SELECT count(lo_put(loid, pageno * 2048::bigint, data))
FROM lost JOIN {0}.pgha_large_objects USING (loid)
"""


def as_app(sql: str) -> str:
    """Run a statement as the application; return the first value of its result, or ""."""
    with bed.connect(bed.RW) as connection:
        result = connection.execute(sql)
        return str(result.fetchone()[0]) if result.description else ""  # type: ignore[index]


def restore(**options: str) -> bed.Run:
    data = (word for name, value in options.items() for word in ("--data", f"{name}={value}"))
    return bed.pyinfra(*SCRIPT, *data)


@pytest.fixture
def cleaned_up(cluster: None) -> Iterator[None]:
    """Remove schemas and dumps after the test; the temporary copy must be gone already."""
    yield
    assert bed.on("pgbackrest", f"ls -A {WORK}") in ("", "dumps")
    bed.on("pgbackrest", f"rm -rf {DUMPS}")
    for schema in schemas():
        as_app(f"DROP SCHEMA {schema} CASCADE")
    as_app("DROP TABLE IF EXISTS sold, written, scans")


def schemas() -> list[str]:
    names = as_app(
        "SELECT coalesce(json_agg(nspname), '[]')::text FROM pg_namespace"
        " WHERE nspname LIKE 'restored_%'"
    )
    return list(json.loads(names))


def test_dropped_tables_are_restored_after_a_failover(cleaned_up: None) -> None:
    as_app(HISTORY)
    as_app("CREATE TABLE scans AS SELECT lo_from_bytea(0, repeat('x', 5000)::bytea) AS scan")
    with writing() as writers:
        target, acknowledged = target_between_writes(writers)
        as_app("DROP TABLE sold")
        as_app("SELECT lo_unlink(scan) FROM scans")
        fail_over()
        run = restore(target=target, tables="public.sold,written,scans", load="yes")
    assert run.code == 0, run.stderr[-3000:]
    (schema,) = schemas()
    assert f"schema {schema} of app" in run.stdout
    assert as_app(f"SELECT count(*) || ' ' || sum(id) FROM {schema}.sold") == "1000 500500"
    rows = as_app(f"SELECT json_agg(id)::text FROM {schema}.written")
    assert set(json.loads(rows)) == acknowledged
    live = set(json.loads(as_app("SELECT json_agg(id)::text FROM written")))
    assert live > acknowledged, "the live table has the later rows"
    assert as_app("SELECT to_regclass('sold') IS NULL") == "True"
    assert as_app(RESTORE_LARGE_OBJECTS.format(schema)) == "3"
    assert as_app("SELECT length(lo_get(scan)) FROM scans") == "5000"


def test_a_whole_database_is_restored_as_a_dump(cleaned_up: None) -> None:
    as_app(HISTORY)
    run = restore(target="latest", database="app")
    assert run.code == 0, run.stderr[-3000:]
    contents = bed.on("pgbackrest", f"{bed.platform().postgresql_bin}/pg_restore -l {DUMPS}/*.dump")
    assert "TABLE DATA public sold_later app" in contents
    assert bed.on("pgbackrest", f"stat -c '%a %U' {DUMPS} {DUMPS}/*.dump").split("\n")[0] == (
        "700 postgres"
    )
    assert schemas() == []


def test_a_missing_table_is_an_error_and_leaves_nothing_behind(cleaned_up: None) -> None:
    run = restore(target="latest", tables="never_there", load="yes")
    assert run.code != 0
    assert "could not find table never_there in the database app at the target" in run.stderr
    assert bed.on("pgbackrest", f"ls -A {DUMPS}") == ""
    assert schemas() == []
