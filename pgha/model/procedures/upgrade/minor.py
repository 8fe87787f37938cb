"""The steps of an upgrade of packages: what each host installs and restarts, and in which order."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import NamedTuple

from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.systems.versions import Feature, numbers
from pgha.model.text import listed

# A deploy installs these, but they belong to the operating system.
SYSTEM = frozenset({
    "chrony", "curl", "dbus", "nftables", "openssh-client", "openssh-clients", "procps", "python3",
    "python3.12", "tar",
})  # fmt: skip


class Part(StrEnum):
    """What is upgraded together, in this order.

    Patroni comes before etcd: an older Patroni may not work with a newer etcd.
    """

    PGBACKREST = "pgBackRest"
    POSTGRESQL = "PostgreSQL"
    ETCD = "etcd"
    HAPROXY = "HAProxy"
    MONITORING = "monitoring"


PARTS = {
    "pgbackrest-server": Part.PGBACKREST,
    "patroni": Part.POSTGRESQL,
    "etcd": Part.ETCD,
    **dict.fromkeys(("haproxy", "pgbouncer", "pgha-lend-pools", "keepalived"), Part.HAPROXY),
}
"""The part of each service, except for those of monitoring."""


class Update(NamedTuple):
    """A package for which a host's repositories have a newer version."""

    package: str
    old: str
    new: str
    is_security: bool = False

    @property
    def separates_clients(self) -> bool:
        """Return whether this is the update that keeps pooled clients from each other's roles."""
        has_fix = Feature.SEPARATE_CLIENTS.is_in
        return self.package == "pgbouncer" and has_fix(self.new) and not has_fix(self.old)


@dataclass(frozen=True)
class Pending:
    """What is left to do on a host.

    + own, system: the updates of the cluster's packages, and of all others
    + outdated: the services that still run replaced files; "reboot" for the host itself
    """

    own: Sequence[Update] = ()
    system: Sequence[Update] = ()
    outdated: Sequence[str] = ()


@dataclass(frozen=True)
class HostStep:
    """What happens on one host while all others run.

    + services: those to restart if they run replaced files after the installation
    + switches_over: the host is the primary, and another member takes over first
    """

    host: str
    part: Part | None = None
    packages: Sequence[str] = ()
    services: Sequence[str] = ()
    reboots: bool = False
    switches_over: bool = False

    def stops(self, service: str) -> bool:
        return self.reboots or service in self.services


def own_packages(node: Node, needed: Sequence[str]) -> set[str]:
    """Return the cluster's packages among those that a deploy needs, and what comes with them."""
    version = node.platform.postgresql_version
    debian = (f"postgresql-client-{version}", "postgresql-common", "postgresql-client-common")
    others = (
        debian if node.platform.is_debian else (f"postgresql{version}{s}" for s in ("", "-libs"))
    )
    return {*needed, "libpq5", *others} - SYSTEM


def service_of(package: str) -> str:
    """Return the service that runs the files of one of the cluster's packages."""
    if package == "pgbackrest":
        return "pgbackrest-server"
    if package.startswith("etcd"):
        return "etcd"
    # Patroni runs PostgreSQL, whose extensions have names of all kinds.
    return package if part_of(package) else "patroni"


def part_of(service: str) -> Part | None:
    """Return the part of a service, or None if it does not belong to the cluster."""
    is_monitoring = service.startswith(("prometheus", "alertmanager")) or "_exporter" in service
    return Part.MONITORING if is_monitoring else PARTS.get(service)


def steps(
    cluster: Cluster, pending: Mapping[str, Pending], last: Sequence[str], reboot: bool = False
) -> list[HostStep]:
    """Return what is left to do, in order.

    + last: the primary, then the host with the virtual IP. Each comes after the others of its kind
    + reboot: also upgrade all other packages, and reboot the hosts that need it
    """
    names = sorted(pending, key=lambda name: name in last)
    result = []
    for part in Part:
        for name in sorted(names, key=lambda name: part is Part.POSTGRESQL and name == last[0]):
            step = _step(cluster, name, part, pending[name])
            if reboot and part is _main_part(cluster, name):
                step = _with_reboot(step, pending[name])
            if step.packages or step.services or step.reboots:
                result.append(with_switchover(cluster, step, last[0]))
    return result


def with_switchover(cluster: Cluster, step: HostStep, primary: str) -> HostStep:
    """Return a step that begins with a switchover if it would stop the primary."""
    has_replicas = len(cluster.promotable_members) > 1
    return replace(
        step, switches_over=has_replicas and step.host == primary and step.stops("patroni")
    )


