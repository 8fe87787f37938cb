"""pgBackRest: WAL archiving, scheduled backups and their checks, and clones."""

from operations import ssh_trust
from operations.pgbackrest import clones, former, hosts, place, repositories, restore_test, site
from operations.util import selinux
from pgha.cluster import Node
from pgha.secrets import Secrets


def configure(node: Node, secrets: Secrets) -> None:
    """Configure pgBackRest before PostgreSQL first starts, so that no WAL is left out."""
    site.configure(node=node, secrets=secrets)
    if node.takes_backups:
        hosts.configure_repository_host(node=node, secrets=secrets)
        directories = repositories.local_directories(node.cluster)
        selinux.label(node.platform, dict.fromkeys(directories, selinux.DATABASE))
    else:
        former.retire(node=node)
    if node.is_postgres:
        hosts.configure_database_host(node=node, secrets=secrets)
    if node.cluster.pgbackrest.transport == "tls":  # its configuration is in place now
        ssh_trust.revoke(node=node)
    if node.name == clones.reading_host(node.cluster).name:
        clones.deploy_source(node)


def start_backups(node: Node, secrets: Secrets, primary: str = "") -> None:
    """Create the stanza and the first backup, and schedule the checks of the backups.

    + primary: its name, if other members may be stopped
    """
    if place.is_here(node, primary):
        hosts.create_stanza(node=node)
    clones.deploy_readers(node, secrets)
    restore_test.install_timers(node=node, secrets=secrets)
