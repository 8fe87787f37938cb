"""A project's config.py imports this, since only that file runs before pyinfra connects.

It changes no run whose scripts do not deploy the cluster.
"""

import click

from pyinfra_pgha import project

if context := click.get_current_context(silent=True):
    project.configure(context)
