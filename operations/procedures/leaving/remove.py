"""Remove hosts from a running cluster. day2/remove.py has the order of the steps."""

from pathlib import Path

from pyinfra import host, inventory, state
from pyinfra.api import FunctionCommand, StringCommand

from pgha.facts.membership import LEAVING
from pgha.model.cluster import Node
from pgha.model.inventory import editing
from pgha.model.secrets import Secrets
from pgha.model.text import listed
from pgha.operations import Commands, operation, own_steps, packages, preflight, run
from pgha.operations.patroni import durability
from pgha.operations.postgresql import unlogged
from pgha.operations.preflight import history, secrets_id
from pgha.operations.procedures import switchover
from pgha.operations.procedures.leaving import connections, members, planning, services, uninstall
from pgha.operations.procedures.leaving.planning import Departure, Plan
from pgha.operations.secrets import require_secrets
from pgha.operations.util import files
from pgha.operations.util.errors import report_errors
from pgha.operations.util.files import File
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import confirm

STOP_FIRST = ("haproxy", "pgbackrest", "postgres")
_data = per_run(dict[str, list[str]])
"""By name, the leaving hosts on which a deploy has left anything, with their data directories."""


@report_errors()
def check() -> tuple[Node, Secrets, Plan]:
    """Return this host, the secrets and the plan, or refuse a removal that could do harm."""
    secrets = require_secrets("the hosts that stay need their passwords")
    node = preflight.enter(leaving=connections.leaving())
    secrets_id.refuse(node)
    plan = planning.make(node)
    departure = plan.departure(node.name)
    if departure and uninstall.is_installed(node):
        _data()[node.name] = services.data_directories(node, departure.parts)
    return node, secrets, plan


def begin(node: Node, plan: Plan) -> None:
    """Ask, and do what can fail without harm."""
    run.barrier("plan")
    if run.first_of(plan.cluster.hosts):
        announce(node, plan)
    run.barrier("prepare")
    if plan.stays(node.name):
        note_hosts(plan)
        packages.deploy(node)  # so a new etcd member joins soon after the old one has left
    elif node.name in _data():
        uninstall.prepare(node)


def move_primary(node: Node, secrets: Secrets, plan: Plan) -> None:
    if plan.primary:
        run.barrier("write a checkpoint")
        switchover.move_primary(plan.for_switchover(node), secrets, None)


def stop(node: Node, plan: Plan) -> None:
    """Stop the leaving hosts one after the other, then take them out of Patroni and etcd."""
    is_left_alone = plan.leaving("postgres") and len(plan.cluster.promotable_members) == 1
    if is_left_alone and node.name == plan.members[0].name:
        durability.suspend(node=node)  # the deploy that follows ends strict durability
    for departure in host.loop(list(plan.departures)):
        run.barrier(f"stop {departure.host.name}")
        if departure.host.name == node.name and node.name in _data():
            if departure.host.is_postgres:
                members.require_replica(plan)
            parts = [part for part in departure.parts if part in STOP_FIRST]
            services.stop(node, parts, "HAProxy and PostgreSQL")
    if plan.leaving("postgres"):
        run.barrier("drop the slots")
        if node.name == plan.members[0].name:
            members.drop_slots(node, plan)
    if plan.leaving("etcd"):
        _leave_etcd(node, plan)


def _leave_etcd(node: Node, plan: Plan) -> None:
    run.barrier("leave etcd")
    if node.name == plan.etcd_host:
        members.leave_etcd(node)
    run.barrier("stop etcd")
    if node.name in _data() and node.name in [each.name for each in plan.leaving("etcd")]:
        # etcd never accepts this data again. Without it, a deploy can add the host as a new member.
        services.stop(node, ["etcd"], "etcd")
        services.delete_data(node, ["etcd"])


def finish(node: Node, plan: Plan) -> None:
    """Clear the leaving hosts, now that the cluster is healthy without them."""
    run.barrier("clear the hosts")
    departure = plan.departure(node.name)
    if departure and node.name in _data():
        uninstall.remove(node, departure.parts)
    run.barrier("edit the inventory")
    if run.first_of(plan.cluster.hosts):
        edit_inventory(plan)
    run.barrier("finish")
    if plan.stays(node.name):
        forget_hosts()


