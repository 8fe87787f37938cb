"""Limits for applications, which must not end or refuse the sessions of the cluster itself."""

from pyinfra import host, state

from pgha.facts.postgresql import RoleAdditions, RoleLimits
from pgha.facts.together import Request
from pgha.model.cluster import Node
from pgha.operations import Commands, operation, postgresql
from pgha.operations.pgbouncer import USER
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say

ROLES = [*postgresql.SYSTEM_ROLES, USER]


@operation("Restore the privileges of the cluster's own roles")
def exempt_roles(node: Node) -> Commands:
    """Give these roles what a failover needs, and no more. Only the primary acts.

    They are exempt from limits: a backup needs one session for hours, and an idle one while it
    copies files.
    """
    additions, limits = (read(fact, **arguments) or [] for fact, arguments in requests(node))
    if state.is_executing:
        for statement in additions:  # a person may want to grant this to another role
            say(statement)
    statements = [*additions, *limits]
    if statements:
        # The replicas may need these privileges before they can confirm a commit.
        yield postgresql.sql(node, ["SET synchronous_commit = local;", *statements])
    else:
        host.noop("nothing to change")


def requests(node: Node) -> list[Request]:
    """Return the facts that `exempt_roles` reads."""
    services = [role for role in ROLES if role != "postgres"]
    services += ["monitoring"] if node.cluster.has_monitoring_role else []
    return [
        (RoleAdditions, {**node.server, "roles": services}),
        (RoleLimits, {**node.server, "roles": ROLES}),
    ]
