"""Whether the WAL archive is complete: by its files, by pgBackRest's checks, and by a restore."""

import json
import shlex
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime

from pgha.chaos import invariants, steps
from pgha.chaos.catalogue import CUT_POWER, SINGLE
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Write
from pgha.chaos.target import Target, TargetError, wait_until

ARCHIVED_SECONDS = 120.0
# pg_switch_wal() does nothing in an empty segment, so write a message first.
_SWITCH_WAL = (
    'cd / && runuser -u postgres -- psql -XAtq -c "SELECT pg_walfile_name('
    "pg_logical_emit_message(true, 'pgha', 'archive'))\" -c 'SELECT pg_switch_wal()' | head -1"
)
# This is more than the 8 segments that Patroni keeps by default, and `pgha check` accepts it.
_FALL_BEHIND = steps.shell(
    "pkill -STOP -f '^postgres: .*archiver' &&"
    f" for _ in $(seq 20); do {_SWITCH_WAL} || exit 1; done"
)
# The host returns later, and would archive these segments. Its recovery needs none of them.
_LOSE_BACKLOG = steps.shell(r"""set -e; cd /data/pgdata/pg_wal
backlog=$(runuser -u postgres -- psql -XAtq -c CHECKPOINT -c "
    SELECT left(name, 24) FROM pg_ls_archive_statusdir(), pg_control_checkpoint()
    WHERE name ~ '^\w{24}\.ready' AND left(name, 24) < redo_wal_file COLLATE \"C\"")
test -n "$backlog"
for segment in $backlog; do rm "$segment" "archive_status/$segment.ready"; done
""")
PRIMARY_LOST_WITH_BACKLOG = replace(
    SINGLE["primary-killed"],
    name="primary-lost-with-backlog",
    inject=steps.in_order(_FALL_BEHIND, steps.last(5), _LOSE_BACKLOG, CUT_POWER),
    count=2,
)
# The server is promoted, since recovery ends while DROP TABLE holds its lock. It archives nothing.
_RESTORE = """set -e; cd /
scratch=$(mktemp -d /var/tmp/round.XXXXXX); data=$scratch/data
trap '{bin}/pg_ctl stop -s -m immediate -D $data 2>/dev/null || true; rm -rf $scratch' EXIT
pgbackrest="pgbackrest --stanza={stanza} --log-level-console=warn --reset-pg1-host --pg1-path=$data"
$pgbackrest --set={label} --type=none restore >&2
echo 'local all postgres peer' >$data/pg_hba.conf
touch $data/recovery.signal
cat >$data/postgresql.auto.conf <<END
restore_command = '$pgbackrest --no-archive-async archive-get %f "%p"'
recovery_target_time = '{time}'
recovery_target_timeline = '{timeline}'
recovery_target_action = promote
recovery_end_command = ''
listen_addresses = ''
unix_socket_directories = '$scratch'
hba_file = '$data/pg_hba.conf'
ident_file = '$data/pg_ident.conf'
archive_mode = off
logging_collector = off
ssl = off
fsync = off
END
fail() {{ grep -E 'restored log|FATAL|PANIC' $scratch/log | tail -3 >&2; exit 1; }}
query() {{ psql -XAtq -h $scratch -p {port} -d {database} -c "$1"; }}
{bin}/pg_ctl start -s -D $data -l $scratch/log >&2 || fail
until [ "$(query 'SELECT pg_is_in_recovery()' 2>/dev/null)" = f ]; do
    {bin}/pg_ctl status -D $data >/dev/null || fail
    sleep 0.2
done
query 'SELECT id FROM {table}'
"""


def back_up(target: Target) -> str:
    """Take an incremental backup, so that a restore replays little WAL; return its label."""
    repository, stanza = target.cluster.backup_hosts[0].name, target.cluster.stanza
    target.control.shell(repository, "systemctl start pgbackrest-backup@incr")
    info = f"cd / && runuser -u postgres -- pgbackrest --stanza={stanza} --output=json info"
    return str(json.loads(target.control.shell(repository, info))[0]["backup"][-1]["label"])


def lost_in_restore(
    target: Target, programs: str, label: str, plan: LoadPlan, writes: Sequence[Write]
) -> list[str]:
    """Restore a backup on the repository host, and return the acknowledged writes that it lacks.

    Recovery ends after the last of them, since the clients have dropped their table by now.
    Raises TargetError if it does not get there.

    + programs: PostgreSQL's directory for them
    """
    _archive_all(target)
    end = max(write.ended for write in writes if write.outcome == "acknowledged")
    cluster = target.cluster
    script = _RESTORE.format(
        bin=programs, stanza=cluster.stanza, label=label, timeline=target.timeline(),
        time=f"{datetime.fromtimestamp(end, UTC):%F %T.%f}+00", port=cluster.postgresql.port,
        database=plan.login["dbname"], table=plan.table,
    )  # fmt: skip
    run = f"runuser -u postgres -- sh -c {shlex.quote(script)}"
    ids = target.control.shell(cluster.backup_hosts[0].name, run)
    return invariants.lost_writes(writes, {*map(int, ids.split())})


def _archive_all(target: Target) -> None:
    """Wait until the current WAL segment is in the archive; raises TargetError."""
    primary = target.primary()
    segment = target.control.shell(primary, _SWITCH_WAL)
    is_archived = (
        "cd / && runuser -u postgres -- psql -XAtqc"
        f" \"SELECT last_archived_wal >= '{segment}' FROM pg_stat_archiver\""
    )
    wait_until(
        f"{segment} in the archive",
        lambda: target.output(primary, is_archived) == "t",
        ARCHIVED_SECONDS,
    )


def problems(target: Target) -> list[str]:
    """Return what is wrong with the archive, after the current WAL segment has reached it."""
    try:
        _archive_all(target)
    except TargetError as error:
        return [str(error)]
    repository, stanza = target.cluster.backup_hosts[0].name, target.cluster.stanza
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
