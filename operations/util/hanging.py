"""Ends the wait for a command whose host hangs.

A command has no time limit of its own: it may copy terabytes. So a second one observes its host.
"""

from collections.abc import Callable, Iterator
from typing import Any, TypeVar

import gevent
from pyinfra.api import Host

from pgha.facts.host import READ_HANGS, hangs_in
from pgha.facts.processes import READ_PROCESSES, Blocked, blocked_in
from pgha.operations.internals import transport
from pgha.operations.util.connection import HANGING_HINT
from pgha.operations.util.screen import tell

T = TypeVar("T")
# A disk that is only busy recovers within a minute. Quick commands cost no second round trip.
LOOK_SECONDS, LOOKS, ANSWER_SECONDS = 15, 4, 120
# Not every hang is reported, such as that of a backup disk. The kernel's hung_task_timeout_secs.
BLOCKED_SECONDS = 120


def watched(host: Host, command: Callable[[], T]) -> T:
    """Run a command. If its host hangs, the connection is closed, and so the command fails."""
    watcher = gevent.spawn_later(LOOK_SECONDS, _watch, host)
    try:
        return command()
    finally:
        watcher.kill(block=False)


def _watch(host: Host) -> None:
    connection: Any = transport.of(host)
    reason = next(filter(None, _reasons(host.name, connection)))
    tell(f"stopped waiting for {host.name}: {reason}\n    HINT: {HANGING_HINT}")
    connection.close()


def _reasons(name: str, connection: Any) -> Iterator[str]:
    """Yield for each look at a host why its command has to end, or ""."""
    reports, seen = 0, dict[Blocked, int]()
    while (output := _look(connection)) is not None:
        cause = hangs_in(output).get(name, "")
        reports = reports + 1 if cause else 0
        yield cause if reports >= LOOKS else ""
        seen = {each: seen.get(each, -1) + 1 for each in blocked_in(output)}
        for process, pauses in seen.items():
            if pauses * LOOK_SECONDS >= BLOCKED_SECONDS:
                yield f"{process} for {BLOCKED_SECONDS} s"
        gevent.sleep(LOOK_SECONDS)
    yield f"it has not answered for {ANSWER_SECONDS} s"


def _look(connection: Any) -> str | None:
    """Return a host's reports of hangs and its processes, or None if it does not answer."""
    with gevent.Timeout(ANSWER_SECONDS, False):
        # The watched command notices a lost connection.
        return transport.output_of(connection, f"{READ_HANGS}; {READ_PROCESSES}")
    return None
