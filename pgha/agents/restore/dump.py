"""Dump tables or a database of a copy."""

from pathlib import Path

from . import tools
from .copy import END_PREPARED, Copy

MOVE = r"""SELECT format('ALTER TABLE %s SET SCHEMA {schema}', relation::regclass) FROM (
    SELECT {oid}::regclass UNION SELECT relid FROM pg_partition_tree({oid}::regclass)
) AS tree (relation) \gexec
"""
REFUSE_UNLOGGED = """DO $$
DECLARE names text := string_agg(quote_ident(relname), ', ') FROM pg_class
    WHERE relnamespace = '{schema}'::regnamespace AND relkind = 'r' AND relpersistence = 'u';
BEGIN
    IF names IS NOT NULL THEN
        RAISE 'cannot restore %: backups have no rows of unlogged tables', names
        USING HINT = 'Name only logged tables or partitions.';
    END IF;
END $$
"""
# pg_dump leaves out large objects, which belong to no schema. So those that the tables refer to are
# copied into a table. Their IDs may be in use in the live database, which only the user can judge.
# COPY reads the columns: a query would run functions of the table's owner while it is planned.
COPY_LARGE_OBJECTS = """DO $$
DECLARE copy text; size bigint;
BEGIN
    CREATE TEMP TABLE ids (id oid);
    FOR copy IN SELECT
        format('COPY %s (%I) TO %L; COPY ids FROM %3$L', attrelid::regclass, attname, '{ids}')
        FROM pg_attribute JOIN pg_class ON attrelid = pg_class.oid
        JOIN pg_type ON atttypid = pg_type.oid
        WHERE relnamespace = '{schema}'::regnamespace AND relkind = 'r' AND attnum > 0
        AND attgenerated = '' AND 'oid'::regtype IN (atttypid, typbasetype)
    LOOP EXECUTE copy; END LOOP;
    CREATE TABLE {schema}.pgha_large_objects AS
        SELECT * FROM pg_largeobject WHERE loid IN (TABLE ids);
    GET DIAGNOSTICS size = ROW_COUNT;
    IF size = 0 THEN DROP TABLE {schema}.pgha_large_objects; END IF;
END $$
"""


def write(copy: Copy, file: Path, database: str, schema: str, tables: list[str]) -> None:
    """Dump some tables, or without any the whole database unchanged.

    Tables are moved to a schema of their own first, so that they can be loaded beside the live
    ones. The dump has their columns and rows, but no keys, indexes, triggers and owners, which
    refer to other objects.
    """
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    copy.sql("-d", database, stdin=END_PREPARED)
    options = ["-h", copy.work_dir, "-U", "postgres", "-Fc"]
    if tables:
        copy.sql("-d", database, "-c", f"CREATE SCHEMA {schema}")
        for table in tables:
            oid = _oid_of(copy, database, table)
            copy.sql("-d", database, stdin=MOVE.format(schema=schema, oid=oid))
        copy.sql("-d", database, stdin=REFUSE_UNLOGGED.format(schema=schema))
        ids = copy.data / "pgha-ids"
        copy.sql("-d", database, stdin=COPY_LARGE_OBJECTS.format(schema=schema, ids=ids))
        options += ["-n", schema, "--section=pre-data", "--section=data"]
        options += ["--no-owner", "--no-privileges"]
    tools.run("pg_dump", *options, "-f", f"{file}.new", database)
    Path(f"{file}.new").replace(file)


def _oid_of(copy: Copy, database: str, table: str) -> str:
    query = f"SELECT '{table}'::pg_catalog.regclass::pg_catalog.oid"
    try:
        return copy.app_sql("-d", database, "-c", query)
    except tools.ProgramFailure:
        raise tools.Failure(
            f"could not find table {table} in the database {database} at the target"
        ) from None
