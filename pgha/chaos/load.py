"""Clients that write, probe and read until stdin ends; a program of its own.

    python -m pgha.chaos.load >observations.jsonl

The first line of stdin is a `LoadPlan` as JSON, which contains the password. Every observation is
written to stdout immediately.
"""

import json
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from itertools import count
from typing import Any

import psycopg
from psycopg import errors

from pgha.chaos import observations
from pgha.chaos.observations import Observation, Probe, Read, Write

Connection = psycopg.Connection[tuple[Any, ...]]

PROBE_SECONDS = 0.1
RETRY_SECONDS = 0.05
# A host that loses power does not close its connections. With these settings libpq gives up about
# three seconds after the last packet from the server.
KEEPALIVES = {
    "keepalives_idle": 1,
    "keepalives_interval": 1,
    "keepalives_count": 2,
    "tcp_user_timeout": 3000,
}
# The other kinds of clients write less often, and cancel a statement after this time.
SLOW_PAUSE, TIMEOUT_SECONDS = 0.2, 1.0
# The retry of docs/connecting.md. DO NOTHING would not wait for a replica.
RETRY = "ON CONFLICT (id) DO UPDATE SET id = excluded.id"
INSERT = (
    "INSERT INTO {table} VALUES (%s) {on_conflict} RETURNING"
    " left(pg_walfile_name(pg_current_wal_insert_lsn()), 8), host(inet_server_addr())"
)
# A replica answers 'replica'. An error for each probe would fill its log.
PROBE = (
    "SELECT CASE WHEN pg_is_in_recovery() THEN 'replica'"
    " WHEN pg_logical_emit_message(true, 'pgha', 'probe') IS NOT NULL THEN 'acknowledged' END"
)
SERVER = "SELECT host(inet_server_addr()), NOT pg_is_in_recovery()"


@dataclass(frozen=True)
class LoadPlan:
    """What the clients connect to, and how often they write.

    + login: options of every connection: user, password, dbname, sslmode, sslrootcert
    + write: host and port for writes
    + read: host and port for reads, or None
    + nodes: addresses by name of the members to probe
    + node_port: PostgreSQL's port on these members
    + writers: number of clients that write in parallel
    + pause: seconds between two writes of a client
    + reconnects: each write has a new connection, except for those of `clients`
    + table: must exist, with the primary key `id` of type bigint
    + clients: further writers, each described by words. One that "cancels" takes a success for a
      success, as drivers do. One that "retries" repeats a write whose result is unknown. They
      connect to the port for writes, "pooled", or "directly" to the members.
    """

    login: dict[str, str]
    write: tuple[str, int]
    read: tuple[str, int] | None = None
    nodes: dict[str, str] = field(default_factory=dict)
    node_port: int = 5432
    writers: int = 2
    pause: float = 0.005
    table: str = "pgha_faults"
    clients: list[str] = field(default_factory=list)
    pooled_port: int = 6432
    reconnects: bool = False

    def json(self) -> str:
        """Return the plan as one line, including the password."""
        return json.dumps(asdict(self))

    def connect_as(self, client: str) -> Connection:
        """Return a connection for one of `clients`."""
        host, port = self.write
        if "directly" in client:
            members = ",".join(self.nodes.values())
            return self.connect(members, self.node_port, target_session_attrs="read-write")
        return self.connect(host, self.pooled_port if "pooled" in client else port)

    def connect(self, host: str, port: int, **more: str) -> Connection:
        """Return a connection that fails about three seconds after the server stops responding."""
        options: dict[str, Any] = {"connect_timeout": 3, **KEEPALIVES, **self.login, **more}
        # In PgBouncer's pools a session may continue on a server without its prepared statements.
        return psycopg.connect(
            host=host, port=port, autocommit=True, prepare_threshold=None, **options
        )


