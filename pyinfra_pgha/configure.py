"""A project's config.py imports this, since only that file runs before pyinfra connects."""

import click

from pgha import project

context = click.get_current_context(silent=True)
if context and "operations" in context.params:  # pyinfra's own command
    project.configure(context)
