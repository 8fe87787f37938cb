"""The errors in pyinfra's log. For a read that has failed, they are nowhere else."""

import logging
import re

import click
from typing_extensions import override

from pgha.facts import MARK

OF_HOST = re.compile(r"\[(\S+)\] +(.*)")
# What pyinfra and each fact print around the output of a command.
FRAME = re.compile(rf"Error( \(ignored\))?: (executed|could not load fact)|{MARK}$")

last_errors: dict[str, list[str]] = {}
"""By host name, the errors that pyinfra has logged last."""


class LastErrors(logging.Handler):
    """Fills `last_errors`."""

    @override
    def emit(self, record: logging.LogRecord) -> None:
        line = OF_HOST.match(click.unstyle(record.getMessage()))
        if not line:
            return
        name, text = line.groups()
        if record.levelno < logging.WARNING:
            last_errors.pop(name, None)
        elif not FRAME.match(text):
            last_errors.setdefault(name, []).append(text)
