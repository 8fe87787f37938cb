"""The log of a command. It has all output of pyinfra, and of the programs on hosts."""

import logging
import os
import time
from pathlib import Path
from typing import TextIO

from pyinfra import logger

KEPT_LOGS = 50

_opened: list[TextIO] = []


def state_folder(inventory: Path) -> Path:
    """Return the folder for the logs of a cluster, which only this user can read."""
    state = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state")
    folder = state / "pgha" / inventory.parent.name
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    return folder


def create(inventory: Path, name: str) -> TextIO:
    """Create the log of this run, and delete the oldest ones."""
    folder = state_folder(inventory)
    for old in sorted(folder.glob("*.log"))[:-KEPT_LOGS]:
        old.unlink(missing_ok=True)
    path = folder / f"{time.strftime('%Y%m%d-%H%M%S')}-{name}-{os.getpid()}.log"
    _opened.append(path.open("x", buffering=1, encoding="utf-8", errors="backslashreplace"))
    return _opened[-1]


def start(inventory: Path, task: str) -> None:
    """Create the log of a task without a script, for which pyinfra sets up no logging."""
    logger.addHandler(logging.StreamHandler(create(inventory, task.split()[0])))
    logger.setLevel(logging.INFO)


def finish(text: str) -> str:
    """Write the last lines, and return the name of the log; "" if this run has none."""
    if not _opened:
        return ""
    with _opened.pop() as file:
        print(text, file=file)
        return file.name
