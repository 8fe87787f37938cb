"""Work on a running cluster."""

import json
import math
import shutil
import sys
from argparse import ArgumentParser
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import click

from pgha.cli.command_line import (
    TIMELINE,
    TIMELINES,
    YES,
    command,
    enter,
    host,
    options,
    run,
)
from pgha.model.diagnosis.migration.report import parse_limit
from pgha.model.postgres import psql_command
from pgha.model.procedures import times
from pgha.model.procedures.restore.targets import Target, at_time, parse_target
from pgha.operations import sessions
from pgha.operations.procedures.restore.source import own_repository
from pgha.operations.sessions import audit, login
from pgha.operations.sessions.copies import look, migration, tool
from pgha.operations.sessions.reconnect import reconnect
from pgha.operations.sessions.restart import reinit, restart

HEADING = "Operate"
# Everything after the command belongs to the other program, also what looks like an option.
PASSED_ON = {"ignore_unknown_options": True, "allow_interspersed_args": False}
# The commands of patronictl and pgbackrest that the history leaves out.
READING = ("list", "topology", "history", "show-config", "version", "info", "repo-ls", "help")


@command(HEADING, context_settings=PASSED_ON)
@click.option("--replica", is_flag=True, help="Connect to a replica, for reads.")
@click.option("--superuser", is_flag=True, help="Log in as the superuser instead of the owner.")
@click.option("--at", metavar="TIME", help="Read a copy of that time instead: an age or a time.")
@click.option("--before", metavar="TRANSACTION", help="The same for a line of `pgha accidents`.")
@options("repository", "as_of")
@TIMELINE
@click.argument("arguments", metavar="[DATABASE] [ARGUMENTS]...", nargs=-1, type=click.UNPROCESSED)
def psql(replica: bool, superuser: bool, arguments: Sequence[str], **given: str | None) -> None:
    """Open a session on the primary as the database's owner. It accepts the options of psql.

    Without a database, it is a session of the superuser, whose search_path is empty.

    \b
        pgha psql app
        pgha psql app -c "SELECT count(*) FROM orders"
        pgha psql --replica app < report.sql
        pgha psql --at "yesterday 14:00" app
    """
    if arguments and not arguments[0].startswith("-"):
        arguments = ("-d", *arguments)
    parser = ArgumentParser("pgha psql", add_help=False, allow_abbrev=False)
    # click does not parse the options that follow the database name.
    parser.add_argument("--superuser", action="store_true", default=superuser)
    for name, value in given.items():
        parser.add_argument(f"--{name.replace('_', '-')}", default=value)
    own, others = parser.parse_known_args(arguments)
    chosen = psql_command.parse(others)
    if any(getattr(own, name) is not None for name in given):
        target = _past(own.at, own.before, replica)
        timeline = None if own.timeline is None else TIMELINES(own.timeline)
        source = own_repository(enter("psql --at"), own.repository, own.as_of, timeline)
        sys.exit(look.psql(source, target, chosen))
    login.psql(enter("psql"), replica, own.superuser or "-d" not in dict(chosen), chosen)


def _past(at: str | None, before: str | None, replica: bool) -> Target:
    if replica or (at is None) == (before is None):
        raise click.UsageError("A copy needs either --at or --before, and no --replica.")
    if at is None:
        return parse_target(f"before:{before}")
    moment = times.find(at)  # a look changes nothing, so the zone and the time of day are optional
    return at_time(moment.at) if moment else parse_target(at)


