"""Restore a database beside the data directory, where no client can reach it, in two steps.

recover   Restore a backup and recover it to the target, without leaving its timeline: nothing is
          written to the archive. The cluster keeps running meanwhile, so a target that cannot be
          reached is reported before any member stops. The target `latest` is left to the next step.
promote   With the cluster stopped, finish the recovery, switch to a new timeline, shut down.

Each step can be interrupted at any point and started again. It continues from the mark.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from . import intruder, isolation, points, promoted, tools
from .state import Restore

NOT_IN_ARCHIVE = 3  # the exit status
OLD_SETTINGS = "recovery_|restore_command|archive_cleanup_command|primary_|promote_|shared_buffers"
MISSED = "recovery ended before configured recovery target|before consistent recovery point"
NO_LOGIN = (
    "the role postgres cannot use the database postgres in the restored data. Choose an earlier"
    " time. After a break-in, do so on new hosts: see step 6 in docs/break-in.md"
)
# The configuration in the backup is that of a member. The report reads this server's log.
OVERRIDES = {
    "ssl": "off", "default_transaction_read_only": "on", "primary_conninfo": "",
    "primary_slot_name": "", "recovery_end_command": "", "archive_cleanup_command": "",
    "logging_collector": "off", "log_destination": "stderr", "log_min_messages": "log",
    "timezone": "UTC", "log_timezone": "UTC", "lc_messages": "C",
}  # fmt: skip


def recover(restore: Restore) -> None:
    if restore.mark.startswith(("reached", "promoted")):
        return
    last = ""
    for backup in restore.backups:
        label, _, own_last = backup.partition("=")
        last = own_last or last
        if restore.mark != f"restored {label}":
            _restore_backup(restore, label, last)
        if not restore.target or _reaches_target(restore, last):
            restore.set_mark(f"reached with {label}")
            return
        restore.log(f"{label} does not lead to the target")
    print("the target is not in the archive", file=sys.stderr)
    sys.exit(NOT_IN_ARCHIVE)


def _restore_backup(restore: Restore, label: str, last: str) -> None:
    data = restore.data
    restore.log(f"restoring {label}")
    # Left over if the host went down during a recovery. No PostgreSQL uses this data now.
    (data / "postmaster.pid").unlink(missing_ok=True)
    if restore.wal_script:
        tools.run(restore.wal_script, "remove", data)
    # --delta keeps the files of an interrupted restore whose checksums match. Without the timeline,
    # pgBackRest would refuse a backup that is not in the history of the newest one.
    options = (f"--set={label}", "--target-timeline=current", "--delta")
    tools.run(*restore.pgbackrest, *options, "restore")
    if restore.wal_script:
        tools.run(restore.wal_script, "move", data)
    # Remove old settings. They would override those of Patroni or of this recovery.
    (data / "patroni.dynamic.json").unlink(missing_ok=True)
    (data / "standby.signal").unlink(missing_ok=True)
    (data / "postgresql.auto.conf").touch()
    _delete_lines(data / "postgresql.auto.conf", f"^[# ]*(?i:{OLD_SETTINGS})|pgBackRest")
    if restore.is_suspect:
        intruder.replace_configuration(restore)
    elif restore.is_clone:
        _delete_lines(data / "postgresql.auto.conf", "^[# ]*(?i:archive_)")
    # Patroni writes every recovery_target_* to postgresql.conf, even empty ones. PostgreSQL counts
    # an empty one as a second target and refuses to start.
    _delete_lines(data / "postgresql.conf", "^ *(?i:recovery_target)")
    if restore.target.startswith("recovery_target_name="):
        name = restore.target.partition("=")[2]
        points.require_unique(name, restore.follow, data, [restore.program, "get"], last)
    (data / "recovery.signal").touch()
    restore.set_mark(f"restored {label}")
    restore.log(f"restored {label}")


def _delete_lines(file: Path, pattern: str) -> None:
    """Replace a file. If it is a link, its target may be the configuration of live PostgreSQL."""
    new = file.with_suffix(".new")
    tools.write_lines(new, [line for line in tools.lines_of(file) if not re.search(pattern, line)])
    shutil.copymode(file, new)
    new.replace(file)


def _reaches_target(restore: Restore, last: str) -> bool:
    """Return False if this backup does not lead to the target; raise Failure for other errors."""
    # Live PostgreSQL may run on this host: leave its memory alone.
    server = _start(restore, last, shared_buffers="256MB", recovery_target_action="shutdown")
    log = _wait(restore, server)
    if any("shutdown at recovery target" in line for line in log):
        return True
    if not any(re.search(MISSED, line) for line in log):
        raise tools.Failure(_errors(log))
    print(_errors(log), file=sys.stderr)
    return False


def promote(restore: Restore) -> None:
    data = restore.data
    if not restore.mark and not restore.backups:
        # An undo: the data is complete. It is only recovered to switch to a new timeline.
        (data / "recovery.signal").touch()
        (data / "standby.signal").unlink(missing_ok=True)
        restore.set_mark("reached")
    if restore.mark.startswith("promoted"):
        return
    if not restore.mark.startswith("reached"):
        raise tools.Failure("no backup has been recovered to the target yet")
    # Without recovery.signal, an interrupted run has already promoted the data. Only the shutdown
    # is missing.
    if (data / "recovery.signal").exists():
        _reserve_timelines(restore)
    log = _run_until_promoted(restore)
    state = tools.control_data(data).get("Database cluster state")
    if (data / "recovery.signal").exists() or state != "shut down":
        raise tools.Failure(_errors(log))
    restore.set_mark("promoted")


def _reserve_timelines(restore: Restore) -> None:
    """Keep the promotion from taking a timeline ID that is in use.

    A promotion takes the first ID after the current one that has no history file. An ID that is in
    use but has no history in the archive would be used twice, and the archive would refuse the
    second WAL of the same name. A placeholder in pg_wal makes PostgreSQL skip such an ID.
    """
    for timeline in range(restore.timeline + 1, restore.highest + 1):
        path = Path(f"pg_wal/{timeline:08X}.history")
        get = (restore.program, "get", path.name, path)
        if not (restore.data / path).exists() and not tools.succeeds(*get, cwd=restore.data):
            (restore.data / path).write_text("1\t0/0\ttaken\n")


def _run_until_promoted(restore: Restore) -> list[str]:
    """Run PostgreSQL until it is promoted or fails, and return its log."""
    options = f"--stanza={restore.stanza} --pg1-path={restore.data} --no-archive-async"
    # A clone must not write to the original's archive. Its WAL waits for its own archive. It also
    # waits if the stanza has changed since `as_of`.
    is_waiting = restore.is_clone or restore.as_of
    server = _start(
        restore,
        # The settings in the backup may be those of a host with more memory.
        shared_buffers=restore.shared_buffers,
        archive_mode="on",
        archive_command="false" if is_waiting else f"pgbackrest {options} archive-push %p",
        recovery_target_action="promote",
    )
    os.environ["PGOPTIONS"] = tools.session_options(restore.options, restore.data)
    if restore.is_suspect:
        os.environ["PGOPTIONS"] += f" {intruder.OPTIONS}"
    while server.poll() is None:
        # Connections are refused until the promotion, since hot_standby is off.
        if tools.succeeds("pg_isready", "-q", "-h", restore.run_dir, "-p", str(restore.port)):
            if not tools.succeeds(*restore.psql(), "-c", "CHECKPOINT"):
                raise tools.Failure(NO_LOGIN)
            promoted.prepare(restore)
            # PostgreSQL archives the remaining WAL before it stops.
            tools.output("pg_ctl", "-D", restore.data, "stop", "-m", "fast", "-t", "600")
            break
        time.sleep(0.5)
    return _wait(restore, server)


def _start(restore: Restore, last: str = "", **more: str) -> subprocess.Popen[bytes]:
    """Start PostgreSQL. Only this program can connect."""
    hba = Path(restore.run_dir, "hba")
    hba.write_text("local all postgres peer\n")
    # A named timeline needs its history file. A repository that is younger than the timeline has
    # none; data that is already on the timeline can follow it without one, as `current`.
    current = tools.control_data(restore.data).get("Latest checkpoint's TimeLineID")
    parameters = {
        **isolation.recovering(hba.parent, hba, f'{restore.program} get %f "%p" {last}'),
        **OVERRIDES,
        "config_file": f"{restore.data}/postgresql.conf",
        "port": str(restore.port),
        "recovery_target_inclusive": restore.inclusive,
        "recovery_target_timeline": "current" if current == restore.follow else restore.follow,
        **more,
    }
    words = ["postgres", "-D", restore.data_dir, *isolation.as_options(parameters)]
    words += ["-c", restore.target] if restore.target else []
    with restore.server_log.open("wb") as log:
        return subprocess.Popen(words, stdout=log, stderr=log)


def _wait(restore: Restore, server: subprocess.Popen[bytes]) -> list[str]:
    """Wait until PostgreSQL has ended, and return its log."""
    server.wait()
    log = tools.lines_of(restore.server_log)
    restore.keep(log)
    return log


def _errors(log: list[str]) -> str:
    return "\n".join([line for line in log if re.search("FATAL|PANIC", line)] or log[-5:])


def main() -> None:
    # systemd stops the unit with SIGINT, which PostgreSQL receives as well.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    with tools.exiting():
        {"recover": recover, "promote": promote}[sys.argv[1]](Restore(**tools.settings()))
