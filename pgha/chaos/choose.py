"""The hosts that a fault happens to."""

from random import Random

from pgha.chaos.target import Target


def primary(target: Target, _: Random) -> list[str]:
    return [target.primary()]


def replica(target: Target, random: Random) -> list[str]:
    return [random.choice(_replicas(target))]


def all_replicas(target: Target, _: Random) -> list[str]:
    return _replicas(target)


def replicas_then_primary(target: Target, random: Random) -> list[str]:
    replicas = _replicas(target)
    return [*random.sample(replicas, len(replicas)), target.primary()]


def primary_then_replicas(target: Target, random: Random) -> list[str]:
    return replicas_then_primary(target, random)[::-1]


def any_member(target: Target, random: Random) -> list[str]:
    return [random.choice(primary_then_replicas(target, random))]


def primary_and_replica(target: Target, random: Random) -> list[str]:
    return primary(target, random) + replica(target, random)


def primary_and_replica_without_etcd(target: Target, random: Random) -> list[str]:
    """Return the primary, and a replica whose loss etcd tolerates in addition."""
    others = set(_replicas(target)) - set(target.names("etcd"))
    return [*primary(target, random), random.choice(sorted(others))]


def etcd_follower(target: Target, random: Random) -> list[str]:
    return [random.choice(sorted(set(target.names("etcd")) - target.etcd_leaders()))]


def etcd_leader(target: Target, _: Random) -> list[str]:
    return [*target.etcd_leaders()]


def all_etcd_members(target: Target, _: Random) -> list[str]:
    return target.names("etcd")


def active_haproxy(target: Target, _: Random) -> list[str]:
    return [target.active_haproxy()]


def all_hosts(target: Target, random: Random) -> list[str]:
    """Return all hosts: passive HAProxy hosts first, the primary last."""
    active = target.active_haproxy()
    proxies = sorted(target.names("haproxy"), key=lambda name: name == active)
    repository = [host.name for host in target.cluster.hosts if host.is_repository]
    return [*proxies, *repository, *replicas_then_primary(target, random)]


def all_hosts_in_any_order(target: Target, random: Random) -> list[str]:
    return random.sample([*target.addresses], len(target.addresses))


def _replicas(target: Target) -> list[str]:
    return sorted(
        {member.name for member in target.cluster.promotable_members} - {target.primary()}
    )
