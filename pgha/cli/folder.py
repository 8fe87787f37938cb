"""The folder of a cluster, which has its inventory."""

import os
import runpy
import sys
from collections.abc import Iterator, Sequence
from contextlib import chdir, redirect_stdout
from functools import cache
from pathlib import Path

import click
from pyinfra.api import Config
from pyinfra.context import ctx_config

from pgha.model.errors import ClusterError
from pgha.model.inventory import project_files, project_folder, user_files

VARIABLE = "PGHA_CLUSTER"
# A config.py that imports nothing else cannot change what the inventory or the settings see.
WITHOUT_EFFECT = {"pyinfra", "pyinfra_pgha", "getpass"}

_imported_by_config: set[str] = set()


def find_inventory(given: str | None) -> Path:
    """Return the inventory in a folder, or the given file; by default, in the current folder."""
    path = Path(given or os.environ.get(VARIABLE) or ".").expanduser()
    inventory = path / "inventory.py" if path.is_dir() else path
    if inventory.is_file():
        return inventory.resolve()
    raise ClusterError(
        f"there is no {inventory if path.is_dir() else 'file or folder ' + str(path)}",
        "Change to the folder of your cluster, or name it with -c. `pgha new` creates one.",
    )


@cache
def prepare_environment(inventory: Path) -> bool:
    """Run the project's config.py. Return False if it fails and the settings may depend on it."""
    folder = project_folder.of(inventory)
    config = folder / "config.py"
    if not project_files.is_configured(folder) or project_files.packages(config) <= WITHOUT_EFFECT:
        return True
    before = {*sys.modules}
    try:
        with chdir(folder), ctx_config.use(Config()), redirect_stdout(sys.stderr):
            runpy.run_path(str(config))
    except (Exception, SystemExit) as error:  # what only own steps need must not prevent a failover
        click.echo(f"Warning: {user_files.mistake(config, error).problem}", err=True)
        # Files that import nothing cannot see what config.py would have set up.
        return not project_files.packages(inventory, *user_files.settings(inventory))
    finally:
        new = {*sys.modules} - before
        _imported_by_config.update(name for name in new if project_files.is_own(name, folder))
    return True


def forget_modules() -> None:
    """Let config.py run its imports again when pyinfra reads it, since these may configure that."""
    for name in (*_imported_by_config, "pyinfra_pgha.configure"):
        sys.modules.pop(name, None)


def full_name(inventory: Path, name: str) -> str:
    """Return a host's name in the inventory, such as shop-node1 for node1 in the folder shop."""
    prepare_environment(inventory)
    names = {host for host, _ in user_files.hosts(inventory)}
    longer = f"{inventory.parent.name}-{name}"
    return longer if name not in names and longer in names else name


def find_inventories(paths: Sequence[str]) -> dict[str, Path]:
    """Return the clusters in or below some paths, by their folder as the user would name it."""
    found = dict[Path, str]()
    for path in (Path(each).expanduser() for each in paths):
        if not (inventories := [path] if path.is_file() else [*_below(path)]):
            hint = "Name folders that have an inventory.py, or a folder above them."
            raise ClusterError(f"there is no cluster in or below {path}", hint)
        for each in inventories:
            found[each.resolve()] = str(each.parent if each.name == "inventory.py" else each)
    return {name: inventory for inventory, name in found.items()}


def _below(top: Path) -> Iterator[Path]:
    """Inventories are run as Python, so this leaves out those of libraries and of pgha itself."""
    for folder, folders, files in os.walk(top):
        is_given = folder == str(top)
        is_foreign = not is_given and {"pyproject.toml", "pyvenv.cfg", "__init__.py"} & {*files}
        has_settings = is_given or "group_data" in folders
        if (
            "inventory.py" in files
            and has_settings
            and not (is_foreign or "pyinfra_pgha" in folders)
        ):
            yield Path(folder, "inventory.py")
        folders[:] = [] if is_foreign else sorted(n for n in folders if not n.startswith("."))
