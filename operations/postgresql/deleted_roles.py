"""End the access of roles that were deleted from the settings, or set to absent."""

import shlex
from collections.abc import Iterable, Sequence
from itertools import chain

from pyinfra import host, state
from pyinfra.api import FunctionCommand

from pgha.facts.databases import RoleAccess
from pgha.facts.pgbouncer import PoolAction, PoolerRows
from pgha.model.cluster import Node
from pgha.model.databases import deleted_roles
from pgha.model.databases.deleted_roles import FORMER, Access
from pgha.model.hosts import Host
from pgha.model.settings.databases import Objects, absent, present
from pgha.model.text import every, printable
from pgha.operations import Commands, operation, pgbouncer, postgresql, record, run
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import say
from pgha.operations.util.wait import look_at, wait_until

ENDS = "ends the login, the memberships and the sessions of these roles"
POSTPONES = "does not end the access of these roles: that needs the primary, and the phase patroni"
REJECTS = "ends the access of these roles only on dedicated replicas: the rest needs the primary"
RETURNS = "lets these roles log in again, which an earlier deploy has locked out"

_revoked = per_run(set[str])
"""The roles whose login this run has seen revoked on the primary."""


def names(node: Node) -> list[str]:
    """Return the roles that must have no access."""
    roles = node.cluster.postgresql.roles
    known = deleted_roles.known(each.settings for each in record.applied.values())
    return sorted({*known, *absent(roles)} - present(roles).keys())


def rejections(node: Node) -> list[str]:
    """Return the first lines of pg_hba.conf. A dedicated replica may replay NOLOGIN hours later."""
    return deleted_roles.rejections(names(node)) if node.host.is_dedicated else []


def plan(node: Node) -> dict[str, list[str]]:
    """Return whose access a deploy ends or restores, grouped like the plan.

    Raises ClusterError for a role that owns a database or a subscription. This needs the records of
    all hosts.
    """
    deleted, wanted = names(node), _wanted(node)
    added = [n for n, role in present(wanted.roles).items() if role.login and n in _former()]
    if not (deleted or added):
        return {}
    members = node.cluster.postgres_members
    dedicated = [m for m in members if m.is_dedicated and m.name in run.active_hosts()]
    # A dedicated replica may be hours behind, so it counts only if no other member answers.
    answers = _answers(node, node.cluster.promotable_members, deleted + added)
    answers = answers or _answers(node, dedicated, deleted + added)
    if not answers:
        new = sorted({*deleted} - _former() - wanted.roles.keys())
        return {POSTPONES: [", ".join(new)]} if new else {}
    deleted_roles.require_no_owner(wanted, answers[0])
    ending = {name for access in answers for name in deleted_roles.with_access(deleted, access)}
    if not run.includes_phase("patroni"):
        groups = {POSTPONES: ending}
    elif answers[0]["in_recovery"]:
        remaining = {*deleted_roles.with_access(deleted, {**answers[0], "connected": []})}
        groups = {REJECTS if dedicated else POSTPONES: remaining, ENDS: ending - remaining}
    else:
        groups = {ENDS: ending, RETURNS: {*added} & {*answers[0]["locked"]}}
    return {cost: [", ".join(sorted(roles))] for cost, roles in groups.items() if roles}


@operation("Revoke the access of deleted roles")
def revoke(node: Node, is_restore: bool = False) -> Commands:
    """Take the login and the memberships from these roles. Only the primary changes anything.

    + is_restore: only those that deploys have locked out, and those that are absent, since a
      restore has no plan that names roles. A deleted owner of a database that has come back keeps
      its access.
    """
    decided = {*_former(), *absent(node.cluster.postgresql.roles)}
    roles = [name for name in names(node) if name in decided or not is_restore]
    access = _read(node, roles)
    if access is None or access["in_recovery"]:
        host.noop("replicated from the primary" if access else "nothing to revoke")
        return
    if is_restore:
        roles = sorted({*roles} - {*deleted_roles.owners(_wanted(node), access)})
    else:
        deleted_roles.require_no_owner(_wanted(node), access)
    if transactions := deleted_roles.revoke(roles, access):
        for statement in chain(*transactions):
            say(printable(statement))
        # This deploy may have yet to repair the replicas. The next one repeats a lost commit.
        script = ["SET synchronous_commit = local;", *deleted_roles.script(roles, transactions)]
        yield postgresql.sql(node, script)
    else:
        host.noop("nothing to revoke")
    if state.is_executing:
        _revoked().update(roles)


