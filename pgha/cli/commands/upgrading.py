"""Upgrade packages and PostgreSQL, and reboot hosts."""

from collections.abc import Sequence
from typing import Any

import click

from pgha.cli.command_line import EXCLUDE, YES, command, excluding, host, options, run
from pgha.model.tasks import TASKS

HEADING = "Upgrade"


@command(HEADING)
@click.option("--preview", is_flag=True, help="Only show what would happen, and what that costs.")
@options("reboot")
@click.option("--major", metavar="VERSION", help="Upgrade PostgreSQL to this major version.")
@click.option("--test", is_flag=True, help="With --major: only test it, on a restored copy.")
@click.option("--keep", is_flag=True, help="Keep a major upgrade, and give up its undo.")
@click.option("--undo", is_flag=True, help="Undo a major upgrade, and discard all later commits.")
@EXCLUDE
@options("max_transaction_seconds", "anyway", "lose_unlogged_rows", "confirm")
@YES
def upgrade(preview: bool, exclude: Sequence[str], yes: bool, **data: Any) -> None:
    """Install minor releases, or upgrade PostgreSQL's major version.

    If it is interrupted, the same command continues it.

    \b
        pgha upgrade --preview
        pgha upgrade --reboot
        pgha upgrade --major 19 --test
        pgha upgrade --major 19
        pgha upgrade --keep
    """
    chosen = [flag for flag in ("test", "keep", "undo") if data.pop(flag)]
    if len(chosen) > 1:
        raise click.UsageError("--test, --keep and --undo exclude each other")
    kind = chosen[0] if chosen else "major" if data["major"] else ""
    task = f"upgrade --{kind}" if kind else "upgrade"
    for name, value in data.items():
        if value is not None and name not in TASKS[task].options.split():
            raise click.UsageError(f"--{name.replace('_', '-')} has no effect in this upgrade")
    arguments = [*(["--dry"] if preview else []), *excluding(exclude)]
    run(task, data, *arguments, confirms=not yes)


@command(HEADING)
@click.argument("name", metavar="HOST")
@options("max_transaction_seconds", "anyway")
@YES
def reboot(name: str, yes: bool, **data: Any) -> None:
    """Reboot a host, and wait until the cluster is healthy again.

    If it is the primary, another member takes over first.

    \b
        pgha reboot node3
    """
    run("reboot", {"reboot_host": host(name), **data}, confirms=not yes)
