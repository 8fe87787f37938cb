"""The project's config.py. Each command runs it once, before anything reads the inventory."""

import runpy
import sys
from contextlib import chdir, redirect_stdout
from functools import cache
from pathlib import Path
from typing import NamedTuple

import click
from pyinfra.api import Config

from pgha.model.errors import ClusterError
from pgha.model.inventory import project_folder, user_files
from pgha.operations.internals import runs


class Loaded(NamedTuple):
    """A project whose config.py has run."""

    folder: Path
    config: Config
    error: ClusterError | None = None

    def report(self, writes_settings: bool = False) -> None:
        """Refuse to write settings that may depend on a failed config.py. Otherwise, only warn."""
        if self.error and writes_settings:
            raise self.error
        if self.error:  # it must not prevent a failover
            click.echo(f"Warning: {self.error.problem}", err=True)


@cache
def load(inventory: Path) -> Loaded:
    """Begin a run in the project of an inventory, with what its config.py sets."""
    folder = project_folder.of(inventory)
    sys.path.append(str(folder))  # as in pyinfra, its files may import each other
    config, file = runs.create(folder), folder / "config.py"
    try:
        user_files.check_file(file)
        if file.is_file():
            with chdir(folder), redirect_stdout(sys.stderr):
                runpy.run_path(str(file))
    except ClusterError as error:
        return Loaded(folder, config, error)
    except (Exception, SystemExit) as error:
        return Loaded(folder, config, user_files.mistake(file, error))
    return Loaded(folder, config)
