"""This host's PostgreSQL. Its role and its position are read from the disk.

A server that has crashed reports only how far it has replayed its WAL again, and one that is
stopped or frozen reports nothing.
"""

import os
import re
import signal
import struct
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from ..common import origin, wal
from .gate import Position

# Of a page of WAL: magic number, flags, timeline, and the position of the page.
PAGE_HEADER = struct.Struct("=HHIQ")
SEGMENT = re.compile(r"[0-9A-F]{24}")
END = re.compile(r"WAL statistics between \S+ and (\w+/\w+):")
# The titles of processes. That of a client's session has its address and port.
SESSION, WAL_SENDER = rb"^(?!.* walsender ).*(\[local\]|\(\d+\))", rb" walsender "
SENDER = "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'"
COMMAND_SECONDS, QUERY_SECONDS = 20, 3
# This flushes a record of WAL. It needs no table, and does not wait for a replica.
COMMIT = "pg_logical_emit_message(true, 'pgha', 'test')"
# Other roles may be able to create functions in the database postgres.
SAFE = "-c search_path=pg_catalog"
COMMIT_OPTIONS = f"{SAFE} -c synchronous_commit=local -c lock_timeout=1s"
# The queries of this service would fill the log and the statistics.
QUIET = (
    f"{SAFE} -c log_statement=none -c log_duration=off -c log_min_duration_statement=-1"
    " -c pgaudit.log=none -c pg_stat_statements.track=none"
)


class Shutdown(NamedTuple):
    """How far a shutdown has come.

    + has_checkpoint: only the archive and the replicas remain to be served
    + written: bytes that the checkpointer has written; 0 while sessions keep it from the last ones
    + waits_for_disk: the checkpointer does, such as in a long fsync
    """

    has_checkpoint: bool = False
    written: int = 0
    waits_for_disk: bool = False


