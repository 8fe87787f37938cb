"""What can hang on a member, and for how long it has."""

import time
from collections.abc import Callable
from concurrent.futures import Future, wait
from enum import Enum
from threading import Thread
from typing import NamedTuple

TICK_SECONDS = 0.25
# As parts of the TTL. A hang is reported after 5 of 20 seconds. A primary is replaced after 14:
# later than the stalls that disks recover from, and before the lock of a hanging Patroni expires.
REPORTED_PART, REPLACED_PART = 0.25, 0.7


class Cause(Enum):
    """The names are in etcd. The values are for people."""

    DISK_HANGS = "its disk hangs"
    DISK_FAILS = "its disk returns errors"
    DISK_FULL = "its disk is full"
    POSTMASTER_HANGS = "its PostgreSQL answers no new connection"
    COMMIT_HANGS = "its PostgreSQL does not complete a commit"
    SHUTDOWN_HANGS = "its PostgreSQL does not complete a shutdown"
    UNCHECKED = "HAProxy cannot reach its REST API, but reaches those of the replicas"
    SILENT = "it answers neither a login nor a commit"


class Hang(NamedTuple):
    cause: Cause | None = None
    seconds: float = 0.0

    def cause_after(self, seconds: float) -> Cause | None:
        """Return the cause if it has lasted for this long."""
        return self.cause if self.seconds >= seconds else None


def begin(test: Callable[[], Cause | None]) -> "Future[Cause | None]":
    """Run a test in a thread. An executor's thread would delay the end of the service."""
    result = Future[Cause | None]()

    def run() -> None:
        try:
            result.set_result(test())
        except Exception as error:
            result.set_exception(error)

    Thread(target=run, daemon=True).start()
    return result


class Stopwatch:
    """Runs tests that may never return. It counts ticks, so a pause of this host adds no time.

    + on_tick: called at least once per tick
    """

    def __init__(self, on_tick: Callable[[], object] = lambda: None) -> None:
        self.hang, self._on_tick = Hang(), on_tick

    def until_passed(self, test: Callable[[], Cause | None], if_it_hangs: Cause) -> None:
        """Repeat a test until it returns no cause."""
        try:
            while cause := self._run(test, if_it_hangs):
                time.sleep(TICK_SECONDS)
                self._count(cause)
        finally:  # an error of the test itself is no hang
            self.hang = Hang()

    def rest(self, seconds: float) -> None:
        for _ in range(round(seconds / TICK_SECONDS)):
            self._on_tick()
            time.sleep(TICK_SECONDS)

    def _run(self, test: Callable[[], Cause | None], if_it_hangs: Cause) -> Cause | None:
        result = begin(test)
        while not wait([result], TICK_SECONDS).done:
            self._count(self.hang.cause or if_it_hangs)
        return result.result()

    def _count(self, cause: Cause) -> None:
        self.hang = Hang(cause, self.hang.seconds + TICK_SECONDS)
        self._on_tick()
