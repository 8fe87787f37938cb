"""After a rotation: switch to the new passphrase, and keep the former ones until they expire."""

from dataclasses import replace

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.footprint import MatchingPaths
from pgha.facts.restorable import RestorableBackups
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, overlays, passphrase_folder
from pgha.model.settings.repositories import Posix
from pgha.model.tasks import command
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest import claim, place, repositories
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
PAUSED = f"{overlays.DIRECTORY}/paused"  # exists while SWITCH has stopped archiving


def require_repositories(cluster: Cluster) -> None:
    """Raise ClusterError unless all answer. After a rotation, each deploy would wait for them."""
    on = place.name(cluster)
    for number, repository in repositories.by_number(cluster).items():
        if read(RestorableBackups, on, stanza=cluster.stanza, repository=number) is None:
            raise ClusterError(
                f"cannot rotate the passphrase: {on} could not read repository {repository.name}",
                f"{command('check')} shows why. Repair or remove it, and deploy first.",
            )


def has_backups(cluster: Cluster, secrets: Secrets) -> bool:
    """Return whether each repository has a backup with the present passphrase of the secrets."""
    for number, repository in repositories.by_number(cluster).items():
        overlay = overlays.path(repository.name, secrets.passphrase_number(repository.name))
        content = read(
            RestorableBackups, place.name(cluster), stanza=cluster.stanza, repository=number,
            config=overlay,
        )  # fmt: skip
        if not (content and content["backups"]):
            return False
    return True


@operation("Write the former passphrases")
def configure(node: Node, secrets: Secrets) -> Commands:
    """Write the overlays that have not expired, and remove those of former repositories."""
    cluster, every = node.cluster, dict[str, File]()
    for number, repository in repositories.by_number(cluster).items():
        for each, passphrase in secrets.passphrases(repository.name).items():
            overlay = overlays.path(repository.name, each)
            content = files.render(
                "pgbackrest/overlay.conf.j2", stanza=cluster.stanza, number=number,
                path=repository.path + passphrase_folder(each), passphrase=passphrase,
            )  # fmt: skip
            every[overlay] = repositories.private(f"{overlay}/overlay.conf", content)
            if isinstance(repository, Posix):  # clones read with it, also after a break-in
                every[overlay] = File(every[overlay].path, content, "root", "postgres", "640")
    present = read(MatchingPaths, patterns=[f"{overlays.DIRECTORY}/*"]) or []
    switch = files.render(
        "pgbackrest/pgha-switch-passphrase.j2", stanza=cluster.stanza, mark=PAUSED
    )
    desired = [file for overlay, file in every.items() if overlay + EXPIRED not in present]
    if PAUSED in present:
        yield StringCommand(SWITCH)
    if obsolete := [path for path in present if path.endswith(".d") and path not in every]:
        yield StringCommand("rm -rf", *map(QuoteString, obsolete))
    yield from files.update([*desired, File(SWITCH, switch, mode="755")], "this host has them")


def switching(config: File, secrets: Secrets) -> File:
    """Return a configuration for archiving that pauses it if the passphrase changes."""
    checks = filter(None, (config.check, f"{SWITCH} {config.path} {{}}"))
    return replace(config, check=" && ".join(checks)) if secrets.former_passphrases else config


@operation("Schedule the removal of backups with former passphrases")
def schedule_removal(node: Node, secrets: Secrets) -> Commands:
    """Start the timer that removes them."""
    cluster = node.cluster
    script = files.render(
        "pgbackrest/pgha-expire-passphrases.j2", stanza=cluster.stanza, secrets=secrets,
        repositories=repositories.by_number(cluster), overlays=overlays, expired=EXPIRED,
        claim=claim.script(cluster), sealed=cluster.pgbackrest.sealed,
        service_path=repositories.service_path,
    )  # fmt: skip
    service = files.render(
        "pgbackrest/expire-passphrases.service.j2", script=EXPIRE, directory=overlays.DIRECTORY
    )
    desired = [
        File(EXPIRE, script, mode="755"),
        File(SERVICE_FILE, service),
        File(TIMER_FILE, files.render("pgbackrest/expire-passphrases.timer.j2")),
    ]
    current = files.read(desired, [TIMER])
    if (changed := files.differing(desired, current)) or not files.is_running(current, TIMER):
        start = f"systemctl daemon-reload && systemctl enable --now {TIMER}"
        yield from files.write_and_run(changed, start)
    else:
        host.noop("it is scheduled")
