"""The service. Its main thread is the gate, and each other part has a thread of its own.

So no error and no wait of another part can end or delay the gate.
"""

import re
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from select import select
from threading import Event, Thread

from ..common import origin
from ..common.etcd import EtcdError
from ..common.keys import LOCK, Key, Keys
from ..common.mounts import restart_after_change
from . import (
    cancels,
    candidate,
    gate,
    health_checks,
    nftables,
    pre_promote,
    probes,
    selftest,
    settings,
    status,
)
from .dcs import Dcs
from .fence import Fence
from .postgres import SENDER
from .settings import ARCHIVE_OUTAGE, PRE_PROMOTE
from .voting import Voting

POLL_SECONDS, LISTEN_SECONDS, TEST_SECONDS, BACKLOG_SECONDS = 0.5, 3, 30, 10


class Service:
    def __init__(self, is_early: bool, replaces_hanging: bool) -> None:
        self.settings, self.woken, self.status = settings.load(), Event(), status.Status()
        self.dcs = Dcs(self.settings, self.woken.set)
        self.fence, self.was_unfenced = Fence(self.settings.port, self.others), False
        self.voting = Voting(
            lambda: self.settings, self.dcs, self.status, self.woken.set, is_early, replaces_hanging
        )
        self.lock, self.stopped_for = Key(), Key(revision=-1)
        # Of this member as a candidate: what it has observed, and since when a pre_promote waits.
        self.candidate: gate.Candidate | None = None
        self.waiting: list[tuple[float, socket.socket]] = []
        self.server: socket.socket | None = None

    @property
    def others(self) -> frozenset[str]:
        return frozenset(self.settings.members) - {self.settings.address}

    def run(self) -> None:
        repeat, guard = self.status.repeat, cancels.Guard(lambda: self.settings, self.status)
        repeat("the settings", self.reload, POLL_SECONDS)
        repeat("the socket", self.listen)
        repeat("the test of pre_promote", self.test_pre_promote, TEST_SECONDS)
        repeat("the guard against cancel requests", guard.step, cancels.POLL_SECONDS)
        repeat("the reserve for WAL", lambda: subprocess.call([ARCHIVE_OUTAGE]), BACKLOG_SECONDS)
        repeat("the mounts", lambda: restart_after_change(self.settings.data_dir), TEST_SECONDS)
        self.voting.start()
        status.notify("READY=1")
        while True:
            status.notify("WATCHDOG=1")
            self.woken.clear()
            with self.status.surviving("the fence"):
                self.keep_fence()
            with self.status.surviving(status.GATE):
                self.step()
            with self.status.surviving("the metrics"):
                self.status.export()
            self.woken.wait(POLL_SECONDS)

    def reload(self) -> None:
        self.settings = settings.load()

    def listen(self) -> None:
        """Wait for a call of pre_promote, for a limited time: the socket may have been removed."""
        if not (self.server and Path(pre_promote.SOCKET).is_socket()):
            Path(pre_promote.SOCKET).unlink(missing_ok=True)
            self.server = socket.socket(socket.AF_UNIX)
            self.server.bind(pre_promote.SOCKET)
            self.server.listen()
        if select([self.server], [], [], LISTEN_SECONDS)[0]:
            self.waiting.append((time.monotonic(), self.server.accept()[0]))
            self.woken.set()

    def test_pre_promote(self) -> None:
        """Try what only a failover would use, so that a defect shows before that."""
        if self.settings.has_gate:
            done = subprocess.run([PRE_PROMOTE, "test"], capture_output=True, text=True, timeout=30)
            if done.returncode or done.stdout.strip() != pre_promote.READY:
                reason = "".join(done.stderr.splitlines()[-1:])
                raise RuntimeError(reason or f"{PRE_PROMOTE} does not run the gate")
            self.fence.check_writable()

    def keep_fence(self) -> None:
        if self.fence.is_missing():
            self.was_unfenced, self.fence.is_sound = True, False
            print("restoring the fence, which is missing from nftables")
        if not self.fence.is_sound:
            self.fence.set(self.fence.addresses)

    def step(self) -> None:
        # A verdict for pre_promote needs keys that were read after its request.
        waiting = self.waiting[:1]
        # etcd may be electing a leader now. A request would time out, and delay the vote.
        if self.voting.is_in_doubt and not (waiting or self.dcs.has_changed):
            return
        try:
            keys = self.dcs.current(self.settings)
        except EtcdError as error:
            if re.search("authentication failed|certificate", str(error)):
                self.status.set(status.GATE, f"{status.FAILING}could not log in to etcd")
            elif self.dcs.has_tried_all:
                self.status.set(status.GATE, status.NO_ETCD, f" ({error})")
            else:
                self.woken.set()
            return
        if keys[LOCK] != self.lock or gate.is_settled(keys):
            self.lock, self.candidate = keys[LOCK], None
        self.voting.update(keys)
        for since, client in waiting:
            self.answer(keys, client, time.monotonic() - since)
        self.status.config = keys.config
        self.status.set(status.GATE, self.state(keys))
        self.take_step(keys)
        self.supply_goal(keys)

    def state(self, keys: Keys) -> str:
        if self.settings.has_gate and (reason := gate.obstacle(keys, len(self.settings.members))):
            return status.BLOCKED + reason
        if self.fence.addresses and keys.leader and not gate.is_settled(keys):
            return f"fenced: {keys.leader} is not the primary yet"
        return ""

    def take_step(self, keys: Keys) -> None:
        """Take this member's step of the gate."""
        name, postgres, fence = self.settings.name, self.settings.postgres, self.fence
        may_lift = fence.addresses and (gate.is_settled(keys) or not keys.is_synchronous)
        is_primary, may_lift = postgres.is_primary(), may_lift and keys.leader != name
        member = gate.Member(
            name, self.others, fence.addresses, is_primary,
            postgres.timeline() if is_primary and gate.last_primary(keys).name != name else 0,
            (postgres.query(SENDER) or "") if may_lift else "", self.was_unfenced, fence.is_sound,
        )  # fmt: skip
        step = gate.next_step(keys, member)
        if step is gate.Step.STOP:
            # It may have passed the gate, and have been promoted, since these keys were read.
            is_due = gate.next_step(self.dcs.current(self.settings), member) is step
            if is_due and postgres.stop() and self.stopped_for != keys[LOCK]:
                # Log this once: on a disk that hangs, PostgreSQL takes long to end.
                self.stopped_for = keys[LOCK]
                print("stopped PostgreSQL: another member has replaced it as the primary")
        elif step is gate.Step.RECORD:
            position = None
            with suppress(OSError):  # a record without a position is better than none
                position = postgres.position()
            self.dcs.commit(gate.record(keys, name, position), keys)
        elif step is gate.Step.FENCE:
            fence.set(gate.fence_of(keys, member))
            self.woken.set()
        elif step is gate.Step.REPORT:
            if (position := postgres.position()) and postgres.remembers(position):
                self.dcs.commit(gate.report(keys, name, position), keys)
                self.was_unfenced = False
        elif step is gate.Step.LIFT:
            fence.set(frozenset())
        elif keys.leader == name and not gate.is_settled(keys):  # while Patroni gets ready
            self.candidate = self.candidate or candidate.observe(self.settings, keys)

    def supply_goal(self, keys: Keys) -> None:
        """Store the primary's position in data that has got none from pgha-create-replica."""
        data = self.settings.postgres.data_dir
        is_running = keys.member(self.settings.name).get("state") == "running"
        if is_running and origin.goal_of(data) is None and (goal := gate.primary_position(keys)):
            origin.store_goal(data, goal.timeline, goal.lsn)

    def answer(self, keys: Keys, client: socket.socket, waited: float) -> None:
        """Give pre_promote its verdict, as soon as there is one."""
        if select([client], [], [], 0)[0]:  # pre_promote has ended
            self.waiting.pop(0)[1].close()
            self.woken.set()
        elif answer := candidate.attempt(self.settings, self.dcs, keys, self.candidate, waited):
            self.waiting.pop(0)
            with suppress(OSError), client:  # Patroni ends pre_promote when it loses the lock
                client.sendall(answer.encode())
            if answer.startswith(pre_promote.PASSED):
                Thread(target=self.settings.postgres.hurry_promotion, daemon=True).start()


def main(is_early: bool, replaces_hanging: bool) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        Service(is_early, replaces_hanging).run()
    finally:  # only the fence outlasts the service
        for table in (cancels.TABLE, health_checks.TABLE, probes.TABLE, selftest.TABLE):
            with suppress(OSError, RuntimeError):
                nftables.load(table, "")
