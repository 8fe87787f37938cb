"""Change which of two sites accepts writes."""

import click

from pgha.cli.command_line import Command, options, pgha, run


class Group(click.Group):
    heading = "Operate"
    command_class = Command


@pgha.group(cls=Group)
def site() -> None:
    """Make this site the one that accepts writes.

    \b
        pgha site switch
        pgha site promote
    """


@site.command()
def switch() -> None:
    """Switch over to this site. No write is lost, and the other site follows.

    \b
        pgha -c lyon site switch
    """
    run("site switch")


@site.command()
@click.option("--preview", is_flag=True, help="Only say what would be lost.")
@options("confirm")
def promote(preview: bool, confirm: str | None) -> None:
    """Fail over to this site because the other one is lost. It says how many writes are lost.

    \b
        pgha -c lyon site promote
    """
    run("site promote", {"confirm": confirm}, *(["--dry"] if preview else []))
