"""Take backups, and get data back from them."""

from collections.abc import Sequence

import click

from operations import sessions
from operations.pgbackrest import repositories
from pgha.errors import ClusterError
from pgha.settings.repositories import MAIN
from pgha_cli.command_line import command, enter, options, run

HEADING = "Backups"


@command(HEADING)
@click.argument("kind", type=click.Choice(["full", "diff", "incr"]), default="diff")
@options("repository")
def backup(kind: str, repository: str | None) -> None:
    """Take a backup now, by default a differential one.

    \b
        pgha backup full
    """
    cluster = enter("backup")
    known = {each.name: each for each in repositories.by_number(cluster).values()}
    if (repository or MAIN) not in known:
        raise ClusterError(
            f"there is no repository {repository}", f"Repositories are {', '.join(known)}."
        )
    unit = f"{repositories.service_name(known[repository or MAIN])}@{kind}.service"
    # The journal has pgBackRest's progress.
    follow = f"journalctl -q -o cat -n 0 -f -u {unit} & systemctl start {unit}; status=$?"
    words = ["sh", "-c", f"{follow}; sleep 1; kill $!; exit $status"]
    sessions.execute(cluster.repository.name, words, "root")


@command(HEADING)
@click.argument("target", required=False)
@click.option("--preview", is_flag=True, help="Only show what the restore would do.")
@click.option(
    "--undo",
    is_flag=True,
    help="Put back the data from before a restore, or cancel an unfinished one.",
)
@options("repository", "confirm")
def restore(
    target: str | None, preview: bool, undo: bool, repository: str | None, confirm: str | None
) -> None:
    """Restore the whole cluster to an earlier time, in place. The old data is kept.

    It asks for the cluster's name first. TARGET is `latest`, a time with its zone, or what
    docs/restore.md lists. To undo a restore, it is the time that the restore has printed.

    \b
        pgha restore "2026-03-01 14:29+01:00" --preview
        pgha restore "2026-03-01 14:29+01:00"
        pgha restore --undo 20260301T143512Z
    """
    if not (target or undo):
        raise ClusterError("no time given", "Add one, such as 2026-03-01 14:29+01:00.")
    more = ["--dry"] if preview else []
    data = {"target": target, "repository": repository, "confirm": confirm}
    run("restore --undo" if undo else "restore", data, *more)


@command(HEADING, "restore-table")
@click.argument("tables", nargs=-1)
@click.option("--at", "target", required=True, metavar="TIME", help="The time, with its zone.")
@click.option("--limit", metavar="HOST", hidden=True)
@options("database", "load")
def restore_table(
    tables: Sequence[str], target: str, limit: str | None, database: str | None, load: str | None
) -> None:
    """Restore tables to an earlier time, beside the live data.

    \b
        pgha restore-table public.orders --at "2026-03-01 14:29+01:00" --load
        pgha restore-table --database shop --at "2026-03-01 14:29+01:00"
    """
    data = {
        "target": target,
        "tables": ",".join(tables) or None,
        "database": database,
        "load": load,
    }
    run("restore-table", data, *([f"--limit={limit}"] if limit else []))


@command(HEADING, "test-backup")
def test_backup() -> None:
    """Restore the newest backup for a test.

    \b
        pgha test-backup
    """
    run("test-backup")


@command(HEADING)
@click.argument("target", default="latest")
@click.option("--preview", is_flag=True, help="Only show what the clone would do.")
@options("confirm")
def clone(target: str, preview: bool, confirm: str | None) -> None:
    """Make this cluster a copy of another one, at any time.

    The setting `clone_source` names the other one.

    \b
        pgha clone latest
    """
    more = ["--dry"] if preview else []
    run("clone", {"target": target, "confirm": confirm}, *more)
