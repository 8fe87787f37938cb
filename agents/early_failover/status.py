"""The state of the service: in its log, in `systemctl status`, and as metrics."""

import json
import os
import socket
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from ..common import files
from .hangs import Cause

UNIT = "pgha-early-failover.service"
METRICS = "/run/pgha-early-failover/metrics.prom"
METRICS_SECONDS = 5.0
# Its time is that of this replica's last vote or switchover, for pgha-archive-get.
VOTED = "/run/pgha-early-failover/voted"
BLOCKED, FAILING = "no member is promoted: ", "failing: "
HANGS = "pgha_member_hangs"


class Status:
    def __init__(self) -> None:
        self._text, self._written = "", 0.0
        self._hanging: Mapping[str, Cause] = {}

    def set_hanging(self, hanging: Mapping[str, Cause]) -> None:
        """Show the causes by member."""
        for name, cause in hanging.items() - self._hanging.items():
            print(f"{name} cannot work: {cause.value}")
        if hanging != self._hanging:
            self._hanging, self._written = hanging, 0.0
            self.set(self._text)

    def set(self, text: str, detail: str = "") -> None:
        """Show a state. Only the log gets the detail."""
        if text != self._text:
            self._text, self._written = text, 0.0
            print(text + detail)
            notify(f"STATUS={text}")
        if time.monotonic() - self._written > METRICS_SECONDS:
            self._written = time.monotonic()
            with suppress(OSError):
                text = metrics(text, time.time()) + hang_metrics(self._hanging)
                files.replace(Path(METRICS), text)


def metrics(status: str, now: float) -> str:
    reason = json.dumps(status.removeprefix(BLOCKED), ensure_ascii=False)
    return (
        "# HELP pgha_gate_timestamp_seconds When the service for failovers last ran its loop.\n"
        f"# TYPE pgha_gate_timestamp_seconds gauge\npgha_gate_timestamp_seconds {now:.0f}\n"
        "# HELP pgha_gate_blocked Why no member is promoted.\n# TYPE pgha_gate_blocked gauge\n"
    ) + (f"pgha_gate_blocked{{reason={reason}}} 1\n" if status.startswith(BLOCKED) else "")


def hang_metrics(hanging: Mapping[str, Cause]) -> str:
    lines = [f"# HELP {HANGS} Why a member cannot serve applications.", f"# TYPE {HANGS} gauge"]
    lines += [f'{HANGS}{{member="{name}",cause="{c.value}"}} 1' for name, c in hanging.items()]
    return "".join(f"{line}\n" for line in lines)


def notify(message: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.sendto(message.encode(), os.environ["NOTIFY_SOCKET"])
