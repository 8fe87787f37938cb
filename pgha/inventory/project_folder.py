"""The folder in which pyinfra runs for an inventory. It reads config.py and group_data/ there."""

import re
import stat
from collections.abc import Iterator
from pathlib import Path

CONFIGURES = re.compile(rb"^[^#\n]*\bpyinfra_pgha(\.| import )configure", re.MULTILINE)


def of(inventory: Path) -> Path:
    """Return the closest folder whose config.py configures pgha, or else one with settings."""
    folders = [*_upward(inventory.absolute().parent)]
    projects = [each for each in folders if is_configured(each)]
    with_settings = [each for each in folders if (each / "group_data").is_dir()]
    return (projects or with_settings or folders)[0]


def is_configured(folder: Path) -> bool:
    config = folder / "config.py"
    return config.is_file() and bool(CONFIGURES.search(config.read_bytes()))


def mentions_call(script: Path) -> bool:
    return bool(re.search(rb"^[^#\n]*\bpyinfra_pgha\b", script.read_bytes(), re.MULTILINE))


def _upward(start: Path) -> Iterator[Path]:
    """Their files are run, so this ends with the repository, or before another user's folder."""
    yield start
    for child, folder in zip((start, *start.parents), start.parents, strict=False):
        status = folder.stat()
        is_foreign = status.st_uid != start.stat().st_uid or status.st_mode & stat.S_IWOTH
        if is_foreign or (child / ".git").exists():
            return
        yield folder
