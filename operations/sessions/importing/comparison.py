"""Compare both sides: their schemas, and the rows and a checksum of each table."""

import json
import secrets
import shlex
import time
from collections.abc import Sequence
from dataclasses import dataclass

from pgha.model.sql import literal, name_of
from pgha.model.text import count, some
from pgha.operations.sessions.importing import access, catalog, owners, replication
from pgha.operations.sessions.importing.catalog import Relation
from pgha.operations.sessions.importing.definitions import Schemas
from pgha.operations.sessions.importing.move import Move, Side
from pgha.operations.util.screen import step

SNAPSHOT = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1"
# How long writes to a table wait for the follower. If this run freezes, the server ends its lock.
HELD_SECONDS, TRIES = 1, 5
IF_FROZEN = "SET LOCAL idle_in_transaction_session_timeout = '5s'"
LAG_SECONDS = 10
LARGE_OBJECTS = Relation("pg_catalog", "pg_largeobject_metadata")
# Both run on the primary. They print the number of lines and their checksum, in any order.
PYTHON = 'PYTHONHASHSEED=0 "$(command -v python3 || echo python3.12)"'
SUM = (
    "import itertools, sys; lines = itertools.count();"
    " total = sum(hash(line) for line, _ in zip(sys.stdin.buffer, lines));"
    " print([next(lines), total])"
)


@dataclass(frozen=True)
class Result:
    """A table on both sides.

    + rows: of the writer, and of the follower
    + is_exact: both sides were read after the same commit. If not, a difference means nothing.
    + seconds: that reading the table took
    """

    table: Relation
    rows: tuple[int, int]
    is_equal: bool
    is_exact: bool
    seconds: float


def schemas(move: Move) -> tuple[Schemas, list[str]]:
    """Return both schemas, and how they differ. Logical replication does not copy their changes."""
    with step("compare the schemas"):
        both = Schemas(move)
        return both, [*both.differences(), *access.differences(move)]


def checksum(table: Relation, name: str, as_utf8: bool) -> str:
    """Return the commands with which a server computes the number of rows and their checksum."""
    text = f"ROW({', '.join(map(name_of, table.columns))})::text"
    if as_utf8:
        text = f"encode(convert_to({text}, 'UTF8'), 'hex')"
    query = (
        f'SELECT jsonb_build_array(count(*), sum(hashtextextended({text} COLLATE "C", 0)))'
        f" FROM {table.rows}"
    )
    if table.extension:  # it belongs to a superuser
        return query
    place = f"{name}_{secrets.token_hex(4)}"
    return catalog.query("checksum").format(place=place, query=query, table=literal(table.sql))


def checksum_on_primary(table: Relation, encoding: str) -> str:
    """Return the same for a server that has to send its rows. COPY plans nothing, so runs no code.

    But only a query returns generated columns: `owners.require_comparable` has to come first.
    """
    rows = table.selected(table.columns) if table.generated or table.extension else table.to_fill
    if table == LARGE_OBJECTS:
        rows = f"(SELECT oid, sha256(lo_get(oid)) FROM {table.sql})"
    return (
        "SET constraint_exclusion = off;"  # otherwise, the planner evaluates constraints
        f" COPY {rows} TO STDOUT (ENCODING '{encoding}') \\g |{PYTHON} -Sc {shlex.quote(SUM)}\n"
    )


class Comparison:
    """The side that has the writes, and its copy."""

    def __init__(self, move: Move, writer: Side, follower: Side) -> None:
        self._sends_rows = not owners.can_query_as_owners(move)
        if self._sends_rows:
            owners.require_comparable(move, writer, follower)
        self.writer, self.follower = writer, follower
        self._sessions = writer.session, follower.session
        encodings = {s.value("SELECT getdatabaseencoding()") for s in self._sessions}
        self._as_utf8 = len(encodings) > 1
        self._encoding = "UTF8" if self._as_utf8 else encodings.pop()

    def table(
        self, table: Relation, is_exact: bool = True, in_follower: Relation | None = None
    ) -> Result:
        """Compare a table as both sessions see it now."""
        began = time.monotonic()
        for session, own in zip(self._sessions, (table, in_follower or table), strict=True):
            session.send(
                checksum_on_primary(own, self._encoding)
                if self._sends_rows
                else checksum(own, self.writer.name, self._as_utf8)
            )
        first, second = (json.loads(session.receive()) for session in self._sessions)
        seconds = time.monotonic() - began
        return Result(table, (first[0], second[0]), first == second, is_exact, seconds)

    def tables(self, tables: Sequence[Relation], is_live: bool) -> list[Result]:
        """Compare tables, and show the progress.

        + is_live: the writer may be changing them
        """
        results: list[Result] = []
        with step("compare the tables") as progress:
            for table in tables:
                progress.detail = f"{len(results)} of {len(tables)}: {some([str(table)])}"
                results.append(self._live_table(table) if is_live else self.table(table))
            progress.detail = count(len(results), "table")
        return results

    def _live_table(self, table: Relation) -> Result:
        is_exact = self._take_snapshots(table)
        result = self.table(table, is_exact)
        for session in self._sessions:
            session.run("COMMIT")
        return result

    def _take_snapshots(self, table: Relation) -> bool:
        """Let both sessions see a table after the same commit; return whether that has worked.

        Writes to this table wait until the follower has applied all earlier ones, usually for
        milliseconds. They continue while the table is read.
        """
        lock = self.writer.second_session
        for _ in range(TRIES):
            if not replication.catch_up(self.writer, self.follower, LAG_SECONDS):
                break
            if not lock.try_to_lock(f"{IF_FROZEN}; LOCK TABLE ONLY {table.sql} IN SHARE MODE"):
                break
            is_exact = replication.catch_up(self.writer, self.follower, HELD_SECONDS)
            if is_exact:
                for session in self._sessions:
                    session.run(SNAPSHOT)
            lock.run("COMMIT")
            if is_exact:
                return True
        return False

    def differences(self, results: Sequence[Result]) -> list[str]:
        """Return a line for each of the first tables that differ."""

        def difference(written: int, copied: int) -> str:
            if written == copied:
                return f"{count(written, 'row')} on both sides, but the checksums differ"
            return f"{count(written, 'row')} in {self.writer}, {copied:,} in {self.follower}"

        lines = [
            f"{some([str(result.table)])}: {difference(*result.rows)}"
            for result in results
            if result.is_exact and not result.is_equal
        ]
        return lines if len(lines) <= 20 else [*lines[:20], f"and {len(lines) - 20} more tables"]


def undecided(results: Sequence[Result]) -> list[Result]:
    """Return the tables that were too busy to be compared."""
    return [result for result in results if not (result.is_equal or result.is_exact)]


def summary(results: Sequence[Result]) -> str:
    """Return how many tables and rows are equal."""
    equal = [result for result in results if result.is_equal]
    rows = count(sum(result.rows[0] for result in equal), "row")
    return f"{len(equal)} of {count(len(results), 'table')} are equal, with {rows}"
