"""Run one of this project's scripts with pyinfra, in this process.

Its log goes to a file. The terminal gets the current phase, the result, and the error, if any.
"""

import os
import shlex
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import redirect_stderr
from pathlib import Path
from typing import TextIO

import click
import pyinfra
from pyinfra.api.output import set_echo, set_formatter
from pyinfra_cli.cli import cli as pyinfra_command
from pyinfra_cli.exceptions import UnexpectedMixin

from operations.util import connection, manual
from operations.util.failures import failures
from operations.util.screen import Screen
from pgha.text import count
from pgha_cli import PROJECT
from pyinfra_pgha import project
from pyinfra_pgha import scripts as own_scripts

KEPT_LOGS = 50
WITH_OWN_STEPS = ("deploy.py", "day2/drift.py")


def run(
    inventory: Path,
    script: str,
    options: Mapping[str, object] | None = None,
    arguments: Sequence[str] = (),
    confirms: bool = False,
    verbose: bool = False,
    has_own_steps: bool = True,
) -> None:
    """Run a script for a cluster, and exit with its status.

    + options: for `--data`; None is left out
    + arguments: for pyinfra itself; without `--dry`, it gets `-y`
    + confirms: asks before sessions end or data is lost
    + verbose: print the equivalent command of pyinfra
    + has_own_steps: a deploy or drift check uses the folder's deploy.py, if that calls pgha
    """
    given = [
        f"--data={name}={value}" for name, value in (options or {}).items() if value is not None
    ]
    start = [] if "--dry" in arguments else ["-y"]
    if verbose:
        command = ["pyinfra", os.path.relpath(inventory), script, *start, *arguments, *given]
        click.echo(shlex.join(command), err=True)
    files = _script_and_config(inventory.parent, script, has_own_steps)
    log = _open_log(inventory, Path(script).stem)
    terminal = Screen(sys.stderr, confirms)
    os.chdir(inventory.parent)
    _set_up_pyinfra()
    error, status = None, 0
    with log, redirect_stderr(log):
        try:
            # A second process would start more slowly, and show its progress only in a log.
            pyinfra_command.main(
                [str(inventory), *files, *start, *arguments, *given],
                prog_name="pyinfra", standalone_mode=False, obj=terminal,
            )  # fmt: skip
        except click.ClickException as failure:
            failure.show()  # also to the log
            error, status = failure, 1
        except SystemExit as end:
            status = int(end.code or 0)
        problems = _problems(error) if status == 1 else []
    terminal.close()
    if problems:
        click.secho(manual.with_commands("\n".join(problems)), fg="red", err=True)
        click.echo(f"The complete log: {log.name}", err=True)
    sys.exit(status)


def _script_and_config(folder: Path, script: str, has_own_steps: bool) -> list[str]:
    """Return pyinfra's arguments for both. By default, it reads the folder's config.py."""
    if has_own_steps and script in WITH_OWN_STEPS and _is_project(folder):
        return [script if script == "deploy.py" else str(PROJECT / script)]
    return [str(PROJECT / script), f"--config={PROJECT / 'config.py'}"]


def _is_project(folder: Path) -> bool:
    """Return whether a folder has a deploy.py that calls pgha; refuse one without its config.py."""
    script = folder / "deploy.py"
    if not project.calls_deploy(script, folder):
        if script.exists() and not (folder / "operations" / "preflight").exists():  # a checkout
            click.echo(f"{script} does not call deploy_cluster(), so it is left out", err=True)
        return False
    if not own_scripts.is_configured(folder):
        raise click.ClickException(project.NO_CONFIGURATION)
    return True


def _set_up_pyinfra() -> None:
    """Do what pyinfra's own program does when it starts."""
    pyinfra.is_cli = True
    set_formatter(click.style)
    set_echo(click.echo)
    os.environ["PYINFRA_PROGRESS"] = "off"


def _problems(error: click.ClickException | None) -> list[str]:
    """Return what went wrong: the hosts and their errors, or pyinfra's own message."""
    if isinstance(error, UnexpectedMixin):
        return [f"Error: {type(error.exception).__name__}: {error.exception}"]
    found = failures() or ([error.message] if error else [])
    # The run has already printed the names of the hosts that are down.
    if not found and (down := connection.down()):
        found = [f"{count(len(down), 'host')} did not answer"]
    return [f"Error: {text}" for text in found or ["a host was lost"]]


def state_folder(inventory: Path) -> Path:
    """Return the folder for the logs of a cluster, which only this user can read."""
    state = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state")
    folder = state / "pgha" / inventory.parent.name
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    return folder


def _open_log(inventory: Path, script: str) -> TextIO:
    """Create the log of this run, and delete the oldest ones."""
    folder = state_folder(inventory)
    for old in sorted(folder.glob("*.log"))[:-KEPT_LOGS]:
        old.unlink(missing_ok=True)
    path = folder / f"{time.strftime('%Y%m%d-%H%M%S')}-{script}-{os.getpid()}.log"
    return path.open("x", buffering=1)
