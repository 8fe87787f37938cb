"""What the loss of a whole zone would cost."""

from collections.abc import Iterator, Sequence

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.text import listed, printable, some


def check(cluster: Cluster) -> None:
    """Raise ClusterError if no member could be the primary in the preferred zone."""
    if cluster.general.primary_zone and not cluster.preferred_members:
        zones = sorted({member.zone for member in cluster.promotable_members} - {""})
        raise ClusterError(
            f"cluster_primary_zone is {cluster.general.primary_zone!r}, but no member there can be"
            " the primary",
            f"Their zones are {some(zones)}." if zones else 'Add "zone" to each host\'s data.',
        )


def risks(cluster: Cluster) -> list[str]:
    """Return why the cluster might not survive the loss of a zone; nothing without zones."""
    zones = sorted({host.zone for host in cluster.hosts} - {""})
    needed = (*cluster.etcd_members, *cluster.promotable_members, *cluster.haproxy_hosts)
    unknown = dict.fromkeys(host.name for host in needed if not host.zone)
    lines = [f"the zone of {some(unknown)} is unknown"] if zones and unknown else []
    return lines + [
        f"the loss of zone {printable(zone)} {cost}"
        for zone in zones
        for cost in _costs(cluster, zone)
    ]


def _costs(cluster: Cluster, zone: str) -> Iterator[str]:
    def inside(hosts: Sequence[Host]) -> list[str]:
        return [host.name for host in hosts if host.zone == zone]

    voters, members = inside(cluster.etcd_members), inside(cluster.promotable_members)
    if 2 * len(voters) >= len(cluster.etcd_members):
        yield f"costs etcd's quorum: it has {len(voters)} of {len(cluster.etcd_members)} members"
    # Patroni ignores zones, so the primary and all replicas that confirm a commit can share one.
    if len(members) > cluster.confirmations:
        yield f"can cost acknowledged commits: they may be only on {listed(members)}"
    if len(inside(cluster.haproxy_hosts)) == len(cluster.haproxy_hosts):
        yield "leaves clients without an HAProxy host"