@operation("End the sessions of deleted roles")
def end_sessions(node: Node) -> Commands:
    """End the sessions of these roles on this member, after it has begun to refuse new ones."""
    roles = names(node)

    def refuses_logins() -> bool:
        access = _read(node, roles)
        return access is not None and _revoked().isdisjoint(access["logins"])

    if _revoked() and not node.host.is_dedicated:
        wait_until(
            "this replica to replay NOLOGIN", refuses_logins, postgresql.REPLAYED_SECONDS,
            "Look at `patronictl list`, then deploy again.", look=look_at("patroni.service"),
        )  # fmt: skip
    access = _read(node, roles)
    if roles and access is None:
        postgresql.report_no_answer(node)
        return
    # Without the primary in this run, a role may still log in. A dedicated replica rejects it.
    admitted = access["logins"] if access and not node.host.is_dedicated else []
    if ending := [name for name in (access["connected"] if access else ()) if name not in admitted]:
        say(f"ends the sessions of {every(ending)}")
        refused = [name for name in roles if name not in admitted]
        yield postgresql.sql(node, [deleted_roles.end_sessions(refused)])
    else:
        host.noop("they have no sessions")


@operation("Disconnect deleted roles from PgBouncer")
def disconnect_clients(node: Node) -> Commands:
    """End the connections of the roles with NOLOGIN to each PgBouncer, also outside of `--limit`.

    Before 1.24, PgBouncer has no IDs of clients. There, the next statement of such a client fails.
    """
    deleted, console = names(node), pgbouncer.console(node)
    answers = _answers(node, node.cluster.promotable_members, deleted) if deleted else []
    roles = {*deleted} - {*answers[0]["logins"]} if answers else set()
    actions = {}
    for proxy in node.cluster.haproxy_hosts if roles else ():
        rows = read_if_up(PoolerRows, proxy.name, fresh=True, console=console, table="CLIENTS")
        clients = [int(row["id"]) for row in rows or () if row["user"] in roles and "id" in row]
        if clients:  # psql continues if one of them has left meanwhile
            commands = shlex.join(f"KILL_CLIENT {client};" for client in clients)
            actions[proxy.name] = f"printf '%s\\n' {commands} | timeout 60 {console}"

    def disconnect() -> None:
        for name, action in actions.items():
            read_if_up(PoolAction, name, fresh=True, action=action)

    if actions:
        yield FunctionCommand(disconnect, (), {})
    else:
        host.noop("they have no connections")


def _read(node: Node, roles: Sequence[str]) -> Access | None:
    return read(RoleAccess, fresh=state.is_executing, **node.server, roles=roles) if roles else None


def _answers(node: Node, members: Iterable[Host], roles: Sequence[str]) -> list[Access]:
    """Return what `roles` have on those of `members` that are in this run, the primary first."""
    active = [member.name for member in members if member.name in run.active_hosts()]
    reads = (read_if_up(RoleAccess, name, **node.server, roles=roles) for name in active)
    return sorted(filter(None, reads), key=lambda access: access["in_recovery"])


def _wanted(node: Node) -> Objects:
    return Objects(node.cluster.postgresql.roles, node.cluster.postgresql.databases)


def _former() -> set[str]:
    """Return the roles that earlier runs have recorded as deleted."""
    return {name for each in record.applied.values() for name in each.settings.get(FORMER, ())}
