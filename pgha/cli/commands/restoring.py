"""Take backups, and get data back from them."""

import math
import subprocess
import sys
from collections.abc import Sequence
from time import time

import click

from pgha.cli import log
from pgha.cli.command_line import TIMELINE, YES, command, enter, inventory, options, program, run
from pgha.model.errors import ClusterError
from pgha.model.procedures import times
from pgha.model.procedures.restore import names
from pgha.model.procedures.restore.targets import parse_target
from pgha.model.settings.repositories import MAIN
from pgha.model.tasks import option
from pgha.operations.procedures.restore.source import own_repository
from pgha.operations.sessions import accidents, put_back
from pgha.operations.sessions.backup import take
from pgha.operations.util.connection import child_environment

HEADING = "Backups"
BEFORE = click.option(
    "--before", metavar="TRANSACTION", help="Instead of a time: a line of `pgha accidents`."
)


def _fixed(text: str | None, confirm: str | None = None) -> str | None:
    """Replace a relative time, such as 2h, with a fixed one, and print it. Other text stays.

    So the whole run has one target. The next run gets another one, which it prints before it asks,
    and with which it cannot continue this one.
    """
    moment = times.find_exact(text) if text else None
    if not (moment and moment.is_relative):
        return text
    fixed = times.local(moment.at, "auto")
    if confirm is not None:
        raise ClusterError(
            f"cannot use --confirm with {text}, which means another time in each run",
            f'Use the time that --preview has printed, or another fixed one. Now, it is "{fixed}".',
        )
    click.echo(f"{text} is {fixed}", err=True)
    return fixed


def _target(at: str | None, before: str | None, confirm: str | None = None) -> str | None:
    if before is None:
        return _fixed(at, confirm)
    if at:
        raise click.UsageError("Give either a time or --before.")
    return f"before:{parse_target(f'before:{before}').value}"


@command(HEADING)
@click.argument("kind", type=click.Choice(["full", "diff", "incr"]), default="diff")
@options("repository")
def backup(kind: str, repository: str | None) -> None:
    """Take a backup now, by default a differential one.

    \b
        pgha backup full
    """
    take(enter("backup"), kind, repository or MAIN)


@command(HEADING, "accidents")
@click.argument("tables", nargs=-1)
@click.option("--since", default="24h", show_default=True, metavar="TIME", help="An age or a time.")
@click.option("--until", metavar="TIME", help="An age or a time; by default, now.")
@click.option("--database", metavar="NAME", help="Only this database.")
@click.option("--json", "is_json", is_flag=True, help="Print JSON.")
@options("repository", "as_of")
@TIMELINE
def list_accidents(
    tables: Sequence[str], since: str, until: str | None, database: str | None, is_json: bool,
    repository: str | None, as_of: str | None, timeline: int | None,
) -> None:  # fmt: skip
    """List each DROP, TRUNCATE, and large DELETE or UPDATE, newest first.

    It reads the WAL archive, and changes no data.

    \b
        pgha accidents
        pgha accidents public.orders --since 3d --until "2026-03-01 15:00+01:00"
    """
    start, end = times.parse(since).at, times.parse(until).at if until else math.inf
    if start > min(end, time()):
        problem = "after --until" if start > end else "in the future"
        raise ClusterError(
            f"--since {times.local(start)} is {problem}",
            "Use an earlier time for --since, such as 7d.",
        )
    tables, cluster = names.split(tables), enter("accidents")
    source = own_repository(cluster, repository, as_of, timeline)
    selected = {"repository": repository, "as_of": source.as_of, "timeline": timeline}
    selection = " ".join(option(name, value) for name, value in selected.items() if value)
    question = accidents.Question(start, end, tables, database, program(), selection)
    accidents.show(cluster, source, question, is_json)


@command(HEADING)
@click.argument("target", required=False)
@BEFORE
@click.option("--preview", is_flag=True, help="Only show what the restore would do.")
@click.option(
    "--undo",
    is_flag=True,
    help="Put back the data from before a restore, or cancel an unfinished one.",
)
@click.option("--new-hosts", is_flag=True, help="All hosts were lost: also deploy to the new ones.")
@TIMELINE
@options("repository", "as_of", "confirm", "anyway")
def restore(
    target: str | None, before: str | None, preview: bool, undo: bool, repository: str | None,
    new_hosts: bool, timeline: int | None, as_of: str | None, confirm: str | None,
    **more_data: str | None,
) -> None:  # fmt: skip
    """Restore the whole cluster to an earlier time, in place. The old data is kept.

    It asks for the cluster's name first. TARGET is `latest`, an age, a time with its zone, or what
    `pgha docs restore` lists. To undo a restore, it is the time that the restore has printed.

    \b
        pgha restore "2026-03-01 14:29+01:00" --preview
        pgha restore "2026-03-01 14:29+01:00"
        pgha restore --before 7341-2-3E54DA8
        pgha restore latest --new-hosts
        pgha restore --undo 20260301T143512Z
    """
    if undo and (before or timeline):
        raise click.UsageError(
            "--undo takes the time of a restore, and not --before or --timeline."
        )
    if not undo:
        target, as_of = _target(target, before, confirm), _fixed(as_of, confirm)
    if not (target or undo):
        raise ClusterError("no time given", "Add one, such as 2026-03-01 14:29+01:00.")
    if new_hosts and (undo or preview):
        raise click.UsageError("--new-hosts cannot be combined with --undo or --preview.")
    more = ["--dry"] if preview else []
    data = {"target": target, "repository": repository, "as_of": as_of, "confirm": confirm}
    if new_hosts and target:
        _deploy_empty(target, as_of)
    run("restore --undo" if undo else "restore", data | more_data | {"timeline": timeline}, *more)


