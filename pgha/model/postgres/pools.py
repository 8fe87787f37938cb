"""PgBouncer's pools of connections to PostgreSQL."""

import re

from pgha.model.cluster import Cluster
from pgha.model.hosts import Host
from pgha.model.systems import sizing

CONFIG = "/etc/pgbouncer/pgbouncer.ini"
# How much of max_connections the pools leave for administrators and for clients without a pool.
FREE = 0.1
# PgBouncer ignores an error of its reset, and gives the connection to the next client. DISCARD ALL
# would fail under the last client's statement_timeout, or under its serializable mode on a replica.
# So these statements first replace both, and an error ends the connection. Only an interrupt before
# the first statement escapes that.
RESET = (
    "SET LOCAL exit_on_error = on",
    "SET LOCAL statement_timeout = 0",
    "BEGIN ISOLATION LEVEL READ COMMITTED",
    "RESET ALL",
    "SET LOCAL exit_on_error = on",  # RESET ALL has turned it off
    # The other parts of DISCARD ALL, which itself cannot run in a transaction.
    "SET SESSION AUTHORIZATION DEFAULT",
    "CLOSE ALL",
    "DEALLOCATE ALL",
    "UNLISTEN *",
    "SELECT pg_catalog.pg_advisory_unlock_all()",
    "DISCARD PLANS",
    "DISCARD TEMP",
    "DISCARD SEQUENCES",
    "COMMIT",
)


def fits(name: str) -> bool:
    """Return whether PgBouncer's file can contain a name. It has no way to quote one.

    Clients still reach a database that the file does not name, with the defaults for all databases.
    """
    return re.fullmatch(r"[A-Za-z0-9_.-]{1,63}", name) is not None


def database_limits(cluster: Cluster) -> dict[str, int]:
    """Return how many connections one PgBouncer may open for each pool of a database.

    PostgreSQL would refuse those above the database's own limit, and PgBouncer would pass the error
    on to clients that could have waited.
    """
    limit, proxies = connection_limit(cluster), len(cluster.of_both_sites("haproxy"))
    return {
        name: limit
        if database.connection_limit is None
        else min(limit, max(database.connection_limit // proxies, 1))
        for name, database in cluster.databases.items()
    }


def role_limits(cluster: Cluster, proxy: Host) -> dict[str, int]:
    """Return how many connections the PgBouncer of one host may open for each role; 0 is no limit.

    The shares of all hosts add up to the role's connection_limit, but none is less than one. The
    first hosts have the larger ones, since the virtual IP starts there.
    """
    proxies, roles = cluster.of_both_sites("haproxy"), cluster.postgresql.roles
    later = len(proxies) - 1 - proxies.index(proxy)
    limits = {
        n: r.connection_limit for n, r in roles.items() if r.is_present and r.login and fits(n)
    }
    return {
        name: 0 if limit is None else max((limit + later) // len(proxies), 1)
        for name, limit in limits.items()
    }


def budget(cluster: Cluster) -> int:
    """Return how many connections one PgBouncer may open to a member, for all databases."""
    usable = sizing.max_connections(cluster.postgresql.parameters) * (1 - FREE)
    return int(usable / len(cluster.of_both_sites("haproxy")))


def has_loans(cluster: Cluster) -> bool:
    """Return whether busy databases borrow connections, since a share is less than a full pool."""
    return connection_limit(cluster) < cluster.pgbouncer.pool_size


def connection_limit(cluster: Cluster) -> int:
    """Return how many connections one PgBouncer may always open for one database, for all roles.

    Every database has a pool for writes and one for reads. Both can lead to the primary, since it
    serves reads if there is no replica. One more share is for databases that no setting names.
    Databases with a low connection_limit leave the rest of their share to the others.
    """
    proxies = len(cluster.of_both_sites("haproxy"))
    usable = budget(cluster) / 2
    shares = len(cluster.databases) + 1
    limits = (each.connection_limit for each in cluster.databases.values())
    for own in sorted(max(limit // proxies, 1) for limit in limits if limit is not None):
        if own < usable / shares:
            usable, shares = usable - own, shares - 1
    return max(int(usable / shares), 1)


def tracked_parameters(cluster: Cluster) -> str:
    """Return the parameters that each client keeps, as far as PostgreSQL reports them."""
    names = "IntervalStyle, default_transaction_read_only"
    return f"{names}, search_path" if cluster.postgresql.version >= 18 else names


def ignored_parameters(cluster: Cluster, always_tracks: bool) -> str:
    """Return the parameters that PgBouncer accepts in a login, but does not apply.

    PostgreSQL 17 does not report search_path, so PgBouncer cannot keep it for each client, and
    should refuse such a login. A PgBouncer that always tracks it cannot refuse it. That one misses
    the reset, so the client would get its schema in some transactions, and the default in others.
    """
    names = "extra_float_digits"
    return f"{names},search_path" if always_tracks and cluster.postgresql.version < 18 else names
