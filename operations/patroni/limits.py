"""Limits for applications, which must not end or refuse the sessions of the cluster itself."""

from pyinfra import host

from facts.postgresql import RoleLimits
from facts.together import Request
from operations import Commands, operation, postgresql
from operations.pgbouncer import USER
from operations.util.reading import read
from pgha.cluster import Node

ROLES = [*postgresql.SYSTEM_ROLES, USER]


@operation("Restore the privileges of the cluster's own roles")
def exempt_roles(node: Node) -> Commands:
    """Exempt these roles from limits, and grant them what a failover needs. Only the primary acts.

    A backup needs one session for hours, and an idle one while it copies files.
    """
    fact, arguments = request(node)
    statements = read(fact, **arguments)
    if statements:
        # The replicas may need these privileges before they can confirm a commit.
        yield postgresql.sql(node, ["SET synchronous_commit = local;", *statements])
    else:
        host.noop("nothing to change")


def request(node: Node) -> Request:
    """Return the fact that `exempt_roles` reads."""
    return RoleLimits, {**node.server, "roles": ROLES}
