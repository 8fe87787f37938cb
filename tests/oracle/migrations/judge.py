"""Runs a case twice: on a server where other sessions try each table, and under `pgha try`."""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

import psycopg
from psycopg import errors, pq

from pgha.model.diagnosis.migration.log import READS
from pgha.model.diagnosis.migration.report import TOO_LONG, Report
from tests.oracle.migrations.cases import FOLDER, Case
from tests.support import local_copy
from tests.support.local_postgres import Server

Connection = psycopg.Connection[Any]
# The database of the cases, and the variables of schema.sql.
VARIANTS = {
    "plain": ("app", "", ""),
    "partitioned": ("app", "", "PARTITION BY RANGE (id)"),
    "unlogged": ("app", "UNLOGGED", ""),
    "second": ("second", "", ""),
}
OPTIONS = "-c max_prepared_transactions=1 -c allow_in_place_tablespaces=on -c wal_level=logical"
QUERIES = (
    "SELECT t::text FROM {} t", "INSERT INTO {} DEFAULT VALUES", "UPDATE {} SET note = 'probe'",
    "DELETE FROM {}",
)  # fmt: skip
TABLES = """SELECT relname, relkind FROM pg_class
WHERE relkind IN ('r', 'p', 'v', 'm') AND relnamespace = 'public'::regnamespace"""
LOCKED = """SELECT coalesce(relid, relation)::regclass::text
FROM pg_locks LEFT JOIN pg_partition_ancestors(relation) ON true WHERE pid = pg_backend_pid()"""
PAUSED = "SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"
ROUND = """SELECT xact_start FROM pg_stat_activity
WHERE datname = %s AND query LIKE '%%pgha_observe(%%' AND wait_event = 'PgSleep'
AND xact_start IS NOT NULL"""
# Two samples have a pause of 0.05 s between them, so a lock that both have seen is too long.
LIMIT = 0.04
DEADLINE_SECONDS = 120


class Outcome(NamedTuple):
    """What a case does to applications: each query that waits, with the relations that it needs."""

    case: Case
    error: str | None
    waits: dict[str, set[str]]


def install(server: Server) -> None:
    """Create a template of each variant."""
    server.sql("CREATE ROLE app LOGIN SUPERUSER; CREATE ROLE someone")
    server.sql("CREATE TABLESPACE space LOCATION ''")
    for name, (_, persistence, partitioning) in VARIANTS.items():
        variables = f"\\set persistence '{persistence}'\n\\set partitioning '{partitioning}'\n"
        server.sql(f"CREATE DATABASE like_{name} IS_TEMPLATE true")
        server.sql(variables + (FOLDER / "schema.sql").read_text(), "app", f"like_{name}")


class Scene:
    """A variant of the schema on one server."""

    def __init__(self, server: Server, variant: str) -> None:
        self.server, self.variant, self.database = server, variant, VARIANTS[variant][0]
        self.is_changed, self._needs = True, dict[str, set[str]]()

    def connect(self, user: str = "app") -> Connection:
        return psycopg.connect(
            host=str(self.server.home), port=self.server.port, user=user, dbname=self.database,
            autocommit=True, prepare_threshold=None,
        )  # fmt: skip

    def reset(self) -> None:
        templates = {"app": "template0", self.database: f"like_{self.variant}"}
        local_copy.reset(self.server, templates)
        self.is_changed = False

    @contextmanager
    def held(self, case: Case, control: Connection) -> Iterator[str | None]:
        """Run a case and keep its locks; yield its error."""
        with self.connect() as session:
            try:
                self._run(case, session, control)
                error = None
            except psycopg.Error as failure:
                error = str(failure)
            yield error
            control.execute("SELECT pg_advisory_unlock_all()")
            while session.pgconn.get_result():
                pass
            session.execute("ROLLBACK")
            if "PREPARE TRANSACTION" in case.text:
                session.execute("ROLLBACK PREPARED 'judge'")

    def _run(self, case: Case, session: Connection, control: Connection) -> None:
        if case.preparation:
            self.is_changed = True
            session.execute(case.preparation)
        if case.is_transactional:
            for statement in ("BEGIN", *case.statements):
                session.execute(statement)
        else:
            self.is_changed = True
            control.execute("SELECT pg_advisory_lock(1)")
            session.execute("SET judge.pauses = on")
            _run_until_paused(case.statements[0], session, control)

    def outcome(self, case: Case) -> Outcome:
        """Return what really happens."""
        if self.is_changed:
            self.reset()
        with self.connect() as control:
            needs = self._needs = self._needs or _needs(control, _queries(control))
            with self.held(case, control) as error, self.connect() as client:
                # This timer runs only while a session waits for a lock.
                client.execute("SET lock_timeout = 1")
                waits = {query: needs[query] for query in needs if _waits(client, query)}
            if case.preparation:  # it has created relations, which the queries now need
                waits = _needs(control, [*waits])
        if error and "cannot run inside a transaction block" in error:
            return self.outcome(case._replace(is_transactional=False))
        return Outcome(case, error, waits)

    def reports(self, cases: Sequence[Case]) -> tuple[Report, list[Report]]:
        """Return what `pgha try` reports for some cases in a row, and its part for each of them."""
        self.reset()

        def migrate() -> int:
            for case in cases:
                with self.connect() as marker:
                    marker.execute("SELECT 'next'")
                with self.held(case, control):
                    _wait_for_samples(control, self.database)
            return 0  # as psql does after an error

        with self.connect("postgres") as control:
            whole = local_copy.measure(self.server, migrate)
        starts = [n for n, each in enumerate(whole.statements) if each.text == "SELECT 'next'"]
        ends = [*starts[1:], len(whole.statements)]
        return whole, [
            Report("app", 0, whole.statements[a:b]) for a, b in zip(starts, ends, strict=True)
        ]


