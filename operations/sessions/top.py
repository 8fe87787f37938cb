"""`pgha top`: the sessions of a member, and its costliest queries."""

import shutil
import sys
from subprocess import PIPE

import click

from pgha import PROJECT
from pgha.model.cluster import SOCKET_DIR, Cluster
from pgha.model.errors import ClusterError
from pgha.model.postgres import session
from pgha.operations import sessions
from pgha.operations.util.failures import ProgramError

# Deploys do not install it on Enterprise Linux, where its package often lacks a dependency.
PG_ACTIVITY = """command -v pg_activity >/dev/null && LC_ALL=C.UTF-8 exec pg_activity "$@"
echo "Error: pg_activity is not installed on $0
    HINT: Run pgha deploy; on Enterprise Linux, add pg_activity to postgresql_packages first.
    Until then, pgha top | cat prints the sessions." >&2; exit 1"""
# The sizes of the databases would cost a stat() of each file, every two seconds. The columns would
# push the query off the screen, and the client is HAProxy anyway.
HIDDEN = ("--no-db-size", "--no-client", "--no-app-name", "--no-mem", "--no-read", "--no-write")
# What queries.sql prints instead of a result.
OBSTACLES = {
    "missing": ("{} does not have the extension pg_stat_statements", "Run `pgha deploy`."),
    "unloaded": (
        "{} has not loaded pg_stat_statements yet",
        'It does so at its next restart: see "Find a slow query" in docs/monitoring.md.',
    ),
    "old": (
        "the extension pg_stat_statements on {} is older than PostgreSQL",
        "Run `pgha psql -c 'ALTER EXTENSION pg_stat_statements UPDATE'`.",
    ),
    "unknown": (
        "{} has no query with this ID",
        "Each member counts its own queries. Name the one that ran it: pgha top HOST --query ID.",
    ),
}
SAFE = ("env", f"PGOPTIONS={session.options(client_encoding='UTF8')}")
OTHER_COLUMNS = 66  # their usual width in the list of queries


def show_sessions(cluster: Cluster, name: str) -> None:
    """Run pg_activity on a member; without a terminal, print its sessions once."""
    if sys.stdin.isatty() and sys.stdout.isatty():
        sessions.execute(name, [*SAFE, "sh", "-c", PG_ACTIVITY, name, *_login(cluster), *HIDDEN])
    click.echo(_run(cluster, name, "sessions.sql"))


def show_queries(cluster: Cluster, name: str, query_id: int | None) -> None:
    """Print the queries that have taken the most time on a member, or one of them in full."""
    output = _run(cluster, name, "queries.sql", f"--set=id={'' if query_id is None else query_id}")
    if obstacle := OBSTACLES.get(output.rpartition("\n")[2]):
        problem, hint = obstacle
        raise ClusterError(problem.format(name), hint)
    click.echo(output)


def _login(cluster: Cluster) -> list[str]:
    return ["-h", SOCKET_DIR, "-p", str(cluster.postgresql.port), "-d", "postgres"]


def _run(cluster: Cluster, name: str, script: str, *options: str) -> str:
    """Return the output of psql, which escapes the control characters in users' text."""
    width = max(shutil.get_terminal_size((150, 0)).columns - OTHER_COLUMNS, 30)
    words = [
        *SAFE, "psql", "-Xq", *_login(cluster), "--set=ON_ERROR_STOP=1", f"--set=width={width}",
        *options,
    ]  # fmt: skip
    process = sessions.start(name, words, stdout=PIPE, stderr=PIPE)
    output, errors = process.communicate((PROJECT / "templates" / "top" / script).read_bytes())
    if process.returncode:
        lines = errors.decode(errors="replace").splitlines()
        raise ProgramError(f"could not query PostgreSQL on {name}", lines, "Look at `pgha status`.")
    return output.decode(errors="replace").rstrip()
