"""Where this run executes pgBackRest: on the repository host, or else on one of the members."""

from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Cluster, Node
from pgha.operations import run
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.run_state import once


def name(cluster: Cluster, preferred: str = "") -> str:
    """Return the host that takes backups, reads the repositories and restores temporary copies.

    + preferred: the only member that is sure to run at this step of a procedure
    """
    first, *others = cluster.backup_hosts
    return (preferred or _least_needed(cluster)) if others else first.name


def is_here(node: Node, preferred: str = "") -> bool:
    return node.takes_backups and node.name == name(node.cluster, preferred)


@once
def _least_needed(cluster: Cluster) -> str:
    """Return a streaming replica of this run, or else its primary, or else any member."""
    names, active = [member.name for member in cluster.backup_hosts], run.active_hosts()
    candidates = [each for each in names if each in active]
    for source in candidates:  # a new host cannot query the others yet
        members = read_if_up(PatroniStatus, source, urls=cluster.rest_urls) or []
        if healthy := [each for each in members if each.is_healthy and each.name in candidates]:
            # A dedicated replica may be hours behind, and a backup would wait for it.
            return min(healthy, key=lambda m: (cluster.host(m.name).is_dedicated, m.is_leader)).name
    return (candidates or names)[0]
