"""The folder of a cluster, which has its inventory."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from pgha.cli import project_config
from pgha.model.errors import ClusterError
from pgha.model.inventory import user_files

VARIABLE = "PGHA_CLUSTER"


def find_inventory(given: str | None) -> Path:
    """Return the inventory in a folder, or the given file; by default, in the current folder."""
    path = Path(given or os.environ.get(VARIABLE) or ".").expanduser()
    inventory = path / "inventory.py" if path.is_dir() else path
    if inventory.is_file():
        return inventory.parent.resolve() / inventory.name  # as in pyinfra, a link keeps its name
    raise ClusterError(
        f"there is no {inventory if path.is_dir() else 'file or folder ' + str(path)}",
        "Change to the folder of your cluster, or name it with -c. `pgha new` creates one.",
    )


def full_name(inventory: Path, name: str) -> str:
    """Return a host's name in the inventory, such as shop-node1 for node1 in the folder shop."""
    project_config.load(inventory)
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
            found[find_inventory(str(each))] = str(
                each.parent if each.name == "inventory.py" else each
            )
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