@dataclass(frozen=True)
class Postgres:
    deployed_bin_dir: str
    data_dir: Path
    port: int

    @property
    def bin_dir(self) -> str:
        """Return the programs for the data's version, which an upgrade changes before a deploy."""
        with suppress(OSError, ValueError):
            version = int((self.data_dir / "PG_VERSION").read_text())
            return re.sub(r"\d+(?=/bin$)", str(version), self.deployed_bin_dir)
        return self.deployed_bin_dir

    @property
    def psql(self) -> list[str]:
        return self._psql("connect_timeout=2")

    def psql_to(self, address: str) -> list[str]:
        return self._psql(f"host={address} dbname=postgres")

    def _psql(self, options: str) -> list[str]:
        login = f"port={self.port} {options} application_name=pgha-early-failover"
        return [f"{self.bin_dir}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-d", login]

    def is_primary(self) -> bool:
        """Return whether it runs as a primary that may still write WAL."""
        pid, status = self._postmaster()
        if not pid or os.path.lexists(self.data_dir / "standby.signal"):
            return False
        # After its last checkpoint, it may wait for the archive for minutes.
        return status != "stopping" or not self._has_last_checkpoint()

    def wait_shut_down(self, seconds: float) -> bool:
        """Return whether it has shut down cleanly within some time, and has sent all WAL."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if self._has_sent_all() and self._has_last_checkpoint():
                return True
            time.sleep(0.03)
        return False

    def _has_sent_all(self) -> bool:
        """Return whether at most the archiver is left, with no more than the last segments.

        Patroni ends the archiver when it has lost the lock. The next primary archives the last
        segments, too, but may not have all of a backlog.
        """
        pid, status = self._postmaster()
        if status != "stopping":
            return not pid
        backlog = (self.data_dir / "pg_wal/archive_status").glob("*.ready")
        return not _children(pid, WAL_SENDER) and len([*backlog]) <= 2

    def _has_last_checkpoint(self) -> bool:
        return self._cluster_state() == "shut down"

    def _cluster_state(self) -> str:
        control = self._run("pg_controldata", self.data_dir)
        return "".join(re.findall(r"cluster state: +(.+)", control))

    def shutdown(self) -> Shutdown | None:
        """Return the state of its shutdown, or None if there is none."""
        pid, status = self._postmaster()
        if status != "stopping":
            return None
        if self._cluster_state() in ("shut down", "shut down in recovery"):
            return Shutdown(has_checkpoint=True)
        checkpointers = _children(pid, b" checkpointer ")
        if not checkpointers or _children(pid, SESSION):
            return Shutdown()
        process = Path(f"/proc/{checkpointers[0]}")
        (written,) = re.findall(r"wchar: (\d+)", (process / "io").read_text())
        return Shutdown(False, int(written), "State:\tD" in (process / "status").read_text())

    def abort_shutdown(self) -> None:
        """Make a shutdown immediate. The postmaster kills the processes that do not end."""
        pid, status = self._postmaster()
        if status == "stopping":
            os.kill(pid, signal.SIGQUIT)

    def stop(self) -> bool:
        """End all sessions at once, unless it is stopping already; return whether this did.

        Its Patroni starts it again, as a replica.
        """
        pid, status = self._postmaster()
        if pid and status == "ready":
            os.kill(pid, signal.SIGQUIT)
        return bool(pid) and status == "ready"

    def hurry_promotion(self) -> None:
        """Wake the recovery. If a promotion interrupts its wait for WAL, it waits once more."""
        recovery = _children(self._postmaster()[0], b" startup ")
        # The startup process ends with the promotion.
        with suppress(OSError):
            for pid in recovery * 10:
                time.sleep(0.06)
                os.kill(pid, signal.SIGHUP)

    def status(self) -> str:
        """Return the status of the postmaster, such as "ready"; "" if it does not run."""
        pid, status = self._postmaster()
        return status or ("starting" if pid else "")

    def is_replay_waiting(self) -> bool:
        return bool(_children(self._postmaster()[0], b" startup .*waiting(?! for)"))

    def end(self, title: bytes, number: signal.Signals, parent: int = 0) -> int:
        """Signal some children of the postmaster or of another process, and return how many."""
        ended = 0
        for pid in _children(parent or self._postmaster()[0], title):
            with suppress(OSError):
                if self.data_dir.samefile(f"/proc/{pid}/cwd"):  # not of another server
                    os.kill(pid, number)
                    ended += 1
        return ended

    def kill(self) -> None:
        """End a postmaster that is frozen, and so ignores all other signals."""
        pid, status = self._postmaster()
        if pid and status in ("ready", "standby"):
            os.kill(pid, signal.SIGKILL)

    def query(self, sql: str, address: str = "", login: Mapping[str, str] = {}) -> str | None:
        """Return the result of a query, here or on another member; None if it fails or is slow."""
        command = [*(self.psql_to(address) if address else self.psql), "-c", sql]
        environment = {**login, "PGOPTIONS": SAFE}
        with suppress(OSError, subprocess.SubprocessError):
            return subprocess.check_output(
                command,
                env=environment,
                stderr=subprocess.DEVNULL,
                text=True,
                timeout=QUERY_SECONDS,
            ).strip()
        return None

    def remembers(self, position: Position) -> bool:
        """Return whether WAL up to this position has all that this member has ever confirmed."""
        goal = origin.goal_of(self.data_dir)
        is_rewinding = os.path.lexists(self.data_dir / origin.REWINDING)
        return goal is not None and goal.is_reached(*position) and not is_rewinding

    def timeline(self) -> int:
        """Return the last timeline with WAL on its disk, or 0."""
        with suppress(OSError):
            return int(next(self._used_segments(), "0")[:8], 16)
        return 0

    def position(self, seconds: float = COMMAND_SECONDS) -> Position | None:
        """Return where the last complete record on its disk ends, or None if that is unknown."""
        # While a member is re-created or rewound, its disk does not show what it has confirmed.
        has_data = (self.data_dir / "global/pg_control").exists()
        if not has_data or (self.data_dir / "backup_label").exists():
            return None
        last = ""
        # No record begins in the last segments if a long one ends there.
        for first in self._used_segments():
            last = last if last[:8] == first[:8] else first
            arguments = ("--stats", "-p", self.data_dir / "pg_wal", first, last)
            if end := END.search(self._run("pg_waldump", *arguments, seconds=seconds)):
                return Position(int(first[:8], 16), wal.parse_lsn(end[1]))
        return None

    def _used_segments(self) -> Iterator[str]:
        """Yield the names of segments, the last one first, without those that wait to be reused."""
        for path in sorted((self.data_dir / "pg_wal").iterdir(), reverse=True):
            if SEGMENT.fullmatch(path.name):
                with suppress(FileNotFoundError, struct.error), path.open("rb", 0) as file:
                    *_, position = PAGE_HEADER.unpack(file.read(PAGE_HEADER.size))
                    high, number = int(path.name[8:16], 16), int(path.name[16:], 16)
                    if position == (high << 32) + number * os.fstat(file.fileno()).st_size:
                        yield path.name

    def _postmaster(self) -> tuple[int, str]:
        """Return the process and its status; 0 if it does not run. A reboot leaves the file."""
        with suppress(FileNotFoundError, ProcessLookupError, ValueError):
            pid, *lines = (self.data_dir / "postmaster.pid").read_text().splitlines()
            if Path(f"/proc/{pid}/comm").read_text().strip() in ("postgres", "postmaster"):
                return int(pid), "".join(lines[6:7]).strip()
        return 0, ""

    def _run(self, program: str, *arguments: str | Path, seconds: float = COMMAND_SECONDS) -> str:
        """Return what a program prints. pg_waldump always ends with an error at the end of WAL."""
        command = [f"{self.bin_dir}/{program}", *arguments]
        try:
            done = subprocess.run(
                command, capture_output=True, env={"LC_ALL": "C"}, timeout=seconds
            )
        except subprocess.TimeoutExpired:
            raise TimeoutError(f"{program} did not end") from None
        return done.stdout.decode(errors="replace")


def _children(parent: int, pattern: bytes) -> list[int]:
    """Return the processes of a postmaster that have a pattern in their title."""
    children = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # the process has ended
            is_named = re.search(pattern, (process / "cmdline").read_bytes())
            if is_named and f"\nPPid:\t{parent}\n".encode() in (process / "status").read_bytes():
                children.append(int(process.name))
    return children
