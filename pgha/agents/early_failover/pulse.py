"""How the replicas find out that the primary hangs.

The primary writes the result of its self-test to etcd every second or two. Its whole host can hang,
too, so the replicas do not depend on that: without this pulse, they try a commit there themselves.
"""

import json
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress

from ..common.keys import PULSE, Keys, Transaction, integer
from . import probes
from .hangs import Cause, Hang, Stopwatch
from .postgres import COMMIT, COMMIT_OPTIONS
from .settings import Settings

SECONDS, SILENT_SECONDS = 2.0, 4.0


def beat(name: str, hang: Hang, unchecked: float = 0) -> Transaction:
    value = {"name": name, "cause": hang.cause and hang.cause.name, "seconds": hang.seconds}
    return Transaction([], {PULSE: json.dumps(value | {"unchecked": round(unchecked)})})


class Listener:
    """Watches the last primary, also when its lock has expired."""

    def __init__(self, settings: Callable[[], Settings]) -> None:
        self._settings, self._stopwatch = settings, Stopwatch()
        self._keys, self._heard, self._read = Keys(), 0.0, 0.0
        self.address = self._tested = ""

    def update(self, keys: Keys) -> None:
        self._read = time.monotonic()
        if (keys.primary, keys[PULSE]) != (self._keys.primary, self._keys[PULSE]):
            self._heard = self._read
        self._keys, self.address = keys, keys.address(keys.primary) or self.address

    @property
    def hang(self) -> Hang:
        if self._is_silent:
            return self._stopwatch.hang if self._tested == self.address else Hang()
        pulse = self._keys.document(PULSE)
        if pulse.get("name") != self._keys.primary:
            return Hang()
        return Hang(Cause.__members__.get(str(pulse.get("cause"))), integer(pulse.get("seconds")))

    @property
    def unchecked(self) -> int:
        """Return for how many seconds the primary has got no health check of HAProxy."""
        pulse = self._keys.document(PULSE)
        is_current = pulse.get("name") == self._keys.primary and not self._is_silent
        return integer(pulse.get("unchecked")) if is_current else 0

    def step(self) -> None:
        if self._is_silent:
            self._tested = self.address
            self._stopwatch.until_passed(self._commit, Cause.SILENT)
        time.sleep(SECONDS if self._is_silent else probes.PROBE_SECONDS)

    @property
    def _is_silent(self) -> bool:
        is_watched = self._keys.primary not in ("", self._settings().name) and self.address
        return bool(is_watched) and self._read - self._heard > SILENT_SECONDS

    def _commit(self) -> Cause | None:
        """Try a commit. Any error is an answer, and an unreachable host is the prober's case."""
        settings, address = self._settings(), self._tested
        ports = (settings.api_port, settings.port)
        if address != self.address or not probes.answers(address, ports):
            return None
        command = [*settings.postgres.psql_to(address), "-c", f"SELECT {COMMIT}"]
        environment = {**settings.remote_login, "PGOPTIONS": COMMIT_OPTIONS}
        try:
            with suppress(OSError):
                seconds = self._keys.ttl
                subprocess.run(command, env=environment, capture_output=True, timeout=seconds)
        except subprocess.TimeoutExpired:
            return Cause.SILENT
        return None
