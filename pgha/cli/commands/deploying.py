"""Describe a cluster, and make its hosts match the description."""

import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from pgha.cli.command_line import (
    EXCLUDE,
    ONLY_CLUSTER,
    backup_options,
    command,
    excluding,
    host,
    options,
    run,
)

HEADING = "Deploy"


@command(HEADING)
@click.argument("folder", type=click.Path(path_type=Path))
@click.option("--database", metavar="ADDRESSES", help="Database hosts, separated by commas.")
@click.option("--haproxy", metavar="ADDRESSES", help="HAProxy hosts, separated by commas.")
@backup_options
@click.option("--clients", metavar="NETWORKS", help="Networks whose clients may connect.")
@click.option("--user", metavar="NAME", help="The user that logs in to the hosts with SSH.")
def new(folder: Path, **given: str | None) -> None:
    """Create a folder with the inventory and settings of a cluster.

    It asks for what no option gives. The last part of the path is the cluster's name. The folder is
    a project of pyinfra. In an existing one, this adds what is missing, and overwrites nothing.

    \b
        pgha new shop
        pgha new staging --database 192.0.2.11
        pgha new shop --backup s3://acme-backups --region eu-central-1
        pgha new shop --database 192.0.2.11,192.0.2.12,192.0.2.13 --haproxy 192.0.2.31 \\
            --backup 192.0.2.41 --clients 10.0.0.0/8 --user deploy
    """
    from pgha.cli.new import create

    for path in create(folder, given, asks=sys.stdin.isatty()):
        click.echo(f"created {path}")
    click.echo(f"Check these files, then run: cd {os.path.relpath(folder)} && pgha plan")


def _add_deploy_options(function: Any) -> Any:
    """Add the options that `plan` and `deploy` have in common."""
    selection = click.option(
        "--limit", multiple=True, metavar="HOST", help="Only this host or group; can be repeated."
    )
    setting = click.option(
        "--set", "settings", multiple=True, metavar="NAME=VALUE",
        help="Use another value of a setting, in this run only.",
    )  # fmt: skip
    of_scripts = options(
        "phases", "restarts", "replaced_hosts", "new_repository", "new_data", "drop", "bootstrap"
    )
    return selection(EXCLUDE(setting(of_scripts(function))))


def _with_full_names(data: dict[str, Any]) -> dict[str, Any]:
    """Return the options of a deploy with the full names of hosts."""
    named = {
        key: ",".join(host(name.strip()) for name in data[key].split(","))
        for key in ("replaced_hosts", "new_data")
        if data[key]
    }
    return {**data, **named}


def _arguments(limit: Sequence[str], exclude: Sequence[str], settings: Sequence[str]) -> list[str]:
    return [
        *(f"--limit={host(name)}" for name in limit),
        *excluding(exclude),
        *(f"--data={setting}" for setting in settings),
    ]


@command(HEADING)
@_add_deploy_options
@click.option("--diff", is_flag=True, help="Also show the lines of files that would change.")
def plan(
    limit: Sequence[str], exclude: Sequence[str], settings: Sequence[str], diff: bool, **data: Any
) -> None:
    """Show what a deploy would change, and what that costs. This changes nothing.

    \b
        pgha plan
    """
    more = ["--diff"] if diff else []
    run("deploy", _with_full_names(data), "--dry", *more, *_arguments(limit, exclude, settings))


@command(HEADING)
@_add_deploy_options
@options("anyway")
@click.option("-y", "--yes", is_flag=True, help="Do not ask, even if sessions end.")
@ONLY_CLUSTER
def deploy(
    limit: Sequence[str], exclude: Sequence[str], settings: Sequence[str], yes: bool, **data: Any
) -> None:
    """Make the hosts match the inventory and the settings.

    It changes only what differs, and asks before sessions end or data is deleted. Your own steps in
    the folder's deploy.py run, too.

    \b
        pgha deploy
        pgha deploy --limit haproxy
        pgha deploy --phases etcd,patroni
    """
    run("deploy", _with_full_names(data), *_arguments(limit, exclude, settings), confirms=not yes)
