"""Members that the running cluster has, but that the inventory lacks."""

from collections.abc import Sequence
from dataclasses import dataclass

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.tasks import command

# What would happen if a deploy left out a running member of a group.
HARM = {
    "postgres": "is a running replica, but is not in the group postgres of the inventory: if it"
    " became the primary, all writes would stop",
    "etcd": "is a running etcd member, but is not in the group etcd of the inventory: etcd would"
    " lose its vote",
    "haproxy": "runs HAProxy, but is not in the group haproxy of the inventory: its clients would"
    " lose the database",
}
PRIMARY = "is the primary, but is not in the group postgres of the inventory: all writes would stop"


@dataclass(frozen=True)
class ListedHost:
    """A host in one group of the running cluster.

    + runs: its service still answers, or may answer
    """

    group: str
    name: str
    address: str
    runs: bool = False
    is_primary: bool = False


def is_described(member: ListedHost, cluster: Cluster) -> bool:
    """Return whether the inventory has a member in its group, be it with a new name or address."""
    hosts = cluster.group(member.group)
    return any(host.name == member.name or host.address == member.address for host in hosts)


def refuse_running(undescribed: Sequence[ListedHost], cluster: Cluster) -> None:
    """Raise ClusterError if one of these members still runs: a deploy would cut it off."""
    running = sorted((m for m in undescribed if m.runs), key=lambda m: not m.is_primary)
    if not running:
        return
    first, hosts = running[0], {host.name for host in cluster.hosts}
    if first.name in hosts:
        names = [m.name for m in running if m.name in hosts and m.group == first.group]
        only = first.group
    else:
        names, only = [m.name for m in running if m.name not in hosts], ""
    remove = command("remove", leaving=",".join(dict.fromkeys(names)), leaving_group=only)
    raise ClusterError(
        f"{first.name} {PRIMARY if first.is_primary else HARM[first.group]}",
        f"Add it again, or remove it from the cluster: `{remove}`.",
    )
