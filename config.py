"""Settings of pyinfra itself, which loads this file first from the repository root."""

import click

from operations import startup

if context := click.get_current_context(silent=True):
    startup.begin(context)
