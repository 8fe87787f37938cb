"""Up to 0.3: etcd members accept each certificate of the CA on their peer port.

That port needs no password, and other services on the host have certificates of the same CA. So a
member requires ETCD_PEER_NAME in the certificates of its peers. It would reject a member whose
certificate is from an earlier release, which could lose the quorum. Therefore the first member
begins to require the name only in a run that has given it to all members before.
"""

from typing import NamedTuple

from pgha.facts.etcd import DROP_IN, AcceptedPeers, EtcdMembers, EtcdVotes
from pgha.facts.together import Request
from pgha.model.cluster import Cluster, Node
from pgha.model.safety import would_lose_quorum
from pgha.operations import run
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import once


class Peers(NamedTuple):
    """The members that require the name after this run, and those that restart for it."""

    strict: list[str]
    restarting: list[str]


@once
def decide(node: Node) -> Peers:
    """Decide for all members before the first change, so that the plan announces each restart."""
    _, paths = request(node)
    states = {m.name: read_if_up(AcceptedPeers, m.name, **paths) for m in node.cluster.etcd_members}
    strict, new, old = ([n for n in states if states[n] == s] for s in ("members", "none", "all"))
    issues = run.includes_phase("certificates")
    is_complete = issues and states.keys() <= {*run.active_hosts()}
    if old and is_complete and _can_restart(node.cluster, old[0]):
        return Peers([*states], old)
    is_first_start = issues and new == [*states]
    return Peers([*strict, *new] if strict or is_first_start else [], [])


def _can_restart(cluster: Cluster, name: str) -> bool:
    """Return whether all members are healthy and in the inventory, and one of them may stop."""
    listed = read(EtcdMembers, name, endpoints=cluster.etcd_endpoints) or []
    votes = read(EtcdVotes, name, endpoints=cluster.etcd_endpoints) or {}
    members = (m for m in cluster.etcd_members if votes.get(cluster.etcd_client_url(m)))
    is_healthy = {m.peer_url for m in listed} <= {*map(cluster.etcd_peer_url, members)}
    return bool(listed) and is_healthy and not would_lose_quorum(len(listed), len(listed))


def request(node: Node) -> Request:
    return AcceptedPeers, {"drop_in": DROP_IN, "environment": node.platform.etcd_environment}
