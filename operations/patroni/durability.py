"""Strict durability: enforce it once a replica streams, and suspend it for work without one.

A suspension changes only Patroni's own key. The record of the last deploy keeps the setting, so the
check `durability`, a drift check and an alert report a killed run, and the next deploy ends it.
"""

from collections.abc import Sequence

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.agents.common.keys import is_suspended
from pgha.facts.patroni import PatroniConfig
from pgha.facts.postgresql import ParameterValues
from pgha.model.cluster import Cluster, Node
from pgha.model.postgres.patroni_config import STRICT
from pgha.model.safety import PatroniMember, has_replica, leader, without_copy
from pgha.model.tasks import command
from pgha.operations import Commands, operation
from pgha.operations.patroni.dynamic_config import patronictl, read_members
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say, tell
from pgha.operations.util.wait import retry, wait_until, within

SET = "edit-config --quiet --force --set"
# For a replica that has just started to stream, and for Patroni's next loop.
SECONDS = 30.0
STILL_SUSPENDED = (
    "Warning: strict durability is suspended, so commits may have only one copy. When a replica"
    f" streams, run {command('deploy')}."
)


@operation("Suspend strict durability")
def suspend(node: Node) -> Commands:
    """Let the primary commit without a replica. This has to come before its last replica stops.

    This needs only etcd: a restore has stopped Patroni on all members.
    """
    if state.is_executing:
        say("suspending strict durability: commits do not wait for a replica while none streams")
    is_strict = patronictl(node.platform, f"show-config | grep -qx '{STRICT}: true'")
    yield StringCommand("if", is_strict, "; then", _set(node, f"{STRICT}=false"), "; fi")


def is_last_replica(cluster: Cluster, members: Sequence[PatroniMember], stopping: str) -> bool:
    """Return whether this run has to suspend strict durability to stop a member."""
    warning = without_copy(members, stopping, cluster.general.durability)
    return bool(warning) and cluster.is_strict_by_default


@operation("Enforce strict durability")
def enforce(node: Node) -> Commands:
    """End a suspension, unless that would stop writes. A new cluster begins with one."""
    yield from end_suspension(node)


def end_suspension(node: Node) -> Commands:
    cluster = node.cluster
    urls = (cluster.rest_url(each) for each in (node.host, *cluster.postgres_members))
    live = next(filter(None, (read(PatroniConfig, url=url) for url in urls)), {})
    if not is_suspended(live):
        host.noop("it is not suspended")
    elif state.is_executing and not within(
        lambda: has_replica(read_members(cluster) or []), SECONDS
    ):
        tell(STILL_SUSPENDED)
        host.noop("it would stop writes")
    else:
        yield _set(node, f"{STRICT}=true")


@operation("Release commits that wait for a replica")
def release_commits(node: Node) -> Commands:
    """Let a primary without replicas commit again, if the cluster is no longer strict.

    In strict mode, Patroni 4.1 sets synchronous_standby_names to `ANY 1 (*)` when the last replica
    is lost. It takes that for an empty list, and keeps it after the end of strict mode. Only the
    end of synchronous mode clears it. If this run is killed meanwhile, the next one sets the mode.
    """
    live = read(PatroniConfig, url=node.cluster.rest_url(node.host)) or {}
    is_quorum = live.get("synchronous_mode") == "quorum" and not live.get(STRICT)
    members = (is_quorum and read_members(node.cluster)) or []
    primary, name = leader(members), "synchronous_standby_names"

    def is_waiting(member: str) -> bool:
        values = read_if_up(ParameterValues, member, fresh=True, **node.server, names=[name])
        return values is not None and "*" in values["server"].get(name, "")

    if not (primary and primary.role == "leader") or has_replica(members):
        host.noop("no commit waits for a missing replica")
    elif is_waiting(primary.name):
        yield _set(node, "synchronous_mode=false")
        wait_until("commits to continue", lambda: not is_waiting(primary.name), SECONDS, LOOK_HINT)
        yield _set(node, "synchronous_mode=quorum")
    else:
        host.noop("the primary commits alone")


def _set(node: Node, assignment: str) -> StringCommand:
    # An edit fails if the guard of a site changes the configuration at the same time.
    return retry(patronictl(node.platform, SET, assignment), tries=10)
