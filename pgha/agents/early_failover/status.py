"""The state of the service: in its log, in `systemctl status`, and as metrics."""

import json
import os
import socket
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Lock, Thread

from ..common import files
from ..common.etcd import EtcdError
from ..common.keys import is_suspended
from .hangs import Cause

UNIT = "pgha-early-failover.service"
METRICS = "/run/pgha-early-failover/metrics.prom"
METRICS_SECONDS, SLOW_SECONDS, RETRY_SECONDS = 5.0, 30.0, 2.0
# Its time is that of this replica's last vote or switchover, for pgha-archive-get.
VOTED = "/run/pgha-early-failover/voted"
BLOCKED, FAILING, NO_ETCD = "no member is promoted: ", "failing: ", "off: etcd does not answer"
HANGS, FAILS = "pgha_member_hangs", "pgha_gate_failing"
GATE, VOTES = "the gate", "the votes"


class Status:
    """The states of the parts of the service, each of which runs in a thread of its own."""

    def __init__(self) -> None:
        self._states, self._errors = dict[str, str](), dict[str, str]()
        self._slow, self._text, self._written = dict[str, float](), "", 0.0
        self._hanging: Mapping[str, Cause] = {}
        self.config: Mapping[str, object] = {}  # Patroni's dynamic configuration
        self._lock = Lock()

    def repeat(self, part: str, step: Callable[[], object], pause: float = 0.0) -> None:
        """Take a step again and again in a new thread. No error ends it."""

        def run() -> None:
            while True:
                with self.surviving(part):
                    step()
                time.sleep(RETRY_SECONDS if self._errors.get(part) else pause)

        Thread(target=run, daemon=True).start()

    @contextmanager
    def surviving(self, part: str) -> Iterator[None]:
        """Catch an error of the block, and show it in the status until the block succeeds."""
        problem = ""
        try:
            yield
        except EtcdError:
            # The gate reconnects to etcd, and reports the error.
            pass
        except Exception as error:
            problem = f"{FAILING}{part}: {' '.join(str(error).split()) or type(error).__name__}"
        self._change(self._errors, part, problem)

    def set(self, part: str, state: str, detail: str = "") -> None:
        """Show the state of GATE or VOTES. Only the log gets the detail."""
        self._change(self._states, part, state, detail)

    def set_hanging(self, hanging: Mapping[str, Cause]) -> None:
        """Show the causes by member."""
        for name, cause in hanging.items() - self._hanging.items():
            print(f"{name} cannot work: {cause.value}")
        if hanging != self._hanging:
            self._hanging, self._written = hanging, 0.0

    def note_slow(self, cause: str) -> None:
        """Show for some time that this member works, but slowly."""
        if cause not in self._recently_slow():
            print(f"this member is slow: {cause}")
        self._slow = {**self._slow, cause: time.monotonic()}

    def export(self) -> None:
        """Write the metrics if they are due."""
        if time.monotonic() - self._written > METRICS_SECONDS:
            self._written = time.monotonic()
            files.replace(Path(METRICS), self.metrics(time.time()))

    def metrics(self, now: float) -> str:
        state = self._states.get(GATE, "")
        blocked = [state.removeprefix(BLOCKED)] if state.startswith(BLOCKED) else []
        errors = [each for each in (state, *self._errors.values()) if each.startswith(FAILING)]
        gauges = {
            "pgha_gate_blocked Why no member is promoted.": [{"reason": each} for each in blocked],
            f"{FAILS} Why a part of the service fails.": [
                {"reason": each.removeprefix(FAILING)} for each in errors
            ],
            f"{HANGS} Why a member cannot serve applications.": [
                {"member": name, "cause": cause.value} for name, cause in self._hanging.items()
            ],
            "pgha_member_slow Why a member is slow.": [{"cause": c} for c in self._recently_slow()],
        }
        name = "pgha_gate_timestamp_seconds"
        text = f"# HELP {name} When the service for failovers last ran its loop.\n"
        text += f"# TYPE {name} gauge\n{name} {now:.0f}\n"
        name = "pgha_durability_suspended"
        text += f"# HELP {name} Whether strict durability is suspended.\n"
        text += f"# TYPE {name} gauge\n{name} {is_suspended(self.config):d}\n"
        for title, samples in gauges.items():
            name = title.split()[0]
            text += f"# HELP {title}\n# TYPE {name} gauge\n"
            for labels in samples:
                pairs = (f"{key}={json.dumps(labels[key], ensure_ascii=False)}" for key in labels)
                text += f"{name}{{{','.join(pairs)}}} 1\n"
        return text

    def _recently_slow(self) -> list[str]:
        return [cause for cause, at in self._slow.items() if time.monotonic() - at < SLOW_SECONDS]

    def _change(self, texts: dict[str, str], part: str, text: str, detail: str = "") -> None:
        with self._lock:
            if texts.get(part, "") == text:
                return
            texts[part], self._written = text, 0.0
            ranked = (self._states.get(GATE), *self._errors.values(), self._states.get(VOTES))
            before, self._text = self._text, next(filter(None, ranked), "")
            if text or (self._text not in ("", before)):
                print((text or self._text) + detail)
            notify(f"STATUS={self._text}")


def notify(message: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, suppress(OSError, KeyError):
        systemd.settimeout(0.1)
        systemd.sendto(message.encode(), os.environ["NOTIFY_SOCKET"])
