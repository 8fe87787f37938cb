"""Keeps cancel requests away from the primary while its commits wait and no replica receives WAL.

PostgreSQL answers a canceled commit with a warning and a success, although only the primary has it.
Drivers send such a request when their timeout ends, and ignore the warning. The request is a new
connection that looks like any other. So the primary drops all new connections of clients meanwhile.
They are not refused: after a short stall, the client's kernel connects with its next attempt.

A replica with a slow disk confirms in steps, but its kernel acknowledges each packet. That is no
reason to drop connections. Readers that HAProxy sends to the primary are never dropped.
"""

import re
import subprocess
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import IO, cast

from .ports import Port
from .postgres import QUIET
from .settings import Settings
from .status import Status

TABLE = "inet pgha_cancels"
POLL_SECONDS, STALL_SECONDS, RETRY_SECONDS = 0.1, 0.2, 0.5
# The kernel also acknowledges packets for a replica that is frozen, or whose disk hangs.
FROZEN_SECONDS = 10.0
NEEDED = r"coalesce(substring(names, '(?i)^(?:any |first )?(\d+) *\(')::int, 1)"
SENDERS = "sync_priority > 0 AND state IN ('streaming', 'stopping') AND flush_lsn IS NOT NULL"
# How far enough replicas have confirmed the WAL; -1 if that is all of it, or if none is needed.
# Apache AGE crashes the server if an item of FROM is a bare coalesce().
CONFIRMED = f"""
SELECT CASE WHEN names = '' OR pg_is_in_recovery() THEN -1
            WHEN confirmed < pg_current_wal_flush_lsn() THEN confirmed - '0/0' ELSE -1 END
FROM current_setting('synchronous_standby_names') AS names, unnest(ARRAY[coalesce((
    SELECT flush_lsn FROM pg_stat_get_wal_senders() WHERE {SENDERS}
    ORDER BY flush_lsn DESC LIMIT 1 OFFSET {NEEDED} - 1
), '0/0')]) AS confirmed
"""  # noqa: S608
# How many replicas the waiting commits need, and the connections of those that could confirm them.
# This reads all sessions, so it runs only during a stall.
WAITING = f"""
SELECT CASE WHEN EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')
    THEN {NEEDED} ELSE 0 END || coalesce((
        SELECT string_agg(' ' || host(client_addr) || ':' || client_port, '')
        FROM pg_stat_replication WHERE {SENDERS}), '')
FROM current_setting('synchronous_standby_names') AS names
"""  # noqa: S608


class Stall:
    """Measures for how long WAL has waited without any new confirmation."""

    def __init__(self) -> None:
        self._confirmed, self._since = -1, 0.0

    def seconds(self, confirmed: int, now: float) -> float:
        """Take a result of CONFIRMED. It falls when a replica disconnects, which is no progress."""
        if confirmed < 0 or confirmed > self._confirmed:
            self._since = now
        self._confirmed = confirmed
        return now - self._since


def acknowledged(listing: str) -> dict[str, str]:
    """Return for each peer in the output of `ss` how much it has acknowledged; "" if that is all.

    A peer with a full buffer has acknowledged all that it has room for.
    """
    if not listing.strip():
        return {}
    peers = {}
    for connection in re.split(r"\n(?=\S)", listing.strip()):
        _, queued, _, peer, *_ = connection.split()
        waits = queued != "0" and not _is_full(connection)
        count = re.search(r"bytes_acked:(\d+)", connection)
        peers[peer] = (count[1] if count else queued) if waits else ""
    return peers


def _is_full(connection: str) -> bool:
    """Return whether the peer's buffer is full, and it still answers TCP's window probes.

    The persist timer also runs if this host cannot send, but then the peer's window is open.
    `ss` omits an empty window, and older versions never show it.
    """
    sizes = re.search(r" mss:(\d+) .*snd_wnd:(\d+)", connection)
    has_room = sizes and int(sizes[2]) >= int(sizes[1])
    return not has_room and bool(re.search(r"timer:\(persist,[^,]*,[01]\)", connection))


class Guard:
    """Closes the port during a stall."""

    def __init__(self, settings: Callable[[], Settings], status: Status) -> None:
        self._settings, self._status, self._port = settings, status, Port(TABLE)
        self._psql: subprocess.Popen[str] | None = None
        self._stall, self._acknowledged = Stall(), dict[str, str]()

    def step(self) -> None:
        is_closed = False
        try:
            if self._psql or self._settings().postgres.is_primary():
                is_closed = self._is_stalled()
        except (OSError, ValueError):  # PostgreSQL has stopped, or does not accept sessions yet
            self._set_port(is_closed=False)
            self._disconnect()
            time.sleep(RETRY_SECONDS)
        self._set_port(is_closed)

    def _is_stalled(self) -> bool:
        if not self._psql:
            self._connect()
        seconds = self._stall.seconds(int(self._query("EXECUTE confirmed")), time.monotonic())
        needed, *senders = self._query(WAITING).split() if seconds else ["0"]
        before, self._acknowledged = self._acknowledged, _look_at(senders if int(needed) else [])
        if seconds < STALL_SECONDS or not int(needed):
            return False
        # On an overloaded host, even the first look is late. A second could be too late.
        peers = self._acknowledged.items()
        receiving = [peer for peer, now in peers if not now or now != before.get(peer, now)]
        if len(receiving) < int(needed) or seconds >= FROZEN_SECONDS:
            return True
        if seconds >= 2 * STALL_SECONDS:
            self._status.note_slow("its commits wait for slow replicas")
        return False

    def _connect(self) -> None:
        self._stall = Stall()
        self._psql = subprocess.Popen(
            self._settings().postgres.psql, env={"PGOPTIONS": QUIET}, text=True, bufsize=1,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        )  # fmt: skip
        print(f"PREPARE confirmed AS {CONFIRMED};", file=self._psql.stdin)

    def _query(self, statement: str) -> str:
        psql = cast("subprocess.Popen[str]", self._psql)
        print(f"{statement};", file=psql.stdin)
        return cast(IO[str], psql.stdout).readline()

    def _disconnect(self) -> None:
        psql, self._psql = self._psql, None
        if psql:
            with suppress(OSError), psql:
                psql.kill()

    def _set_port(self, is_closed: bool) -> None:
        settings = self._settings()
        if not self._port.set(settings.port, settings.members, is_closed, settings.proxies):
            return
        if is_closed:
            print("no replica confirms the waiting commits: new connections of clients wait")
        else:
            print("clients can connect again")


def _look_at(peers: Collection[str]) -> dict[str, str]:
    """Return `acknowledged` for some connections. If that cannot be read, none of them receives."""
    with suppress(OSError, ValueError, subprocess.SubprocessError):
        if peers:
            wanted = " or ".join(f"dst {peer}" for peer in peers)
            command = ["ss", "-Htnio", "state", "established", wanted]
            return acknowledged(subprocess.check_output(command, text=True, timeout=1))
    return {}
