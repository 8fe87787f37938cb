"""Whether the cluster can do without one of its hosts for a while."""

from pyinfra import host

from facts.etcd import EtcdVotes
from facts.patroni import PatroniStatus
from facts.upgrades import OldestTransaction
from operations import operation, run
from operations.patroni.members import HEALTHY_SECONDS, LOOK_HINT
from operations.pools import TRANSACTION_SECONDS
from operations.util import connection
from operations.util.reading import read_if_up
from operations.util.wait import Seen, wait_until
from pgha.cluster import Cluster, Node
from pgha.errors import ClusterError
from pgha.safety import PatroniMember, leader, promotable
from pgha.tasks import command, option
from pgha.text import size


def require_ready(node: Node, action: str) -> str:
    """Return the primary's name, or refuse (ClusterError) to begin.

    + action: what is refused, such as "upgrade"
    """
    cluster = node.cluster
    members = read_members(cluster)
    primary, problem = leader(members), _problem(cluster, members)
    if problem or not primary:
        raise ClusterError(
            f"cannot {action}: {problem}",
            f"Run this again when {command('check')} passes. A member that has just restarted needs"
            " some seconds.",
        )
    _refuse_long_work(node, action)
    return primary.name


def _refuse_long_work(node: Node, action: str) -> None:
    limit = run.options().max_transaction_seconds or TRANSACTION_SECONDS
    for member in node.cluster.postgres_members:
        oldest = read_if_up(OldestTransaction, on=member.name, fresh=True, **node.server)
        if oldest and oldest["seconds"] > limit:
            raise ClusterError(
                f"cannot {action}: a transaction of {oldest['role']} on {member.name} has been open"
                f" for {oldest['seconds']} s (pid {oldest['pid']})",
                f"Wait until it has ended. To allow more than {limit} s, add"
                f" {option('max_transaction_seconds', '3600')}.",
            )


@operation("Wait until the cluster is healthy")
def wait_ready(node: Node) -> None:
    """Wait until all members of Patroni and etcd are healthy, and no replica lags."""

    def problem() -> str:
        return _problem(node.cluster, read_members(node.cluster))

    wait_until(
        "a healthy cluster", lambda: not problem(), HEALTHY_SECONDS,
        f"{LOOK_HINT} Then run this again to continue.", look=lambda: Seen(problem()),
    )  # fmt: skip
    host.noop("the cluster is healthy")


def read_members(cluster: Cluster) -> list[PatroniMember]:
    """Return the status of all members. Not every host may query Patroni, so a member does."""
    urls = {name: url for name, url in cluster.rest_urls.items() if name not in run.absent}
    first = next(name for name in cluster.rest_urls if name not in connection.down())
    return read_if_up(PatroniStatus, first, fresh=True, urls=urls) or []


def _problem(cluster: Cluster, members: list[PatroniMember]) -> str:
    """Return why no host may stop now, or "" if one may."""
    for member in members:
        if not member.is_healthy:
            return f"{member.name} is {member.state}"
    if not leader(members):
        return "no primary is running"
    for replica in (member for member in promotable(members) if not member.is_leader):
        if (replica.lag or 0) > cluster.verify.max_lag_mib << 20:
            return f"{replica.name} lags {size(replica.lag or 0)} behind"
        # If another replica stopped now, commits would wait for Patroni to choose this one.
        if not replica.is_synchronous and cluster.general.durability != "async":
            return f"{replica.name} is not a synchronous standby yet"
    voters = [voter for voter in cluster.etcd_members if voter.name not in connection.down()]
    endpoints = ",".join(map(cluster.etcd_client_url, voters))
    votes = read_if_up(EtcdVotes, voters[0].name, fresh=True, endpoints=endpoints) or {}
    for voter in voters:
        if not votes.get(cluster.etcd_client_url(voter)):
            return f"etcd on {voter.name} is not healthy"
    return ""
