"""Whether the WAL archive is complete, by its files and by pgBackRest's own checks."""

from pgha.chaos import invariants
from pgha.chaos.target import Target, TargetError, wait_until

ARCHIVED_SECONDS = 120.0
# pg_switch_wal() does nothing in an empty segment, so write a message first.
_SWITCH_WAL = (
    'cd / && runuser -u postgres -- psql -XAtq -c "SELECT pg_walfile_name('
    "pg_logical_emit_message(true, 'pgha', 'archive'))\" -c 'SELECT pg_switch_wal()' | head -1"
)


def problems(target: Target) -> list[str]:
    """Return what is wrong with the archive, after the current WAL segment has reached it."""
    primary, repository = target.primary(), target.cluster.backup_hosts[0].name
    segment = target.control.shell(primary, _SWITCH_WAL)
    is_archived = (
        "cd / && runuser -u postgres -- psql -XAtqc"
        f" \"SELECT last_archived_wal >= '{segment}' FROM pg_stat_archiver\""
    )
    try:
        wait_until(
            f"{segment} in the archive",
            lambda: target.output(primary, is_archived) == "t",
            ARCHIVED_SECONDS,
        )
    except TargetError as error:
        return [str(error)]
    stanza = target.cluster.stanza
    pgbackrest = f"cd / && runuser -u postgres -- pgbackrest --stanza={stanza}"
    files = target.control.shell(
        repository, f"{pgbackrest} --log-level-console=off repo-ls --recurse archive/{stanza}"
    )
    found = invariants.archive_gaps(line.rpartition("/")[2] for line in files.splitlines())
    for command in ("check", "verify"):
        try:
            target.control.shell(repository, f"{pgbackrest} --log-level-console=warn {command}")
        except TargetError as error:
            found.append(f"pgbackrest {command}: {error}")
    return found
