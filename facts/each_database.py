"""A query in each database of the local PostgreSQL."""

import json
from typing import TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from facts import Fact
from pgha.postgres import session
from pgha.systems.platforms import version_of

T = TypeVar("T")
UNREADABLE = "unreadable"


def reading_psql(psql: str, port: int) -> str:
    """Return the command for a session that reads the catalogs of a database of the users.

    Between an upgrade of its package and ALTER EXTENSION, TimescaleDB cannot be loaded and fails
    every query. A lock on a catalog must not hang the health checks, which name its holder.
    """
    changes = {"timescaledb.disable_load": "on", "lock_timeout": "10s"}
    return f"{session.psql(psql, port, version_of(psql), **changes)} -v ON_ERROR_STOP=1"


class EachDatabase(Fact[list[T] | None]):
    """The distinct JSON rows of a superuser's query, or None if a database does not answer."""

    query: str

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand(
            """cd / && sql() { printf '%s\\n' "$2" |""", reading_psql(psql, port),
            '-d "$1" 2>/dev/null; }; names=$(sql postgres', QuoteString(session.DATABASES),
            ') && for name in $names; do sql "$name"',
            QuoteString(" ".join(self.query.split())),
            "|| echo", UNREADABLE, "; done | sort -u && echo end || echo", UNREADABLE,
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[T] | None:
        if output[-1] != "end" or UNREADABLE in output:
            return None
        return [json.loads(line) for line in output[:-1]]
