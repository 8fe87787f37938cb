"""Keeps cancel requests away from the primary while its commits wait and no replica confirms them.

PostgreSQL answers a canceled commit with a warning and a success, although only the primary has it.
Drivers send such a request when their timeout ends, and ignore the warning. The request is a new
connection that looks like any other. So the primary drops all new connections of clients meanwhile.
They are not refused: after a short stall, the client's kernel connects with its next attempt.
"""

import subprocess
import time
from collections.abc import Callable, Collection
from typing import IO, cast

from .ports import Port
from .postgres import QUIET, Postgres

TABLE = "inet pgha_cancels"
POLL_SECONDS, STALL_SECONDS, RETRY_SECONDS = 0.1, 0.2, 0.5
# How far enough replicas have confirmed the WAL; -1 if that is all of it, or if none is needed.
CONFIRMED = r"""
SELECT CASE WHEN names = '' OR pg_is_in_recovery() THEN -1
            WHEN confirmed < pg_current_wal_flush_lsn() THEN confirmed - '0/0' ELSE -1 END
FROM current_setting('synchronous_standby_names') AS names, coalesce((
    SELECT flush_lsn FROM pg_stat_get_wal_senders()
    WHERE sync_priority > 0 AND state IN ('streaming', 'stopping') AND flush_lsn IS NOT NULL
    ORDER BY flush_lsn DESC LIMIT 1
    OFFSET coalesce(substring(names, '(?i)^(?:any |first )?(\d+) *\(')::int, 1) - 1
), '0/0') AS confirmed
"""
# This reads all sessions, so it runs only during a stall.
WAITING = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"


class Stall:
    """Measures for how long WAL has waited without any new confirmation."""

    def __init__(self) -> None:
        self._confirmed, self._since = -1, 0.0

    def seconds(self, confirmed: int, now: float) -> float:
        """Take a result of CONFIRMED. It falls when a replica disconnects, which is no progress."""
        if confirmed < 0 or confirmed > self._confirmed:
            self._confirmed, self._since = confirmed, now
        return now - self._since


class Guard:
    """Closes the port during a stall. `run` never returns.

    + settings: returns this host's PostgreSQL and the addresses of all members, which can change
    """

    def __init__(self, settings: Callable[[], tuple[Postgres, Collection[str]]]) -> None:
        self._settings, self._port = settings, Port(TABLE)
        self._set_port(is_closed=False)  # a deploy notices if the rules cannot be loaded

    def run(self) -> None:
        while True:
            postgres, _ = self._settings()
            try:
                self._set_port(is_closed=False)
                if postgres.is_primary():
                    self._watch(postgres)
                time.sleep(POLL_SECONDS)
            except (OSError, ValueError):  # PostgreSQL has stopped, or does not accept sessions yet
                self._set_port(is_closed=False)
                time.sleep(RETRY_SECONDS)

    def _watch(self, postgres: Postgres) -> None:
        with subprocess.Popen(
            postgres.psql, env={"PGOPTIONS": QUIET}, text=True, bufsize=1,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        ) as psql:  # fmt: skip

            def query(statement: str) -> int:
                print(f"{statement};", file=psql.stdin)
                return int(cast(IO[str], psql.stdout).readline())

            stall = Stall()
            print(f"PREPARE confirmed AS {CONFIRMED};", file=psql.stdin)
            while True:
                seconds = stall.seconds(query("EXECUTE confirmed"), time.monotonic())
                self._set_port(seconds >= STALL_SECONDS and query(WAITING) > 0)
                time.sleep(POLL_SECONDS)

    def _set_port(self, is_closed: bool) -> None:
        postgres, members = self._settings()
        if not self._port.set(postgres.port, members, is_closed):
            return
        if is_closed:
            print("no replica confirms the waiting commits: new connections of clients wait")
        else:
            print("clients can connect again")
