"""Log in with new secrets, before a rotation deletes the old users and takes its next step."""

from pyinfra import host

from pgha.facts.postgresql import ReplicationLogin
from pgha.model import safety
from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import haproxy, operation
from pgha.operations.patroni.dynamic_config import read_members
from pgha.operations.patroni.members import UNIT as PATRONI
from pgha.operations.util.reading import read
from pgha.operations.util.wait import look_at, wait_until

# Patroni writes PostgreSQL's password file one loop after its reload.
WRITTEN_SECONDS = 120.0
LOOK_HINT = "Look at `journalctl -u patroni` there. Then run this again, or deploy."


def check(node: Node, secrets: Secrets) -> None:
    """Check the logins of this host: for replication, and as the application."""
    # A delayed replica does not stream, so it does not log in to the primary.
    if node.is_postgres and not node.host.delay_seconds:
        check_replication(node=node)
    if node.is_haproxy:
        haproxy.check_writes(node=node, secrets=secrets)


@operation("Check logins for replication")
def check_replication(node: Node) -> None:
    """Wait until this replica can open a replication connection with the current password.

    The existing replication connection is left alone.
    """

    def can_log_in() -> bool:
        primary = safety.leader(read_members(node.cluster) or [])
        if primary is None:
            return False
        return primary.name == node.name or bool(
            read(
                ReplicationLogin,
                fresh=True,
                psql=node.platform.psql,
                passfile=f"{node.platform.postgres_home}/.pgpass_patroni",
                address=node.cluster.host(primary.name).address,
                port=node.cluster.postgresql.port,
                tls=str(node.cluster.server_verification),
            )
        )

    wait_until(
        "replication with the new password", can_log_in, WRITTEN_SECONDS, LOOK_HINT,
        look=look_at(PATRONI),
    )  # fmt: skip
    host.noop("the primary accepts the password")
