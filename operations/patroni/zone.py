"""Move the primary to its preferred zone when that setting is new.

Later deploys leave it where a failover or an administrator has put it.
"""

from pyinfra import host, state

from pgha.model.cluster import Node
from pgha.model.safety import leader, plan_switchover
from pgha.operations import Commands, operation, record, run
from pgha.operations.findings import readiness
from pgha.operations.patroni import failover_slots
from pgha.operations.patroni.dynamic_config import (
    look_at_members,
    read_members,
    stopping,
    switchover_command,
)
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.util.wait import wait_until


def _is_new(node: Node) -> bool:
    """Return whether this run reaches all members, and is the first with this zone."""
    cluster = node.cluster
    applied = {each.settings.get("cluster_primary_zone") for each in record.applied.values()}
    is_complete = all(map(run.includes_host, cluster.promotable_members))
    return is_complete and cluster.general.primary_zone not in applied


@operation("Move the primary to its zone")
def move_primary(node: Node) -> Commands:
    cluster = node.cluster
    is_due = state.is_executing and run.options().restarts != "later" and _is_new(node)
    primary = leader(read_members(cluster) or []) if is_due else None
    if primary is None or primary.is_preferred:
        host.noop("the primary stays where it is")
        return

    def candidate() -> str | None:
        members = failover_slots.with_copies(node, read_members(cluster) or [])
        # A standby site has no synchronous standby.
        needs_sync = cluster.has_gate and not cluster.other
        ready = (m for m in members if m.is_healthy and (m.is_synchronous or not needs_sync))
        return next((member.name for member in ready if member.is_preferred), None)

    wait_until(
        f"a replica in zone {cluster.general.primary_zone} to have all commits",
        lambda: bool(candidate()), failover_slots.COPIED_SECONDS, LOOK_HINT,
        look=lambda: look_at_members(cluster),
    )  # fmt: skip
    members = read_members(cluster) or []
    old, new = plan_switchover(members, candidate())
    readiness.require_caught_up(cluster, new)
    readiness.require(node, members, [new.name])
    progress = f"switching over from {old.name} to {new.name}"
    yield from stopping(node, old, members, progress, switchover_command(node, old.name, new.name))
