"""Packages: add the repositories, install what is missing, and hold the versions.

No package starts a service when it is installed: each service first needs its configuration.
"""

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand
from pyinfra.api.exceptions import ConnectError

from pgha.facts.packages import AvailablePackages, HeldPackages, InstalledPackages
from pgha.facts.together import Request
from pgha.model import metrics
from pgha.model.cluster import Node
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS
from pgha.model.settings.stores import Bucket
from pgha.model.systems.extensions import to_install
from pgha.model.systems.versions import Feature, Program, numbers, refuse_old
from pgha.operations import Commands, operation, record
from pgha.operations.packages import apt, diversions, dnf, footprint, side_effects
from pgha.operations.util.reading import read

# An upgrade of these restarts a service of the cluster, or makes two hosts incompatible.
CLUSTER_SOFTWARE = (
    "postgresql",
    "patroni",
    "etcd",
    "pgbackrest",
    "pgbouncer",
    "haproxy",
    "keepalived",
)
OR_HINT = (
    "|| { echo 'HINT: Can this host reach its package repositories? The setting packages_source"
    " selects them.' >&2; exit 1; }"
)


def deploy(node: Node) -> None:
    names = needed(node)
    footprint.note(node=node, names=names, missing=missing_here(node))
    install(node=node, names=names)
    if node.platform.is_debian:
        diversions.divert(names=names)
    if node.cluster.packages.locked:
        hold(node=node, names=names)
    if node.is_postgres:
        require_same_pgbackrest(node=node)


def plan(node: Node) -> None:
    """Find out what `deploy` would do to the packages that this host has (ClusterError)."""
    missing = missing_here(node)
    if not missing:
        return
    if not node.platform.is_debian:
        _require_exporters(node, missing)
    names = dnf.for_server(missing, versions(node, node.name))
    side_effects.plan(node, [*names, *footprint.missing_tools(node)])
    _refuse_unknown(node, side_effects.planned()[node.name].unknown)


def _require_exporters(node: Node, missing: list[str]) -> None:
    """Refuse (ClusterError) to monitor Enterprise Linux without a repository for the exporters."""
    names = [name for name in missing if name.endswith("_exporter")]
    available = read(AvailablePackages, family="el", names=names) if names else {}
    if unknown := [name for name in names if name not in available]:
        raise ClusterError(
            f"cannot monitor {node.name}: its package repositories lack {', '.join(unknown)},"
            " and so do PGDG and EPEL",
            "Add a repository with the packages that docs/monitoring.md lists. Or leave out the"
            " group monitoring and the setting monitoring_networks.",
        )


def needed(node: Node) -> list[str]:
    return [
        *node.platform.packages(
            node.host.groups,
            # Installing chrony would remove systemd-timesyncd, and with it the host's time servers.
            with_chrony=not node.keeps_time,
            extensions=to_install(node.cluster.extensions, node.cluster.postgresql.packages),
            exporters=node.cluster.exporters(node.host),
        ),
        *(node.cluster.postgresql.packages if node.uses_pgbackrest else ()),
        *_for_bucket(node),
    ]


def _for_bucket(node: Node) -> list[str]:
    """Return rclone, which moves backups to the bucket, or etcdctl, for members that take turns."""
    if node.host.is_repository:
        return ["rclone"] if node.cluster.pgbackrest.bucket else []
    if node.takes_backups and not node.is_etcd:
        return ["etcd-client" if node.platform.is_debian else "etcd"]
    return []


def missing_here(node: Node) -> list[str]:
    installed = versions(node, node.name)
    return [name for name in needed(node) if name not in installed]


def request(node: Node) -> Request:
    """Return the fact to read for `versions`, which is the same for all hosts of the cluster."""
    names = node.platform.packages(frozenset(GROUPS), True, node.cluster.extensions, metrics.PORTS)
    has_bucket = any(isinstance(each, Bucket) for each in node.cluster.pgbackrest.all_repositories)
    names = (*names, *node.cluster.postgresql.packages, *(["rclone"] if has_bucket else []))
    return InstalledPackages, {"family": node.platform.family, "names": list(names)}


