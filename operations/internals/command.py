"""pyinfra's own command, in this process.

The functions import it only when they need it, since that replaces Python's threads.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import click
import pyinfra
from pyinfra.api.output import set_echo, set_formatter


@dataclass(frozen=True)
class Failure:
    """The exception that has ended a run.

    + is_expected: pyinfra would print it without a traceback
    + script, traceback: if it was raised while a script was read
    """

    error: Exception
    is_expected: bool
    script: Path | None = None
    traceback: str = ""


def run(arguments: Sequence[str], obj: object) -> None:
    """Do what pyinfra's program does. `obj` becomes that of click's context."""
    from pyinfra_cli.cli import cli

    pyinfra.is_cli = True
    set_formatter(click.style)
    set_echo(click.echo)
    os.environ["PYINFRA_PROGRESS"] = "off"
    cli.main(arguments, prog_name="pyinfra", standalone_mode=False, obj=obj)


def failure_of(error: click.ClickException) -> Failure:
    """Return what pyinfra has wrapped in an exception of `run`."""
    from pyinfra_cli.exceptions import UnexpectedExternalError, UnexpectedMixin, WrappedError

    if isinstance(error, UnexpectedExternalError):
        if isinstance(error.exception, UnexpectedExternalError):  # in a file that it includes
            return failure_of(error.exception)
        return Failure(error.exception, False, Path(error.filename), error.get_traceback())
    if isinstance(error, UnexpectedMixin):
        return Failure(error.exception, is_expected=False)
    return Failure(error.exception if isinstance(error, WrappedError) else error, is_expected=True)
