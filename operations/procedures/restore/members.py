"""Members during a restore: stop them, and start them again on the restored database.

Old data directories are renamed and kept. Only an undo overwrites any: those of the replicas. Each
step skips what an interrupted run has done.
"""

from io import StringIO
from shlex import quote
from typing import Literal

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.model.cluster import CREATE_REPLICA, WAL_DIRECTORY, Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.operations import Commands, operation, run
from pgha.operations.etcd import auth
from pgha.operations.patroni.members import stop_command
from pgha.operations.procedures.restore.plan import (
    REPLACED,
    RestorePlan,
    is_restored_host,
    progress_of,
    runs_restored,
    work_dir,
)
from pgha.operations.util.screen import say
from pgha.operations.util.wait import retry

START = "systemctl enable --now patroni.service"
# Patroni's keys that describe the old members and their timeline. Its dynamic configuration stays.
# So does `initialize`, the system identifier: without it, a member without data would create a new,
# empty cluster.
KEYS = ("leader", "status", "optime/leader", "sync", "failover", "failsafe", "history")


@operation("Stop the {role}")
def stop(node: Node, plan: RestorePlan, role: Literal["replicas", "primary"]) -> Commands:
    """Stop Patroni and PostgreSQL, and disable Patroni, so that a reboot does not start them.

    + role: the primary is stopped last, so that no replica takes over
    """
    if runs_restored(node, plan, host.name):
        host.noop("this member already has the restored database")
        return
    if role == "replicas" and state.is_executing and _is_primary(node):
        host.noop("the primary is stopped last")
        return
    yield stop_command(node)


@operation("Remove the old cluster state from etcd")
def clear_dcs(node: Node, plan: RestorePlan) -> Commands:
    """Remove Patroni's keys about the old members from etcd. One etcd member does this.

    With them, Patroni would not promote the restored host: its WAL ends before the old primary's,
    and it is not one of the old synchronous standbys.
    """
    cluster = node.cluster
    if not run.first_of(cluster.etcd_members):
        host.noop("another etcd member does this")
        return
    if runs_restored(node, plan, plan.host):
        host.noop("etcd already describes the restored database")
        return
    if state.is_executing:
        for member in cluster.postgres_members:
            if progress_of(member.name, node)["patroni"] in ("active", "activating"):
                raise ClusterError(
                    f"Patroni on {member.name} was started during the restore",
                    "Run this again to continue. Do not start Patroni before it is done.",
                )
    # A database with another system identifier can only start without the old one. No other member
    # can create a new cluster meanwhile, since Patroni is stopped on all of them.
    keys = [*KEYS, "initialize"] if plan.is_other_database else KEYS
    scope = cluster.key_prefix
    delete = StringCommand(auth.etcdctl(cluster), 'del "$@"')
    yield StringCommand(
        # An etcd member may answer without being connected to the others.
        "delete() {", retry(delete, tries=10), "; };"
        f" for key in {' '.join(keys)}; do delete", f'{scope}"$key" || exit 1; done &&',
        "delete --prefix", QuoteString(f"{scope}members/"),
    )  # fmt: skip


@operation("Move the old data aside and start the restored database")
def swap_data(node: Node, plan: RestorePlan) -> Commands:
    """Replace the old data directory with the restored one, and start Patroni."""
    if not is_restored_host(plan):
        host.noop(f"runs only on {plan.host}")
        return
    progress = progress_of(host.name, node)
    if progress["patroni"] == "active" and runs_restored(node, plan, host.name):
        host.noop("the restored database is already running")
        return
    if state.is_executing and not progress["mark"].startswith("promoted"):
        raise ClusterError(
            f"the restored database on {host.name} is not promoted yet",
            "Run this again to continue.",
            hosts=[host.name],
        )
    yield StringCommand(_swap_command(node.cluster, plan), "&&", START)


@operation("Re-create the replicas")
def rebuild_replicas(node: Node, secrets: Secrets, plan: RestorePlan) -> Commands:
    """Move the replicas' old data aside, and start Patroni, which re-creates them.

    In an undo, a replica gets back the data that it had before the restore.
    """
    is_active = progress_of(host.name, node)["patroni"] == "active"
    if is_restored_host(plan) or (is_active and runs_restored(node, plan, host.name)):
        host.noop("this member is already running")
        return
    swap = _swap_command(node.cluster, plan)
    if not plan.is_undo or plan.source == node.cluster.postgresql.data_dir:
        yield StringCommand(swap, "&&", START)
        return
    if state.is_executing:
        say("updating the old data from the new backup")
    yield StringCommand(stop_command(node), "&&", swap)
    yield _update_command(node, secrets, plan)
    yield StringCommand(START)


def _update_command(node: Node, secrets: Secrets, plan: RestorePlan) -> StringCommand:
    """Return a command that restores the files in which a stopped replica and the backup differ.

    Otherwise, the replica would accept its old passwords until it has replayed their change. If the
    backup cannot be read but the primary answers, it empties the directory, and Patroni copies the
    primary.
    """
    cluster, data = node.cluster, quote(node.cluster.postgresql.data_dir)
    primary = (
        f"host={cluster.host(plan.host).address} port={cluster.postgresql.port} user=replicator"
        f" {cluster.server_verification}"
    )
    remove_wal = f"{WAL_DIRECTORY} remove {data} && " if cluster.postgresql.wal_dir else ""
    reach = f"{node.platform.postgresql_bin}/pg_isready -qd {quote(primary)}"
    script = (
        f"rm -f {data}/postmaster.pid;"  # left by a crash
        f" {CREATE_REPLICA} --datadir={data} --connstring={quote(primary)}"
        f" || {{ {reach} && {remove_wal}find {data} -mindepth 1 -delete; }}"
    )
    # The lock lets a repeated run wait for the command of a killed one.
    return StringCommand(
        "cd / && IFS= read -r PGPASSWORD && export PGPASSWORD && runuser -u postgres -- flock",
        QuoteString(work_dir(cluster)), "sh -c", QuoteString(script),
        _stdin=StringIO(f"{secrets.replication}\n"),
    )  # fmt: skip


def _swap_command(cluster: Cluster, plan: RestorePlan) -> StringCommand:
    """Return a command that moves the data directory aside and the plan's source into its place.

    A replica without a source gets an empty directory. The command can be interrupted between any
    two of its steps: if it runs again, it continues there.
    """
    if plan.source == cluster.postgresql.data_dir:  # an undo that moves no data
        return StringCommand("true")
    mark = QuoteString(f"{work_dir(cluster)}/mark")
    create = "as_owner install -d -o postgres -g postgres -m 700"
    data, old, source = (
        QuoteString(path)
        for path in (cluster.postgresql.data_dir, plan.old_data(cluster), plan.source)
    )
    return StringCommand(
        f"{AS_OWNER}{{ as_owner test -e", old, "|| { { as_owner test -e", data, "||", create, data,
        "; } && as_owner mv -T", data, old, "; }; }",
        "&& { ! as_owner test -e", source, "|| as_owner mv -T", source, data, "; }",
        "&& { as_owner test -e", data, "||", create, data, "; }",
        "&& { as_owner test -s", mark, f"|| echo {REPLACED} | as_owner tee", mark, ">/dev/null; }",
    )  # fmt: skip


def _is_primary(node: Node) -> bool:
    """Return whether this member's data may be that of the primary, also if Patroni is down."""
    data = progress_of(node.name, node)["directories"].get(node.cluster.postgresql.data_dir)
    return data is not None and data["state"] in ("in production", "in crash recovery")
