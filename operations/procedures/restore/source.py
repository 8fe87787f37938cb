"""The repository to restore from: one of this cluster, or that of a cluster to clone."""

import shlex
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any, TypeVar

from pyinfra.api import FactBase
from pyinfra.api.exceptions import DeployError, OperationError

from pgha.agents.common import wal
from pgha.facts.archive import ArchivedSegment, config_option, later_options, past_option
from pgha.facts.footprint import MatchingPaths
from pgha.facts.restorable import (
    ArchiveListing,
    ArchiveTime,
    BackupTablespaces,
    Restorable,
    RestorableBackups,
)
from pgha.facts.seals import ReaderLogin, SealedView
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.procedures import times
from pgha.model.procedures.restore import timelines
from pgha.model.procedures.restore.pitr import (
    Archive,
    RecoveryPath,
    could_reach,
    find_path,
    segments_of,
    timeline_history,
)
from pgha.model.procedures.restore.targets import Target
from pgha.model.secrets import overlays
from pgha.model.settings import bucket_history
from pgha.model.settings.backups import DirectSource
from pgha.model.settings.repositories import MAIN
from pgha.model.settings.stores import Bucket, S3Store, Store
from pgha.model.systems.versions import Feature
from pgha.model.tasks import option
from pgha.operations import guards, postgresql, run, ssh_trust
from pgha.operations.pgbackrest import claim, inspection, place, protection, repositories
from pgha.operations.pgbackrest.clones import SOURCE, SOURCE_CONFIG, USER, reading_host
from pgha.operations.secrets import load_secrets
from pgha.operations.util.reading import read
from pgha.operations.util.screen import step
from pgha.operations.util.wait import within

T = TypeVar("T")
VERSIONS_HINT = (
    f" In S3, reading old versions needs pgBackRest {Feature.MANY_VERSIONS.since[-1]} or newer, and"
    " keys with the policy in docs/bucket.md."
)
ARCHIVE_SECONDS = 90.0  # PostgreSQL retries failed archiving after a minute
INSPECTION_SECONDS = 20


@dataclass(frozen=True)
class BackupSource:
    """A repository to restore from.

    + host: the host that runs pgBackRest to read it
    + number: the number that pgBackRest's options have for it there
    + config: pgBackRest's configuration for the repository of a cluster that is cloned, or ""
    + as_of: the time whose versions of the files are read, or "" for the present ones
    + timeline: the one that the user has chosen
    + view: the folder that has the files of `as_of`, if the repository is a directory
    + overlay: that of the passphrase to read with, or "" if none was ever rotated
    + passphrases: the overlays of the repository, with the present one last
    + later: the overlays whose WAL follows that of `overlay`
    + store, keys_name: where it is, and the name of its keys in the secrets
    """

    name: str
    host: str
    stanza: str
    number: int = 1
    config: str = ""
    as_of: str = ""
    timeline: int | None = None
    view: str = ""
    overlay: str = ""
    passphrases: tuple[str, ...] = ()
    later: tuple[str, ...] = ()
    store: Store | None = None
    keys_name: str = ""

    @property
    def is_former(self) -> bool:
        return self.overlay in self.passphrases[:-1]

    @property
    def earlier(self) -> tuple[str, ...]:
        """Return the overlays before this one."""
        return self.passphrases[: self.passphrases.index(self.overlay)] if self.overlay else ()

    @property
    def past(self) -> str:
        return past_option(self.number, self.as_of, self.view, self.overlay)

    @property
    def variables(self) -> list[str]:
        """Return the environment with which pgha-restore-test reads this repository."""
        name, _, value = self.past.removeprefix("--").partition("=")
        past = [f"PGBACKREST_{name.upper().replace('-', '_')}={value}"] if self.past else []
        variables = past if self.number == 1 else [f"PGBACKREST_REPO={self.number}", *past]
        if self.overlay:
            later = later_options(self.number, self.view, self.later)
            variables += [f"PGBACKREST_CONFIG_INCLUDE_PATH={self.overlay}", f"PGHA_LATER={later}"]
        return variables

    @property
    def command(self) -> str:
        """Return pgBackRest's command line for this repository, for use in a hint."""
        config = config_option(self.config or self.overlay)
        config += f"{shlex.quote(self.past)} " if self.past else ""
        return f"sudo -u postgres pgbackrest {config}--stanza={self.stanza} --repo={self.number}"

    def read(self, fact: type[FactBase[T]], **arguments: Any) -> T:
        return read(
            fact, self.host, stanza=self.stanza, repository=self.number,
            config=self.config or self.overlay, past=self.past, **arguments,
        )  # fmt: skip


