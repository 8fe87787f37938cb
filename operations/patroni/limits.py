"""Limits for applications, which must not end or refuse the sessions of the cluster itself."""

from pyinfra import host, state

from pgha.facts.footprint import MatchingPaths
from pgha.facts.postgresql import RoleAdditions, RoleLimits
from pgha.facts.together import Request
from pgha.model.cluster import Node
from pgha.model.procedures import adopt
from pgha.operations import Commands, operation, postgresql, run
from pgha.operations.pgbouncer import USER
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say

ROLES = [*postgresql.SYSTEM_ROLES, USER]


@operation("Restore the privileges of the cluster's own roles")
def exempt_roles(node: Node) -> Commands:
    """Give these roles what a failover needs, and no more. Only the primary acts.

    They are exempt from limits: a backup needs one session for hours, and an idle one while it
    copies files.
    """
    additions, limits = (read(fact, **arguments) or [] for fact, arguments in requests(node))
    if additions and _can_undo_adoption(node):  # the old services may need them
        additions = []
    if state.is_executing:
        for statement in additions:  # a person may want to grant this to another role
            say(statement)
    statements = [*additions, *limits]
    if statements:
        # The replicas may need these privileges before they can confirm a commit.
        yield postgresql.sql(node, ["SET synchronous_commit = local;", *statements])
    else:
        host.noop("nothing to change")


def _can_undo_adoption(node: Node) -> bool:
    """Look on all members, since one that was added after the adoption has none of its files."""
    names = (each.name for each in node.cluster.postgres_members if each.name in run.active_hosts())
    paths = (read_if_up(MatchingPaths, name, patterns=[adopt.DIRECTORY]) for name in names)
    return any(paths)


def requests(node: Node) -> list[Request]:
    """Return the facts that `exempt_roles` reads."""
    services = [role for role in ROLES if role != "postgres"]
    services += ["monitoring"] if node.cluster.has_monitoring_role else []
    return [
        (RoleAdditions, {**node.server, "roles": services}),
        (RoleLimits, {**node.server, "roles": ROLES}),
    ]
