"""Upgrades of packages and reboots, one host at a time. `major` upgrades PostgreSQL's data.

Nothing records how far an upgrade is: what is left follows from the packages that the hosts have
installed, and from the files that their services run. So the same command continues it.
"""

from collections.abc import Sequence

from pyinfra import host

from pgha.model.cluster import Node
from pgha.model.procedures.upgrade.minor import HostStep, Part
from pgha.model.secrets import Secrets
from pgha.operations import haproxy, preflight, run
from pgha.operations.packages import updates
from pgha.operations.patroni import durability
from pgha.operations.procedures import switchover
from pgha.operations.procedures.upgrade import draining, readiness, restarts
from pgha.operations.util.wait import wait_for_all


def take_steps(node: Node, secrets: Secrets, steps: Sequence[HostStep]) -> None:
    """Take the steps in their order. Each one ends when the whole cluster is healthy again."""
    own = [step for step in steps if step.host == node.name]
    if any(step.packages for step in steps):
        run.barrier("download")
        updates.download(node=node, names=[name for step in own for name in step.packages])
    if any(step.part is Part.PGBACKREST for step in steps):
        # Upgrade pgBackRest on all hosts at once: it only works with its own version.
        run.barrier(Part.PGBACKREST)
        if own and own[0].part is Part.PGBACKREST:
            updates.install(node=node, names=own[0].packages)
            restarts.restart(node=node, step=own[0])
    for step in host.loop([step for step in steps if step.part is not Part.PGBACKREST]):
        if step.switches_over:
            switchover.move_primary(node, secrets, candidate=None)
        _take(node, secrets, step)


def _take(node: Node, secrets: Secrets, step: HostStep) -> None:
    is_here = step.host == node.name
    stops_member = node.cluster.host(step.host).is_postgres and step.stops("patroni")
    is_last = durability.is_last_replica(node.cluster, preflight.survey().members, step.host)
    suspends = is_here and stops_member and is_last
    run.barrier(f"{step.host}: {step.part or 'reboot'}")
    if is_here:
        updates.install(node=node, names=step.packages, needs_reboot=step.reboots)
        readiness.wait_ready(node=node)
    if is_here and stops_member:
        draining.drain(node=node)
    if suspends:
        durability.suspend(node=node)
    if is_here and step.reboots:
        restarts.reboot(node=node)
    if is_here and not step.reboots:
        restarts.restart(node=node, step=step)
    if is_here:
        readiness.wait_ready(node=node)
    if suspends:
        durability.enforce(node=node)
    if is_here and node.is_haproxy:
        haproxy.check_writes(node=node, secrets=secrets)
    if is_here and stops_member:
        draining.undrain(node=node)
    wait_for_all()
