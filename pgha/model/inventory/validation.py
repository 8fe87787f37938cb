"""Validate the inventory and its settings, and build a Cluster from them.

Rules between hosts are here; those between settings of one component are in pgha.model.settings.
"""

from collections.abc import Iterable, Mapping
from itertools import combinations
from typing import Any, TypeVar

from pydantic import ValidationError

from pgha.model.cluster import Cluster
from pgha.model.databases import slots
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.inventory import (
    build_hosts,
    dedicated,
    in_cluster,
    is_host_address,
    names,
    removal,
    zones,
)
from pgha.model.inventory.names import InventoryHost
from pgha.model.settings import COMPONENTS, access, database_rules, profiles
from pgha.model.settings.backups import Clone, Pgbackrest
from pgha.model.settings.components import Postgresql
from pgha.model.settings.databases import item_error
from pgha.model.settings.options import Options
from pgha.model.settings.parameters import refuse_unsafe
from pgha.model.settings.repositories import Posix, repository_error
from pgha.model.settings.types import Component
from pgha.model.systems import sizing
from pgha.model.tls import COMMON_NAME_LIMIT

C = TypeVar("C", bound=Component)


def build_cluster(
    hosts: Iterable[InventoryHost], defaults: Mapping[str, Any] | None = None
) -> Cluster:
    """Return the cluster that the inventory describes; raises ClusterError for a mistake in it.

    + defaults: finds settings of a component on hosts that do not have it
    """
    inventory = in_cluster([*removal.remaining(hosts)])
    for host in inventory:
        names.check_settings(set(host.data))
    members = build_hosts(inventory)
    if defaults:
        names.refuse_misplaced(inventory, defaults)
    settings: dict[str, Any] = {
        name: _component(model, inventory) for name, model in COMPONENTS.items()
    }
    cluster = Cluster(hosts=members, **settings)
    for member in members:
        _check_ports(cluster, member)
    dedicated.check(cluster.postgres_members, cluster.pgbackrest.retention_days)
    zones.check(cluster)
    _check_data_directories(cluster)
    _check_repositories(cluster)
    _check_common_names(cluster)
    _check_virtual_ip(cluster)
    _check_strict_durability(cluster)
    _check_leader_lock(cluster)
    durability = cluster.general.durability
    refuse_unsafe(cluster.postgresql.parameters, durability, len(cluster.postgres_members))
    postgresql = cluster.postgresql
    sizing.check(postgresql.parameters)
    database_rules.check(postgresql.roles, postgresql.databases, durability)
    for items in (postgresql.roles, postgresql.databases):
        database_rules.check_version(items.values(), postgresql.version)
    access.check(postgresql.access_rules, postgresql.ldap, postgresql.roles, postgresql.databases)
    access.check_expiry(postgresql.access_rules, postgresql.roles)
    slots.check(cluster)
    return cluster


def read_options(data: Mapping[str, Any]) -> Options:
    """Return the options of a run; raises ClusterError for an invalid one."""
    try:
        return Options(**data)
    except ValidationError as error:
        raise _cluster_error(Options, error) from None


# --- settings ---------------------------------------------------------------------------------


def _component(model: type[C], hosts: list[InventoryHost]) -> C:
    """Return a component's settings, which must be the same on all hosts of its group."""
    first, *others = names.configured_by(model.group, hosts)
    fields = {field: model.prefix + field for field in model.model_fields}
    for name in fields.values():
        for other in others:
            if other.data.get(name) != first.data.get(name):
                raise ClusterError(
                    f"{name} is {first.data.get(name)!r} on {first.name}"
                    f" and {other.data.get(name)!r} on {other.name}",
                    "Set it once for all hosts, in group_data/all.py.",
                )
        if name not in first.data:
            raise ClusterError(f"setting {name} is missing", "Restore it in group_data/all.py.")
    values = profiles.apply(first.data)
    try:
        return model(**{field: values[name] for field, name in fields.items()})
    except ValidationError as error:
        raise _cluster_error(model, error) from None


def _cluster_error(model: type[Component], error: ValidationError) -> ClusterError:
    """Return the first of pydantic's errors as a ClusterError."""
    first = error.errors()[0]
    rule = first.get("ctx", {}).get("error")
    if isinstance(rule, ClusterError):  # raised by a validator in pgha.settings
        return rule
    field, *path = first["loc"]
    is_bucket = field == "bucket" and (path or isinstance(first["input"], dict | str))
    if model is Pgbackrest and (is_bucket or (field == "repositories" and path)):
        return repository_error(first)
    if (model, field) == (Clone, "source"):
        path = path[1:]  # without the kind of the source
        if path[:1] == ["store"]:
            return repository_error(first)
    if model is Postgresql and field in ("roles", "databases") and path:
        return item_error(first)
    if (model, field) == (Postgresql, "access_rules") and len(path) > 1:
        return access.rule_error(str(path[1]), first["input"])
    key = f".{path[0]!r}".replace("'", "") if path and isinstance(path[0], str) else ""
    has_unit = first["type"] == "int_parsing"  # such as "30 days"
    return ClusterError(
        f"{model.prefix}{field}{key} cannot be {first['input']!r}",
        f"Use {'only a number, ' if has_unit else ''}{model.model_fields[str(field)].description}.",
    )


