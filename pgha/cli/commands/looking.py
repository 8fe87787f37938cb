"""Look at a running cluster. These commands change nothing."""

import os
import sys
from collections.abc import Sequence

import click

from pgha.cli import folder, several
from pgha.cli.command_line import EXCLUDE, command, enter, excluding, host, run
from pgha.model.errors import ClusterError
from pgha.model.metrics import PROMETHEUS_PORT
from pgha.model.procedures import times
from pgha.model.text import table
from pgha.operations import sessions
from pgha.operations.sessions.audit import show as show_history
from pgha.operations.sessions.positions import compare
from pgha.operations.sessions.top import show_queries, show_sessions
from pgha.operations.sessions.why import explain
from pgha.operations.util import manual, manual_search

HEADING = "Look"
UNITS = ("patroni", "etcd", "haproxy", "pgbouncer", "keepalived", "pgbackrest*", "pgha-*")

json_option = click.option("--json", "is_json", is_flag=True, help="Print JSON.")
folders_argument = click.argument("folders", nargs=-1)


def _look(task: str, folders: Sequence[str], is_json: bool, exclude: Sequence[str] = ()) -> None:
    if folders and (exclude or "pgha.cluster" in click.get_current_context().meta):
        raise click.UsageError("FOLDERS cannot be combined with -c or --exclude.")
    if folders:
        several.show(task, folder.find_inventories(folders), is_json)
    run(task, {"verify_format": "json"} if is_json else None, *excluding(exclude))


@command(HEADING)
@folders_argument
@json_option
def status(folders: Sequence[str], is_json: bool) -> None:
    """Show the members, how to connect, data size and last backup.

    With FOLDERS, it prints a line for each cluster in or below them. So do `check` and `drift`.

    \b
        pgha status
        pgha status .
    """
    _look("status", folders, is_json)


@command(HEADING)
@json_option
@folders_argument
def check(folders: Sequence[str], is_json: bool) -> None:
    """Run all health checks. The exit status is 1 if one fails.

    \b
        pgha check
        pgha check --json
    """
    _look("check", folders, is_json)


@command(HEADING)
@json_option
@EXCLUDE
@folders_argument
def drift(folders: Sequence[str], is_json: bool, exclude: Sequence[str]) -> None:
    """Compare the cluster with its settings. The exit status is 3 if they differ.

    \b
        pgha drift
    """
    _look("drift", folders, is_json, exclude)


@command(HEADING)
@click.argument("name", metavar="HOST")
@click.option("-f", "--follow", is_flag=True, help="Wait for new lines. Ctrl-C ends it.")
@click.option("-n", "--lines", default=100, show_default=True, help="How many old lines to print.")
def logs(name: str, follow: bool, lines: int) -> None:
    """Show the logs of the cluster's services on a host.

    \b
        pgha logs node1
        pgha logs node1 --follow
    """
    found = sessions.find([sessions.require_host(enter("logs"), host(name))])
    words = ["journalctl", "-f" if follow else "--no-pager", "-n", str(lines)]
    sessions.execute(found, [*words, *(f"--unit={unit}" for unit in UNITS)], "root")


@command(HEADING)
@click.argument("words", metavar="[TIME]", nargs=-1)
def why(words: Sequence[str]) -> None:
    """Explain the last change of the primary, or the one at a time.

    It shows the cause, how long writes stopped, whether commits can be lost, one timeline from the
    journals of all hosts, and what is left to do. It also writes that to a file. A time without a
    zone is that of this machine.

    \b
        pgha why
        pgha why 03:12
        pgha why "2026-03-01 03:12 UTC"
    """
    time = None
    if words:
        moment = times.parse(" ".join(words))
        # Each change on a day is nearer to its middle than those on other days.
        time = moment.at + times.SECONDS["D"] / 2 * moment.is_day
    cluster = enter("why")
    explain(cluster, time)


@command(HEADING)
@json_option
def history(is_json: bool) -> None:
    """Show who has changed the cluster, and when.

    It lists the runs that the hosts have recorded, the oldest first. A run with "no end" is still
    running, was killed, or has lost its hosts.

    \b
        pgha history
        pgha history --json
    """
    cluster = enter("history")
    show_history(cluster, is_json)


@command(HEADING)
def positions() -> None:
    """Compare the WAL of all members, and name the right primary.

    It reads their disks, so it needs neither etcd nor a running PostgreSQL. It fails if two members
    each have WAL that the other lacks.

    \b
        pgha positions
    """
    compare(enter("positions"))


@command(HEADING)
@click.argument("name", metavar="[HOST]", required=False)
@click.option("--queries", is_flag=True, help="List the queries that have taken the most time.")
@click.option("--query", type=int, metavar="ID", help="Show one query with its whole text.")
def top(name: str | None, queries: bool, query: int | None) -> None:
    """Show sessions, waits and locks live, or the costliest queries.

    It runs pg_activity on the primary, or on another member. F1, F2 and F3 show the sessions that
    run, wait and block; q ends it. Without a terminal, it prints the sessions once.

    \b
        pgha top
        pgha top node2 --queries
    """
    cluster = enter("top")
    if name:
        member = sessions.find([sessions.require_host(cluster, host(name), "postgres")])
    else:
        member = sessions.find_member(cluster)
    if queries or query is not None:
        show_queries(cluster, member, query)
    else:
        show_sessions(cluster, member)


@command(HEADING)
def live() -> None:
    """Open the page that shows the cluster live, and print its address.

    \b
        pgha live
    """
    cluster = enter("live")
    if not cluster.group("monitoring"):
        raise ClusterError(
            "this cluster has no monitoring",
            "Name a host for it: remove the # before `monitoring` in inventory.py, and deploy.",
        )
    address = cluster.group("monitoring")[0].address
    if not cluster.monitoring.page_networks:
        raise ClusterError(
            f"the page is open on {address} only",
            "Set monitoring_page_networks to the networks of your browsers, and deploy.",
        )
    url = f"http://{address}:{PROMETHEUS_PORT}/consoles/cluster.html"
    click.echo(url)
    if sys.platform == "darwin" or os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"):
        click.launch(url)


@command(HEADING)
@click.argument("page", required=False)
@click.argument("heading", nargs=-1)
def docs(page: str | None, heading: Sequence[str]) -> None:
    """Show a page of the manual, or search it for words or a message.

    \b
        pgha docs
        pgha docs etcd lost its quorum
        pgha docs "no member is promoted"
        pgha docs changelog
    """
    if page:
        click.echo_via_pager(manual_search.lookup(page, " ".join(heading)))
        return
    click.echo("\n".join(table([(name, manual.title(name)) for name in manual.pages()])))
