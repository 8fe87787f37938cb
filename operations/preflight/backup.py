"""What a task does while a backup is running that it could end: see `Task.backup`."""

import time
from collections.abc import Mapping

from pgha.facts.services import StartingUnits
from pgha.facts.unfinished import BACKUP_UNITS
from pgha.model.procedures.states import Work
from pgha.operations import run
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.screen import tell, warn

PAUSE_SECONDS = 5


def running(hosts: Mapping[str, Work]) -> dict[str, str]:
    """Return the unit of a running backup, by the name of its host."""
    return {name: work.backups[0] for name, work in hosts.items() if work.backups}


def announce(hosts: Mapping[str, Work]) -> None:
    """Warn that this run may end a backup. At a terminal, the user can prefer to wait."""
    for name in running(hosts):
        (tell if run.is_preview() else warn)(
            f"A backup is running on {name}. If this ends it, it starts again by itself"
        )


def wait(hosts: Mapping[str, Work]) -> None:
    for name, unit in running(hosts).items():
        tell(
            f"A backup is running on {name}, and this waits for its end. To give it up, run"
            f" `sudo systemctl stop {unit}` there."
        )
        while not run.is_preview() and _is_running(name):
            time.sleep(PAUSE_SECONDS)


def _is_running(name: str) -> bool:
    units = read_if_up(StartingUnits, name, fresh=True, pattern=BACKUP_UNITS)
    return bool(units)
