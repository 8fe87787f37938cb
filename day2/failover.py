"""Promote a member although commits may be lost: their member is permanently lost.

    pyinfra inventory.py day2/failover.py --dry
    pyinfra inventory.py day2/failover.py -y --data candidate=node2 --data confirm=shop

Without a candidate, the replica with the most WAL becomes the primary. Name one if the replicas are
on different timelines. This refuses to run while there is a primary. It says what can be lost, and
asks for the cluster's name.
"""

from pgha.operations import preflight, run, status
from pgha.operations.patroni import durability
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures import failover

node, _ = preflight.check_running("a failover changes the cluster")
candidate = run.options().candidate

if run.first_of(node.cluster.hosts):
    require_confirmation(node.cluster.general.name, failover.consequences(node, candidate))
suspends = node.cluster.is_strict_by_default and failover.is_candidate(node, candidate)
if suspends:
    durability.suspend(node=node)
failover.promote(node=node, candidate=candidate)
if suspends:
    durability.enforce(node=node)
run.barrier("check the cluster")
status.show(node)