class Load:
    """All clients of a plan."""

    def __init__(self, plan: LoadPlan, record: Callable[[Observation], None]) -> None:
        self.plan, self.record = plan, record
        self.stopped = threading.Event()
        self.writers = [""] * plan.writers + plan.clients

    def run(self) -> None:
        """Run all clients until stdin ends."""
        threads = [
            threading.Thread(target=self.write, args=(number, client))
            for number, client in enumerate(self.writers)
        ]
        threads += [
            threading.Thread(target=self.probe, args=(name, address))
            for name, address in self.plan.nodes.items()
        ]
        if self.plan.read:
            threads.append(threading.Thread(target=self.read, args=self.plan.read))
        for thread in threads:
            thread.start()
        sys.stdin.read()
        self.stopped.set()
        for thread in threads:
            thread.join()

    def write(self, number: int, client: str) -> None:
        """Insert one id after the other over a session that reconnects when it breaks."""
        session = Session(lambda: self.plan.connect_as(client), "cancels" in client)
        insert = INSERT.format(table=self.plan.table, on_conflict="")
        pause = SLOW_PAUSE if client else self.plan.pause
        for write_id in count(number, len(self.writers)):
            write = _write(session, insert, write_id)
            is_repeated = "retries" in client and write.outcome == "unknown"
            self.record(self.retry(session, write) if is_repeated else write)
            if self.plan.reconnects and not client:
                session.close()
            if self.stopped.wait(pause if session.is_open else RETRY_SECONDS):
                break
        session.close()

    def retry(self, session: "Session", unknown: Write) -> Write:
        """Return the first acknowledged repetition of a write, or that write if there is none."""
        insert = INSERT.format(table=self.plan.table, on_conflict=RETRY)
        while not self.stopped.wait(RETRY_SECONDS):
            if (write := _write(session, insert, unknown.id)).outcome == "acknowledged":
                return write
        return unknown

    def probe(self, node: str, address: str) -> None:
        """Try to write to one member every tenth of a second."""
        session = Session(lambda: self.plan.connect(address, self.plan.node_port))
        while not self.stopped.is_set():
            began = time.time()
            try:
                (outcome,) = session.query(PROBE)
                if session.has_warning:
                    outcome = "none"
            except psycopg.Error:
                outcome = "none"
            self.record(Probe(node, began, time.time(), outcome))
            self.stopped.wait(max(0.0, began + PROBE_SECONDS - time.time()))
        session.close()

    def read(self, host: str, port: int) -> None:
        """Record which server answers on the read port, over a new session each time."""
        while not self.stopped.is_set():
            began = time.time()
            server, is_primary = "", False
            with suppress(psycopg.Error), self.plan.connect(host, port) as connection:
                server, is_primary = connection.execute(SERVER).fetchone() or ("", False)
            self.record(Read(began, time.time(), server, is_primary))
            self.stopped.wait(max(0.0, began + 2 * PROBE_SECONDS - time.time()))


class Session:
    """A connection that is opened on demand, and again after it has broken."""

    def __init__(self, connect: Callable[[], Connection], cancels: bool = False) -> None:
        self._connect, self._cancels = connect, cancels
        self._connection: Connection | None = None
        self.has_warning = False

    @property
    def is_open(self) -> bool:
        return self._connection is not None and not self._connection.closed

    def open(self) -> Connection:
        """Return the open connection; raises psycopg.Error if the server refuses it."""
        if self._connection is None or self._connection.closed:
            self._connection = self._connect()
            self._connection.add_notice_handler(self._notice)
        return self._connection

    def query(self, query: str, values: tuple[object, ...] = ()) -> tuple[Any, ...]:
        """Return the first row; `has_warning` tells whether PostgreSQL sent a warning with it."""
        self.has_warning = False
        connection = self.open()
        if not self._cancels:
            return connection.execute(query, values).fetchone() or ()
        timeout = threading.Timer(TIMEOUT_SECONDS, _cancel, [connection])
        timeout.start()
        try:
            return connection.execute(query, values).fetchone() or ()
        finally:
            timeout.cancel()
            timeout.join()  # or the request could cancel the next statement

    def _notice(self, notice: psycopg.errors.Diagnostic) -> None:
        # "canceling wait for synchronous replication": the commit may exist on the primary only.
        self.has_warning |= notice.severity_nonlocalized == "WARNING" and not self._cancels

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()


def _cancel(connection: Connection) -> None:
    with suppress(psycopg.Error):
        connection.cancel_safe(timeout=TIMEOUT_SECONDS)


def _write(session: Session, insert: str, write_id: int) -> Write:
    began = time.time()
    try:
        session.open()
    except psycopg.Error as error:
        return Write(write_id, began, time.time(), "failed", error=_first_line(error))
    try:
        timeline, server = session.query(insert, (write_id,))
    except psycopg.Error as error:
        # An error from the server means that it did not commit. The exceptions are a server that
        # shuts down (class 57) and a pooler that lost its server (class 08).
        is_rejected = error.sqlstate is not None and error.sqlstate[:2] not in ("57", "08")
        is_read_only = isinstance(error, errors.ReadOnlySqlTransaction)
        if is_read_only:
            session.close()
        return Write(
            write_id, began, time.time(), "failed" if is_rejected else "unknown",
            error=_first_line(error), was_read_only=is_read_only,
        )  # fmt: skip
    if session.has_warning:
        error_message = "the commit did not wait for a synchronous standby"
        return Write(write_id, began, time.time(), "unknown", error=error_message)
    return Write(write_id, began, time.time(), "acknowledged", timeline, server)


def _first_line(error: psycopg.Error) -> str:
    return next(iter(str(error).strip().splitlines()), type(error).__name__)[:200]


def main() -> None:
    """Run the plan that the first line of stdin contains."""
    fields = json.loads(sys.stdin.readline())
    fields["write"] = tuple(fields["write"])
    fields["read"] = tuple(fields["read"]) if fields["read"] else None
    lock = threading.Lock()

    def record(observation: Observation) -> None:
        line = observations.to_line(observation)
        with lock:
            print(line, flush=True)

    Load(LoadPlan(**fields), record).run()


if __name__ == "__main__":
    main()
