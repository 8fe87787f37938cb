"""The folder of a cluster, which has its inventory."""

import os
from pathlib import Path

from pgha.errors import ClusterError
from pgha.inventory import user_files

VARIABLE = "PGHA_CLUSTER"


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


def full_name(inventory: Path, name: str) -> str:
    """Return a host's name in the inventory, such as shop-node1 for node1 in the folder shop."""
    names = {host for host, _ in user_files.hosts(inventory)}
    longer = f"{inventory.parent.name}-{name}"
    return longer if name not in names and longer in names else name
