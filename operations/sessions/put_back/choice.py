"""Find the tables that the user has named."""

from collections.abc import Sequence
from contextlib import closing
from difflib import get_close_matches

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore import names
from pgha.model.procedures.restore.names import Name
from pgha.model.text import some
from pgha.operations.sessions.copies.copy import Database

TABLES = """
SELECT c.oid::int8, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND c.oid >= 16384
"""


def tables_of(database: Database) -> dict[Name, int]:
    """Return the OIDs of all tables."""
    return {(row["nspname"], row["relname"]): row["oid"] for row in database.session.rows(TABLES)}


def schemas(copy: Database, texts: Sequence[str]) -> dict[str, int]:
    """Return, by the text, the OID of each schema that is named as `schema.*`."""
    known: dict[Name, int] = {
        (row["nspname"], names.ALL): row["oid"]
        for row in copy.session.rows("SELECT oid::int8, nspname FROM pg_namespace")
    }
    return {text: known[name] for text in texts for name in names.choose(text, known)}


def tables(copy: Database, live: Database, texts: Sequence[str]) -> list[int]:
    """Return the OIDs of tables of the copy, by the name that they had then or have today."""
    then, today, chosen = tables_of(copy), tables_of(live), []
    for text in texts:
        oids = [then[name] for name in names.choose(text, then)]
        oids = oids or [*{today[name] for name in names.choose(text, today)} & {*then.values()}]
        if not oids and not schemas(copy, [text]):
            raise ClusterError(
                f"could not find table {text} in the database {copy.name} at the target",
                _hint(copy, text, [*then]),
            )
        chosen += oids
    return [*dict.fromkeys(chosen)]


def _hint(copy: Database, text: str, known: Sequence[Name]) -> str:
    for other in map(copy.other, copy.neighbors()):
        with closing(other.session):
            if any(names.matches(text, name) for name in tables_of(other)):
                return f"The database {other.name} had such a table. Name it with --database."
    if similar := get_close_matches(text, [names.written(name) for name in known], cutoff=0.5):
        return f"It had {some(similar)}."
    return "It did not exist at that time. `pgha accidents` shows when a table was dropped."
