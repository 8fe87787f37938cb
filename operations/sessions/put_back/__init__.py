"""Bring tables, rows or a database from an earlier time back into the running cluster.

One host restores a temporary copy. Its data passes through this process to the primary.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import Target
from pgha.model.text import some
from pgha.operations import guards, sessions
from pgha.operations.procedures.restore.source import BackupSource, archive_now
from pgha.operations.procedures.restore.tables import suffix
from pgha.operations.sessions.copies.copy import Database, on_primary, restored
from pgha.operations.sessions.psql import LOCK_TIMEOUT, SessionError
from pgha.operations.sessions.put_back import database, rows, tables
from pgha.operations.util.screen import tell

NAME_BYTES = 63


@dataclass(frozen=True)
class Request:
    """What to restore; without tables, the whole database.

    + puts_back: otherwise rows are only shown, and a database gets a new name
    + folder: for the list of rows, on the control machine
    """

    target: Target
    database: str
    tables: Sequence[str]
    only_rows: bool
    puts_back: bool
    folder: Path


def restore(source: BackupSource, request: Request) -> None:
    node = sessions.member(source.host)
    live = on_primary(sessions.primary(), request.database)
    if not request.tables:
        if not request.puts_back:
            start = live.name.encode()[: NAME_BYTES - len(suffix()) - 1].decode(errors="ignore")
            live = live.other(f"{start}_{suffix()}")
        database.make_room(live)
    elif live.name not in (databases := live.neighbors()):
        raise ClusterError(
            f"there is no database {live.name}; the cluster has {some(databases, 20)}",
            "Name another one with --database. To put back a dropped database, name no table.",
        )
    # A target from `pgha accidents` is already archived, so no WAL switch is needed.
    if request.target.kind != "before":
        for note in archive_now(node, source):
            # Recovery fails before any other target that it cannot reach.
            if request.puts_back and request.target.kind == "latest":
                guards.refuse(
                    f"cannot put back the latest state: {note}",
                    "Run this again when archiving works, or give --at a time.",
                )
            else:
                tell(f"Warning: {note}.")
    try:
        _restore(source, live, request)
    except SessionError as error:
        if error.code != LOCK_TIMEOUT:
            raise
        raise ClusterError(
            "could not lock the tables, so nothing was changed: another transaction uses them",
            "Find it in pg_stat_activity, end it, and run this again.",
        ) from None


def _restore(source: BackupSource, live: Database, request: Request) -> None:
    if request.only_rows:
        file = request.folder / f"lost-rows-{request.target.value}.csv"
        rows.undo(source, live, request.target, request.tables, request.puts_back, file)
        return
    with restored(source, request.target, request.database) as copy:
        if request.tables:
            tables.put_back(copy, live, request.tables, suffix())
        else:
            database.load(copy, live)
