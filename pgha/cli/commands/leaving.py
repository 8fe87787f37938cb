"""Remove hosts from a cluster, or the cluster from its hosts."""

from collections.abc import Sequence

import click

from pgha.cli.command_line import EXCLUDE, YES, command, excluding, host, options, run
from pgha.model.inventory.removal import GROUPS

HEADING = "Shrink and leave"


@command(HEADING)
@click.argument("names", metavar="HOST...", nargs=-1, required=True)
@click.option("--from", "group", type=click.Choice(GROUPS), help="Only from this group.")
@YES
def remove(names: Sequence[str], group: str | None, yes: bool) -> None:
    """Remove hosts from the running cluster, including lost ones.

    It moves the primary away first, and deletes the data and the software on these hosts. It prints
    what it will do, and asks.

    \b
        pgha remove node4
        pgha remove node4 node5
        pgha remove node3 --from postgres
    """
    leaving = ",".join(host(name) for each in names for name in each.split(","))
    run("remove", {"leaving": leaving, "leaving_group": group}, confirms=not yes)


@command(HEADING)
@options("delete_backups", "confirm")
@EXCLUDE
def destroy(exclude: Sequence[str], **data: str | None) -> None:
    """Remove the cluster from all its hosts, with its data.

    It prints what it will delete, and asks for the cluster's name. The backups stay.

    \b
        pgha destroy
        pgha destroy --delete-backups
    """
    run("destroy", data, *excluding(exclude))
