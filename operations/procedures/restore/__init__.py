"""Point-in-time recovery of the whole cluster, in place, and its undo.

No data can be lost: a restore renames old data directories and never deletes one. `tables` restores
single tables instead, and does not change the cluster.
"""

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import checks, patroni, pgbouncer, postgresql, run
from pgha.operations.monitoring import exporters
from pgha.operations.patroni import durability, dynamic_config
from pgha.operations.pgbackrest import claim, missed, place
from pgha.operations.postgresql import databases, deleted_roles
from pgha.operations.procedures.restore import finish, members, recover, review, roles, stanza, undo
from pgha.operations.procedures.restore.plan import RestorePlan


def follow_plan(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    """Restore the cluster as planned, or put its old data back if the plan is an undo.

    The run can be interrupted at any point. The next run follows the same plan, and each step skips
    what is already done.
    """
    _recover(node, plan)
    _prepare_repository(node, secrets, plan)
    _replace_database(node, secrets, plan)
    _recreate_replicas(node, secrets, plan)
    _finish(node, secrets, plan)


def cancel(node: Node, secrets: Secrets) -> None:
    """Cancel a restore that has not stopped the primary yet."""
    if run.is_member(node):
        undo.cancel(node=node)
        patroni.members.wait_healthy(node=node)
    checks.check_changed_cluster(node, secrets)


def _recover(node: Node, plan: RestorePlan) -> None:
    """Restore a backup beside the data and recover it to the target, while the cluster runs.

    If the target cannot be reached, the run ends here, and no member was stopped. An undo has its
    data already, and needs nothing from the archive.
    """
    run.barrier("restore, while the cluster runs")
    if run.is_member(node):
        recover.write_plan(node=node, plan=plan)
    if place.is_here(node, plan.host) and not plan.is_undo:
        recover.flush_wal(
            node=node, repository=plan.repository, is_same_database=not plan.replaces_database
        )
    run.barrier("recover to the target")
    if run.is_member(node) and not plan.is_undo:
        recover.recover_to_target(node=node, plan=plan)


def _prepare_repository(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    """Make sure that the restored database can archive, before any member stops."""
    if plan.origin or not place.is_here(node, plan.host):
        return
    if plan.as_of:
        stanza.repair(node, secrets, plan)
    if claim.script(node.cluster):
        claim.take_over(node=node, data=plan.source)


def _replace_database(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    """Stop every member, then start the restored database as the primary."""
    run.barrier("stop the cluster")
    if run.is_member(node):
        roles.save(node=node, secrets=secrets, plan=plan)
        members.stop(node=node, plan=plan, role="replicas")
        members.stop(node=node, plan=plan, role="primary")
    run.barrier("every member is stopped")
    if node.is_etcd:
        members.clear_dcs(node=node, plan=plan)
    run.barrier("start the restored database")
    if run.is_member(node):
        recover.promote(node=node, plan=plan)
        if plan.is_suspect and node.name == plan.host:
            review.require(node=node, plan=plan)
        roles.carry_over(node=node, secrets=secrets, plan=plan)
        if node.name == plan.host and node.cluster.is_strict_by_default:
            durability.suspend(node=node)
        members.swap_data(node=node, plan=plan)
        finish.wait_for_primary(node=node, plan=plan)
    if node.name == plan.host:
        # A restored database may lack a system role, and have the memberships of deleted roles.
        postgresql.set_system_passwords(node=node, secrets=secrets)
        deleted_roles.revoke(node=node, is_restore=True)
        dynamic_config.reconcile(node=node)
        dynamic_config.wait_applied(node=node)


def _recreate_replicas(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    """Back up the restored database, and re-create the replicas from that backup."""
    run.barrier("back it up")
    if place.is_here(node, plan.host):
        finish.upgrade_stanza(node=node, plan=plan)
        finish.take_full_backup(node=node, plan=plan)
    run.barrier("re-create the replicas")
    if run.is_member(node):
        members.rebuild_replicas(node=node, secrets=secrets, plan=plan)
        patroni.members.wait_healthy(node=node)
        databases.apply(node=node, secrets=secrets, drop=False, sets_logins=False)
        pgbouncer.grant_auth_query(node=node)
        if node.cluster.monitors:
            exporters.create_role(node=node)
    if node.name == plan.host:
        dynamic_config.restart_pending(node=node)
        durability.enforce(node=node)


def _finish(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    """Remove the plan from every host, then check the cluster.

    The restored host is last. If an undo moves no data, only that host's files show that it is
    done. Without them, a run that continues the undo would stop the cluster again.
    """
    run.barrier("finish")
    if node.takes_backups:
        missed.start(node=node)
    if run.is_member(node) and node.name != plan.host:
        finish.finish(node=node, plan=plan)
    run.barrier("print the result")
    if node.name == plan.host:
        finish.finish(node=node, plan=plan)
    checks.check_changed_cluster(node, secrets)
