"""Move pooled reads away from a replica before it stops, so that their clients see no error."""

from pyinfra import host, state

from pgha.model.cluster import Node
from pgha.operations import operation, pools, run
from pgha.operations.procedures.upgrade.readiness import read_members


@operation("Move pooled reads to other members")
def drain(node: Node) -> None:
    if state.is_executing:
        seconds = run.options().max_transaction_seconds or pools.TRANSACTION_SECONDS
        pools.drain(node, node.name, read_members(node.cluster), seconds)
    host.noop("this member has no pooled transaction")


@operation("Route reads to all replicas again")
def undrain(node: Node) -> None:
    if state.is_executing:
        pools.undrain(node, node.name)
    host.noop("this member gets new sessions")
