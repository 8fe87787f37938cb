"""Ends the wait for a command whose host hangs.

A command has no time limit of its own: it may copy terabytes. So a second one observes its host.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar

import gevent
from paramiko import SSHException
from pyinfra.api import Host

from facts.host import READ_HANGS, hangs_in
from operations.util.connection import HANGING_HINT
from operations.util.screen import tell

T = TypeVar("T")
# A disk that is only busy recovers within a minute. Quick commands cost no second round trip.
LOOK_SECONDS, LOOKS, ANSWER_SECONDS = 15, 4, 120


def watched(host: Host, command: Callable[[], T]) -> T:
    """Run a command. If its host hangs, the connection is closed, and so the command fails."""
    watcher = gevent.spawn_later(LOOK_SECONDS, _watch, host.name, host.connector)
    try:
        return command()
    finally:
        watcher.kill(block=False)


def _watch(name: str, connector: Any) -> None:
    client, looks = connector.client, 0
    while True:
        cause = _cause(name, client)
        looks = looks + 1 if cause else 0
        if cause is None or looks == LOOKS:
            reason = cause or f"it has not answered for {ANSWER_SECONDS} s"
            tell(f"stopped waiting for {name}: {reason}\n    HINT: {HANGING_HINT}")
            client.get_transport().close()
            return
        gevent.sleep(LOOK_SECONDS)


def _cause(name: str, client: Any) -> str | None:
    """Return why a host hangs, "" if it does not, or None if it does not answer."""
    with gevent.Timeout(ANSWER_SECONDS, False):
        with suppress(SSHException, OSError, EOFError):  # the command notices a lost connection
            _, output, _ = client.exec_command(READ_HANGS)
            return hangs_in(output.read().decode(errors="replace")).get(name, "")
        return ""
    return None
