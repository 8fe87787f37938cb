"""The repository to restore from: one of this cluster, or that of a cluster to clone."""

from dataclasses import dataclass
from typing import Any, TypeVar

from pyinfra.api import FactBase

from facts.archive import ArchivedSegment
from facts.restorable import ArchiveListing, BackupTablespaces, Restorable, RestorableBackups
from operations import postgresql, run, ssh_trust
from operations.pgbackrest import place, repositories
from operations.pgbackrest.clones import SOURCE_CONFIG, reading_host
from operations.util.reading import read
from operations.util.screen import step
from operations.util.wait import within
from pgha import wal
from pgha.cluster import Cluster, Node
from pgha.errors import ClusterError
from pgha.procedures.restore.pitr import Archive, RecoveryPath, could_reach
from pgha.procedures.restore.targets import Target
from pgha.settings.repositories import MAIN

T = TypeVar("T")
ARCHIVE_SECONDS = 90.0  # PostgreSQL retries failed archiving after a minute


@dataclass(frozen=True)
class BackupSource:
    """A repository to restore from.

    + host: the host that runs pgBackRest to read it
    + number: the number that pgBackRest's options have for it there
    + config: pgBackRest's configuration for the repository of a cluster that is cloned, or ""
    """

    name: str
    host: str
    stanza: str
    number: int = 1
    config: str = ""

    @property
    def command(self) -> str:
        """Return pgBackRest's command line for this repository, for use in a hint."""
        config = f"--config={self.config} " if self.config else ""
        return f"sudo -u postgres pgbackrest {config}--stanza={self.stanza} --repo={self.number}"

    def read(self, fact: type[FactBase[T]], **arguments: Any) -> T:
        return read(
            fact, self.host, stanza=self.stanza, repository=self.number, config=self.config,
            **arguments,
        )  # fmt: skip


def selected_repository(cluster: Cluster) -> BackupSource:
    """Return the repository of `--data repository=`, or the main one."""
    return own_repository(cluster, run.options().repository or MAIN)


def own_repository(cluster: Cluster, name: str) -> BackupSource:
    """Return a repository of this cluster; raises ClusterError if there is none of that name."""
    number = repositories.find_number(cluster, name)
    return BackupSource(f"repository {name}", place.name(cluster), cluster.stanza, number)


def clone_source(node: Node) -> BackupSource:
    """Return the repository in clone_source; raises ClusterError if it cannot be read."""
    source, member = node.cluster.clone.source, reading_host(node.cluster)
    if source is None:
        raise ClusterError("clone_source is not set", 'See "Clone a cluster" in docs/clone.md.')
    repository = BackupSource(source.label, member.name, source.stanza, config=SOURCE_CONFIG)
    content = repository.read(RestorableBackups)
    if not (content and content["backups"]):
        keys = ssh_trust.read_keys_of(member.name, node.platform)
        key = (keys and keys["public_key"]) or "<deploy this cluster first to create the key>"
        raise ClusterError(
            f"{member.name} cannot read backups of {repository.name}",
            "Deploy this cluster with clone_source, and the original with\n    "
            f'clone_readers = [{{"name": "{member.name}", "address": "{member.address}",'
            f' "key": "{key}"}}]',
        )
    return repository


def read_repository(source: BackupSource, target: Target) -> tuple[Restorable, Archive]:
    """Return the backups and the WAL archive of a repository; raises ClusterError if unreadable.

    For a target before a major upgrade, these are those of the database at that time.
    """
    backups = source.read(RestorableBackups)
    earlier = 0
    if backups and not could_reach(target, backups["backups"]):
        for number in range(backups["database"] - 1, 0, -1):
            older = source.read(RestorableBackups, database=number)
            if older and could_reach(target, older["backups"]):
                backups, earlier = older, number
                break
            if older and older["backups"] and target.kind == "time":
                backups, earlier = older, number  # so that a refusal names the oldest backup of all
    archive = source.read(ArchiveListing, database=earlier)
    if backups is None or archive is None:
        raise ClusterError(
            f"pgBackRest on {source.host} could not read the repository",
            f"Run `{source.command} info` there to see why.",
        )
    return backups, archive


def archive_now(node: Node) -> list[str]:
    """Let the primary archive its current segment; return a warning if that has failed."""
    with step("archive the newest WAL"):
        segment = postgresql.switch_wal(node)
        arguments = {"stanza": node.cluster.stanza, "segment": segment}
        if segment and within(
            lambda: read(ArchivedSegment, node.name, True, **arguments), ARCHIVE_SECONDS
        ):
            return []
    reason = f"{segment} is not archived yet, see `pgha check`" if segment else "no primary answers"
    return [f"the newest transactions may be missing: {reason}"]


def abandoned(target: Target, path: RecoveryPath, archive: Archive) -> list[str]:
    """Return a note for each earlier restore on the way to a target.

    Recovery follows the timeline that this restore began, and would end before a target in the
    period that it gave up.
    """
    if target.kind in ("latest", "backup"):
        return []
    history = archive.histories.get(path.timeline, "")
    return [
        f"what an earlier restore gave up ({end}) is not included; only its old data has it"
        for end in wal.restores(history, path.backups[0].stop_lsn)
    ]


def read_tablespaces(source: BackupSource, path: RecoveryPath) -> dict[str, list[str]]:
    """Return the tablespaces in each backup of a path, by label."""
    labels = [backup.label for backup in path.backups]
    tablespaces = source.read(BackupTablespaces, labels=labels) or {}
    for label in labels:
        if label not in tablespaces:
            raise ClusterError(
                f"pgBackRest on {source.host} could not read backup {label}",
                f"Run `{source.command} --set={label} info` there. If the backup is"
                ' damaged, see "Restore the cluster to a point in time" in docs/restore.md.',
            )
    return tablespaces
