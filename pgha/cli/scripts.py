"""Run one of this project's scripts with pyinfra, in this process.

Its log goes to a file. The terminal gets the current phase, the result, and the error, if any.
"""

import os
import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import redirect_stderr
from pathlib import Path

import click
from pyinfra import logger

from pgha import PACKAGE, PROJECT, project
from pgha.cli import ending, log, project_config
from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.inventory import project_folder, user_files
from pgha.operations.internals import command
from pgha.operations.internals.log import LastErrors
from pgha.operations.util.errors import original
from pgha.operations.util.screen import Screen, tell

CONFIG = PACKAGE / "cli" / "config.py"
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
        words = ["pyinfra", os.path.relpath(inventory), script, *start, *arguments, *given]
        click.echo(shlex.join(words), err=True)
    loaded = project_config.load(inventory)
    loaded.report(tasks.of_script(script, {}).writes_settings)
    files = [_script(loaded.folder, script, has_own_steps), f"--config={CONFIG}"]
    terminal = Screen(sys.stderr, confirms)
    file = log.create(inventory, Path(script).stem)
    os.chdir(loaded.folder)
    logger.addHandler(LastErrors())
    error, status = None, 0
    with redirect_stderr(file):
        try:
            # A second process would start more slowly, and show its progress only in a log.
            command.run([str(inventory), *files, *start, *arguments, *given], terminal)
        except click.ClickException as failure:
            failure.show()  # also to the log
            error, status = failure, 1
        except SystemExit as end:
            status = int(end.code or 0)
        text = ending.describe(_cause(error) if error else None) if status == 1 else ""
    terminal.close()
    if text:
        ending.fail(text)
    sys.exit(status)


def _script(folder: Path, script: str, has_own_steps: bool) -> str:
    """Return what pyinfra runs: one of our scripts, or the project's deploy.py."""
    own, ours = folder / "deploy.py", PROJECT / script
    has_script = own.is_file() and not project_folder.is_checkout(folder)
    if has_own_steps and has_script and script in WITH_OWN_STEPS:
        if project_folder.configures_pgha():
            user_files.check_file(own)
            return project.FOR_PGHA if script == "deploy.py" else str(ours)
        tell(f"{own} is left out: config.py lacks the line `import pyinfra_pgha.configure`")
    return str(ours)


def _cause(error: click.ClickException) -> ClusterError:
    failure = command.failure_of(error)
    if failure.script and _is_own_mistake(failure.script, failure.traceback):
        return user_files.mistake(failure.script, failure.error)
    if failure.is_expected or isinstance(failure.error, ClusterError):
        return original(failure.error)
    return ClusterError(f"{type(failure.error).__name__}: {failure.error}", "")


def _is_own_mistake(script: Path, traceback: str) -> bool:
    """Return whether an exception comes from a file of the user, and not from pgha."""
    is_ours = script.resolve().parent in (PROJECT, PROJECT / "day2")
    return not is_ours and str(PACKAGE / "operations") not in traceback
