"""A backup in a temporary directory, and its server.

The copy accepts connections from this program only, archives nothing, and never connects to a host
of the cluster.
"""

import fcntl
import os
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from subprocess import DEVNULL

from . import isolation, tools
from .repository import Repository

# A dump locks every table, so the copy needs a lock table as large as that of the cluster.
LIMITS = {
    "max_connections": "max_connections setting",
    "max_prepared_transactions": "max_prepared_xacts setting",
    "max_locks_per_transaction": "max_locks_per_xact setting",
}
# A transaction that was prepared but not committed still holds its locks.
END_PREPARED = r"""SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts
WHERE database = current_database() \gexec
"""
PARTS = (
    "data", "data.new", "archive", "tablespaces", "*.conf", ".s.PGSQL.*", "dumps/*.new", "fetched",
    "log",
)  # fmt: skip


@dataclass(frozen=True)
class Copy:
    """What a deploy gives a host that takes backups.

    + pgbackrest: the command that reads the repositories
    + is_on_member: whether the cluster has no repository host
    + libraries: shared_preload_libraries. Some data can only be read with those of its extension
    + wal_mib: the WAL of two checkpoints
    + query, expected: the user's own test, which `owner` runs in `database`
    + options, app_options, list_databases: from pgha/model/postgres/session.py
    """

    program: str
    work_dir: str
    stanza: str
    pgbackrest: list[str]
    keep_reserve: str
    is_on_member: bool
    libraries: str
    wal_mib: int
    database: str
    owner: str
    query: str
    expected: str
    options: dict[str, str]
    app_options: dict[str, str]
    list_databases: str

    @property
    def work(self) -> Path:
        return Path(self.work_dir)

    @property
    def data(self) -> Path:
        return self.work / "data"

    def sql(self, *words: str, stdin: str = "") -> str:
        return tools.output(*tools.PSQL, "-h", self.work, *words, stdin=stdin)

    def app_sql(self, *words: str, stdin: str = "") -> str:
        """Use a session without this program's search_path: it finds names as applications do."""
        env = os.environ | {"PGOPTIONS": tools.session_options(self.app_options, self.data)}
        return tools.output(*tools.PSQL, "-h", self.work, *words, stdin=stdin, env=env)

    def lock(self, wait: bool = False) -> bool:
        """Take the lock until this program ends. Two runs would remove each other's copy."""
        descriptor = os.open(self.work, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        except BlockingIOError:
            os.close(descriptor)
            return False
        os.set_inheritable(descriptor, True)
        return True

    def stop(self) -> None:
        tools.succeeds("pg_ctl", "stop", "-s", "-m", "immediate", "-D", self.data, stderr=DEVNULL)

    def clean(self) -> None:
        # The first attempt fails if `pgha try` creates a file there at the same moment.
        tools.succeeds("rm", "-rf", self.data, stderr=DEVNULL)
        tools.run(
            "rm", "-rf", self.data, *(path for each in PARTS for path in self.work.glob(each))
        )

    def prepare(self, repository: Repository, label: str, size: int) -> list[str]:
        """Check the free space for a backup, and list the archive's segments, also for `fetch`."""
        if self.is_on_member:
            # This member's own PostgreSQL has priority: for memory, CPU and disk.
            Path("/proc/self/oom_score_adj").write_text("1000\n")
            os.setpriority(os.PRIO_PROCESS, 0, 19)
            with suppress(OSError):
                tools.succeeds("ionice", "-c", "idle", "-p", str(os.getpid()))
        needed = needed_mib(size >> 20, self.wal_mib)
        room = int(tools.output(self.keep_reserve, self.work))
        if room < needed:
            raise tools.Failure(
                f"{label} needs {needed} MiB in {self.work}, and {room} MiB are free,"
                " not counting the reserve"
            )
        segments = repository.segments()
        tools.write_lines(self.work / "archive", segments)
        return [each.partition("-")[0] for each in segments]

    def restore(self, label: str, target: str) -> None:
        """Restore a backup. Without lines for a target, it will recover to the archive's end."""
        self.data.mkdir(mode=0o700)
        # Without the timeline, pgBackRest would refuse a backup that is not in the history of the
        # newest one.
        options = ("--target-timeline=current", f"--tablespace-map-all={self.work}/tablespaces")
        tools.run(*self.pgbackrest, f"--set={label}", *options, "restore")
        # The cluster's own settings must not apply, least of all its archive_command.
        (self.data / "postgresql.auto.conf").write_text("")
        hba = self.work / "pg_hba.conf"
        hba.write_text("local all all trust\n")  # only postgres can open the socket
        os.environ["PGOPTIONS"] = tools.session_options(self.options, self.data)
        control = tools.control_data(self.data)
        parameters = {
            **isolation.recovering(self.work, hba, f'{self.program} wal %f "%p"'),
            **{name: control[line] for name, line in LIMITS.items() if line in control},
            **({"event_triggers": "off"} if tools.version_of(self.data) >= 17 else {}),
            "shared_preload_libraries": self.libraries,
            "fsync": "off",
            "jit": "off",
            "lc_messages": "C",  # `actions` reads why a recovery has ended
        }
        lines = [f"{name} = '{value}'" for name, value in parameters.items()]
        tools.write_lines(self.work / "postgresql.conf", [*lines, target])

    def recover(self, *more: tools.Word) -> bool:
        """Run `pg_ctl start` with more options, and return whether the target was reached."""
        options = ("-D", self.data, "-o", f"-c config_file={self.work}/postgresql.conf", *more)
        # A server that is left over must not hold the lock.
        if not tools.succeeds(
            "pg_ctl", "start", "-s", "-w", "-t", "3600", *options, close_fds=True
        ):
            return False
        # pg_ctl does not wait for the end of the recovery.
        while not self._is_ready():
            time.sleep(1)
            if not tools.succeeds("pg_ctl", "status", "-D", self.data, stdout=DEVNULL):
                return False
        return True

    def _is_ready(self) -> bool:
        try:
            return b"\nready" in b"\n" + (self.data / "postmaster.pid").read_bytes()
        except FileNotFoundError:
            return False


def needed_mib(backup_mib: int, wal_mib: int) -> int:
    """Return the space for a copy, with a tenth more for growth during recovery."""
    return backup_mib * 11 // 10 + wal_mib
