"""Whether the cluster can do without one of its hosts for a while."""

from collections.abc import Collection

from pyinfra import host

from pgha.facts.etcd import EtcdVotes
from pgha.facts.patroni import PatroniStatus
from pgha.facts.upgrades import OldestTransaction
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.safety import PatroniMember, can_spare, leader, promotable, would_lose_quorum
from pgha.model.tasks import command, option
from pgha.model.text import size
from pgha.operations import guards, operation, run
from pgha.operations.patroni.members import HEALTHY_SECONDS, LOOK_HINT
from pgha.operations.pools import TRANSACTION_SECONDS
from pgha.operations.util import connection
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.run_state import per_run
from pgha.operations.util.wait import Seen, wait_until

NO_PRIMARY = "no primary is running"

accepted = per_run(set[tuple[str, str]])
"""The problems with which this run has begun, by host and kind. It does not wait for their end."""


def require_ready(node: Node, action: str, rebooting: str = "") -> str:
    """Return the primary's name, or refuse (ClusterError) to begin.

    + action: what is refused, such as "upgrade"
    + rebooting: the only host that stops. Its own problems are no obstacle, since its reboot may
      end them.
    """
    members = read_members(node.cluster)
    hint = (
        f"Run this again when {command('check')} passes. A member that has just restarted needs"
        " some seconds."
    )
    if not (primary := leader(members)):
        raise ClusterError(f"cannot {action}: {NO_PRIMARY}", hint)
    problems = _problems(node.cluster, members)
    for (name, kind), problem in problems.items():
        if not (rebooting or _has_reserve(node.cluster, members, problems)):
            raise ClusterError(f"cannot {action}: {problem}", hint)
        if name != rebooting:
            guards.refuse(f"cannot {action}: {problem}", hint)
        accepted().add((name, kind))
        if kind == "state":
            run.absent.add(name)
    _refuse_long_work(node, action)
    return primary.name


def _has_reserve(
    cluster: Cluster, members: list[PatroniMember], problems: Collection[tuple[str, str]]
) -> bool:
    """Return whether an upgrade can stop each host in turn. A major one needs every member."""
    voters = len(cluster.etcd_members)
    lost_votes = [name for name, kind in problems if kind == "etcd"]
    if run.options().major or (lost_votes and would_lose_quorum(voters, voters - len(lost_votes))):
        return False
    return can_spare(members, [name for name, kind in problems if kind != "etcd"])


def expect_healthy(name: str) -> None:
    """Wait for this host from now on, although the run has begun with its problems."""
    if (name, "state") in accepted():
        run.absent.discard(name)
    accepted().difference_update([key for key in accepted() if key[0] == name])


def _refuse_long_work(node: Node, action: str) -> None:
    limit = run.options().max_transaction_seconds or TRANSACTION_SECONDS
    for member in node.cluster.postgres_members:
        oldest = read_if_up(OldestTransaction, on=member.name, fresh=True, **node.server)
        if oldest and oldest["seconds"] > limit:
            guards.refuse(
                f"cannot {action}: a transaction of {oldest['role']} on {member.name} has been open"
                f" for {oldest['seconds']} s (pid {oldest['pid']})",
                f"Wait until it has ended. To allow more than {limit} s, add"
                f" {option('max_transaction_seconds', '3600')}.",
            )


@operation("Wait until the cluster is healthy")
def wait_ready(node: Node) -> None:
    """Wait until all members of Patroni and etcd are healthy, and no replica lags."""

    def problem() -> str:
        members = read_members(node.cluster)
        found = _problems(node.cluster, members)
        new = (text for key, text in found.items() if key not in accepted())
        return next(new, "" if leader(members) else NO_PRIMARY)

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


def _problems(cluster: Cluster, members: list[PatroniMember]) -> dict[tuple[str, str], str]:
    """Return why no host may stop now, by host and kind."""
    found = {(m.name, "state"): f"{m.name} is {m.state}" for m in members if not m.is_healthy}
    for replica in (m for m in promotable(members) if m.is_healthy and not m.is_leader):
        if replica.lags(cluster.verify.max_lag_mib):
            found[replica.name, "lag"] = f"{replica.name} lags {size(replica.lag or 0)} behind"
        # If another replica stopped now, commits would wait for Patroni to choose this one.
        if not replica.is_synchronous and cluster.general.durability != "async":
            found[replica.name, "role"] = f"{replica.name} is not a synchronous standby yet"
    voters = [voter for voter in cluster.etcd_members if voter.name not in connection.down()]
    endpoints = ",".join(map(cluster.etcd_client_url, voters))
    votes = read_if_up(EtcdVotes, voters[0].name, fresh=True, endpoints=endpoints) or {}
    for voter in voters:
        if not votes.get(cluster.etcd_client_url(voter)):
            found[voter.name, "etcd"] = f"etcd on {voter.name} is not healthy"
    return found
