"""The folder in which pyinfra runs for an inventory. It reads config.py and group_data/ there."""

import stat
from collections.abc import Iterator
from pathlib import Path

from pgha.model.inventory.project_files import is_configured


def of(inventory: Path) -> Path:
    """Return the closest folder whose config.py configures pgha, or else one with settings."""
    folders = [*_upward(inventory.absolute().parent)]
    projects = [each for each in folders if is_configured(each)]
    with_settings = [each for each in folders if (each / "group_data").is_dir()]
    root = (projects or with_settings or folders)[0]
    # A folder from an earlier `pgha new` has no config.py, but is no part of a project above it.
    own = folders[0]
    is_cluster = inventory.name == "inventory.py" and own in with_settings
    is_apart = (own / ".gitignore").exists() or (root / "inventory.py").exists()
    return own if is_cluster and is_apart else root


def unread_settings(inventory: Path) -> Path | None:
    """Return the group_data/ of a project above, which pyinfra reads only if it runs there."""
    own = of(inventory)
    # This runs nothing, so it can look beyond the limits of `_upward`.
    root = next(filter(is_configured, (own, *own.parents)), own)
    return root / "group_data" if root != own else None


def _upward(start: Path) -> Iterator[Path]:
    """pgha runs the files in these, so it stays inside the repository and the user's folders."""
    yield start
    for child, folder in zip((start, *start.parents), start.parents, strict=False):
        status = folder.stat()
        is_foreign = status.st_uid != start.stat().st_uid or status.st_mode & stat.S_IWOTH
        if is_foreign or (child / ".git").exists():
            return
        yield folder
