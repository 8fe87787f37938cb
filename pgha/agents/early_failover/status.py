"""The state of the service: in its log, in `systemctl status`, and as metrics."""

import json
import os
import socket
import time
from contextlib import suppress
from pathlib import Path

UNIT = "pgha-early-failover.service"
METRICS = "/run/pgha-early-failover/metrics.prom"
METRICS_SECONDS = 5.0
# Its time is that of this member's last vote, for templates/pgbackrest/pgha-archive-get.j2.
VOTED = "/run/pgha-early-failover/voted"
BLOCKED, FAILING = "no member is promoted: ", "failing: "


class Status:
    def __init__(self) -> None:
        self._text, self._written = "", 0.0

    def set(self, text: str, detail: str = "") -> None:
        """Show a state. Only the log gets the detail."""
        if text != self._text:
            self._text, self._written = text, 0.0
            print(text + detail)
            notify(f"STATUS={text}")
        if time.monotonic() - self._written > METRICS_SECONDS:
            self._written = time.monotonic()
            with suppress(OSError):
                staged = Path(METRICS).with_suffix(".new")
                staged.write_text(metrics(text, time.time()))
                staged.replace(METRICS)


def metrics(status: str, now: float) -> str:
    reason = json.dumps(status.removeprefix(BLOCKED), ensure_ascii=False)
    return (
        "# HELP pgha_gate_timestamp_seconds When the service for failovers last ran its loop.\n"
        f"# TYPE pgha_gate_timestamp_seconds gauge\npgha_gate_timestamp_seconds {now:.0f}\n"
        "# HELP pgha_gate_blocked Why no member is promoted.\n# TYPE pgha_gate_blocked gauge\n"
    ) + (f"pgha_gate_blocked{{reason={reason}}} 1\n" if status.startswith(BLOCKED) else "")


def notify(message: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.sendto(message.encode(), os.environ["NOTIFY_SOCKET"])
