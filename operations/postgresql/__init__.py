"""SQL on the primary, and passwords.

The primary receives passwords as SCRAM verifiers, over its local socket.
"""

from collections.abc import Sequence

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.facts.archive import SwitchedWal
from pgha.facts.patroni import PrimaryTimeline
from pgha.facts.postgresql import REWIND_FUNCTIONS, LoginError, StoredVerifiers, Verifiers
from pgha.model.cluster import Cluster, Node
from pgha.model.postgres import session
from pgha.model.secrets import Secrets
from pgha.model.secrets.scram import is_verifier_of, verifier
from pgha.model.sql import name_of
from pgha.operations import Commands, operation, run
from pgha.operations.util.errors import refuse_or_skip
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.wait import look_at, wait_until

# Keep the statements out of PostgreSQL's log and statistics, since they contain verifiers.
LOG_NOTHING = (
    "SET log_statement = 'none';",
    "SET log_min_duration_statement = -1;",
    "SET log_min_duration_sample = -1;",
    "SET log_transaction_sample_rate = 0;",
    "SET log_duration = off;",
    "SET log_min_error_statement = 'panic';",
    "SET pg_stat_statements.track = 'none';",
)
SYSTEM_ROLES = ["postgres", "replicator", "rewind_user"]
CREATE = {
    "replicator": "CREATE ROLE replicator LOGIN REPLICATION;",
    "rewind_user": "CREATE ROLE rewind_user LOGIN;"
    f" GRANT EXECUTE ON FUNCTION {', '.join(REWIND_FUNCTIONS)} TO rewind_user;",
}
# A replica that replays WAL at all is at most a second or two behind.
REPLAYED_SECONDS = 120.0
REPLAY_HINT = (
    "The primary sets the passwords. Run this without --limit, and look at `patronictl list`."
)


@operation("Set PostgreSQL system passwords")
def set_system_passwords(node: Node, secrets: Secrets) -> Commands:
    """Set the passwords of the superuser, replication and rewind roles where they differ.

    A role that was dropped is created again.

    A replica waits until it has replayed the change: it may be promoted at any time, and must not
    come with the old passwords. Existing connections stay, since only a login needs a password.
    """
    values = (secrets.superuser, secrets.replication, secrets.rewind)
    passwords = dict(zip(SYSTEM_ROLES, values, strict=True))

    def read_verifiers(fresh: bool = False) -> Verifiers | None:
        return read(StoredVerifiers, fresh=fresh, **node.server, roles=SYSTEM_ROLES)

    def outdated(verifiers: Verifiers | None) -> list[str]:
        roles = verifiers["roles"] if verifiers else {}
        known = (name for name in roles if is_verifier_of(passwords[name], *roles[name]))
        return sorted(passwords.keys() - known) if roles else []

    stored = read_verifiers()
    if outdated(stored):
        stored = read_verifiers(fresh=True)  # the primary may be another one by now
    if stored is None:
        host.noop("PostgreSQL does not answer yet; Patroni creates the roles")
    elif not outdated(stored):
        host.noop("passwords are up to date")
    elif node.host.is_dedicated:
        host.noop("this replica is never promoted, so it may replay them later")
    elif stored["in_recovery"]:
        wait_until(
            "new passwords to arrive", lambda: not outdated(read_verifiers()),
            REPLAYED_SECONDS, REPLAY_HINT, look=look_at("patroni.service"),
        )  # fmt: skip
        host.noop("replicated from the primary")
    else:
        changes = [
            f"ALTER ROLE {name_of(name)} PASSWORD '{verifier(passwords[name])}';"
            for name in outdated(stored)
        ]
        dropped = [CREATE[name] for name in CREATE if name not in stored["roles"]]
        # The replicas may need these passwords before they can confirm a commit.
        yield sql(node, ["SET synchronous_commit = local;", *dropped, *changes])


def report_no_answer(node: Node) -> None:
    """Fail after a query without a result, and name the cause. A preview only notes it."""
    problem, hint = "PostgreSQL does not answer", "Look at `journalctl -u patroni` there."
    cause = read(LoginError, fresh=True, **node.server) if state.is_executing else ""
    if "too many clients" in cause:
        hint = 'See "The connections are used up" in docs/applications.md, then run this again.'
    refuse_or_skip(f"{problem}: {cause}" if cause else problem, hint)


def sql(node: Node, statements: Sequence[str]) -> StringCommand:
    """Return a command that runs SQL as the superuser, over the local socket and without a log.

    It stops before the first statement if the server does not belong to this cluster.
    """
    name, server = node.cluster.general.name, node.cluster.postgresql
    require_cluster = (
        f"DO $$BEGIN IF current_setting('cluster_name') <> '{name}' THEN"
        f" RAISE 'the PostgreSQL on this host does not belong to cluster {name}'; END IF; END$$;"
    )
    return StringCommand(
        "cd / &&", session.psql(node.platform.psql, server.port, server.version),
        "-v ON_ERROR_STOP=1",
        _stdin="\n".join([*LOG_NOTHING, require_cluster, *statements]),
    )  # fmt: skip


def switch_wal(node: Node) -> str | None:
    """Close the current WAL segment on the primary; return its name, or None without a primary."""
    active = run.active_hosts()
    for member in node.cluster.postgres_members:
        if member.name in active:
            segment = read(SwitchedWal, on=member.name, fresh=True, **node.server)
            if segment:
                return segment
    return None


def timeline(cluster: Cluster) -> dict[str, int]:
    """Return the primary's timeline by its system identifier; {} if this run has no primary."""
    members = (m for m in cluster.postgres_members if m.name in run.active_hosts())
    answers = (read_if_up(PrimaryTimeline, m.name, True, url=cluster.rest_url(m)) for m in members)
    return next(filter(None, answers), {})
