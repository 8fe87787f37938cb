"""Work on a running cluster."""

import re
from collections.abc import Sequence

import click

from operations import sessions
from operations.procedures import one_member
from operations.procedures.reconnect import reconnect
from pgha.cluster import SOCKET_DIR
from pgha.postgres.session import dbname
from pgha_cli.command_line import (
    YES,
    command,
    enter,
    host,
    options,
    run,
)

HEADING = "Operate"
# Everything after the command belongs to the other program, also what looks like an option.
PASSED_ON = {"ignore_unknown_options": True, "allow_interspersed_args": False}


@command(HEADING, context_settings=PASSED_ON)
@click.option("--replica", is_flag=True, help="Connect to a replica, for reads.")
@click.argument("database", default="postgres")
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def psql(replica: bool, database: str, arguments: Sequence[str]) -> None:
    """Open a session on the primary as the superuser. It accepts the options of psql.

    In a database of an application, even a SELECT can run functions of its owner.

    \b
        pgha psql app
        pgha psql app -c "SELECT count(*) FROM orders"
        pgha psql --replica app < report.sql
    """
    cluster = enter("psql")
    if database.startswith("-"):  # an option of psql, without a database
        database, arguments = "postgres", (database, *arguments)
    if not re.search(r"^postgres(ql)?://|\b(dbname|user) *=", database):  # no connection string
        database = dbname(database)
    login = ("-h", SOCKET_DIR, "-p", str(cluster.postgresql.port), "-d", database)
    # The history would keep the passwords in statements.
    words = ["env", "PSQL_HISTORY=/dev/null", "psql", *login, *arguments]
    sessions.execute(sessions.find_member(cluster, replica), words)


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@options("force")
@YES
def switchover(name: str | None, force: str | None, yes: bool) -> None:
    """Move the primary to another host.

    By default, that is the replica with the least lag. Clients of the pooled port see no error.
    Sessions on port 5000 end. This also works if the primary hangs.

    \b
        pgha switchover
        pgha switchover node2
    """
    run("switchover", {"candidate": name and host(name), "force": force}, confirms=not yes)


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@click.option("--preview", is_flag=True, help="Only say what can be lost.")
@options("confirm")
def failover(name: str | None, preview: bool, confirm: str | None) -> None:
    """Promote a replica although commits may be lost.

    Use it if no member is promoted, and the one with the last commits will not return. By default,
    the replica with the most WAL becomes the primary. It asks for the cluster's name first.

    \b
        pgha failover
    """
    data = {"candidate": name and host(name), "confirm": confirm}
    run("failover", data, *["--dry"] * preview)


@command(HEADING)
@click.argument("name", metavar="HOST")
@YES
def restart(name: str, yes: bool) -> None:
    """Restart PostgreSQL on a host. It asks first if that is the primary or the last replica.

    \b
        pgha restart node2
    """
    one_member.restart(enter("restart", not yes), host(name))


@command(HEADING)
@click.argument("name", metavar="HOST")
@YES
def reinit(name: str, yes: bool) -> None:
    """Re-create the data of a replica.

    \b
        pgha reinit node3
    """
    one_member.reinit(enter("reinit", not yes), host(name))


@command(HEADING, "reconnect")
@click.argument("database", default="")
def renew_pools(database: str) -> None:
    """Replace the connections behind the pooled port. Its clients see no error.

    This removes what earlier clients have left there, such as parameters and advisory locks.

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
    name = sessions.find(enter("patronictl").postgres_members)  # also without a primary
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
    sessions.execute(sessions.find(cluster.backup_hosts), words)


@command(HEADING, "export-monitoring")
def export_monitoring() -> None:
    """Write what your own Prometheus needs.

    \b
        pgha export-monitoring
    """
    run("export-monitoring")
