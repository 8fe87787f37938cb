"""Run a restored copy where it reaches nothing, for as long as it is used."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from threading import Event
from typing import Any

import gevent

from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import Target
from pgha.model.text import roughly, size
from pgha.operations import sessions
from pgha.operations.pgbackrest.restore_test import needed_mib
from pgha.operations.procedures.restore.source import BackupSource, archive_now
from pgha.operations.procedures.restore.tables import Recovery, recovery_to
from pgha.operations.sessions.copies.copy import Database, prepare, start, wait_until_ready
from pgha.operations.sessions.psql import Session, SessionError
from pgha.operations.util.screen import tell

BEAT_SECONDS, IDLE_SECONDS = 2, 1800
# A slow disk, and pgBackRest's start for each segment.
START_SECONDS, BYTES_PER_SECOND, SEGMENT_SECONDS = 10, 100 << 20, 0.3
# The kernel enforces these, so they also hold for extensions that pgha has never seen. On a member,
# /run has the socket of the real PostgreSQL, which would admit the user postgres.
SANDBOX = (
    "User=postgres", "PrivateNetwork=yes", "RestrictAddressFamilies=AF_UNIX",
    "TemporaryFileSystem=/run:ro", "ProtectSystem=strict", "NoNewPrivileges=yes",
    "InaccessiblePaths=/etc/pgha -/etc/pgbackrest -/etc/pgbackrest.conf -/etc/patroni",
    "Environment=LC_ALL=C PGCLIENTENCODING=UTF8",
)  # fmt: skip
YIELDING = ("Nice=19", "IOSchedulingClass=idle", "OOMScoreAdjust=1000")
OWN = "SET application_name = pgha"
IS_USED = """SELECT bool_or(state = 'active' OR state_change > now() - interval '5 s')
FROM pg_stat_activity WHERE backend_type = 'client backend' AND application_name <> 'pgha'"""


@contextmanager
def running(source: BackupSource, target: Target, name: str) -> Iterator[Database]:
    """Yield a database as it was. The host removes the copy when this block or process ends."""
    node = sessions.member(source.host)
    if target.kind != "before":
        for note in archive_now(node, source):
            tell(f"Warning: {note}.")
    recovery, is_ready = recovery_to(source, target), Event()
    tell(_estimate(node, recovery))
    copy, process = start(node, recovery, "lend", name)
    with ExitStack() as stack:
        stack.callback(_remove, process)
        stack.callback(gevent.spawn(_beat, process, is_ready).kill)
        wait_until_ready(process, copy, recovery, "restore a copy")
        is_ready.set()
        _start_server(node, copy)
        watcher = stack.enter_context(closing(copy.other().session))
        stack.callback(copy.session.close)
        prepare(copy)
        for session in (watcher, copy.session):
            session.run(OWN)
        stack.callback(gevent.spawn(_end_when_idle, watcher, process).kill)
        yield copy


def confined(copy: Database, options: Sequence[str]) -> list[str]:
    """Return the start of a command with which root runs a program in the sandbox."""
    rules = (f"--property={each}" for each in (*SANDBOX, f"ReadWritePaths={copy.folder}"))
    return ["systemd-run", "--quiet", "--collect", *rules, *options]


def _estimate(node: Node, recovery: Recovery) -> str:
    seconds = START_SECONDS + recovery.size / BYTES_PER_SECOND + recovery.segments * SEGMENT_SECONDS
    disk = size(needed_mib(node.cluster, recovery.size >> 20) << 20)
    return f"The copy needs about {roughly(seconds)}, and {disk} of disk on {node.name}."


def _start_server(node: Node, copy: Database) -> None:
    rules = ("Type=forking", "TimeoutStartSec=10min", *(YIELDING if node.is_postgres else ()))
    words = [
        *confined(copy, ["--unit=pgha-copy", *(f"--property={each}" for each in rules)]),
        f"{copy.tools.bin}/pg_ctl", "start", "-t", "600", "-D", f"{copy.folder}/data",
        "-o", f"--config-file={copy.folder}/sandbox.conf",
    ]  # fmt: skip
    process = sessions.start(node.name, words, "root", stdout=subprocess.DEVNULL)
    process.communicate()
    if process.returncode:
        hint = "`journalctl -u pgha-copy` there says why."
        raise ClusterError(f"could not start {copy.where} in its sandbox", hint)


def _beat(process: Any, is_ready: Event) -> None:
    with suppress(OSError, ValueError):  # the copy is gone
        while True:
            process.stdin.write(b"\n" if is_ready.is_set() else b"progress\n")
            process.stdin.flush()
            gevent.sleep(BEAT_SECONDS)


def _end_when_idle(session: Session, process: Any) -> None:
    idle = 0
    with suppress(SessionError):  # the copy is gone
        while idle < IDLE_SECONDS:
            gevent.sleep(BEAT_SECONDS)
            idle = 0 if session.value(IS_USED) else idle + BEAT_SECONDS
        process.stdin.close()
        tell(f"\nThe copy is removed, since it was idle for {roughly(IDLE_SECONDS)}.")


def _remove(process: Any) -> None:
    """Wait until the host has removed the copy, and say if it had to do that early."""
    with suppress(OSError):
        process.stdin.close()
    if b"is almost full" in process.stdout.read():
        raise ClusterError(
            "the copy was removed, because its disk was almost full",
            "Enlarge the disk of pgbackrest_restore_test_path, or choose another one.",
        )