def omission(outcome: Outcome, report: Report, with_rows: bool = True) -> str | None:
    """Return what a report fails to say."""
    if outcome.error:
        return None if report.exit_status(float("inf")) else f"it fails: {outcome.error}"
    blocks = [b for b in report.blocks if b.seconds >= LIMIT]
    blocks = [b for b in blocks if with_rows or "rows" not in b.kind]
    for query, needed in outcome.waits.items():
        is_read = query.startswith("SELECT")
        tables = {b.table.split()[0] for b in blocks if b.kind == READS or not is_read}
        is_named = tables & needed and report.exit_status(LIMIT) == TOO_LONG
        is_unknown = with_rows and "unlogged_tables" in report.document(LIMIT).get(
            "reservations", ()
        )
        if not is_named and not (is_unknown and report.exit_status(LIMIT)):
            return f"`{query}` waits, but the verdict is: {report.verdict(LIMIT)}"
    return None


def _queries(session: Connection) -> list[str]:
    """Return the queries of an application. A materialized view can only be read."""
    tables = session.execute(TABLES).fetchall()
    return [q.format(name) for name, kind in tables for q in QUERIES[: 1 if kind == "m" else None]]


def _needs(session: Connection, queries: Sequence[str]) -> dict[str, set[str]]:
    """Return the relations that each query locks."""
    needs = {}
    for query in queries:
        with session.transaction(force_rollback=True):
            session.execute(query)
            needs[query] = {name for (name,) in session.execute(LOCKED)}
    return needs


def _waits(client: Connection, query: str) -> bool:
    try:
        client.execute(f"BEGIN; {query}; ROLLBACK")
    except (errors.LockNotAvailable, errors.CheckViolation) as error:  # a partition is detached
        client.execute("ROLLBACK")
        return isinstance(error, errors.LockNotAvailable)
    return False


def _run_until_paused(statement: str, session: Connection, control: Connection) -> None:
    def has_ended() -> bool:
        session.pgconn.consume_input()
        return not session.pgconn.is_busy()

    session.pgconn.send_query(statement.encode())
    _wait_until(lambda: has_ended() or control.execute(PAUSED).fetchall())
    result = session.pgconn.get_result() if has_ended() else None
    if result and result.status == pq.ExecStatus.FATAL_ERROR:
        raise psycopg.Error(result.error_message.decode())


def _wait_for_samples(control: Connection, database: str) -> None:
    """Wait until the observer has begun and ended two samples.

    PostgreSQL reads xact_start before wait_event. So the first round may be one that had already
    woken up, and its sample may be older than the lock.
    """
    rounds = set[object]()

    def has_sampled() -> bool:
        rounds.update(control.execute(ROUND, [database]))
        return len(rounds) > 3

    _wait_until(has_sampled)


def _wait_until(is_ready: Callable[[], object]) -> None:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not is_ready():
        assert time.monotonic() < deadline
        time.sleep(0.005)
