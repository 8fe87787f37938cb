"""Run pyinfra's command line, and record what it sends to each host, and where its time goes.

    python -P tests/bench/counting.py RESULT.json INVENTORY DEPLOY [OPTIONS]

Writes JSON: {"sent": {host: number of commands and file transfers}, "spent": {part: seconds}}.
"""

import gevent.monkey

if __name__ == "__main__":  # before all other imports, as in pyinfra's own entry point
    gevent.monkey.patch_all()

import json
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

STARTED = time.monotonic()

from pyinfra.connectors.ssh import SSHConnector  # noqa: E402

# Each command opens a session channel, each upload or download is one transfer over the host's SFTP
# channel. With sudo, the connector runs `cp` and `rm` around a transfer through its own
# run_shell_command, so they are counted too. Opening the SFTP channel is not.
SENDING_METHODS = ("run_shell_command", "put_file", "get_file")
COUNTS: Counter[str] = Counter()
CONNECTING: list[tuple[float, float]] = []
WAITING: list[tuple[float, float]] = []
"""When a host was connecting, and when a command was running on one: start and end of each."""


def counted(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method of SSHConnector so that its calls are counted by host, and timed."""

    def call(self: SSHConnector, *arguments: Any, **options: Any) -> Any:
        COUNTS[self.host.name] += 1
        return timed(method, WAITING)(self, *arguments, **options)

    return call


def timed(method: Callable[..., Any], periods: list[tuple[float, float]]) -> Callable[..., Any]:
    """Wrap a method so that the period of each call is added to a list."""

    def call(*arguments: Any, **options: Any) -> Any:
        began = time.monotonic()
        try:
            return method(*arguments, **options)
        finally:
            periods.append((began, time.monotonic()))

    return call


def total(periods: Iterable[tuple[float, float]]) -> float:
    """Return how many seconds at least one of the periods covers."""
    seconds = end = 0.0
    for began, ended in sorted(periods):
        seconds += max(0.0, ended - max(began, end))
        end = max(end, ended)
    return seconds


if __name__ == "__main__":
    from pyinfra_cli.main import main

    output = Path(sys.argv.pop(1))
    for name in SENDING_METHODS:
        setattr(SSHConnector, name, counted(getattr(SSHConnector, name)))
    SSHConnector.connect = timed(SSHConnector.connect, CONNECTING)  # type: ignore[method-assign]
    loaded = time.monotonic()
    try:
        main()
    finally:
        spent = {
            "import of pyinfra": loaded - STARTED,
            "connections to the hosts": total(CONNECTING),
            "commands on the hosts": total(WAITING),
        }
        spent["the rest: pyinfra's and this project's own code"] = (
            time.monotonic() - STARTED - sum(spent.values())
        )
        output.write_text(json.dumps({"sent": COUNTS, "spent": spent}))
