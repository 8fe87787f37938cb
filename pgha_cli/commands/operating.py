"""Work on a running cluster."""

from collections.abc import Sequence

import click

from operations import sessions
from pgha.errors import ClusterError
from pgha_cli.command_line import command, host, inventory, options, run

HEADING = "Operate"
# Everything after the command belongs to the other program, also what looks like an option.
PASSED_ON = {"ignore_unknown_options": True, "allow_interspersed_args": False}


@command(HEADING, context_settings=PASSED_ON)
@click.option("--replica", is_flag=True, help="Connect to a replica, for reads.")
@click.argument("database", default="postgres")
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def psql(replica: bool, database: str, arguments: Sequence[str]) -> None:
    """Open a session on the primary as the superuser. It accepts the options of psql.

    \b
        pgha psql app
        pgha psql app -c "SELECT count(*) FROM orders"
        pgha psql --replica app < report.sql
    """
    cluster = sessions.load(inventory())
    if database.startswith("-"):  # an option of psql, without a database
        database, arguments = "postgres", (database, *arguments)
    name = sessions.replica(cluster) if replica else sessions.primary(cluster)
    sessions.execute(name, sessions.psql(cluster, database, arguments))


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
def switchover(name: str | None) -> None:
    """Move the primary to another host.

    By default, that is the replica with the least lag. Clients of the pooled port see no error.
    Sessions on port 5000 end.

    \b
        pgha switchover
        pgha switchover node2
    """
    run("day2/switchover.py", {"candidate": name and host(name)})


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@click.option("--preview", is_flag=True, help="Only say what can be lost.")
@options("confirm")
def failover(name: str | None, preview: bool, confirm: str | None) -> None:
    """Promote a replica although commits may be lost.

    Use it if no member is promoted, and the one with the last commits is lost for good. By default,
    the replica with the most WAL becomes the primary. It asks for the cluster's name first.

    \b
        pgha failover
    """
    data = {"candidate": name and host(name), "confirm": confirm}
    run("day2/failover.py", data, *["--dry"] * preview)


@command(HEADING)
@click.argument("name", metavar="HOST")
@click.option("-y", "--yes", is_flag=True, help="Do not ask, even for the primary.")
def restart(name: str, yes: bool) -> None:
    """Restart PostgreSQL on a host. It refuses while another member is not healthy.

    \b
        pgha restart node2
    """
    cluster = sessions.load(inventory())
    name = sessions.require_host(cluster, host(name), "postgres")
    members = sessions.members(cluster)
    for other, member in members.items():
        if other != name and member["state"] not in sessions.HEALTHY:
            raise ClusterError(
                f"cannot restart {name}, because {other} is {member['state']}",
                "Repair that member first: see `pgha check`.",
            )
    is_primary = name in members and members[name]["role"] == "leader"
    if is_primary and not yes:
        question = f"{name} is the primary: writes stop, and sessions end. Continue?"
        click.confirm(question, abort=True, err=True)
    scope = cluster.general.name
    sessions.execute(name, sessions.as_postgres("patronictl", "restart", scope, name, "--force"))


@command(HEADING)
@click.argument("name", metavar="HOST")
def reinit(name: str) -> None:
    """Re-create the data of a replica.

    \b
        pgha reinit node3
    """
    cluster = sessions.load(inventory())
    name = sessions.require_host(cluster, host(name), "postgres")
    primary = sessions.primary(cluster)
    if name == primary:
        raise ClusterError(
            f"{name} is the primary, whose data cannot be re-created",
            "Move the primary first: pgha switchover.",
        )
    words = ("patronictl", "reinit", cluster.general.name, name, "--force", "--wait")
    sessions.execute(primary, sessions.as_postgres(*words))


@command(HEADING)
@click.argument("fault", default="all")
@options("confirm")
def drill(fault: str, confirm: str | None) -> None:
    """Cause a fault on purpose, under load, and write a report.

    By default, it goes through all faults. It asks for the cluster's name first.

    \b
        pgha drill patroni-killed
    """
    run("day2/drill.py", {"fault": fault, "confirm": confirm})


@command(HEADING, context_settings=PASSED_ON)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def patronictl(arguments: Sequence[str]) -> None:
    """Run patronictl on a database host.

    \b
        pgha patronictl list
    """
    cluster = sessions.load(inventory())
    name = sessions.database_host(cluster)  # also without a primary
    sessions.execute(name, sessions.as_postgres("patronictl", *arguments))


@command(HEADING, context_settings=PASSED_ON)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def pgbackrest(arguments: Sequence[str]) -> None:
    """Run pgbackrest on the repository host.

    \b
        pgha pgbackrest info
    """
    cluster = sessions.load(inventory())
    words = ("pgbackrest", f"--stanza={cluster.stanza}", *arguments)
    sessions.execute(cluster.repository.name, sessions.as_postgres(*words))


@command(HEADING, "export-monitoring")
def export_monitoring() -> None:
    """Write what your own Prometheus needs.

    \b
        pgha export-monitoring
    """
    run("day2/export_monitoring.py")
