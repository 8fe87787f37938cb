"""Bring a database that exists already into a cluster."""

import os
import sys
from pathlib import Path

import click

from pgha.cli.command_line import YES, backup_options, command, enter, inventory, options, run
from pgha.operations.sessions.importing import actions
from pgha.operations.sessions.importing.move import State
from pgha.operations.util.connection import child_environment

HEADING = "Move in"


@command(HEADING, "import")
@click.argument("source", required=False)
@click.option("--database", metavar="NAME", help="Its name in the cluster; by default, the same.")
@click.option("--preview", is_flag=True, help="Only try the schema, and list the obstacles.")
@click.option("--dump", is_flag=True, help="Copy it at once with pg_dump, for a small database.")
@click.option("--exclude-schema", metavar="NAME", multiple=True, help="Leave it out; repeatable.")
@click.option("--exclude-extension", metavar="NAME", multiple=True, help="Likewise, an extension.")
@click.option("--status", is_flag=True, help="Show the lag, and the tables that differ.")
@click.option("--switch", is_flag=True, help="Stop writes at the source, and open the cluster.")
@click.option("--no-way-back", is_flag=True, help="With --switch: send the source no changes.")
@click.option("--back", is_flag=True, help="Stop writes in the cluster, and open the source again.")
@click.option(
    "--without", metavar="NAME", multiple=True, help="Accept the loss of this data; repeatable."
)
@click.option("--finish", is_flag=True, help="End the import after the switch.")
@click.option("--cancel", is_flag=True, help="End the import before the switch, and drop the copy.")
@options("anyway")
@YES
def import_database(
    source: str | None, database: str | None, preview: bool, dump: bool, no_way_back: bool,
    exclude_schema: tuple[str, ...], exclude_extension: tuple[str, ...], yes: bool,
    without: tuple[str, ...], anyway: str | None, **steps: bool,
) -> None:  # fmt: skip
    """Move a database from another PostgreSQL into the cluster.

    SOURCE is a URL or a connection string. pgha asks for the password, or reads PGPASSWORD. The
    copy follows the source until the switch. Without arguments, this continues an import.

    \b
        pgha import postgresql://admin@db.example.com/shop
        pgha import --status
        pgha import --switch
        pgha import --finish
    """
    chosen = [f"--{name}" for name, is_given in steps.items() if is_given]
    if len(chosen) + bool(source) > 1:
        conflicting = ["SOURCE", *chosen] if source else chosen
        raise click.UsageError(f"Give only one of {', '.join(conflicting)}.")
    if (preview or dump or exclude_schema or exclude_extension) and not source:
        raise click.UsageError("--preview, --dump and --exclude-… need a SOURCE.")
    if no_way_back and not steps["switch"]:
        raise click.UsageError("--no-way-back belongs to --switch.")
    if without and not (dump or steps["switch"] or steps["back"] or steps["finish"]):
        raise click.UsageError("--without belongs to --switch, --back, --finish and --dump.")
    login = actions.login(source) if source else None
    cluster = enter(" ".join(["import", *chosen]), not yes, anyway=anyway)
    try:
        primary = actions.primary_of(cluster)
        if login:
            new = State(cluster.general.name, database or login["dbname"], login, dump)
            new.excluded_schemas, new.excluded_extensions = [*exclude_schema], [*exclude_extension]
            new.left_behind = [*without]
            status = actions.begin(primary, new, preview)
        elif steps["status"]:
            status = actions.show(primary, database)
        elif steps["switch"] or steps["back"]:
            status = actions.move_writes(
                primary, database, steps["switch"], not no_way_back, without
            )
        elif steps["finish"] or steps["cancel"]:
            status = actions.finish(primary, database, steps["finish"], without)
        else:
            status = actions.resume(primary, database)
    except KeyboardInterrupt:
        click.echo("interrupted\n    HINT: Run the same command again to continue.", err=True)
        status = 130
    sys.exit(status)


@command(HEADING)
@click.argument("folder", required=False, type=click.Path(path_type=Path))
@click.option("--from", "address", metavar="ADDRESS", help="The host that runs PostgreSQL.")
@click.option("--database", metavar="ADDRESSES", help="More database hosts, for new replicas.")
@click.option("--haproxy", metavar="ADDRESSES", help="HAProxy hosts, separated by commas.")
@backup_options
@click.option("--clients", metavar="NETWORKS", help="Networks whose clients may connect.")
@click.option("--user", metavar="NAME", help="The user that logs in to the hosts with SSH.")
@click.option("--preview", is_flag=True, help="Only show the difference.")
@click.option("--undo", is_flag=True, help="Return to the old service, with the current data.")
@options("confirm")
def adopt(
    folder: Path | None, address: str | None, preview: bool, undo: bool, confirm: str | None,
    **given: str | None,
) -> None:  # fmt: skip
    """Take over a running PostgreSQL or Patroni cluster, in place.

    With a FOLDER, this reads the server, writes inventory and settings there, and shows the
    difference. In that folder, it then takes over with one restart.

    \b
        pgha adopt shop --from 192.0.2.11
        cd shop && pgha adopt
        pgha adopt --undo
    """
    if bool(folder) != bool(address) or (any(given.values()) and not folder):
        raise click.UsageError("To describe a server, give a FOLDER and --from together.")
    if undo and (folder or preview):
        raise click.UsageError("--undo needs no FOLDER, and has no preview.")
    if folder and address:
        from pgha.cli.adopting import describe

        for path in describe(folder, address, given, asks=sys.stdin.isatty()):
            click.echo(f"created {path}")
        click.echo(f"Check these files, and run the next commands in {folder}.\n")
        click.get_current_context().meta["pgha.cluster"] = str(folder)
    if undo:
        run("adopt --undo", {"confirm": confirm})
    if folder or preview:
        run("adopt", None, "--dry")
    _adopt_and_deploy(confirm)


def _adopt_and_deploy(confirm: str | None) -> None:
    """A deploy reads the hosts before it starts, so it needs a run of its own."""
    words = ["deploy", "--only-cluster", "-yc", str(inventory())]
    deploy = [sys.executable, "-Pm", "pgha", *words]
    try:
        run("adopt", {"confirm": confirm})
    except SystemExit as end:
        if end.code:
            raise
    sys.stdout.flush()
    os.execve(deploy[0], deploy, child_environment())  # noqa: S606  # a list, without a shell