def selected_repository(cluster: Cluster) -> BackupSource:
    """Return the repository of `--data repository=`, or the main one."""
    options = run.options()
    return own_repository(cluster, options.repository, _fixed_as_of(), options.timeline)


def own_repository(
    cluster: Cluster, name: str | None, as_of: str | None = None, timeline: int | None = None
) -> BackupSource:
    """Return a repository of this cluster; raises ClusterError if there is none of that name."""
    number = repositories.find_number(cluster, (name or MAIN).partition("-")[0])
    repository = repositories.by_number(cluster)[number]
    source = BackupSource(
        f"repository {repository.name}", place.name(cluster), cluster.stanza, number,
        as_of=target_time(as_of), timeline=timeline, store=repository, keys_name=repository.name,
    )  # fmt: skip
    source = _with_passphrase(source, repository.name, name or MAIN)
    is_sealed = number in cluster.pgbackrest.sealed
    return _with_view(source) if is_sealed else _unsealed(repository, source)


def _with_passphrase(source: BackupSource, repository: str, name: str) -> BackupSource:
    """Add the present passphrase, or the one in a name such as main-1."""
    paths = read(MatchingPaths, source.host, patterns=[overlays.path(repository, "*")]) or []
    passphrases = tuple(sorted(paths, key=overlays.number))
    choices = {repository: passphrases[-1] if passphrases else ""}
    choices |= {overlays.name(overlay): overlay for overlay in passphrases}
    if name not in choices:
        raise ClusterError(f"there is no repository {name!r}", f"Choose from {', '.join(choices)}.")
    return replace(source, overlay=choices[name], passphrases=passphrases)


def _fixed_as_of() -> str | None:
    """Return the option of a script. It must mean the same time when the run is repeated."""
    text = run.options().as_of
    if text and (moment := times.find_exact(text)) and moment.is_relative:
        hint = f'Use a fixed time. Now, it is "{times.local(moment.at)}".'
        raise ClusterError(f"{text} means another time in each run", hint)
    return text


def _unsealed(store: Store, source: BackupSource) -> BackupSource:
    """Return a source that is not sealed; raises ClusterError if it cannot be read as requested."""
    if source.as_of and not isinstance(store, Bucket):
        raise ClusterError(
            f"cannot use {option('as_of')}: {source.name} keeps no earlier state",
            "Only sealed directories and buckets do. Select one, or leave this option out.",
        )
    return source


def _with_view(source: BackupSource, reader: str = "") -> BackupSource:
    """Have root on the repository host provide the files of the source's time, if it has one."""
    if not source.as_of:
        return source
    at = int(times.parse(source.as_of).at)
    with step(f"read the seals as of {source.as_of}"):
        view = read(SealedView, source.host, True, repository=source.number, at=at, reader=reader)
    if not view.startswith("/"):
        raise ClusterError(
            f"could not read {source.name} as of {source.as_of}: {view.removeprefix('failed: ')}",
            'See "Sealed backups" in docs/backups.md.',
            hosts=[source.host],
        )
    return replace(source, view=view)


def target_time(as_of: str | None) -> str:
    """Return the user's time as pgBackRest's repo-target-time, or "" without one."""
    if not as_of:
        return ""
    moment = times.parse(as_of).at
    if moment > time.time():
        raise ClusterError(f"{as_of} is in the future", "Use a time before the files were deleted.")
    return f"{datetime.fromtimestamp(moment, UTC):%F %T}+00"


def clone_source(node: Node) -> BackupSource:
    """Return the repository in clone_source; raises ClusterError if it cannot be read."""
    source, member = node.cluster.clone.source, reading_host(node.cluster)
    if source is None:
        raise ClusterError("clone_source is not set", 'See "Clone a cluster" in docs/clone.md.')
    claim.refuse_other(node.cluster)
    repository = BackupSource(
        source.label, member.name, source.stanza, source.repository, SOURCE_CONFIG,
        target_time(_fixed_as_of()), run.options().timeline,
    )  # fmt: skip
    if isinstance(source, DirectSource):
        if not _has_backups(_unsealed(source.store, repository)):
            raise ClusterError(
                f"{member.name} could not read backups of {repository.name}",
                f"Deploy this cluster with clone_source. `{repository.command} info` there shows"
                " the reason.",
                hosts=[member.name],
            )
        return replace(repository, store=source.store, keys_name=SOURCE)
    reader = f"{USER}@{source.address}"
    if repository.as_of and read(ReaderLogin, member.name, True, reader=reader):
        return _with_view(repository, reader)
    if repository.as_of or not _has_backups(repository):
        keys = ssh_trust.read_keys_of(member.name, node.platform)
        key = (keys and keys["public_key"]) or "<deploy this cluster first to create the key>"
        other_way = "After a break-in, see docs/break-in.md first. " if repository.as_of else ""
        raise ClusterError(
            f"{member.name} cannot read backups of {repository.name}",
            f"{other_way}Deploy this cluster with clone_source, and the original with\n    "
            f'clone_readers = [{{"name": "{member.name}", "address": "{member.address}",'
            f' "key": "{key}"}}]',
        )
    return repository


