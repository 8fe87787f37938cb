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
from pgha.cli import ending, folder, log
from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.inventory import project_files, project_folder, user_files
from pgha.operations.internals import command
from pgha.operations.internals.log import LastErrors
from pgha.operations.util.errors import original
from pgha.operations.util.screen import Screen, tell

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
    files = _script_and_config(inventory, script, has_own_steps)
    terminal = Screen(sys.stderr, confirms)
    file = log.create(inventory, Path(script).stem)
    os.chdir(project_folder.of(inventory))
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


def _script_and_config(inventory: Path, script: str, has_own_steps: bool) -> list[str]:
    """Return pyinfra's arguments for both. By default, it reads the project's config.py."""
    root = project_folder.of(inventory)
    unread = project_folder.unread_settings(inventory)
    if script in WITH_OWN_STEPS and unread and unread.is_dir():
        hint = 'See "Where pgha runs" in docs/pyinfra.md.'
        tell(f"Warning: pgha runs in {root}, so it does not read {unread}. {hint}")
    if has_own_steps and script in WITH_OWN_STEPS and _is_project(root):
        folder.forget_modules()
        return [project.FOR_PGHA if script == "deploy.py" else str(PROJECT / script)]
    if not folder.prepare_environment(inventory) and tasks.of_script(script, {}).writes_settings:
        raise ClusterError(
            f"{root / 'config.py'} has failed, and the settings may depend on it",
            "Correct the error above. This command would write the settings to the hosts.",
        )
    return [str(PROJECT / script), f"--config={PROJECT / 'config.py'}"]


def _is_project(root: Path) -> bool:
    """Return whether a folder has a deploy.py that may call pgha; refuse one without config.py."""
    script = root / "deploy.py"
    if not script.is_file() or project_files.is_checkout(root):
        return False
    user_files.check_file(script)
    is_configured = project_files.is_configured(root)
    if not (
        project_files.imports_call(script) or (is_configured and project_files.may_call(script))
    ):
        cause = "does not call deploy_cluster()" if is_configured else "has no config.py for pgha"
        click.echo(f"{script} {cause}, so it is left out", err=True)
        return False
    user_files.check_file(root / "config.py")
    if not is_configured:
        raise click.ClickException(project.NO_CONFIGURATION)
    return True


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
