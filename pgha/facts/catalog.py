"""What the search for accidents needs from a database host."""

from typing import Any

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.agents.accidents.catalog import CATALOGS, DATABASES, PARENTS, SCHEMAS, TABLES
from pgha.facts import Fact
from pgha.facts.each_database import EachDatabase


class ControlFile(Fact[str | None]):
    """Return pg_control in base64. pgBackRest fetches WAL only for the database in such a file."""

    @override
    def command(self, data_dir: str) -> StringCommand:
        path = QuoteString(f"{data_dir}/global/pg_control")
        return StringCommand("cd / && runuser -u postgres -- base64", path, "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> str:
        return "".join(output)


class CatalogRows(EachDatabase[list[Any]]):
    """Return a catalog, a database and the fields of a `Row` each. This locks no user's table."""

    query = f"""
        WITH this AS (SELECT oid::int8 AS db FROM pg_database WHERE datname = current_database())
        SELECT json_build_array(
            {TABLES}, db, oid::int8, relname, relnamespace::int8,
            coalesce(pg_relation_filenode(oid)::int8, 0), reltablespace::int8,
            concat(relpersistence, relkind), relispartition, reltuples)
        FROM pg_class, this
        WHERE oid IN {CATALOGS} OR oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't'
        UNION ALL SELECT json_build_array({PARENTS}, db, inhrelid::int8, '', inhparent::int8)
        FROM pg_inherits, this
        UNION ALL SELECT json_build_array({SCHEMAS}, db, oid::int8, nspname) FROM pg_namespace, this
        UNION ALL SELECT json_build_array(
            {DATABASES}, 0, oid::int8, datname, 0, 0, 0, pg_encoding_to_char(encoding))
        FROM pg_database
    """  # noqa: S608  # only constants


class KeyedTables(EachDatabase[list[str]]):
    """Return the database, schema and name of each table with a primary key."""

    query = """
        SELECT json_build_array(current_database(), nspname, relname) FROM pg_index
        JOIN pg_class c ON c.oid = indrelid JOIN pg_namespace n ON n.oid = relnamespace
        WHERE indisprimary AND indrelid >= 16384
    """