def _has_backups(source: BackupSource) -> bool:
    content = source.read(RestorableBackups)
    return bool(content and content["backups"])


def _read_backups(source: BackupSource, database: int = 0) -> Restorable | None:
    """A view of a time before the first sealing has a later catalog, but not its later backups."""
    content = source.read(RestorableBackups, database=database)
    if not (content and source.view):
        return content
    at = times.parse(source.as_of).at
    return content | {"backups": [each for each in content["backups"] if each.stop_time <= at]}


def read_repository(source: BackupSource, target: Target) -> tuple[Restorable, Archive]:
    """Return the backups and the WAL archive of a repository; raises ClusterError if unreadable.

    For a target before a major upgrade, these are those of the database at that time.
    """
    backups = _read_backups(source)
    earlier = 0
    if backups and not could_reach(target, backups["backups"]):
        for number in range(backups["database"] - 1, 0, -1):
            older = _read_backups(source, number)
            if older and could_reach(target, older["backups"]):
                backups, earlier = older, number
                break
            if older and older["backups"] and target.kind == "time":
                backups, earlier = older, number  # so that a refusal names the oldest backup of all
    archive = source.read(ArchiveListing, database=earlier)
    for overlay in () if earlier else source.later:
        later = replace(source, overlay=overlay).read(ArchiveListing, database=1)
        archive = archive and later and archive.followed_by(later)
    if backups is None or archive is None:
        raise ClusterError(
            f"pgBackRest on {source.host} could not read the repository",
            f"Run `{source.command} info` there to see why."
            + (VERSIONS_HINT if source.as_of and not source.view else ""),
            hosts=[source.host],
        )
    if source.as_of and not backups["backups"]:
        raise ClusterError(
            f"{source.name} has no backups as of {source.as_of}",
            "Use a time before they were deleted. It must have been protected since then.",
        )
    if len(archive.timelines) > 1 and not (source.config or source.as_of):
        archive = archive.of_primary(postgresql.timeline(run.cluster()).get(backups["system"]))
    if source.timeline:
        return backups, timelines.choose(archive, source.timeline)
    if target.kind != "backup":
        timelines.require_certain(archive, backups["backups"])
    return backups, archive


def choose_path(
    source: BackupSource, target: Target, backups: Restorable, archive: Archive
) -> tuple[RecoveryPath, list[str]]:
    """Return the path to a target, from an intact backup if possible, and a note on any damage.

    A damaged backup is not refused: its damage may be in WAL after the target.
    """
    every, now = backups["backups"], backups["now"]
    path = find_path(target, every, archive, now)
    _refuse_deleted_end(source, target, archive, now)
    notes = []
    if target.kind == "name" and any(b.stop_time < path.backups[-1].stop_time for b in every):
        notes.append(
            f"the search for this point begins with backup {path.backups[-1].label}, since later"
            " WAL is missing; for an earlier point, use a time or an LSN"
        )
    # The inspection reads only this cluster's present files.
    if source.config or source.as_of or source.is_former:
        return path, notes
    labels = (backup.label for backup in every)
    damage = inspection.known(run.cluster(), source.number, source.host, INSPECTION_SECONDS, labels)
    intact = [backup for backup in every if backup.label not in damage]
    # From an older backup, recovery would stop at an earlier restore point of the same name.
    if (label := path.backups[0].label) in damage and target.kind != "name":
        with suppress(ClusterError):
            first = find_path(target, intact, archive, now).backups[0]
            # Older ones stay: they are only tried if the target lies before the newer ones.
            older = [backup for backup in every if backup.stop_time <= first.stop_time]
            path = find_path(target, older, archive, now)
            instead = f"the last intact one, {first.label}, is used instead"
            notes.append(f"backup {label} is damaged: {damage[label]}; {instead}")
    if label := next((backup.label for backup in path.backups if backup.label in damage), ""):
        last = max(intact, key=lambda backup: backup.stop_time, default=None)
        others = f"the last intact one is {last.label}" if last else "no other one is intact"
        effect = f"the restore fails if it needs that part, and {others}"
        notes.append(f"backup {label} is damaged: {damage[label]}; {effect}")
    return path, notes


