"""A query in each database of the local PostgreSQL."""

import json
from typing import TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.postgres import session
from pgha.model.systems.platforms import version_of

T = TypeVar("T")
END = "end"
SECONDS = 300


def reading_psql(psql: str, port: int) -> str:
    """Return the command for a session that reads the catalogs of a database of the users.

    Between an upgrade of its package and ALTER EXTENSION, TimescaleDB cannot be loaded and fails
    every query. A lock on a catalog must not hang the health checks, which name its holder. A
    parallel worker would start with the timeouts that the database's owner has set.
    """
    changes = {"timescaledb.disable_load": "on", "lock_timeout": "10s"}
    changes["max_parallel_workers_per_gather"] = "0"
    return f"{session.psql(psql, port, version_of(psql), **changes)} -v ON_ERROR_STOP=1"


def unless_empty(script: str) -> str:
    """Return a script that ends early in a database without objects. Planning takes longer."""
    return rf"""
SELECT current_database() = 'postgres' OR EXISTS (SELECT FROM pg_depend WHERE objid >= 16384)
    AS is_used \gset
\if :is_used
{script};
\endif"""  # noqa: S608


class EachDatabase(Fact[list[T] | None]):
    """The distinct JSON rows of a superuser's query, or None if a database does not answer.

    One psql visits all databases, since its start takes longer than most queries.

    + first: a script that runs once, before them
    + errors: where the shell sends psql's messages
    """

    has_own_timeout = True
    first, errors = "", "2>/dev/null"
    query: str

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return self.visit(psql, port, session.DATABASES)

    def visit(self, psql: str, port: int, databases: str) -> StringCommand:
        """Return the command for the databases that a query like session.DATABASES returns."""
        return StringCommand(
            f"cd / && sql() {{ timeout --foreground {SECONDS} {reading_psql(psql, port)}; }};",
            "{ names=$(printf %s", QuoteString(databases), "| sql) && {",
            *([r"printf '%s;\n'", QuoteString(self.first), ";"] if self.first else []),
            r"for name in $names; do printf '\\connect -reuse-previous=on %s\n%s\n;\n' $name",
            QuoteString(self.query),
            f"; done; }} | sql && echo {END}; }} {self.errors} | LC_ALL=C sort -u",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[T] | None:
        return [json.loads(line) for line in output if line != END] if END in output else None
