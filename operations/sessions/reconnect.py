"""Replace the connections of PgBouncer's pools on all HAProxy hosts."""

import click

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.text import listed, printable, some
from pgha.operations import pools, preflight, sessions
from pgha.operations.util.failures import ProgramError, logged_by
from pgha.operations.util.screen import step


def reconnect(cluster: Cluster, database: str) -> None:
    """Renew the pools of a database; without one, all pools."""
    node = sessions.member(next(iter(preflight.survey().nodes)))
    if database and database not in cluster.databases:
        known = {*cluster.databases, *(row["database"] for row in pools.show(node, "POOLS"))}
        if database not in known - {"pgbouncer"}:
            raise ClusterError(
                f"there is no pool for database {printable(database)}",
                f"These databases have pools: {some(sorted(known - {'pgbouncer'}), 20)}.",
            )
    with step("renew the pools"):
        results = pools.reconnect(node, database)
    results = results or {proxy.name: False for proxy in cluster.haproxy_hosts}
    if done := [name for name, is_done in results.items() if is_done]:
        what = f"The pools of {printable(database)}" if database else "All pools"
        click.echo(f"{what} on {listed(done)} get new connections. Open transactions finish first.")
    if failed := [name for name in results if name not in done]:
        raise ProgramError(
            f"PgBouncer on {listed(failed)} does not answer",
            [line for name in failed for line in logged_by(name, "pgbouncer")],
            'See "The pooled port does not answer" in docs/connecting.md.',
        )
