"""Whether this member could serve an application: a write to its disks, a connection, a commit.

No test waits for a lock, a free connection or a replica, since another primary would wait, too.
Slow is not dead: a write that waits is a hang only if the member cannot do its work meanwhile.
"""

import errno
import os
import socket
import struct
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import suppress
from pathlib import Path
from select import select
from tempfile import TemporaryFile

from ..common.keys import Keys
from .hangs import REPLACED_PART, REPORTED_PART, Cause, Hang, Stopwatch, begin
from .ports import Port
from .postgres import COMMIT, COMMIT_OPTIONS, QUERY_SECONDS, QUIET, Shutdown
from .settings import Settings
from .status import Status

TABLE = "inet pgha_hangs"
REST_SECONDS, SLOW_SECONDS = 2.0, 1.0
DISK_ERRORS = {
    **dict.fromkeys((errno.EIO, errno.EROFS, errno.ESTALE), Cause.DISK_FAILS),
    **dict.fromkeys((errno.ENOSPC, errno.EDQUOT), Cause.DISK_FULL),
}
OnStage = Callable[[Path | None], object]
SSL_REQUEST = struct.pack("!II", 8, 80877103)
# It commits only if WAL waits, and none was flushed since the last test. Otherwise, an idle cluster
# would fill its archive. A new segment begins with a header of 40 bytes, which is never flushed.
COMMIT_IF_STUCK = """
SELECT flushed, CASE WHEN flushed = '{last}' AND pg_current_wal_insert_lsn() - flushed > 40
    THEN {commit} END
FROM (SELECT pg_current_wal_flush_lsn() AS flushed WHERE NOT pg_is_in_recovery()) AS wal
"""
# A primary commits. A replica returns how far it has flushed its WAL, if more of it waits for that.
PROGRESS = f"""
SELECT CASE WHEN NOT pg_is_in_recovery() THEN {COMMIT}
    ELSE (SELECT flushed_lsn FROM pg_stat_wal_receiver WHERE written_lsn > flushed_lsn) END
"""  # noqa: S608


class SelfTest:
    """Tests this member, and keeps clients away from a replica that hangs.

    + current: returns the settings, and the keys that were read last
    + acts: whether it does more than to report a hang
    """

    def __init__(
        self, current: Callable[[], tuple[Settings, Keys]], status: Status, acts: bool
    ) -> None:
        self._current, self._status, self._acts = current, status, acts
        self._writing: Future[Cause | None] | None = None
        self._blocked: Path | None = None
        self._progress = ""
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

    def step(self) -> None:
        self._stopwatch.until_passed(self._write, Cause.DISK_HANGS)
        self._stopwatch.until_passed(self._shut_down, Cause.DISK_HANGS)
        self._stopwatch.until_passed(self._connect, Cause.POSTMASTER_HANGS)
        self._stopwatch.until_passed(self._commit, Cause.COMMIT_HANGS)
        self._stopwatch.rest(REST_SECONDS)

    def _write(self) -> Cause | None:
        data_dir = self._current()[0].postgres.data_dir
        writing = self._writing = self._writing or begin(lambda: self._write_to_all(data_dir))
        if wait([writing], SLOW_SECONDS).done:
            self._writing = None
            return writing.result()
        if not self._can_work(data_dir):
            return Cause.DISK_HANGS
        self._status.note_slow("its disk needs more than a second for a write")
        return None

    def _write_to_all(self, data_dir: Path) -> Cause | None:
        def on_stage(blocked: Path | None) -> None:
            self._blocked = blocked

        cause = write_to(data_dir / "pg_wal", data_dir, on_stage=on_stage)
        return cause or write_to_tablespaces(data_dir, on_stage)

    def _can_work(self, data_dir: Path) -> bool:
        """Return whether this member does its work, while a write of the test waits for a disk.

        A flush of a new file waits for the file system's journal, which commits do not. If even the
        write before it waits, no table there can grow. A commit shows that only for the WAL's disk.
        """
        settings, keys = self._current()
        with suppress(OSError):
            if self._blocked and not (
                keys.primary == settings.name
                and self._blocked.stat().st_dev == (data_dir / "pg_wal").stat().st_dev
            ):
                return False
        before, progress = self._progress, self._query(PROGRESS)
        self._progress = before if progress is None else progress
        return progress is not None and (progress == "" or progress != before)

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
        settings = self._current()[0]
        with socket.socket(socket.AF_UNIX) as client, suppress(OSError):
            client.connect(f"{settings.socket_dir}/.s.PGSQL.{settings.port}")
            client.sendall(SSL_REQUEST)
            client.recv(1)

    def _commit(self) -> None:
        settings, keys = self._current()
        if keys.primary == settings.name:
            result = self._query(COMMIT_IF_STUCK.format(last=self._flushed, commit=COMMIT))
            self._flushed = (result or "").partition("|")[0] or "0/0"

    def _query(self, query: str) -> str | None:
        """Wait for a result without a limit; None if there is an error, or no session in time.

        A slow login is no hang: it may wait for a lock.
        """
        command = [*self._current()[0].postgres.psql, "-c", "SELECT 'connected'", "-c", query]
        with suppress(OSError), subprocess.Popen(
            command, env={"PGOPTIONS": f"{QUIET} {COMMIT_OPTIONS}"}, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        ) as psql:  # fmt: skip
            if not (psql.stdout and select([psql.stdout], [], [], QUERY_SECONDS)[0]):
                psql.kill()
                return None
            output = psql.communicate()[0]
            return None if psql.returncode else output.partition("\n")[2].strip()
        return None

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
    # A member without the leader lock keeps no other member from taking over.
    if now.has_checkpoint:
        return has_lock
    return before is None or before.written == now.written


def write_to(*directories: Path, on_stage: OnStage = lambda _: None) -> Cause | None:
    """Write a page to the disks of some directories. Its file has no name, so no backup sees it.

    + on_stage: gets the directory before the write, and None before the flush
    """
    try:
        for directory in {each.stat().st_dev: each for each in directories}.values():
            on_stage(directory)
            with TemporaryFile(dir=directory, buffering=0) as file:
                file.write(bytes(8192))
                on_stage(None)
                os.fdatasync(file.fileno())
    except OSError as error:  # a directory is missing while the member is re-created
        return DISK_ERRORS.get(error.errno or 0)
    return None


def write_to_tablespaces(data_dir: Path, on_stage: OnStage = lambda _: None) -> Cause | None:
    """Write to each tablespace. One that is full fails only the statements that extend it."""
    with suppress(OSError):
        for link in (data_dir / "pg_tblspc").iterdir():
            if (cause := write_to(link, on_stage=on_stage)) not in (None, Cause.DISK_FULL):
                return cause
    return None