def _step(cluster: Cluster, name: str, part: Part, pending: Pending) -> HostStep:
    packages = [u.package for u in pending.own if part_of(service_of(u.package)) is part]
    # Of PostgreSQL's packages, these have no file that a server uses.
    used = [p for p in packages if not p.startswith(("postgresql-client", "postgresql-common"))]
    idle = {
        "patroni": not cluster.host(name).is_postgres,
        "pgbackrest-server": cluster.pgbackrest.transport != "tls",
        "keepalived": not cluster.haproxy.virtual_ip,
    }
    services = dict.fromkeys([*map(service_of, used), *pending.outdated])
    return HostStep(
        name, part, packages, [s for s in services if part_of(s) is part and not idle.get(s)]
    )


def _main_part(cluster: Cluster, name: str) -> Part:
    """Return the part in which a host reboots."""
    host = cluster.host(name)
    roles = {
        Part.POSTGRESQL: host.is_postgres,
        Part.ETCD: host.is_etcd,
        Part.HAPROXY: host.is_haproxy,
    }
    return next((part for part, has_role in roles.items() if has_role), Part.MONITORING)


def _with_reboot(step: HostStep, pending: Pending) -> HostStep:
    system = [update.package for update in pending.system]
    # Only a reboot restarts all other services that use a replaced library.
    reboots = bool(system) or any(part_of(service) is None for service in pending.outdated)
    return replace(step, packages=[*step.packages, *system], reboots=reboots)


def require_same_pgbackrest(installed: Mapping[str, str], pending: Mapping[str, Pending]) -> None:
    """Refuse (ClusterError) an upgrade after which hosts would have different versions.

    + installed: the version of pgBackRest, by host
    """
    new = {
        name: u.new for name in installed for u in pending[name].own if u.package == "pgbackrest"
    }
    after = {**installed, **new}
    if len({numbers(version) for version in after.values()}) > 1:
        versions = ", ".join(f"{version} on {name}" for name, version in after.items())
        raise ClusterError(
            f"cannot upgrade: pgBackRest would be {versions}, and archiving would fail",
            "Give these hosts the same package repositories, and the same held packages.",
        )


# --- what users see ---------------------------------------------------------------------------


def versions_table(pending: Mapping[str, Pending], reboot: bool) -> list[str]:
    """Return a line for each update of the cluster's packages, with its hosts."""
    hosts = defaultdict[Update, list[str]](list)
    for name, work in pending.items():
        for update in work.own:
            hosts[update._replace(is_security=False)].append(name)
    rows = [(u.package, f"{u.old} -> {u.new}", ", ".join(hosts[u])) for u in sorted(hosts)]
    counts = [f"{len(work.system)} on {name}" for name, work in pending.items() if work.system]
    name_width = max((len(name) for name, _, _ in rows), default=0)
    change_width = max((len(change) for _, change, _ in rows), default=0)
    lines = [
        f"  {name:{name_width}}  {change:{change_width}}  {where}" for name, change, where in rows
    ]
    if counts:
        kind = "other packages" if reboot else "not included without --reboot"
        lines.append(f"  {kind}: {', '.join(counts)}")
    return lines


def costs(cluster: Cluster, planned: Sequence[HostStep]) -> list[str]:
    """Return what restarts, and what clients notice of it."""
    hosts = defaultdict[str, list[str]](list)
    for step in planned:
        for cost in _costs(cluster, step):
            hosts[cost].append(step.host)
    lines = [f"  {cost.format(listed(names))}" for cost, names in hosts.items()]
    return lines or ["  no service restarts"]


def _costs(cluster: Cluster, step: HostStep) -> Iterator[str]:
    host, members = cluster.host(step.host), len(cluster.promotable_members)
    if step.switches_over:
        yield "switches over from {}: pooled clients wait some seconds, other sessions end"
    if step.reboots:
        yield "reboots {}"
    if host.is_postgres and step.stops("patroni"):
        is_needed = members == 1 or (members == 2 and cluster.general.durability == "strict")
        is_needed = is_needed and not host.is_dedicated
        port = cluster.dedicated_ports.get(host.purpose, cluster.haproxy.ro_port)
        effect = f"sessions on port {port} that read there end"
        yield f"restarts PostgreSQL on {{}}: {'writes stop meanwhile' if is_needed else effect}"
    if host.is_haproxy and step.reboots and len(cluster.haproxy_hosts) == 1:
        yield "stops the only HAProxy, on {}: no client can connect until that host is back"
    elif host.is_haproxy and step.stops("keepalived"):
        service = "HAProxy" if step.reboots else "keepalived"
        yield f"restarts {service} on {{}}: all sessions through that host end"
    elif host.is_haproxy and step.stops("pgbouncer"):
        yield "restarts PgBouncer on {}: pooled clients have to reconnect"
    if not step.reboots:
        for service in step.services:
            if service == "haproxy":
                yield "reloads HAProxy on {}: sessions continue"
            elif service not in ("patroni", "pgbouncer", "keepalived"):
                yield f"restarts {service} on {{}}: sessions continue"