def end_abandoned(node: Node) -> None:
    """Forget an interrupted removal, if this deploy has added all its hosts again."""
    work = preflight.survey().work.get(node.name)
    is_whole = run.task().name == "deploy" and run.options().phases is None
    if work and work.leaving and is_whole and {*work.leaving} <= {*run.active_hosts()}:
        forget_hosts()


@operation("Print the plan")
def announce(node: Node, plan: Plan) -> None:
    """Print what this removal does, and let the user of `pgha` confirm it."""
    lines = ["", f"This removal from cluster {plan.cluster.general.name}", *_steps(plan)]
    lines += [*unlogged.warnings(node, plan.primary), ""]
    if state.is_executing:
        run.echo("\n".join(lines))
        confirm("This deletes data on the hosts that leave")
        history.begin()
    elif run.is_preview():
        run.report("\n".join(lines))
    host.noop("this only prints the plan")


def _steps(plan: Plan) -> list[str]:
    lines = []
    if plan.primary:
        lines.append(f"switches over from {plan.primary}: sessions on the port for writes end")
    for departure in plan.departures:
        lines += _describe(departure)
    for group in ("postgres", "etcd", "haproxy"):
        if plan.leaving(group):
            names = [each.name for each in plan.cluster.group(group)]
            alone = ", with no other host to take over" if len(names) == 1 else ""
            lines.append(f"leaves {listed(names)} in the group {group}{alone}")
    if plan.leaving("postgres") and not plan.cluster.is_strict:
        lines.append("lets the primary commit alone while no replica is streaming")
    return [f"  {line}" for line in lines]


def _describe(departure: Departure) -> list[str]:
    name, groups = departure.host.name, sorted(departure.host.groups)
    lines = [f"takes {name} ({departure.host.address}) out of {listed(groups or ['the cluster'])}"]
    if not departure.is_reachable:
        return [*lines, "  does not change that host, which is unreachable"]
    if {"haproxy", "postgres"}.intersection(groups):
        lines.append("  ends the sessions there")
    lines += [f"  deletes {path}" for path in _data().get(name, ())]
    if departure.is_whole:
        lines.append("  removes the cluster's files, packages and users")
    return lines


@operation("Record the hosts that leave")
def note_hosts(plan: Plan) -> Commands:
    """Keep the addresses of the leaving hosts for the next run, in case this one is interrupted."""
    hosts = [each.host for each in plan.departures]
    content = "".join(f"leaving {each.name} {each.address}\n" for each in hosts)
    yield from files.update([File(LEAVING, content)], "already recorded")


@operation("Forget the hosts that have left")
def forget_hosts() -> Commands:
    yield StringCommand(f"rm -f {LEAVING}")


@operation("Delete the hosts from the inventory")
def edit_inventory(plan: Plan) -> Commands:
    """Delete the lines of the hosts that have left if that is enough, and print the result."""
    path = Path(run.command_line["inventory"])
    deleted = [each.host.name for each in plan.departures if each.is_whole and _is_listed(each)]
    if text := deleted and editing.without_hosts(path, deleted):
        yield FunctionCommand(editing.write, (path, text), {})
    else:
        host.noop("the inventory is not changed")
    lines = [line for each in plan.departures for line in _result(each, path.name, bool(text))]
    if state.is_executing:
        run.report("\n".join(["", *lines]))
        own_steps.remind(plan.cluster, has_lost_proxy=bool(plan.leaving("haproxy")))


def _result(departure: Departure, file: str, is_edited: bool) -> list[str]:
    name, groups = departure.host.name, sorted(departure.host.groups)
    lines = [f"Removed {name} from {'the cluster' if departure.is_whole else listed(groups)}."]
    if _is_listed(departure) and departure.is_whole and is_edited:
        lines.append(f"  Its line in {file} is deleted.")
    elif _is_listed(departure):
        where = file if departure.is_whole else f"that group in {file}"
        lines.append(f"  Now delete it from {where}. Otherwise, the next deploy adds it again.")
    if not departure.is_reachable:
        lines.append(
            "  It was unreachable, and still has its data and the passwords."
            ' See "Remove a lost host" in docs/hosts.md.'
        )
    return lines


def _is_listed(departure: Departure) -> bool:
    """Return whether the inventory still has a host in a group that it has left."""
    entry = inventory.get_host(departure.host.name, None)
    return entry is not None and not departure.host.groups.isdisjoint(entry.groups)
