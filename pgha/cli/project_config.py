"""The project's config.py. Each command runs it once, before anything reads the inventory."""

import runpy
import sys
from contextlib import chdir, redirect_stdout
from functools import cache
from pathlib import Path
from typing import NamedTuple

import click
from pyinfra.api import Config

from pgha.model.inventory import project_folder, user_files
from pgha.operations.internals import runs


class Loaded(NamedTuple):
    """A project whose config.py has run."""

    folder: Path
    config: Config
    has_failed: bool


@cache
def load(inventory: Path) -> Loaded:
    """Begin a run in the project of an inventory, with what its config.py sets."""
    folder = project_folder.of(inventory)
    sys.path.append(str(folder))  # as in pyinfra, its files may import each other
    config, file, has_failed = runs.create(folder), folder / "config.py", False
    if file.is_file():
        try:
            with chdir(folder), redirect_stdout(sys.stderr):
                runpy.run_path(str(file))
        except (Exception, SystemExit) as error:  # it must not prevent a failover
            click.echo(f"Warning: {user_files.mistake(file, error).problem}", err=True)
            has_failed = True
    return Loaded(folder, config, has_failed)