def _deploy_empty(target: str, as_of: str | None) -> None:
    """Deploy the cluster that a restore replaces. A process can run only one script."""
    parse_target(target)  # a typo must not cost a deploy
    words = ["deploy", "-y", "--only-cluster", "--bootstrap=empty", "-c", str(inventory())]
    if as_of:
        times.parse(as_of)
        words.append(f"--set=as_of={as_of}")
    if status := subprocess.call([sys.executable, "-Pm", "pgha", *words], env=child_environment()):
        sys.exit(status)


@command(HEADING, "restore-table")
@click.argument("tables", nargs=-1)
@click.option("--at", metavar="TIME", help="An age, or a time with its zone.")
@BEFORE
@click.option("--put-back", "puts_back", is_flag=True, help="Put them back into the live database.")
@click.option(
    "--lost-rows", is_flag=True, help="Only the rows that the accident deleted or changed."
)
@options("database", "load", "repository", "as_of", "anyway")
@TIMELINE
@YES
def restore_table(
    tables: Sequence[str], at: str | None, before: str | None, puts_back: bool, lost_rows: bool,
    database: str | None, load: str | None, anyway: str | None, yes: bool,
    repository: str | None, as_of: str | None, timeline: int | None,
) -> None:  # fmt: skip
    """Restore tables, rows or a database, while the cluster keeps running.

    Without TABLES, this restores the whole database. Without --put-back, --lost-rows or --load, it
    only writes a dump. A table that --put-back replaces is kept under another name.

    \b
        pgha restore-table public.orders --before 7341-2-3E54DA8 --put-back
        pgha restore-table public.orders --before 7341-2-3E54DA8 --lost-rows
        pgha restore-table public.orders --at "2026-03-01 14:29+01:00" --load
        pgha restore-table --database shop --at "2026-03-01 14:29+01:00"
    """
    if not (target := _target(at, before)):
        raise click.UsageError(
            "Give --at with a time, or --before with a line of `pgha accidents`."
        )
    if load and (puts_back or lost_rows):
        raise click.UsageError("--load cannot be combined with --put-back or --lost-rows.")
    if lost_rows and not (before and tables):
        raise click.UsageError("--lost-rows needs a table, and --before.")
    as_of = _fixed(as_of)
    if puts_back or lost_rows or (load and not tables):
        moment, tables = parse_target(target), names.split(tables)
        cluster = enter("restore-table --put-back", not yes, anyway=anyway)
        name, folder = database or cluster.app.database, log.state_folder(inventory())
        request = put_back.Request(moment, name, tables, lost_rows, puts_back, folder)
        put_back.restore(own_repository(cluster, repository, as_of, timeline), request)
    else:
        data = {
            "target": target, "tables": ",".join(tables) or None, "database": database,
            "load": load, "repository": repository, "as_of": as_of, "timeline": timeline,
            "anyway": anyway,
        }  # fmt: skip
        run("restore-table", data)


@command(HEADING, "test-backup")
@options("repository")
def test_backup(repository: str | None) -> None:
    """Restore the newest backup for a test.

    \b
        pgha test-backup
    """
    run("test-backup", {"repository": repository})


@command(HEADING)
@click.argument("target", required=False)
@BEFORE
@click.option("--preview", is_flag=True, help="Only show what the clone would do.")
@TIMELINE
@options("as_of", "confirm", "anyway")
def clone(
    target: str | None, before: str | None, preview: bool, as_of: str | None, confirm: str | None,
    **data: object,
) -> None:  # fmt: skip
    """Replace this cluster's data with a backup of another one.

    The setting `clone_source` names the other one.

    \b
        pgha clone latest
        pgha clone --before 7341-2-3E54DA8
    """
    more = ["--dry"] if preview else []
    target, as_of = _target(target, before, confirm) or "latest", _fixed(as_of, confirm)
    run("clone", {"target": target, "as_of": as_of, "confirm": confirm, **data}, *more)


@command(HEADING)
@options("confirm")
def quarantine(confirm: str | None) -> None:
    """After a break-in, lock the cluster out of its backups.

    This ends all backups, and lets the hosts in `clone_readers` read the existing ones. It connects
    only to the repository host. `pgha docs break-in` has all steps.

    \b
        pgha quarantine
    """
    run("quarantine", {"confirm": confirm})
