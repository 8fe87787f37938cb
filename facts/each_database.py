"""A query in each database of the local PostgreSQL."""

import json
from typing import TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from facts import Fact
from pgha.sql import own_session
from pgha.systems.platforms import version_of

T = TypeVar("T")
UNREADABLE = "unreadable"


def environment(psql: str) -> str:
    """Return the variables for a session in a database of the users.

    Its owner must not replace PostgreSQL's own functions (search_path). Between an upgrade of its
    package and ALTER EXTENSION, TimescaleDB cannot be loaded and fails every query. A lock on a
    catalog must not hang the health checks, which name its holder.
    """
    return (
        f"PGOPTIONS='{own_session(version_of(psql))} -c search_path=pg_catalog"
        " -c timescaledb.disable_load=on -c lock_timeout=10s' PGCONNECT_TIMEOUT=30"
    )


class EachDatabase(Fact[list[T] | None]):
    """The distinct JSON rows of a superuser's query, or None if a database does not answer."""

    query: str

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand(
            "cd / && sql() { printf '%s\\n' \"$1\" | runuser -u postgres --", QuoteString(psql),
            "-XAtq -v ON_ERROR_STOP=1 -p", QuoteString(str(port)), "2>/dev/null; };"
            " names=$(sql 'SELECT datname FROM pg_database WHERE datallowconn"
            " AND datconnlimit <> -2') &&"  # an interrupted DROP DATABASE leaves -2
            """ printf '%s\\n' "$names" | while IFS= read -r name; do""",
            f"PGDATABASE=$name {environment(psql)} sql",
            QuoteString(" ".join(self.query.split())),
            "|| echo", UNREADABLE, "; done | sort -u && echo end || echo", UNREADABLE,
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[T] | None:
        if output[-1] != "end" or UNREADABLE in output:
            return None
        return [json.loads(line) for line in output[:-1]]
