"""Updates of installed packages: find them, and install them without restarting any service."""

from collections.abc import Sequence

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.packages import HeldPackages, PackageUpdates
from pgha.facts.services import REBOOT_REQUIRED
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade.minor import Update, own_packages
from pgha.operations import Commands, operation, packages
from pgha.operations.packages.apt import APT
from pgha.operations.util import files, units
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

SCRIPT, UNIT = "/usr/local/sbin/pgha-install-updates", "pgha-install-updates"
# By family. An interrupted run may have left an installation that is still going on.
_WAIT = f"while systemctl -q is-active {UNIT}; do sleep 1; done"
REFRESH = {
    "debian": f"{_WAIT}; {APT} apt update -o APT::Update::Error-Mode=any",
    "el": f"{_WAIT}; dnf -y -q makecache --refresh",
}
UPGRADE = {
    "debian": "install -y --only-upgrade --no-remove --no-install-recommends"
    " --allow-change-held-packages",
    # By default, the first installation would delete the downloads for all later ones.
    "el": "dnf -y -q --disableplugin=versionlock --setopt=keepcache=1 upgrade",
}


def find(node: Node) -> tuple[list[Update], list[Update], list[str]]:
    """Return the updates of the cluster's packages, those of all others, and what is held back.

    This downloads the host's package lists. Packages that packages_locked holds are upgraded.
    """
    family = node.platform.family
    updates = read(PackageUpdates, on=node.name, family=family, refresh=REFRESH[family])
    if updates is None:
        command = "apt-get update" if node.platform.is_debian else "dnf makecache"
        raise ClusterError(
            f"could not read the package lists of {node.name}",
            f"Run `sudo {command}` there to see why.",
            hosts=[node.name],
        )
    own = own_packages(node, packages.needed(node))
    held = read(HeldPackages, on=node.name, family=family)
    held = held - own if node.cluster.packages.locked else held
    free = [update for update in updates if update.package not in held]
    return (
        [update for update in free if update.package in own],
        [update for update in free if update.package not in own],
        [update.package for update in updates if update.package in held],
    )


@operation("Download updates")
def download(node: Node, names: Sequence[str]) -> Commands:
    """Download packages, so that an unreachable repository stops no upgrade half-way."""
    if not names:
        host.noop("there are no updates")
        return
    upgrade, quoted = UPGRADE[node.platform.family], map(QuoteString, names)
    if node.platform.is_debian:
        # apt refuses to download while an interrupted installation is incomplete.
        complete = '[ -z "$(dpkg --audit)" ] || exit 0;'
        yield StringCommand(f"{complete} {APT} apt {upgrade} --download-only", *quoted)
    else:
        # The installation script may also have to upgrade sshd.
        download = f"{upgrade} --downloadonly openssh-server"
        yield StringCommand(f"dnf -q clean packages && {download}", *quoted)


@operation("Install updates")
def install(node: Node, names: Sequence[str], needs_reboot: bool = False) -> Commands:
    """Upgrade packages. Their services continue with the old files until they restart.

    + needs_reboot: note that on the host, for the run that continues an interrupted one
    """
    if not names:
        host.noop("there are no updates")
        return
    script = files.render(
        "upgrade/pgha-install-updates.j2",
        is_debian=node.platform.is_debian,
        apt=APT,
        upgrade=UPGRADE[node.platform.family],
    )
    note = f"touch {REBOOT_REQUIRED}" if needs_reboot else ""
    yield from files.write([File(SCRIPT, script, mode="755")], note)
    start = StringCommand(
        f"systemctl reset-failed {UNIT} 2>/dev/null; systemd-run --quiet --no-block --unit {UNIT}",
        SCRIPT, *map(QuoteString, names),
    )  # fmt: skip
    yield from units.run(UNIT, start)
