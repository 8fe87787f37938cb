"""Take hosts out of Patroni and etcd, while the other members keep running."""

import json

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.membership import PhysicalSlots
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.inventory import removal, slot_name
from pgha.model.postgres.patroni_config import dynamic_configuration
from pgha.operations import Commands, operation
from pgha.operations.etcd.auth import etcdctl
from pgha.operations.patroni.dynamic_config import patronictl
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.procedures.leaving import planning
from pgha.operations.procedures.leaving.planning import Plan
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say
from pgha.operations.util.wait import retry, wait_until

SLOTS_TTL = "member_slots_ttl"
# etcd refuses a change until its members have been connected for five seconds.
TRIES = 30


@operation("Require a primary on another host")
def require_replica(plan: Plan) -> None:
    """Refuse to stop this member unless the hosts that stay are healthy, and one is the primary."""
    staying = [member.name for member in plan.members]
    if state.is_executing and (
        primary := removal.primary_to_move(planning.read_members(plan), staying)
    ):
        raise ClusterError(
            f"{primary} has become the primary during this run", "Run the same command again."
        )
    host.noop("a host that stays is the primary")


@operation("Drop the replication slots")
def drop_slots(node: Node, plan: Plan) -> Commands:
    """Drop the slots of the leaving members on all members, which would retain WAL for them.

    Patroni creates such a slot again until `member_slots_ttl` has passed. So this lowers that time
    until Patroni itself has dropped them. If the run is interrupted, the next deploy resets it.
    """
    slots = {slot_name(member.name) for member in plan.leaving("postgres")}

    def are_dropped() -> bool:
        found = (read(PhysicalSlots, member.name, **node.server) for member in plan.members)
        return all(names is not None and not slots.intersection(names) for names in found)

    def set_ttl(value: object) -> StringCommand:
        edit = "edit-config --quiet --force --apply -"
        return patronictl(node.platform, edit, _stdin=json.dumps({SLOTS_TTL: value}))

    if are_dropped():
        host.noop("there are none")
        return
    yield set_ttl("1s")
    # Patroni lists a stopped member until the leader lock TTL has passed.
    seconds = 3 * node.cluster.patroni.ttl + 60
    wait_until(f"Patroni to drop {', '.join(sorted(slots))}", are_dropped, seconds, LOOK_HINT)
    yield set_ttl(dynamic_configuration(node.cluster)[SLOTS_TTL])


@operation("Remove etcd members, one at a time")
def leave_etcd(node: Node) -> Commands:
    """Remove the members that the inventory lacks, while they still run.

    Stopped first, one of two members would take the quorum with it. Call this on one host only:
    the removal of the leader causes an election, during which another host finds etcd unhealthy.
    """
    _, members = planning.etcd_to_remove(node.cluster)
    if not members:
        host.noop("there are none")
        return
    while members:
        if state.is_executing:
            say(f"removing {members[0].name or members[0].address} from etcd")
        ctl, identifier = etcdctl(node.cluster), QuoteString(members[0].id)
        # The answer can get lost if the leader leaves. So the member list decides.
        remove = StringCommand(
            ctl, "member remove", identifier, "; list=$(", ctl, "member list )",
            '&& ! echo "$list" | grep -qw', identifier,
        )  # fmt: skip
        yield retry(remove, TRIES)
        _, members = planning.etcd_to_remove(node.cluster)
