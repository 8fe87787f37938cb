"""The folder in which pyinfra runs for an inventory. It reads config.py and group_data/ there."""

import sys
from pathlib import Path


def of(inventory: Path) -> Path:
    """Return the working folder, unless the inventory is outside of it or in another project."""
    folder = inventory.parent.resolve()
    is_project = all((folder / name).is_file() for name in ("config.py", "deploy.py"))
    return Path.cwd() if folder.is_relative_to(Path.cwd()) and not is_project else folder


def configures_pgha() -> bool:
    """Return whether the config.py that has run has pgha's line."""
    return "pyinfra_pgha.configure" in sys.modules


def is_checkout(folder: Path) -> bool:
    """Return whether a folder has pgha's own config.py and deploy.py."""
    return (folder / "pyinfra_pgha").is_dir()
