"""The folder in which pyinfra runs for an inventory. It reads config.py and group_data/ there."""

import re
import stat
import sys
from collections.abc import Iterator
from pathlib import Path

from pgha.errors import ClusterError

CONFIGURES = re.compile(rb"^[^#\n]*\bpyinfra_pgha(\.| import )configure", re.MULTILINE)
IMPORT = re.compile(r"^[ \t]*(?:from (\S+)|import ([\w., ]+))", re.MULTILINE)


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


def refuse_ambiguous(inventory: Path) -> None:
    """Refuse (ClusterError) a folder that may or may not need the settings of a project above."""
    own = of(inventory)
    root = next(filter(is_configured, _upward(own)), own)
    if root != own and (root / "group_data").is_dir() and not (own / ".gitignore").exists():
        raise ClusterError(
            f"cannot tell whether the settings in {root / 'group_data'} apply to {inventory}",
            f"If they do, give the inventory another name, such as {own.name}.py. If they do not,"
            f" create {own / 'config.py'} with the line `import pyinfra_pgha.configure`.",
        )


def is_configured(folder: Path) -> bool:
    config = folder / "config.py"
    return config.is_file() and bool(CONFIGURES.search(config.read_bytes()))


def mentions_call(script: Path) -> bool:
    return "pyinfra_pgha" in imports(script)


def may_connect_clients(folder: Path) -> bool:
    """Return whether a project's deploy.py may use `connection_url` or `ca_certificate`."""
    script = folder / "deploy.py"
    if not (is_configured(folder) and script.is_file()):
        return False
    modules = imports(script) - {"pyinfra", "pyinfra_pgha", *sys.stdlib_module_names}
    return bool(
        modules or re.search(rb"connection_url|ca_certificate|include", script.read_bytes())
    )


def imports(script: Path) -> set[str]:
    """Return the packages that a file names in its imports."""
    lines = IMPORT.findall(script.read_text(errors="replace"))
    names = (each.split() for one, several in lines for each in (one or several).split(","))
    return {words[0].partition(".")[0] for words in names if words}


def _upward(start: Path) -> Iterator[Path]:
    """pgha runs the files in these, so it stays inside the repository and the user's folders."""
    yield start
    for child, folder in zip((start, *start.parents), start.parents, strict=False):
        status = folder.stat()
        is_foreign = status.st_uid != start.stat().st_uid or status.st_mode & stat.S_IWOTH
        if is_foreign or (child / ".git").exists():
            return
        yield folder
