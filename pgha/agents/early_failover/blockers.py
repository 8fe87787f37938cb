"""End the processes of PostgreSQL that hold up a change of the primary."""

import signal
import time
from collections.abc import Callable
from ipaddress import IPv4Address

from ..common.keys import LOCK, Key, Keys
from .postgres import WAL_SENDER
from .settings import Settings

POLL_SECONDS, SHUTDOWN_SECONDS, CHANGE_SECONDS = 0.5, 3, 120
# Until it has replayed its WAL, a replica can neither be promoted nor connect to a new primary.
# pg_blocking_pids() ignores the replay. Without a lock, nothing shows which query is the cause.
END_QUERIES = """
SELECT count(pg_terminate_backend(a.pid)) FROM pg_stat_activity a, pg_stat_activity replay
WHERE replay.backend_type = 'startup' AND a.backend_type = 'client backend'
    AND a.pid <> pg_backend_pid() AND NOT a.application_name ^@ 'Patroni'
    AND (a.pid IN (SELECT own.pid FROM pg_locks own JOIN pg_locks wanted USING (database, relation)
                   WHERE own.granted AND wanted.pid = replay.pid AND NOT wanted.granted)
        OR a.xact_start < now() - interval '0.5 s'
        AND replay.wait_event ~ '^(RecoveryConflict|BufferPin|BufferCleanup)')
    AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE sender_host = '{primary}')
"""
OTHER_SENDERS = WAL_SENDER + rb"(?!replicator )"


class Blockers:
    """Acts only while the primary changes. `current` returns the settings and the last keys."""

    def __init__(self, current: Callable[[], tuple[Settings, Keys]]) -> None:
        self._current, self._lock = current, Key()
        self._changed, self._running = float("-inf"), time.monotonic()

    def step(self) -> None:
        (settings, keys), now = self._current(), time.monotonic()
        postgres = settings.postgres
        if keys[LOCK] != self._lock:
            self._lock, self._changed = keys[LOCK], now
        status = postgres.status()
        self._running = self._running if status == "stopping" else now
        if keys.is_paused:  # a person or a procedure is in charge
            return
        if not status:
            # They keep the old shared memory, with which PostgreSQL refuses to start.
            orphans = postgres.end(rb"^postgres: ", signal.SIGKILL, parent=1)
            _report(orphans, "have outlived their postmaster")
        elif now - self._running > SHUTDOWN_SECONDS:
            # A shutdown waits until each client has confirmed all WAL. That matters only for
            # replicas, also of another site, and only until one of them is the primary.
            is_replaced = keys.leader not in ("", settings.name) and keys.primary == keys.leader
            senders = WAL_SENDER if is_replaced else OTHER_SENDERS
            _report(postgres.end(senders, signal.SIGTERM), "send WAL, and hold up the shutdown")
        elif status == "ready" and self._is_awaited(now) and postgres.is_replay_waiting():
            ended = postgres.query(END_QUERIES.format(primary=IPv4Address(keys.leader_address)))
            _report(int(ended or 0), "hold up the replay after a change of the primary")

    def _is_awaited(self, now: float) -> bool:
        settings, keys = self._current()
        if not keys.leader_address or settings.name in settings.dedicated:
            return False
        if keys.leader == settings.name:
            return not (keys.follows_other_site or settings.postgres.is_primary())
        return now - self._changed < CHANGE_SECONDS


def _report(number: int, reason: str) -> None:
    if number:
        print(f"ended processes of PostgreSQL that {reason}: {number}")
