"""After a rotation, find the passphrase whose backups lead to a target."""

import re
from contextlib import suppress
from dataclasses import replace

from pgha.facts.restorable import ArchiveListing, Restorable, RestorableBackups, StanzaIsDamaged
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.pitr import find_path
from pgha.model.procedures.restore.targets import Target
from pgha.model.secrets import overlays, passphrase_folder
from pgha.model.tasks import option
from pgha.operations.procedures.restore.source import BackupSource, read_repository
from pgha.operations.util.reading import read


def for_target(source: BackupSource, target: Target) -> BackupSource:
    """Return the source with the newest passphrase that leads to a target, unless one is chosen."""
    if source.is_former or not source.earlier:
        return _with_later_wal(source)
    if target.kind == "latest":
        # If the present backups were deleted, older ones would lose data without any error.
        backups = source.read(RestorableBackups)
        if backups and not backups["backups"]:
            then = " at that time" if source.as_of else ""
            past = "use an earlier time" if source.as_of else f"add {option('as_of', 'TIME')}"
            raise ClusterError(
                f"{source.name} has no backup with its present passphrase{then}",
                f"If the rotation was not completed{then}, add {_option(source)}. If the backups"
                f" were deleted, {past}.",
            )
        return source
    refusing = source
    for overlay in (source.overlay, *reversed(source.earlier)):
        candidate = _with_later_wal(replace(source, overlay=overlay))
        with suppress(ClusterError):
            backups, archive = read_repository(candidate, target)
            if backups["backups"] and target.kind == "time":
                refusing = candidate  # so that a refusal names the oldest backup of all
            find_path(target, backups["backups"], archive, backups["now"])
            return candidate
    return refusing


def _with_later_wal(source: BackupSource) -> BackupSource:
    """Add the later passphrases whose archive continues that of a former one."""
    if not source.is_former or not (own := source.read(RestorableBackups)):
        return source
    later = []
    for overlay in source.passphrases[len(source.earlier) + 1 :]:
        other = replace(source, overlay=overlay).read(RestorableBackups)
        # One that cannot be read must fail the restore, and not end its WAL.
        if other is None or other["systems"][:1] == [own["system"]]:
            later.append(overlay)
    return replace(source, later=tuple(later))


def refuse_outdated_clone(source: BackupSource, path: str) -> None:
    """Raise ClusterError if the WAL in a store's path or a view goes on with another passphrase."""
    top, *number = re.split("/passphrase-(?=[0-9]+$)", path)
    following = top + passphrase_folder(int(number[0]) + 1 if number else 2)
    as_of = "" if source.view else source.as_of
    archive = replace(source, view=following).read(ArchiveListing, histories=False, as_of=as_of)
    if archive and archive.segments:
        hint = f"Use the path {following} in clone_source, and the passphrase of that folder."
        if source.view:  # the repository host has chosen the newest folder with a backup
            hint = f"Use {option('as_of')} before the rotation, or after the end of its backup."
        raise ClusterError(
            f"cannot clone the latest data of {source.name}: its passphrase was rotated",
            f"{hint} Or name a time before the rotation as the target.",
        )


def refuse_beyond_repair(source: BackupSource) -> None:
    """Raise ClusterError if the stanza is damaged, and did not exist at the source's time."""
    if not source.is_former:
        return
    then = replace(source, overlay=source.passphrases[-1]).read(RestorableBackups)
    if then and then["stanza"]:
        return
    if read(StanzaIsDamaged, source.host, stanza=source.stanza, repository=source.number):
        raise ClusterError(
            f"the stanza in {source.name} is damaged, and cannot be repaired as of {source.as_of}:"
            " its passphrase was rotated later",
            f"Use {option('as_of')} between the rotation and the damage, and name the earlier time"
            " as the target. If the rotation was interrupted, complete it first. After a break-in,"
            " follow docs/break-in.md.",
        )


def not_searched(source: BackupSource, backups: Restorable, since: float) -> list[str]:
    """Return a note if a search from some time on may need the WAL of a former passphrase."""
    if source.earlier and all(backup.stop_time > since for backup in backups["backups"]):
        return [f"to search the WAL from before the new passphrase, add {_option(source)}"]
    return []


def _option(source: BackupSource) -> str:
    return option("repository", overlays.name(source.earlier[-1]))
