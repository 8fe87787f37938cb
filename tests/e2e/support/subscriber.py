"""A logical subscriber outside the cluster."""

from tests.e2e.support import testbed as bed

SUBSCRIBER = "pgbackrest"  # has PostgreSQL's programs, for restore tests
PSQL = "psql -h /tmp -p 5499 -XAtq -v ON_ERROR_STOP=1 postgres"
START = """
cd /tmp && initdb -D subscriber -A trust --no-sync >log &&
pg_ctl -D subscriber -w -l log -o "-p 5499 -k /tmp -c listen_addresses= -c fsync=off" start >log
"""


def on_subscriber(shell: str, stdin: str = "") -> str:
    """Run a command that finds PostgreSQL's programs, and return its output."""
    path = f"PATH=$PATH:{bed.platform().postgresql_bin}"
    return bed.on(SUBSCRIBER, f"{path}; {shell}", stdin=stdin, user="postgres")


def received(query: str = "SELECT id FROM written") -> list[str]:
    """Return what the subscriber answers."""
    return on_subscriber(PSQL, stdin=query).splitlines()
