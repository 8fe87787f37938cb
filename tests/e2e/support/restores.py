"""Writers whose rows a restore has to bring back, and the restore itself."""

import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

import psycopg

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

RESTORE, UNDO = "day2/restore.py", "day2/restore_undo.py"
CONFIRM = ("--data", "confirm=pgha")
OLD = "/data/pgdata.before-*"


class Writer(threading.Thread):
    """Inserts rows through HAProxy, and records which inserts were acknowledged."""

    def __init__(self, number: int) -> None:
        super().__init__(daemon=True)
        self.first, self.lock = number * 1_000_000, threading.Lock()
        self.done, self.stops_at_an_error = threading.Event(), False
        self.acknowledged: set[int] = set()
        self.unknown: set[int] = set()

    def run(self) -> None:
        row, connection = self.first, None
        while not self.done.is_set():
            with self.lock:
                row += 1
                try:
                    connection = connection or bed.connect(bed.RW)
                    connection.execute("INSERT INTO written VALUES (%s)", (row,))
                    self.acknowledged.add(row)
                except psycopg.Error:
                    self.unknown.add(row)
                    connection = None
                    if self.stops_at_an_error:
                        return
            time.sleep(0.02)  # lets another thread take the lock


@contextmanager
def writing(count: int = 3) -> Iterator[list[Writer]]:
    """Insert rows with several writers until the block ends."""
    with bed.connect(bed.RW) as connection:
        connection.execute("DROP TABLE IF EXISTS written")
        connection.execute("CREATE TABLE written (id int PRIMARY KEY)")
    writers = [Writer(number) for number in range(1, count + 1)]
    for writer in writers:
        writer.start()
    try:
        yield writers
    finally:
        for writer in writers:
            writer.done.set()
        for writer in writers:
            writer.join(deadlines.COMMAND)


# By the type of restore target, a query that returns a target for the current state.
TARGET_QUERIES = {
    "time": "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC',"
    " 'YYYY-MM-DD HH24:MI:SS.US+00:00')",
    "lsn": "SELECT pg_current_wal_insert_lsn()",
    "xid": "SELECT 'xid:' || pg_current_xact_id() FROM pg_logical_emit_message(true, 'test', 'x')",
    "name": "SELECT 'name:' || now FROM to_char(clock_timestamp(), 'SSSSUS') AS now,"
    " pg_create_restore_point(now)",
}


def current_target(writers: list[Writer], kind: str = "time") -> tuple[str, set[int]]:
    """Return a target for the current state and the rows committed so far; no write is running."""
    with ExitStack() as held:
        for writer in writers:
            held.enter_context(writer.lock)
        time.sleep(0.1)
        target = bed.sql(bed.primary(), TARGET_QUERIES[kind])
        time.sleep(0.1)
        return target, union(writer.acknowledged for writer in writers)


def union(parts: Iterable[set[int]]) -> set[int]:
    return set[int]().union(*parts)


def target_between_writes(writers: list[Writer], kind: str = "time") -> tuple[str, set[int]]:
    """Return a target with writes before and after it, and the rows committed up to it."""
    bed.wait_until("writes", lambda: len(writers[0].acknowledged) > 50, deadlines.SERVICE_BACK)
    target, committed = current_target(writers, kind)
    bed.wait_until(
        "writes after the target",
        lambda: all(writer.acknowledged - committed for writer in writers),
        deadlines.SERVICE_BACK,
    )
    return target, committed


def rows() -> set[int]:
    with bed.connect(bed.RW) as connection:
        return {row for (row,) in connection.execute("SELECT id FROM written")}


def fail_over() -> None:
    """Kill the primary's host, and wait until the cluster is healthy with another primary."""
    old = bed.primary()
    bed.docker("kill", "-s", "KILL", bed.container(old))
    try:
        bed.wait_until("a new primary", lambda: bed.primary() not in ("", old), deadlines.FAILOVER)
    finally:
        bed.docker("start", bed.container(old))
    bed.wait_until("streaming on the old primary", bed.healthy, deadlines.REJOIN)


def restore(target: str) -> bed.Run:
    return bed.pyinfra(RESTORE, "-y", "--data", f"target={target}", *CONFIRM)


REPOSITORY, WORK = "/data/pgbackrest", "/data/pgha-restore-test"


def replace_hosts(*names: str) -> tuple[str, str]:
    """Replace hosts by bare ones; return the option that tells a deploy about them."""
    bed.docker("rm", "--force", "--volumes", *(bed.HOSTS[name].container for name in names))
    bed.up()
    return "--data", f"replaced_hosts={','.join(names)}"