def _refuse_deleted_end(source: BackupSource, target: Target, archive: Archive, now: float) -> None:
    """Refuse `latest` if its last WAL was deleted, or if that cannot be known.

    Unlike a view, pgBackRest's reading of a bucket hides what was deleted by that time. Recovery
    itself fails if it ends before any other target.
    """
    if target.kind != "latest" or not source.as_of or source.view:
        return
    last = max(segments_of(archive, timeline_history(archive, archive.timeline)), default="")
    at = source.read(ArchiveTime, archive=archive.path, segment=last) if last else None
    end = f"at {times.local(at)}" if at else f"with segment {last or 'none'}"
    problem = f"the WAL that the bucket had as of {source.as_of} ends {end}"
    if (deleted := _deleted_wal(source, archive, last, now)) is None:
        guards.refuse(
            f"cannot tell whether later WAL was deleted: {problem}",
            f"If the cluster wrote until later, use an earlier {option('as_of')}. Or name a time"
            " as the target: the restore fails unless it reaches that time.",
        )
        return
    # What was deleted before the last segment arrived, such as a stray timeline, did not follow it.
    # pgBackRest compares whole seconds.
    until = times.parse(source.as_of).at
    if lost := [(int(when), name) for when, name in deleted if (at or 0) <= int(when) <= until]:
        when, name = min(lost)
        raise ClusterError(
            f"cannot recover to latest: {problem}, but {name} had followed, and was deleted",
            f"Use {option('as_of', times.local(when - 1))}, just before the deletion. To do"
            " without that WAL, name a time or an LSN as the target.",
        )


def _deleted_wal(
    source: BackupSource, archive: Archive, last: str, now: float
) -> list[tuple[float, str]] | None:
    """Only S3 lists deletions. The requests for that need keys, which a role of a host lacks."""
    store = source.store
    if not (isinstance(store, S3Store) and store.keys) or source.later:
        return None
    path = f"{store.path}{overlays.folder(source.overlay)}/{archive.path}"
    # pgBackRest can restore without the secrets file, and from an endpoint that pgha cannot ask.
    with suppress(ClusterError, DeployError, OperationError):
        keys = load_secrets().repositories.get(source.keys_name, {})
        if keys.keys() >= store.keys.keys():
            keys = {name: keys[name].strip() for name in store.keys}
            send = protection.sender(store, keys, now - time.time(), source.host)
            return bucket_history.deleted_wal(path, last, send)
    return None


def ignored(archive: Archive) -> list[str]:
    """Return a note for each stray timeline."""
    return [
        f"timeline {stray} is ignored, since the cluster has continued on {archive.timeline}: see"
        ' "The archive has a stray timeline" in docs/backups.md'
        for stray in archive.strays
        if not archive.chosen
    ]


def archive_now(node: Node, source: BackupSource) -> list[str]:
    """Let the primary archive its current segment; return a warning if that has failed."""
    if source.as_of:
        return []
    with step("archive the newest WAL"):
        segment = postgresql.switch_wal(node)
        arguments = {"stanza": node.cluster.stanza, "segment": segment, "repository": source.number}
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
    notes = []
    for end in wal.restores(history, path.backups[0].stop_lsn):
        # A restore begins the timeline after the newest one.
        given_up = min(number for number, text in archive.histories.items() if end in text) - 1
        notes.append(
            f"what an earlier restore gave up ({end}) is not included;"
            f" {option('timeline', given_up)} has it"
        )
    return notes


def read_tablespaces(source: BackupSource, path: RecoveryPath) -> dict[str, list[str]]:
    """Return the tablespaces in the backups of a path, by label. The first must be readable."""
    labels = [backup.label for backup in path.backups]
    tablespaces = source.read(BackupTablespaces, labels=labels) or {}
    if labels[0] not in tablespaces:
        raise ClusterError(
            f"pgBackRest on {source.host} could not read backup {labels[0]}",
            f"Run `{source.command} --set={labels[0]} info` there. If the backup is"
            ' damaged, see "Restore the cluster to a point in time" in docs/restore.md.',
            hosts=[source.host],
        )
    return tablespaces
