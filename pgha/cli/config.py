"""What `pgha` gives to pyinfra as its config.py. The project's own file has run by now."""

from pathlib import Path

import click

from pgha import project
from pgha.cli import project_config
from pgha.model.inventory import project_folder
from pgha.operations.internals import runs

context = click.get_current_context()
runs.take_over(project_config.load(Path(context.params["inventory"])).config)
project.configure(context, has_own_steps=project_folder.configures_pgha())
