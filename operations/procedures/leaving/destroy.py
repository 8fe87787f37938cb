"""Remove a cluster from all its hosts. day2/destroy.py has the order of the steps."""

from pyinfra import host, inventory, state
from pyinfra.api import StringCommand

from pgha.facts.lock import FILE as LOCK
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.tasks import command, option
from pgha.model.text import listed
from pgha.operations import Commands, operation, preflight, run
from pgha.operations.pgbackrest import claim, last_backup, place, repositories
from pgha.operations.preflight import history, secrets_id
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures.leaving import backups, services, software, traces, uninstall
from pgha.operations.procedures.leaving.traces import PARTS
from pgha.operations.secrets import secrets_source
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import once, per_run

_data = per_run(dict[str, list[str]])
"""By name, the hosts on which a deploy has left anything, with their data directories."""


@report_errors()
def check() -> Node:
    """Return this host, or refuse to touch one that does not belong to this cluster."""
    node = preflight.enter()
    _refuse_excluded(node.cluster)
    if run.options().delete_backups and place.name(node.cluster) in _excluded(node.cluster):
        raise ClusterError(
            f"cannot delete the backups without {place.name(node.cluster)}",
            f"Start that host. If it is lost, leave {option('delete_backups')} out, and delete the"
            " backups in other repositories yourself.",
        )
    if run.options().delete_backups and place.is_here(node):
        claim.refuse_other(node.cluster)
    if uninstall.is_installed(node):
        _data()[node.name] = services.data_directories(node, PARTS)
    return node


@once
def _refuse_excluded(cluster: Cluster) -> None:
    """Refuse to leave out a host that answers: its part of the cluster would keep running."""
    for name in _excluded(cluster):
        excluded = inventory.get_host(name)
        excluded.connect(show_errors=False)
        if excluded.connected:
            raise ClusterError(
                f"cannot destroy the cluster without {name}, which is reachable",
                f"Exclude only lost hosts. To remove single hosts, run {command('remove')}.",
            )


def _excluded(cluster: Cluster) -> list[str]:
    return [member.name for member in cluster.hosts if member.name not in run.active_hosts()]


def stop(node: Node) -> None:
    """Ask, then stop the cluster. The primary is last, and archives all its WAL."""
    run.barrier("confirm")
    if run.first_of(node.cluster.hosts):
        confirm(node.cluster)
    is_installed = node.name in _data()
    run.barrier("stop the clients")
    if is_installed:
        uninstall.prepare(node)
        services.stop(node, ["monitoring", "haproxy", "pgbackrest"], "HAProxy, monitoring, backups")
    run.barrier("stop the replicas")
    if is_installed and node.is_postgres:
        stop_replica(node)
    run.barrier("stop the primary")
    if is_installed and node.is_postgres:
        services.stop(node, ["postgres"], "PostgreSQL")


def clear(node: Node) -> None:
    """Set the backups aside or delete them, then remove everything else."""
    run.barrier("backups")
    # A database host has backups from when it was the only one.
    if node.uses_pgbackrest and run.options().delete_backups:
        backups.delete(node)
    elif node.uses_pgbackrest:
        backups.set_aside(node)
    if run.first_of(node.cluster.hosts):
        secrets_id.release()
    run.barrier("clear the hosts")
    if node.name in _data():
        uninstall.remove(node)
    elif node.uses_pgbackrest:
        software.remove_accounts(node)  # an earlier run may have kept postgres for the backups
    run.barrier("finish")
    finish(node)


@operation("Confirm")
def confirm(cluster: Cluster) -> None:
    """Print what will be deleted, and require the cluster's name."""
    deletes_backups = run.options().delete_backups is not None
    lines = ["", f"This destroys cluster {cluster.general.name}"]
    for member in cluster.hosts:
        if member.name in _excluded(cluster):
            fate = "is not part of this run, and stays as it is"
        elif member.name in _data():
            fate = "loses " + listed([*_data()[member.name], "the cluster's software"])
        else:
            fate = "has nothing of it"
        lines.append(f"  {member.name} {fate}")
    places = [
        *(f"{path} on {place.name(cluster)}" for path in repositories.local_directories(cluster)),
        *(f"the repository {name}" for name in backups.elsewhere(cluster).values()),
    ]
    if deletes_backups:
        lines.append(f"  ALL BACKUPS ARE DELETED in {listed(places)}")
    else:
        lines += [f"  the backups stay in {listed(places)}"]
        lines += [f"  last backup: {last_backup.find(cluster)[0]}"] if _data() else []
    if state.is_executing or run.is_preview():
        more = " and its backups" if deletes_backups else ""
        require_confirmation(cluster.general.name, [*lines, ""], more)
    if state.is_executing:
        history.begin()
    host.noop("confirmed")


@operation("Stop the replicas")
def stop_replica(node: Node) -> Commands:
    """Stop this member if it is a replica, so that none takes over from the primary."""
    if traces.matching([f"{node.cluster.postgresql.data_dir}/standby.signal"]):
        yield from services.stop_part(node, "postgres")
    else:
        host.noop("this is no replica")


@operation("Print the result")
def finish(node: Node) -> Commands:
    """Remove the lock of this run, which is the last file."""
    yield StringCommand(f"rm -f {LOCK}")
    cluster = node.cluster
    if not (state.is_executing and run.first_of(cluster.hosts)):
        return
    if not run.options().delete_backups:
        if names := [*backups.elsewhere(cluster).values()]:
            run.report(
                f"The backups in {listed(names)} stay where they are. A new cluster needs another"
                " path there, or another name."
            )
        run.report(f"Keep {secrets_source().name}: the backups cannot be read without it.")
    if excluded := _excluded(cluster):
        run.report(f"Not changed: {listed(excluded)}. Run this again if they return.")
    if any(name not in run.command_line["exclude"] for name in excluded):
        run.exit_with(1)
    run.report(f"Cluster {cluster.general.name} is destroyed.")