@command(HEADING, "try")
@click.argument("words", metavar="FILE.sql | -- COMMAND", nargs=-1, required=True)
@click.option("--database", metavar="NAME", help="By default, that of the application.")
@click.option("--max-lock", metavar="TIME", help="Exit with 3 if a table is blocked for longer.")
@click.option("--json", "is_json", is_flag=True, help="Print JSON.")
@click.option(
    "--unconfined", is_flag=True, help="Let the command reach the network and production."
)
@YES
def try_migration(
    words: Sequence[str],
    *,
    database: str | None,
    max_lock: str | None,
    is_json: bool,
    unconfined: bool,
    yes: bool,
) -> None:
    """Run a migration on a copy, and report what it would block.

    The copy has the newest data. A command runs on this machine, without a network, which needs
    Linux with namespaces. It gets DATABASE_URL and the variables of libpq. The exit status is 1 if
    the migration fails.

    \b
        pgha try add-index.sql
        pgha -c ../shop try --max-lock 5s -- python manage.py migrate
    """
    limit, path = math.inf if max_lock is None else parse_limit(max_lock), Path(words[0])
    is_file = path.suffix.lower() == ".sql" or (path.exists() and not shutil.which(words[0]))
    if is_file and words[1:]:
        several = "pgha try -- psql -v ON_ERROR_STOP=1 -f A.sql -f B.sql"
        raise click.UsageError(f"Name one file. For several: {several}")
    is_confined = is_file or not unconfined
    start = migration.of_file(path) if is_file else partial(tool.run, words, is_confined)
    cluster = enter("try", not yes)
    if not is_file:
        tool.check(words, cluster, is_confined)
    source, name = own_repository(cluster, None), database or cluster.app.database
    report = migration.measure(source, name, start, is_confined)
    lines = [json.dumps(report.document(limit), indent=2)] if is_json else report.lines(limit)
    click.echo("\n".join(lines))
    sys.exit(report.exit_status(limit))


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@options("force", "anyway")
@YES
def switchover(name: str | None, yes: bool, **data: str | None) -> None:
    """Move the primary to another host.

    By default, that is the replica with the least lag. Clients of the pooled port see no error.
    Sessions on port 5000 end. This also works if the primary hangs.

    \b
        pgha switchover
        pgha switchover node2
    """
    run("switchover", {"candidate": name and host(name), **data}, confirms=not yes)


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@click.option("--preview", is_flag=True, help="Only say what can be lost.")
@options("confirm")
def failover(name: str | None, preview: bool, confirm: str | None) -> None:
    """Promote a replica although commits may be lost.

    Use it if no member is promoted, and the one with the last commits will not return. By default,
    the replica with the most WAL becomes the primary. If the replicas are on different timelines,
    name one. It asks for the cluster's name first.

    \b
        pgha failover
    """
    data = {"candidate": name and host(name), "confirm": confirm}
    run("failover", data, *(["--dry"] if preview else []))


@command(HEADING, "restart")
@click.argument("name", metavar="HOST")
@options("anyway")
@YES
def restart_member(name: str, yes: bool, **data: str | None) -> None:
    """Restart PostgreSQL on a host. It asks first if that is the primary or the last replica.

    \b
        pgha restart node2
    """
    restart(enter("restart", not yes, **data), host(name))


@command(HEADING, "reinit")
@click.argument("name", metavar="HOST")
@YES
def reinit_member(name: str, yes: bool) -> None:
    """Re-create the data of a replica.

    \b
        pgha reinit node3
    """
    reinit(enter("reinit", not yes), host(name))


@command(HEADING, "reconnect")
@click.argument("database", default="")
def renew_pools(database: str) -> None:
    """Replace the connections behind the pooled port. Its clients see no error.

    Use it after you have changed the parameters of a role or a database by hand.

    \b
        pgha reconnect
        pgha reconnect app
    """
    reconnect(enter("reconnect"), database)


@command(HEADING)
@click.argument("fault", default="all")
@options("confirm")
def drill(fault: str, confirm: str | None) -> None:
    """Cause a fault on purpose, under load, and write a report.

    By default, it goes through all faults. It asks for the cluster's name first.

    \b
        pgha drill patroni-killed
    """
    run("drill", {"fault": fault, "confirm": confirm})


@command(HEADING, context_settings=PASSED_ON)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def patronictl(arguments: Sequence[str]) -> None:
    """Run patronictl on a database host.

    \b
        pgha patronictl list
    """
    cluster = enter("patronictl")
    name = sessions.find(cluster.postgres_members)  # also without a primary
    if arguments and arguments[0] not in READING:
        audit.begin(cluster, name)
    sessions.execute(name, ["patronictl", *arguments])


@command(HEADING, context_settings=PASSED_ON)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def pgbackrest(arguments: Sequence[str]) -> None:
    """Run pgbackrest on a host that takes backups.

    \b
        pgha pgbackrest info
    """
    cluster = enter("pgbackrest")
    words = ("pgbackrest", f"--stanza={cluster.stanza}", *arguments)
    name = sessions.find(cluster.backup_hosts)
    if arguments and arguments[0] not in READING:
        audit.begin(cluster, name)
    sessions.execute(name, words)


@command(HEADING, "export-monitoring")
@options("into")
def export_monitoring(into: str | None) -> None:
    """Write what your own Prometheus needs.

    \b
        pgha export-monitoring
        pgha -c shop export-monitoring --into prometheus
    """
    run("export-monitoring", {"into": Path(into).expanduser().absolute() if into else None})
