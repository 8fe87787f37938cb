"""Whether the subscribers of logical replication can continue, also after a failover."""

from collections.abc import Iterator, Mapping

from pgha.facts.databases import LogicalSlot, LogicalSlots, MemberSlots
from pgha.model.cluster import Cluster, Node
from pgha.model.databases import slots
from pgha.model.secrets import Secrets
from pgha.model.text import some
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.util.reading import read


def collect(node: Node, _: Secrets) -> object:
    """Return the slots of this member, or NOTHING if it can have none."""
    if node.host.is_dedicated:
        return NOTHING
    # PostgreSQL 19 creates logical slots with any wal_level.
    if not node.cluster.has_logical_replication and node.cluster.postgresql.version < 19:
        return NOTHING
    return read(LogicalSlots, **node.server) or NOTHING


def evaluate(cluster: Cluster, members: Mapping[str, MemberSlots]) -> CheckResult | None:
    """Every slot exists, is copied to all replicas, and retains little WAL.

    A logical slot may retain half of `postgresql_max_slot_wal_keep_mib`.
    Do: Start the subscriber, or see "A replication slot is lost" in docs/troubleshooting.md.
    """
    primary = next((member for member in members.values() if not member["in_recovery"]), None)
    if primary is None:
        return None
    replicas = {name: member["slots"] for name, member in members.items() if member != primary}
    existing = primary["slots"]
    if not cluster.has_logical_replication:
        return _without_copies(existing)
    if existing and not cluster.has_failover_slots:
        return CheckResult(
            "warning",
            f"{some(existing)} would be lost at a failover or a switchover",
            "Replicas copy slots only with PostgreSQL 17 or newer. See docs/upgrades.md.",
        )
    problems = [f"{name} does not exist" for name in slots.names(cluster) if name not in existing]
    for name, slot in existing.items():
        problems += _problems(cluster, name, slot)
        if slot["survives"]:
            problems += [
                f"{replica} has no complete copy of {name}"
                for replica, copies in replicas.items()
                if name not in copies or copies[name]["is_lost"] or not copies[name]["is_copy"]
            ]
    retained = [f"{name} retains {s['retained_mib']} MiB of WAL" for name, s in existing.items()]
    return result(
        some(retained) or "there is no logical replication slot",
        problems,
        'Start the subscriber. If it is connected, see "Replicate changes to other systems" in'
        ' docs/cdc.md; if a slot is lost, see "A replication slot is lost" in'
        " docs/troubleshooting.md.",
    )


def _without_copies(existing: Mapping[str, LogicalSlot]) -> CheckResult | None:
    """Return a failure for slots that exist although the settings do not provide for any."""
    if not existing:
        return None
    return CheckResult(
        "failed",
        f"{', '.join(existing)} would be lost at a failover, or when Patroni starts while the"
        " subscriber is not connected",
        'Add "wal_level": "logical" to postgresql_parameters, and deploy.',
    )


def _problems(cluster: Cluster, name: str, slot: LogicalSlot) -> Iterator[str]:
    limit = cluster.postgresql.max_slot_wal_keep_mib
    if slot["is_lost"]:
        yield f"{name} is lost: WAL that its subscriber needs was removed"
    elif slot["retained_mib"] > limit // 2:
        yield f"{name} retains {slot['retained_mib']} MiB of WAL, and is lost at {limit} MiB" + (
            ": its subscriber is connected, but confirms nothing" if slot["is_active"] else ""
        )
    if not slot["survives"]:
        yield f"{name} has no copies, and would be lost at a failover"
