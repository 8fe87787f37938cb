"""Look at a running cluster. These commands change nothing."""

import os
import sys
from collections.abc import Sequence

import click

from operations import sessions
from operations.util import manual
from pgha.errors import ClusterError
from pgha.metrics import PROMETHEUS_PORT
from pgha.text import table
from pgha_cli.command_line import EXCLUDE, command, enter, excluding, host, run

HEADING = "Look"
UNITS = ("patroni", "etcd", "haproxy", "pgbouncer", "keepalived", "pgbackrest*", "pgha-*")

json_option = click.option("--json", "is_json", is_flag=True, help="Print JSON.")


@command(HEADING)
def status() -> None:
    """Show the members, how to connect, and the last backup.

    \b
        pgha status
    """
    run("status")


@command(HEADING)
@json_option
def check(is_json: bool) -> None:
    """Run all health checks. The exit status is 1 if one fails.

    \b
        pgha check
        pgha check --json
    """
    run("check", {"verify_format": "json"} if is_json else None)


@command(HEADING)
@json_option
@EXCLUDE
def drift(is_json: bool, exclude: Sequence[str]) -> None:
    """Compare the cluster with its settings. The exit status is 3 if they differ.

    \b
        pgha drift
    """
    run("drift", {"verify_format": "json"} if is_json else None, *excluding(exclude))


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
    """Show a page of the manual, or one of its sections.

    \b
        pgha docs
        pgha docs etcd lost its quorum
    """
    if page:
        click.echo_via_pager(manual.text(page, " ".join(heading)))
        return
    titles = [(name, manual.text(name).partition("\n")[0].lstrip("# ")) for name in manual.pages()]
    click.echo("\n".join(table(titles)))
