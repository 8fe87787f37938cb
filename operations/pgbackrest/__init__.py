"""pgBackRest: WAL archiving, scheduled backups and their checks, and clones."""

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import ssh_trust
from pgha.operations.pgbackrest import (
    claim,
    clones,
    former,
    hosts,
    inspection,
    move,
    passphrases,
    place,
    repositories,
    restore_test,
    seals,
    site,
)
from pgha.operations.util import selinux


def configure(node: Node, secrets: Secrets) -> None:
    """Configure pgBackRest before PostgreSQL first starts, so that no WAL is left out."""
    site.configure(node=node, secrets=secrets)
    if node.takes_backups and secrets.former_passphrases:
        passphrases.configure(node=node, secrets=secrets)
    is_sharing = not node.cluster.has_repository_host
    if is_sharing:
        hosts.configure_sharing(node=node, secrets=secrets)
    elif node.takes_backups and node.cluster.pgbackrest.bucket:
        move.to_bucket(node=node, secrets=secrets)
    if node.takes_backups:
        hosts.configure_repository_host(node=node, secrets=secrets)
        directories = repositories.local_directories(node.cluster)
        selinux.label(node.platform, dict.fromkeys(directories, selinux.DATABASE))
        seals.configure(node=node)
    else:
        former.retire(node=node)
    if node.is_postgres:
        hosts.configure_database_host(node=node, secrets=secrets)
    if is_sharing and place.is_here(node):
        claim.require_free(node=node)
    if node.cluster.pgbackrest.transport == "tls":  # its configuration is in place now
        ssh_trust.revoke(node=node)
    if node.name == clones.reading_host(node.cluster).name:
        clones.deploy_source(node, secrets)


def start_backups(node: Node, secrets: Secrets, primary: str = "") -> None:
    """Create the stanza and the first backup, and schedule the checks of the backups.

    + primary: its name, if other members may be stopped
    """
    clones.deploy_readers(node, secrets)  # first, since a former passphrase gets no more WAL
    if place.is_here(node, primary):
        hosts.create_stanza(node=node, has_former_passphrase=bool(secrets.former_passphrases))
    inspection.install(node=node)
    restore_test.install(node=node)
    restore_test.install_timers(node=node, secrets=secrets)
    if secrets.former_passphrases:
        passphrases.schedule_removal(node=node, secrets=secrets)
