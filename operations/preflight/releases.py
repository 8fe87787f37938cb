"""Hosts with different releases of the operating system, while one after the other is replaced."""

from pgha.facts.host import HostIdentity
from pgha.facts.upgrades import SystemCollations
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.systems import platforms
from pgha.model.systems.platforms import Platform
from pgha.model.text import some
from pgha.operations.util.reading import read_if_up

SEE = 'See "Upgrade the operating system" in docs/upgrades.md.'


def refuse_mixed(node: Node) -> None:
    """Refuse (ClusterError) another family of systems, and releases that could corrupt indexes.

    A replica uses the primary's indexes. If its C library or ICU sorts text differently, it does
    not find rows, and after a failover it would accept duplicates.
    """
    others = (other for other in node.cluster.hosts if other != node.host)
    for other in sorted(others, key=lambda other: not other.is_postgres):
        platform = platform_of(node, other.name)
        if platform is None:
            # If that host is part of the run, its own preflight reports the cause.
            continue
        own = node.platform
        mixed = f"{node.name} runs {own.system.name}, but {other.name} runs {platform.system.name}"
        if platform.family != own.family:
            raise ClusterError(mixed, "Install the same family of systems on all hosts.")
        if platform != own and node.uses_pgbackrest:
            _require_own_collations(node, mixed)
        return


def _require_own_collations(node: Node, mixed: str) -> None:
    for member in node.cluster.postgres_members:
        relations = read_if_up(SystemCollations, member.name, **node.server)
        if relations:
            raise ClusterError(
                f"{mixed}, and the C library or ICU sorts {some(relations, 3)}",
                f"Another release may sort text differently, which corrupts these indexes. {SEE}",
            )
        if relations is not None:
            return
    raise ClusterError(
        f"{mixed}, and no running member can report which collations its indexes use",
        f"Install the same release on all hosts of a new cluster. {SEE}",
    )


def platform_of(node: Node, name: str) -> Platform | None:
    """Return the platform of a host, or None if it is unreachable or not supported."""
    info = read_if_up(HostIdentity, name, _sudo=False)
    try:
        return platforms.of(info["os_release"] if info else {}, node.cluster.postgresql.version)
    except platforms.UnsupportedPlatform:
        return None
