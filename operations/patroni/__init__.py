"""Patroni: its members and the dynamic configuration that they share.

Nothing here restarts a running member with systemctl: that could cause a failover.
"""

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import findings, pgbouncer, pools, postgresql, record, run
from pgha.operations.patroni import (
    durability,
    dynamic_config,
    early_failover,
    failover_slots,
    limits,
    members,
    parameters,
    site,
    zone,
)
from pgha.operations.postgresql import databases, deleted_roles
from pgha.operations.util import selinux


def deploy(node: Node, secrets: Secrets) -> None:
    """Make this host a healthy member, and apply the settings to the dynamic configuration.

    The dynamic configuration comes before the wait: a wrong value may be why a member is down.
    """
    parameters.test(node=node)
    # Replicas may be down for lack of a privilege. A new cluster has its roles only later.
    limits.exempt_roles(node=node)
    postgresql.set_system_passwords(node=node, secrets=secrets)
    # Before pg_hba.conf changes: without its own rules, a role falls under those for all roles.
    deleted_roles.revoke(node=node)
    if node.cluster.other:
        site.install(node=node, secrets=secrets)
    early_failover.install(node=node, secrets=secrets)
    members.configure(node=node, secrets=secrets)
    directories = node.cluster.postgresql.directories.values()
    selinux.label(node.platform, dict.fromkeys(directories, selinux.DATABASE))
    is_first = run.first_of(node.cluster.postgres_members)
    if is_first:
        dynamic_config.reconcile(node=node)
        durability.release_commits(node=node)
    members.wait_healthy(node=node)
    pgbouncer.grant_auth_query(node=node)
    failover_slots.configure(node=node)
    dynamic_config.wait_applied(node=node)
    early_failover.start(node=node, secrets=secrets)
    # Without a second site, this removes the site guard, which Patroni no longer calls.
    site.start(node=node, secrets=secrets)
    limits.exempt_roles(node=node)
    members.restore_access_rules(node=node)
    if not run.is_preview():  # it would print the statements twice
        deleted_roles.revoke(node=node)  # again: there may have been no primary
    deleted_roles.end_sessions(node=node)
    if is_first:
        deleted_roles.disconnect_clients(node=node)
    findings.install(node=node)  # a switchover runs its readiness test
    findings.start(node=node)
    if is_first:
        dynamic_config.restart_pending(node=node)
        durability.enforce(node=node)
    if is_first and node.cluster.preferred_members:
        zone.move_primary(node=node)
    record.save_new_roles(node=node)
    databases.apply(node=node, secrets=secrets)
    if is_first:
        pools.renew(node=node)
    record.save_objects(node=node)
    failover_slots.wait_copied(node=node)
