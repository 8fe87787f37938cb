"""Whether this member could serve an application: a write to its disks, a connection, a commit.

No test waits for a lock, a free connection or a replica, since another primary would wait, too.
"""

import errno
import os
import socket
import struct
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryFile

from ..common.keys import Keys
from .hangs import REPLACED_PART, REPORTED_PART, Cause, Hang, Stopwatch
from .ports import Port
from .postgres import COMMIT, COMMIT_OPTIONS, QUIET, Shutdown
from .settings import Settings

TABLE = "inet pgha_hangs"
REST_SECONDS = 2.0
DISK_ERRORS = {
    **dict.fromkeys((errno.EIO, errno.EROFS, errno.ESTALE), Cause.DISK_FAILS),
    **dict.fromkeys((errno.ENOSPC, errno.EDQUOT), Cause.DISK_FULL),
}
SSL_REQUEST = struct.pack("!II", 8, 80877103)
# It commits only if WAL waits, and none was flushed since the last test. Otherwise, an idle cluster
# would fill its archive. A new segment begins with a header of 40 bytes, which is never flushed.
COMMIT_IF_STUCK = """
SELECT flushed, CASE WHEN flushed = '{last}' AND pg_current_wal_insert_lsn() - flushed > 40
    THEN {commit} END
FROM (SELECT pg_current_wal_flush_lsn() AS flushed WHERE NOT pg_is_in_recovery()) AS wal
"""


class SelfTest:
    """Tests this member, and keeps clients away from a replica that hangs. `run` never returns.

    + current: returns the settings, and the keys that were read last
    + acts: whether it does more than to report a hang
    """

    def __init__(self, current: Callable[[], tuple[Settings, Keys]], acts: bool) -> None:
        self._current, self._acts = current, acts
        self._stopwatch, self._api = Stopwatch(self._react), Port(TABLE)
        self._flushed, self._failed = "0/0", float("-inf")
        self._shutdown: Shutdown | None = None

    @property
    def hang(self) -> Hang:
        return self._stopwatch.hang

    @property
    def is_steady(self) -> bool:
        """Return whether it has passed lately. Shared storage returns to one host after another."""
        return time.monotonic() - self._failed > 2 * REST_SECONDS

    def run(self) -> None:
        while True:
            self._stopwatch.until_passed(self._write, Cause.DISK_HANGS)
            self._stopwatch.until_passed(self._shut_down, Cause.DISK_HANGS)
            self._stopwatch.until_passed(self._connect, Cause.POSTMASTER_HANGS)
            self._stopwatch.until_passed(self._commit, Cause.COMMIT_HANGS)
            self._stopwatch.rest(REST_SECONDS)

    def _write(self) -> Cause | None:
        data_dir = self._current()[0].postgres.data_dir
        return write_to(data_dir / "pg_wal", data_dir) or write_to_tablespaces(data_dir)

    def _shut_down(self) -> Cause | None:
        """Fail during a shutdown that makes no progress: it refuses all logins meanwhile.

        Patroni renews the leader lock for as long as it waits for a shutdown, and does not notice
        one that waits for sessions to end. In a pause, a person or a procedure is in charge.
        """
        settings, keys = self._current()
        before, self._shutdown = self._shutdown, None
        with suppress(OSError):  # a process has just ended
            self._shutdown = None if keys.is_paused else settings.postgres.shutdown()
        is_stuck = shutdown_is_stuck(before, self._shutdown, keys.leader == settings.name)
        return Cause.SHUTDOWN_HANGS if is_stuck else None

    def _connect(self) -> None:
        """Wait for the first answer of a new backend, which precedes all locks and limits."""
        with socket.socket(socket.AF_UNIX) as client, suppress(OSError):
            client.connect(self._current()[0].socket)
            client.sendall(SSL_REQUEST)
            client.recv(1)

    def _commit(self) -> None:
        """Wait for a commit. A login that fails or times out is no hang: it may wait for a lock."""
        settings, keys = self._current()
        if keys.primary == settings.name:
            query = COMMIT_IF_STUCK.format(last=self._flushed, commit=COMMIT)
            command = [*settings.postgres.psql, "-c", query]
            with suppress(OSError):
                options = {"PGOPTIONS": f"{QUIET} {COMMIT_OPTIONS}"}
                done = subprocess.run(command, env=options, capture_output=True)
                self._flushed = done.stdout.decode().partition("|")[0] or "0/0"

    def _react(self) -> None:
        settings, keys = self._current()
        cause = self.hang.cause_after(REPORTED_PART * keys.ttl)
        self._failed = time.monotonic() if cause else self._failed
        is_spare = self._acts and keys.leader not in ("", settings.name) and not keys.is_paused
        # Patroni would still pass HAProxy's health checks. With a full disk, reads do not hang.
        is_closed = is_spare and cause not in (None, Cause.DISK_FULL)
        if self._api.set(settings.api_port, settings.members, is_closed):
            print(f"HAProxy's health checks of this member {'fail' if is_closed else 'can pass'}")
        lasting = self.hang.cause_after(REPLACED_PART * keys.ttl) if is_spare else None
        with suppress(OSError):
            if lasting is Cause.POSTMASTER_HANGS:
                settings.postgres.kill()
            elif lasting is Cause.SHUTDOWN_HANGS:
                settings.postgres.abort_shutdown()


def shutdown_is_stuck(before: Shutdown | None, now: Shutdown | None, has_lock: bool) -> bool:
    """Return whether a shutdown has made no progress between two looks at it."""
    if now is None or now.waits_for_disk:
        return False
    if now.has_checkpoint:  # without the lock, it keeps no other member from taking over
        return has_lock
    return before is None or before.written == now.written


def write_to(*directories: Path) -> Cause | None:
    """Write a page to the disks of some directories. Its file has no name, so no backup sees it."""
    try:
        for directory in {each.stat().st_dev: each for each in directories}.values():
            with TemporaryFile(dir=directory, buffering=0) as file:
                file.write(bytes(8192))
                os.fdatasync(file.fileno())
    except OSError as error:  # a directory is missing while the member is re-created
        return DISK_ERRORS.get(error.errno or 0)
    return None


def write_to_tablespaces(data_dir: Path) -> Cause | None:
    """Write to each tablespace. One that is full fails only the statements that extend it."""
    with suppress(OSError):
        for link in (data_dir / "pg_tblspc").iterdir():
            if (cause := write_to(link)) not in (None, Cause.DISK_FULL):
                return cause
    return None
