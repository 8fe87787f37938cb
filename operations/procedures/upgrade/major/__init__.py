"""A major upgrade of PostgreSQL in place, with a test before it and a way back after it.

A run can be interrupted at any point. Each step skips what is done, so the next run continues.
"""

from dataclasses import replace

from pgha.model.cluster import Node
from pgha.model.deploy.record import settings
from pgha.model.procedures.upgrade.major import MajorPlan, at_version
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.operations import (
    checks,
    haproxy,
    packages,
    patroni,
    pgbackrest,
    pgbouncer,
    postgresql,
    record,
    run,
    status,
    unfreeze,
)
from pgha.operations.patroni import durability, dynamic_config, early_failover, failover_slots
from pgha.operations.pgbackrest import missed, place
from pgha.operations.postgresql import databases
from pgha.operations.procedures.restore import recover
from pgha.operations.procedures.upgrade.major import members, trial, way_back
from pgha.operations.util import selinux
from pgha.operations.util.wait import wait_for_all

VERSIONED = ("postgresql_version", "postgresql_packages")


def try_on_copy(node: Node, version: int) -> None:
    """Test the upgrade on one host. No other host changes."""
    run.barrier("packages")
    if place.is_here(node):
        packages.deploy(at_version(node, version))
    run.barrier("test the upgrade")
    if place.is_here(node):
        recover.flush_wal(node=node)  # the copy gets what the user has just corrected
        trial.upgrade_copy(node=node, version=version)


def upgrade(node: Node, secrets: Secrets, plan: MajorPlan) -> None:
    """Upgrade all members except for the one that keeps the way back."""
    old, new = at_version(node, plan.old), at_version(node, plan.new)
    is_upgraded = node.is_postgres and node.name != plan.keeper
    run.barrier("packages")
    packages.deploy(new)
    _upgrade_members(old, secrets, plan)
    if is_upgraded:
        _configure_member(new, secrets)
        patroni.members.wait_healthy(node=new)
    if node.name == plan.primary:
        durability.enforce(node=new)  # the backup may take hours, or fail
    _back_up(new, secrets, plan.primary)
    _apply_settings(new, secrets, plan.primary, is_upgraded)
    if node.name == plan.primary:
        members.update_statements(node=new)
    if is_upgraded:
        members.remove_files(node=new)
    wait_for_all()
    if node.name == plan.keeper:
        members.note_finished(node=new)
    if is_upgraded:
        failover_slots.wait_for_copies(node=new)
    until = f" {plan.keeper} keeps PostgreSQL {plan.old} until {command('upgrade --keep')} runs."
    _finish(new, secrets, until if plan.keeper else "")


def _upgrade_members(node: Node, secrets: Secrets, plan: MajorPlan) -> None:
    is_primary = node.name == plan.primary
    is_replica = node.is_postgres and not is_primary
    run.barrier("prepare")
    if is_primary and node.cluster.is_strict_by_default:
        durability.suspend(node=node)  # an upgraded replica may start later than the primary
    if is_replica:
        members.start(node=node, secrets=secrets, plan=plan, role="replicas")
    wait_for_all()
    if is_primary:
        members.start(node=node, secrets=secrets, plan=plan, role="primary")
    run.barrier("pg_upgrade")
    if is_primary:
        members.upgrade_primary(node=node)
    run.barrier("replicas")
    if is_replica:
        members.require_started(node=node, plan=plan, role="replicas")
    wait_for_all()
    if is_primary:
        members.require_started(node=node, plan=plan, role="primary")
    wait_for_all()


def keep(node: Node, secrets: Secrets, plan: MajorPlan) -> None:
    """Give up the way back: re-create its member as a replica of the new version."""
    new = at_version(node, plan.new)
    run.barrier(f"re-create {plan.keeper}")
    if node.name == plan.keeper:
        way_back.delete_old_data(node=new, plan=plan)
        _configure_member(new, secrets)
        patroni.members.wait_healthy(node=new)
        members.remove_files(node=new)
        failover_slots.wait_for_copies(node=new)
    checks.check_changed_cluster(new, secrets)


