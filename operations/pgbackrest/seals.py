"""Install pgha/agents/seals, which protects the repositories in directories from the members."""

import json

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.agents import seals as agent
from pgha.agents.seals.status import FOLDER
from pgha.agents.seals.store import NAME
from pgha.facts.seals import SCRIPT
from pgha.model.cluster import Node
from pgha.model.settings.repositories import Posix
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest.repositories import UNITS
from pgha.operations.util import files, programs
from pgha.operations.util.files import Directory, File

SERVICE, TIMER = "pgha-seals.service", "pgha-seals.timer"
SERVICE_FILE, TIMER_FILE = f"{UNITS}/{SERVICE}", f"{UNITS}/{TIMER}"
PATHS = (FOLDER, agent.SETTINGS, f"{programs.LIBRARY}/seals-*", SCRIPT)
RUN = f"[ ! -e {agent.SETTINGS} ] || {SCRIPT} run"
# For a command that moves or removes a repository on purpose.
STOP = f"[ ! -e {agent.SETTINGS} ] || {SCRIPT} stop"
# The seals stay with their backups, until the directory is deleted.
REMOVE = (
    f"{{ [ ! -e {TIMER_FILE} ] || systemctl disable --now {TIMER} {SERVICE}; }}"
    f" && rm -rf {TIMER_FILE} {SERVICE_FILE} {' '.join(PATHS)} && systemctl daemon-reload"
)


@operation("Seal the backups")
def configure(node: Node) -> Commands:
    """Seal what the repositories have, and start the timer that seals what is added."""
    sealed = node.cluster.pgbackrest.sealed
    if not sealed:
        if files.read([], also=[SCRIPT])["paths"]:
            yield StringCommand(REMOVE)
        else:
            host.noop("no repository is sealed")
        return
    desired = _files(node, sealed)
    stores = [f"{each.path}/{NAME}" for each in sealed.values()]
    current = files.read(desired, [TIMER], also=stores)
    changed, paths = files.differing(desired, current), current["paths"]
    has_stores = all(path in paths and paths[path]["user"] == "root" for path in stores)
    if not changed and has_stores and files.is_running(current, TIMER):
        host.noop("the backups are sealed")
        return
    start = (
        f"{programs.remove_others(agent)} && {SCRIPT} start && systemctl daemon-reload"
        f" && systemctl enable {TIMER} && systemctl restart {TIMER}"
    )
    yield from files.write_and_run(changed, start)


def _files(node: Node, sealed: dict[int, Posix]) -> list[File | Directory]:
    settings = [
        {
            "name": each.name, "number": number, "directory": each.path,
            "retention_days": each.retention_days, "stanza": node.cluster.stanza,
        }
        for number, each in sealed.items()
    ]  # fmt: skip
    return [
        Directory(FOLDER),
        *programs.of(agent, SCRIPT, has_patroni=node.is_postgres),
        File(SERVICE_FILE, files.render("pgbackrest/seals.service.j2", script=SCRIPT)),
        File(TIMER_FILE, files.render("pgbackrest/seals.timer.j2")),
        File(agent.SETTINGS, json.dumps(settings, indent=2) + "\n"),
    ]
