"""The folder in which pyinfra runs for an inventory. It reads config.py and group_data/ there."""

import sys
from pathlib import Path


def of(inventory: Path) -> Path:
    """Return the working folder if the inventory belongs to the project there, or else its own."""
    own, working = inventory.parent.resolve(), Path.cwd()
    is_apart = all((own / name).is_file() for name in ("config.py", "deploy.py"))
    is_project = any((working / name).exists() for name in ("config.py", "group_data"))
    return working if is_project and own.is_relative_to(working) and not is_apart else own


def configures_pgha() -> bool:
    """Return whether the config.py that has run has pgha's line."""
    return "pyinfra_pgha.configure" in sys.modules


def is_checkout(folder: Path) -> bool:
    """Return whether a folder has pgha's own config.py and deploy.py."""
    return (folder / "pyinfra_pgha").is_dir()
