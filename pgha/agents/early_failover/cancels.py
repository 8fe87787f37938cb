"""Keeps cancel requests away from the primary while its commits wait and no replica confirms them.

PostgreSQL answers a canceled commit with a warning and a success, although only the primary has it.
Drivers send such a request when their timeout ends, and ignore the warning. The request is a new
connection that looks like any other. So the primary drops all new connections of clients meanwhile.
They are not refused: after a short stall, the client's kernel connects with its next attempt.
"""

import os
import subprocess
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import IO, cast

from . import nftables
from .postgres import Postgres

TABLE = "inet pgha_cancels"
POLL_SECONDS, STALL_SECONDS, RETRY_SECONDS = 0.1, 0.2, 0.5
# The port opens by itself if this service stops or hangs.
CLOSED_SECONDS, RENEW_SECONDS = 3, 1
# Replicas must still connect. HAProxy may run on their hosts, so there, the connections of other
# users than postgres get a time to live that no system uses. Each router subtracts one.
RULES = """
    set closed {{ type inet_service; timeout {seconds}s; }}
    chain output {{
        type filter hook output priority 0;
        ip daddr {members} tcp dport {port} tcp flags syn meta skuid != {user} ip ttl set 200
    }}
    chain input {{
        type filter hook input priority -10;
        ip saddr {members} ip ttl != 170-200 accept
        tcp dport @closed tcp flags & (syn | ack) == syn drop
    }}
"""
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
# Ten queries per second would fill the log and the statistics.
QUIET = (
    "-c log_statement=none -c log_duration=off -c log_min_duration_statement=-1"
    " -c pgaudit.log=none -c pg_stat_statements.track=none"
)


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
        self._settings, self._rules = settings, ""
        self._checked = self._closed = 0.0
        self._keep_rules()  # a deploy notices if they cannot be loaded

    def run(self) -> None:
        while True:
            postgres, _ = self._settings()
            try:
                self._keep_rules()
                if postgres.is_primary():
                    self._watch(postgres)
                time.sleep(POLL_SECONDS)
            except (OSError, ValueError):  # PostgreSQL has stopped, or does not accept sessions yet
                self._set_port(postgres.port, is_closed=False)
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
                self._keep_rules()
                self._set_port(postgres.port, seconds >= STALL_SECONDS and query(WAITING) > 0)
                time.sleep(POLL_SECONDS)

    def _set_port(self, port: int, is_closed: bool) -> None:
        now, was_closed = time.monotonic(), bool(self._closed)
        if is_closed == was_closed and not (is_closed and now - self._closed > RENEW_SECONDS):
            return
        self._keep_rules(at_once=was_closed)
        element = f"add element {TABLE} closed {{ {port} }}\n" if is_closed else ""
        with suppress(RuntimeError):  # the table is gone, and the next renewal restores it
            nftables.run(f"flush set {TABLE} closed\n{element}")
        self._closed = now if is_closed else 0.0
        if is_closed and not was_closed:
            print("no replica confirms the waiting commits: new connections of clients wait")
        elif not is_closed:
            print("clients can connect again")

    def _keep_rules(self, at_once: bool = False) -> None:
        """Load the rules if they have changed, or if something has removed them."""
        if not at_once and self._rules and time.monotonic() - self._checked < CLOSED_SECONDS:
            return
        (postgres, members), self._checked = self._settings(), time.monotonic()
        rules = RULES.format(
            seconds=CLOSED_SECONDS, members=nftables.address_set(members), port=postgres.port,
            user=os.getuid(),
        )  # fmt: skip
        if rules != self._rules or not nftables.has_rule(TABLE, "drop"):
            nftables.load(TABLE, rules)
            self._rules = rules
