"""One change at a time: a run that changes the cluster holds a lock until it ends.

Until a run ends, a process locks a file on a majority of the etcd hosts. So two runs always meet on
at least one host, whatever --limit selects, and the lock works before etcd does.
"""

import getpass
import os
import socket
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any

from pyinfra import host, logger, state
from pyinfra.api.exceptions import ConnectError
from pyinfra.api.state import BaseStateCallback
from typing_extensions import override

from pgha.facts.lock import FILE, TAKEN, LockHolder
from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.tasks import command
from pgha.operations import run
from pgha.operations.internals import steps
from pgha.operations.util import connection
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.screen import is_own_step

# Describes the run that holds the lock. Runs that it starts, such as the switchover of a drill,
# inherit the variable and so the lock.
VARIABLE = "PGHA_RUN"

# Hosts release the lock up to a second after a run ends. The next run can start sooner:
# `pgha restore --new-hosts` restores right after its deploy.
RELEASE_SECONDS = 3
# A run that is refused, because this one holds the lock on other hosts, ends within this time.
REFUSED_SECONDS = 10 + RELEASE_SECONDS

_locked: set[str] = set()
"""The hosts on which this run holds the lock."""


def take(leaving: Sequence[Host]) -> None:
    """Take the lock for this run, or refuse to go on if another run holds it.

    + leaving: further hosts to lock. For a run with the old inventory, they may be the majority.
    """
    if run.is_preview():
        return
    os.environ.setdefault(VARIABLE, _describe())
    active, members = run.active_hosts(), run.cluster().etcd_members
    missing = len(leaving) + len(members) // 2 + 1
    for member in (*leaving, *sorted(members, key=lambda member: member.name not in active)):
        try:
            holder = _holder_after(RELEASE_SECONDS, member.name) if missing else None
        except ConnectError:
            continue
        if holder == TAKEN:
            _locked.add(member.name)
            missing -= 1
        elif holder:
            raise ClusterError(
                f"another run is changing this cluster: {holder}",
                "Wait until it has ended, and run this again. If the machine that started"
                f" it is lost, remove {FILE} on every etcd host.",
            )
    connection.on_reconnect(_take_again)
    if tasks.own_script:
        state.add_callback_handler(_AfterOwnReconnect())
    if missing:
        logger.warning(
            "could not lock a majority of the etcd hosts: make sure that no other run is active"
        )


class _AfterOwnReconnect(BaseStateCallback):
    """One of the user's steps, such as a reboot, may connect again without one of pgha's waits."""

    def __init__(self) -> None:
        self.lost: set[str] = set()

    @override
    def host_connect(self, state: Any, host: Any) -> None:  # type: ignore[override]
        identifier = steps.running(host)
        if identifier and is_own_step(identifier):
            self.lost.add(host.name)

    @override
    def operation_host_success(self, *_: Any) -> None:  # type: ignore[override]
        with report_errors():
            if host.name in self.lost and _take_again():
                self.lost.remove(host.name)


def _take_again() -> bool:
    """Take the lock that this host lost with its connection. Return whether that worked."""
    if host.name not in _locked:
        return True
    holder = _holder_after(REFUSED_SECONDS)
    if holder and holder != TAKEN:
        raise ClusterError(
            f"another run began to change this cluster while {host.name} was unreachable: {holder}",
            "Wait until it has ended, and run this again.",
        )
    return holder == TAKEN


def _holder_after(seconds: int, on: str | None = None) -> str | None:
    """Try to take the lock for this many seconds. Return the last result of LockHolder."""
    for waited in range(seconds + 1):
        holder = read(LockHolder, on=on, fresh=True, run=os.environ[VARIABLE])
        if not holder or holder == TAKEN:
            break
        if waited < seconds:
            time.sleep(1)
    return holder


def _describe() -> str:
    """Return what this run does, and who started it, where and when. No other run has the same."""
    script = command(run.task().name)
    user, machine, now = getpass.getuser(), socket.gethostname(), datetime.now(UTC)
    return (
        f"{script}, started by {user} on {machine} at {now:%Y-%m-%d %H:%M} UTC"
        f" (process {os.getpid()})"
    )