def undo(node: Node, secrets: Secrets, plan: MajorPlan) -> None:
    """Return to the old version: its member becomes the primary, and the others are re-created."""
    old, first = at_version(node, plan.old), plan.keeper or plan.primary
    run.barrier(f"stop PostgreSQL {plan.new}")
    if node.name == first:
        way_back.note_undo()
    wait_for_all()
    if node.is_postgres:
        way_back.discard(node=old, plan=plan)
    wait_for_all()
    if run.first_of(node.cluster.etcd_members):
        way_back.reset_dcs(node=old, plan=plan)
    if node.name == first and node.cluster.is_strict_by_default:
        durability.suspend(node=old)
    run.barrier(f"start PostgreSQL {plan.old}")
    if node.name == plan.primary:
        way_back.cancel(node=old, plan=plan)
    wait_for_all()
    if node.name == first:
        way_back.resume(node=old)
        _configure_member(old, secrets)
        patroni.members.wait_healthy(node=old)
        # They may have been rotated since the upgrade.
        postgresql.set_system_passwords(node=old, secrets=secrets)
    _back_up(old, secrets, first)
    run.barrier("replicas")
    if node.is_postgres and node.name != first:
        _configure_member(old, secrets)
        patroni.members.wait_healthy(node=old)
    _apply_settings(old, secrets, first, node.is_postgres)
    if node.is_postgres and node.name != first:
        members.remove_files(node=old)
    wait_for_all()
    if node.name == first and way_back.absent(node):
        way_back.keep_plan()
    elif node.name == first:
        # This member's plan is removed last, since an interrupted run continues from it.
        members.remove_files(node=old)
    _finish(old, secrets)


def _configure_member(node: Node, secrets: Secrets) -> None:
    """Write the files that depend on the version, and start Patroni."""
    pgbackrest.hosts.configure_database_host(node=node, secrets=secrets)
    early_failover.install(node=node, secrets=secrets)
    patroni.members.configure(node=node, secrets=secrets)
    selinux.label(node.platform, {node.cluster.postgresql.data_dir: selinux.DATABASE})
    failover_slots.configure(node=node)


def _back_up(node: Node, secrets: Secrets, primary: str) -> None:
    """Let the archive accept this version, and take its first full backup."""
    run.barrier("back up")
    if node.takes_backups:
        pgbackrest.start_backups(node, secrets, primary)


def _apply_settings(node: Node, secrets: Secrets, first: str, is_running: bool) -> None:
    """Apply what depends on the version, such as parameters and the versions of extensions."""
    run.barrier("configure")
    if node.name == first:
        dynamic_config.reconcile(node=node)
        durability.enforce(node=node)
    if is_running:
        dynamic_config.wait_applied(node=node)
        databases.apply(node=node, secrets=secrets, drop=False)
    wait_for_all()
    if node.is_haproxy:
        pgbouncer.deploy(node)
        unfreeze.configure(node=node)
        haproxy.check_writes(node=node, secrets=secrets)
    wait_for_all()
    applied, wanted = record.applied[node.name], settings(node.cluster)
    versioned = {name: wanted[name] for name in VERSIONED}
    record.save(new=replace(applied, settings={**applied.settings, **versioned}))
    wait_for_all()


def _finish(node: Node, secrets: Secrets, note: str = "") -> None:
    if node.takes_backups:
        missed.start(node=node)
    checks.check_changed_cluster(node, secrets)
    wanted = node.cluster.postgresql
    text = f"The cluster runs PostgreSQL {wanted.version}.{note}"
    if run.cluster().postgresql.version != wanted.version:
        text += f"\nChange your settings now:\n    postgresql_version = {wanted.version}"
        text += f"\n    postgresql_packages = {[*wanted.packages]}" if wanted.packages else ""
    status.print_note(text=text)