def versions(node: Node, name: str) -> dict[str, str]:
    """Return the versions of the packages that a host had when this run had installed them.

    Raises ConnectError for an unreachable host.
    """
    fact, arguments = request(node)
    installed: dict[str, str] = read(fact, on=name, **arguments)
    return installed


def supports(node: Node, feature: Feature) -> bool:
    """Return whether this host's version of a program has a feature.

    On a bare host, this is the version that the plan installs; without a plan, the newest one.
    """
    planned = side_effects.planned().get(node.name)
    known = {**(planned.versions if planned else {}), **versions(node, node.name)}
    version = known.get(feature.program.package(node.platform))
    return version is None or feature.is_in(version)


@operation("Install packages")
def install(node: Node, names: list[str]) -> Commands:
    """Install missing packages. Others keep their version, unless these need a newer one."""
    fact, arguments = request(node)
    installed = read(fact, **arguments)
    missing = [name for name in names if name not in installed]
    source = node.cluster.packages.source
    old_source = record.applied.get(node.name, Record()).settings.get("packages_source", source)
    tool = apt if node.platform.is_debian else dnf
    if missing or old_source != source:  # an upgrade uses the repositories, too
        yield from tool.add_repositories(node)
    if not missing:
        host.noop("already installed")
        return
    missing = dnf.for_server(missing, installed)
    if state.is_executing:
        refuse_unavailable(node, missing)
        if dnf.SSHD in side_effects.check(node, missing):
            missing.append(dnf.SSHD)
    yield from tool.install(missing, OR_HINT)


def refuse_unavailable(node: Node, missing: list[str]) -> None:
    """Refuse (ClusterError) to install anything if a package is too old or unknown."""
    platform = node.platform
    available = read(AvailablePackages, family=platform.family, names=missing)
    refuse_old(node.name, platform, available)
    # dnf names missing packages itself, and finds some of them under another name.
    if platform.is_debian:
        _refuse_unknown(node, [name for name in missing if name not in available])


def _refuse_unknown(node: Node, unknown: list[str]) -> None:
    platform = node.platform
    if Program.POSTGRESQL.package(platform) in unknown and platform.system.postgresql:
        raise ClusterError(
            f"the package repositories of {node.name} have no PostgreSQL"
            f" {platform.postgresql_version}: {platform.system.name} itself has"
            f" {platform.system.postgresql}",
            f'Set packages_source = "pgdg", or postgresql_version = {platform.system.postgresql}.',
        )
    if unknown:
        raise ClusterError(
            f"the package repositories of {node.name} do not have {', '.join(unknown)}",
            "Correct packages_source, or the names in postgresql_packages.",
        )


@operation("Hold package versions")
def hold(node: Node, names: list[str]) -> Commands:
    """Exclude the cluster's packages among `names` from upgrades."""
    held = read(HeldPackages, family=node.platform.family)
    missing = [name for name in names if name.startswith(CLUSTER_SOFTWARE) and name not in held]
    if not missing:
        host.noop("already held")
        return
    quoted = [QuoteString(name) for name in missing]
    if node.platform.is_debian:
        yield StringCommand("apt-mark hold", *quoted)
    else:
        yield StringCommand(dnf.ensure("python3-dnf-plugin-versionlock"), OR_HINT)
        yield StringCommand("dnf -q versionlock add", *quoted)


@operation("Compare pgBackRest versions")
def require_same_pgbackrest(node: Node) -> None:
    refuse_other_pgbackrest(node)
    host.noop("the repository host has no other version")


def refuse_other_pgbackrest(node: Node) -> None:
    """Refuse to continue if a peer, such as the repository host, has another version of pgBackRest.

    pgBackRest only communicates with its own version.
    """
    package = Program.PGBACKREST.package(node.platform)
    repository = (*node.cluster.backup_peers(node.host), node.host)[0].name
    version = versions(node, node.name).get(package)
    try:
        other = versions(node, repository).get(package)
    except ConnectError:
        # The next deploy of the unreachable host compares the versions.
        other = None
    if version and other and numbers(version) != numbers(other):
        raise ClusterError(
            f"pgBackRest is {version} on {node.name} and {other} on {repository}",
            "Install the same version on all hosts."
            ' See "pgBackRest differs between hosts" in docs/upgrades.md.',
        )