# --- rules ------------------------------------------------------------------------------------

# The settings for the ports in Cluster.firewall_rules, by purpose.
PORT_SETTINGS = {
    "etcd clients": "etcd_client_port",
    "etcd peers": "etcd_peer_port",
    "Patroni REST": "patroni_rest_port",
    "PostgreSQL": "postgresql_port",
    "writes": "haproxy_rw_port",
    "reads": "haproxy_ro_port",
    "reports": "haproxy_reports_port",
    "delayed": "haproxy_delayed_port",
    "health checks": "haproxy_health_port",
    "pooled writes": "pgbouncer_port",
    "HAProxy statistics": "haproxy_stats_port",
    "pgBackRest": "pgbackrest_tls_port",
}


def _check_virtual_ip(cluster: Cluster) -> None:
    virtual_ip = cluster.haproxy.virtual_ip
    if virtual_ip is None:
        return
    if not is_host_address(virtual_ip):
        raise ClusterError(
            f"haproxy_virtual_ip cannot be {virtual_ip!r}",
            "Use an unused IPv4 address in the network of the HAProxy hosts, or None.",
        )
    for host in cluster.hosts:
        if host.address == virtual_ip:
            raise ClusterError(
                f"haproxy_virtual_ip ({virtual_ip}) is the address of {host.name}",
                "Use an unused address in the network of the HAProxy hosts.",
            )


def _check_strict_durability(cluster: Cluster) -> None:
    if cluster.general.durability == "strict" and len(cluster.promotable_members) == 1:
        raise ClusterError(
            f"cluster_durability is strict, but {cluster.promotable_members[0].name} has no replica"
            " that confirms commits",
            "Use quorum, or add hosts to the group postgres. With strict, all commits would wait.",
        )


def _check_leader_lock(cluster: Cluster) -> None:
    """Refuse an election timeout with which etcd would keep the leader lock for longer."""
    ttl, election = cluster.patroni.ttl, cluster.etcd.election_ms
    if ttl * 1000 < 1.5 * election:  # the shortest lease that etcd grants
        raise ClusterError(
            f"etcd_election_ms ({election}) is more than two thirds of patroni_ttl ({ttl} s)",
            "Change one of them. A failover would take longer than patroni_ttl.",
        )


def _check_ports(cluster: Cluster, host: Host) -> None:
    ports = [(rule.purpose, rule.port) for rule in cluster.firewall_rules(host)]
    if host.is_haproxy:
        ports.append(("HAProxy statistics", cluster.haproxy.stats_port))
    purposes: dict[int, str] = {}
    for purpose, port in ports:
        if other := purposes.get(port):
            # The ports of exporters are fixed.
            settings = [PORT_SETTINGS[p] for p in (other, purpose) if p in PORT_SETTINGS]
            raise ClusterError(
                f"port {port} on {host.name} is used for {other} and {purpose}",
                f"Change {' or '.join(settings)}.",
            )
        purposes[port] = purpose


def _check_data_directories(cluster: Cluster) -> None:
    paths = {"etcd_data_dir": cluster.etcd.data_dir, **cluster.postgresql.directories}
    for (name, path), (other_name, other) in combinations(paths.items(), 2):
        if f"{path}/".startswith(f"{other}/") or other.startswith(f"{path}/"):
            raise ClusterError(
                f"{name} ({path}) and {other_name} ({other}) overlap", "Use separate directories."
            )


def _check_repositories(cluster: Cluster) -> None:
    settings = cluster.pgbackrest
    directories = [each.name for each in settings.all_repositories if isinstance(each, Posix)]
    if not (cluster.has_repository_host or settings.bucket):
        raise ClusterError(
            "the group pgbackrest is missing or empty, and pgbackrest_bucket is not set",
            "Add its hosts to the inventory, or see docs/bucket.md.",
        )
    if directories and not cluster.has_repository_host:
        raise ClusterError(
            f"repository {directories[0]} is a directory, but there is no repository host",
            "Use another type, such as sftp, or keep a host in the group pgbackrest.",
        )
    if cluster.clone.readers and not directories:
        raise ClusterError(
            "clone_readers has no effect, because no repository is a directory",
            'Remove it. See "Clone from another repository" in docs/clone.md.',
        )


def _check_common_names(cluster: Cluster) -> None:
    for host in cluster.hosts:
        for identity in cluster.identities(host):
            if identity.service == "pgbackrest" and len(identity.name) > COMMON_NAME_LIMIT:
                raise ClusterError(
                    f"the host name {host.name!r} is too long for a certificate:"
                    f" {identity.name} has more than {COMMON_NAME_LIMIT} characters",
                    "Use a shorter host name, or set pgbackrest_transport to ssh.",
                )
