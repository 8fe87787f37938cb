"""After a rotation: switch to the new passphrase, and keep the former ones until they expire."""

from dataclasses import replace

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.footprint import MatchingPaths
from pgha.model.cluster import Node
from pgha.model.secrets import Secrets, overlays, passphrase_folder
from pgha.model.settings.repositories import MAIN
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest import claim, repositories
from pgha.operations.pgbackrest.repositories import UNITS
from pgha.operations.util import files
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

SWITCH = "/usr/local/sbin/pgha-switch-passphrase"
EXPIRE, TIMER = "/usr/local/sbin/pgha-expire-passphrases", "pgha-expire-passphrases.timer"
SERVICE_FILE, TIMER_FILE = f"{UNITS}/pgha-expire-passphrases.service", f"{UNITS}/{TIMER}"
FILES = (SWITCH, EXPIRE, SERVICE_FILE, TIMER_FILE)
REMOVE = (
    f"systemctl disable --now {TIMER} 2>/dev/null; rm -rf {' '.join(FILES)} {overlays.DIRECTORY}"
)
EXPIRED = ".expired"  # follows the path of an overlay that EXPIRE has removed


@operation("Write the former passphrases")
def configure(node: Node, secrets: Secrets) -> Commands:
    """Write the overlays that have not expired, and remove those of former repositories."""
    cluster, every = node.cluster, dict[str, str]()
    for number, repository in repositories.by_number(cluster).items():
        for each, passphrase in secrets.passphrases(repository.name).items():
            every[overlays.path(repository.name, each)] = files.render(
                "pgbackrest/overlay.conf.j2", stanza=cluster.stanza, number=number,
                path=repository.path + passphrase_folder(each), passphrase=passphrase,
            )  # fmt: skip
    present = read(MatchingPaths, patterns=[f"{overlays.DIRECTORY}/*"]) or []
    switch = files.render("pgbackrest/pgha-switch-passphrase.j2", stanza=cluster.stanza)
    desired = [
        repositories.private(f"{overlay}/overlay.conf", content)
        for overlay, content in every.items()
        if overlay + EXPIRED not in present
    ]
    if obsolete := [path for path in present if path.endswith(".d") and path not in every]:
        yield StringCommand("rm -rf", *map(QuoteString, obsolete))
    yield from files.update([*desired, File(SWITCH, switch, mode="755")], "this host has them")


def switching(config: File, secrets: Secrets) -> File:
    """Return a configuration for archiving that pauses it if the passphrase changes."""
    checks = filter(None, (config.check, f"{SWITCH} {config.path} {{}}"))
    return replace(config, check=" && ".join(checks)) if secrets.former_passphrases else config


@operation("Schedule the removal of backups with former passphrases")
def schedule_removal(node: Node, secrets: Secrets) -> Commands:
    """Start the timer that removes them, and record that the rotation is complete."""
    cluster = node.cluster
    script = files.render(
        "pgbackrest/pgha-expire-passphrases.j2", stanza=cluster.stanza, secrets=secrets,
        repositories=repositories.by_number(cluster), overlays=overlays, expired=EXPIRED,
        claim=claim.script(cluster),
    )  # fmt: skip
    service = files.render(
        "pgbackrest/expire-passphrases.service.j2", script=EXPIRE, directory=overlays.DIRECTORY
    )
    desired = [
        File(EXPIRE, script, mode="755"),
        File(SERVICE_FILE, service),
        File(TIMER_FILE, files.render("pgbackrest/expire-passphrases.timer.j2")),
        File(overlays.completed(secrets.passphrase_number(MAIN)), ""),
    ]
    current = files.read(desired, [TIMER])
    if (changed := files.differing(desired, current)) or not files.is_running(current, TIMER):
        start = f"systemctl daemon-reload && systemctl enable --now {TIMER}"
        yield from files.write_and_run(changed, start)
    else:
        host.noop("it is scheduled")
