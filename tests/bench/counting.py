"""Run the `pgha` of the current folder, and record its commands and the time of each step.

    python -P tests/bench/counting.py RESULT.json [ARGUMENTS]

Writes JSON: {"sent": {host: number of commands and file transfers}, "steps": {step: seconds}}.
"""

# ruff: noqa: E402
import sys
import time

STARTED = time.monotonic()
if __name__ == "__main__":
    sys.path.insert(0, "")
    from pgha.__main__ import main  # before all other imports, as in `pgha` itself

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from pyinfra.api import Host, operations
from pyinfra.connectors.ssh import SSHConnector

# Each command opens a session channel, each upload or download is one transfer over the host's SFTP
# channel. With sudo, the connector runs `cp` and `rm` around a transfer through its own
# run_shell_command, so they are counted too. Opening the SFTP channel is not.
SENDING_METHODS = ("run_shell_command", "put_file", "get_file")
COUNTS: Counter[str] = Counter()
PERIODS = defaultdict[str, list[tuple[float, float]]](list)
"""By step, its start and its end on each host."""


def counted(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method of SSHConnector so that its calls are counted by host."""

    def call(self: SSHConnector, *arguments: Any, **options: Any) -> Any:
        COUNTS[self.host.name] += 1
        return method(self, *arguments, **options)

    return call


def time_calls(owner: object, name: str, step: Callable[..., str]) -> None:
    """Record the period of each call of a function, for the step that its arguments stand for."""
    function = getattr(owner, name)

    def call(*arguments: Any, **options: Any) -> Any:
        began, periods = time.monotonic(), PERIODS[step(*arguments)]
        try:
            return function(*arguments, **options)
        finally:
            periods.append((began, time.monotonic()))

    setattr(owner, name, call)


def total(periods: Iterable[tuple[float, float]]) -> float:
    """Return how many seconds at least one of the periods covers."""
    seconds = end = 0.0
    for began, ended in sorted(periods):
        seconds += max(0.0, ended - max(began, end))
        end = max(end, ended)
    return seconds


def steps() -> dict[str, float]:
    periods = [period for each in PERIODS.values() for period in each]
    first = min(periods)[0]
    return {
        "Import modules, and validate the settings": first - STARTED,
        **{step: total(each) for step, each in PERIODS.items() if step},
        "Compute on the control machine": time.monotonic() - first - total(periods),
    }


if __name__ == "__main__":
    output = Path(sys.argv.pop(1))
    for name in SENDING_METHODS:
        setattr(SSHConnector, name, counted(getattr(SSHConnector, name)))
    time_calls(SSHConnector, "connect", lambda _: "Connect")
    time_calls(operations, "_run_single_op", lambda state, key: min(state.get_op_meta(key).names))
    time_calls(Host, "get_fact", lambda host, *_: "Read the hosts" * (not host.state.is_executing))
    try:
        main()
    finally:
        output.write_text(json.dumps({"sent": COUNTS, "steps": steps()}))
