"""The settings of one restore of the cluster, and the files that show how far it is."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..common import files
from . import tools


@dataclass(frozen=True)
class Restore:
    """What `pgha restore` gives the restored host.

    + data_dir, live_dir: the directory of the restored data, and that of the cluster's data
    + pgbackrest: the command that reads the chosen repository
    + is_clone: whether that is the repository of another cluster, the original
    + is_suspect: whether an intruder may have changed the data
    + as_of: the repository is read as it was at this time. Empty for its present state
    + backups: those to try, in this order, as LABEL or LABEL=LAST. LAST is the last WAL segment
      that the recovery of this backup needs, without its timeline (16 digits). Empty for an undo
    + target: PostgreSQL's setting, such as recovery_target_xid=734. Empty to recover to the end of
      the archive
    + timeline, follow: the timeline that the recovery follows, and recovery_target_timeline for it
    + highest: the highest timeline ID that any member or the archive has
    + wal_script: pgha-wal-directory, if the WAL has a disk of its own
    + options, list_databases: from pgha/model/postgres/session.py
    """

    program: str
    work_dir: str
    data_dir: str
    live_dir: str
    run_dir: str
    port: int
    stanza: str
    pgbackrest: list[str]
    is_clone: bool
    is_suspect: bool
    as_of: str
    backups: list[str]
    target: str
    inclusive: str
    timeline: int
    follow: str
    highest: int
    shared_buffers: str
    wal_script: str
    options: dict[str, str]
    list_databases: str
    own_roles: list[str]

    @property
    def data(self) -> Path:
        return Path(self.data_dir)

    @property
    def server_log(self) -> Path:
        """Return the file with the log of PostgreSQL's latest run."""
        return Path(self.work_dir, "now")

    @property
    def mark(self) -> str:
        """Return how far the restore is: "restored BACKUP", "reached with BACKUP" or "promoted"."""
        file = Path(self.work_dir, "mark")
        return file.read_text().strip() if file.exists() else ""

    def set_mark(self, mark: str) -> None:
        files.replace(Path(self.work_dir, "mark"), f"{mark}\n")

    def log(self, message: str) -> None:
        print(f"pgha: {message}")
        self.keep([f"pgha: {message}"])

    def keep(self, lines: list[str]) -> None:
        """Add lines to the log, from which the report of the restore is made."""
        tools.write_lines(Path(self.work_dir, "log"), lines, "ab")

    def psql(self, database: str = "postgres") -> list[str]:
        return [*tools.PSQL, "-h", self.run_dir, "-p", str(self.port), "-d", database]

    def in_each_database(self, sql: str, **options: Any) -> list[str]:
        """Run SQL in all databases that accept connections, and return the lines that it prints."""
        databases = tools.output(*self.psql(), "-c", self.list_databases).split()
        printed = [tools.output(*self.psql(each), stdin=sql, **options) for each in databases]
        return [line for lines in printed for line in lines.split("\n") if line]
