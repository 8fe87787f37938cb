"""The loop of the service: read etcd, and take the steps of the votes and of the gate."""

import os
import signal
import socket
import sys
import threading
import time
import traceback
from contextlib import suppress
from pathlib import Path

from ..common.etcd import Etcd, EtcdError
from ..common.keys import LOCK, PULSE, Key, Keys
from . import cancels, gate, nftables, pre_promote, probes, selftest, status
from .fence import Fence
from .gate import Position, Verdict
from .settings import Settings, split
from .voting import Voting

POLL_SECONDS = 0.5


class Service:
    def __init__(self, patroni_file: Path, is_early: bool, replaces_hanging: bool) -> None:
        self.settings, self.woken = Settings(patroni_file), threading.Event()
        self.status, self.etcd = status.Status(), Etcd(self.woken.set)
        self.fence, self.was_unfenced = Fence(self.settings.postgres.port), False
        self.voting = Voting(
            lambda: self.settings, self.etcd, self.woken.set, is_early, replaces_hanging
        )
        self.keys, self.stopped_for, self.failed_connections = Keys(), Key(), 0
        # Of this member as a candidate: its position, and since when which pre_promote waits.
        self.position: Position | None = None
        self.waiting: list[tuple[float, socket.socket]] = []

    def run(self) -> None:
        guard = cancels.Guard(lambda: (self.settings.postgres, self.settings.members))
        threading.Thread(target=guard.run, daemon=True).start()
        threading.Thread(target=self.listen, daemon=True).start()
        status.notify("READY=1")
        while True:
            status.notify("WATCHDOG=1")
            self.woken.clear()
            self.status.set_hanging(self.voting.hanging)
            try:
                self.step()
            except EtcdError as error:
                self.failed_connections += 1
                if self.failed_connections <= len(self.settings.etcd_endpoints):
                    continue
                self.status.set("off: etcd does not answer", f" ({error})")
            except OSError as error:
                self.status.set(f"{status.FAILING}{error}")
            self.woken.wait(POLL_SECONDS)

    def listen(self) -> None:
        Path(pre_promote.SOCKET).unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX) as server:
            server.bind(pre_promote.SOCKET)
            server.listen()
            while True:
                client, _ = server.accept()
                self.waiting.append((time.monotonic(), client))
                self.woken.set()

    def step(self) -> None:
        self.settings = self.settings.current()
        if self.fence.repair():
            self.was_unfenced = True
            print("restored the fence, which something had removed from nftables")
        waiting = self.waiting[:1]  # its verdict needs a read that begins after its request
        # etcd may be electing a leader now. A request would time out, and delay the vote.
        if self.voting.is_in_doubt and not (waiting or self.etcd.has_changed):
            return
        keys = self.read()
        state = self.voting.step(keys)
        self.guard_promotion(keys)
        for since, client in waiting:
            self.answer(keys, client, time.monotonic() - since)
        if self.settings.has_gate and (reason := gate.obstacle(keys, len(self.settings.members))):
            state = status.BLOCKED + reason
        elif self.fence.addresses and keys.leader and not gate.is_settled(keys):
            state = f"fenced: {keys.leader} is not the primary yet"
        self.status.set(state)
        if self.voting.hand_over(keys, POLL_SECONDS):
            self.woken.set()

    def read(self) -> Keys:
        settings = self.settings
        if not self.etcd.is_connected:  # to this host first, to the primary's last
            order = {self.keys.leader_address: 2, settings.address: 0}
            endpoints = sorted(settings.etcd_endpoints, key=lambda e: order.get(split(e)[0], 1))
            self.etcd.connect(settings.patroni, endpoints[self.failed_connections % len(endpoints)])
        keys = self.etcd.read(PULSE)
        if keys[LOCK] != self.keys[LOCK]:
            self.position = None
        self.keys, self.failed_connections = keys, 0
        return keys

    def guard_promotion(self, keys: Keys) -> None:
        """Take this member's steps of the gate."""
        settings, postgres = self.settings, self.settings.postgres
        may_lift = self.fence.addresses and (gate.is_settled(keys) or not keys.is_synchronous)
        member = gate.Member(
            settings.name, settings.members - {settings.address}, self.fence.addresses,
            postgres.is_primary(), bool(may_lift) and postgres.sender() == keys.leader_address,
            self.was_unfenced,
        )  # fmt: skip
        step = gate.next_step(keys, member)
        if step is gate.Step.STOP and postgres.stop() and self.stopped_for != keys[LOCK]:
            self.stopped_for = keys[LOCK]  # on a disk that hangs, it takes long to end
            print("stopped PostgreSQL: another member has replaced it as the primary")
        elif step is gate.Step.RECORD:
            self.etcd.commit(gate.record(settings.name, postgres.position()), keys)
        elif step is gate.Step.FENCE:
            self.fence.set(gate.fence_of(keys, member))
            self.woken.set()
        elif step is gate.Step.REPORT and (position := postgres.position()):
            self.etcd.commit(gate.report(keys, settings.name, position), keys)
            self.was_unfenced = False
        elif step is gate.Step.LIFT:
            self.fence.set(frozenset())
        elif keys.leader == settings.name and not gate.is_settled(keys):
            self.position = self.position or postgres.position()  # while Patroni gets ready

    def answer(self, keys: Keys, client: socket.socket, waited: float) -> None:
        """Give pre_promote its verdict, as soon as there is one."""
        name, members = self.settings.name, len(self.settings.members)
        verdict = gate.verdict(keys, name, self.position, members, waited)
        if not verdict.passes and (verdict.passes is False or waited > POLL_SECONDS):
            self.position = self.settings.postgres.position()  # it may have received more
            verdict = gate.verdict(keys, name, self.position, members, waited)
        is_late = verdict.passes is False or waited >= gate.REPORT_SECONDS
        if not verdict.passes and is_late and keys.leader == name:
            if pre_promote.is_accepted():
                verdict = Verdict(True, f"a loss of commits was accepted, since {verdict.reason}")
            elif gate.obstacle(keys, members) != verdict.reason:
                self.etcd.commit(gate.refusal(verdict.reason), keys)
        if verdict.passes is None:
            return
        if verdict.passes and not self.etcd.commit(gate.passage(keys, name), keys):
            self.woken.set()
            return
        self.waiting.pop(0)
        with suppress(OSError), client:  # Patroni ends pre_promote when it loses the lock
            outcome = pre_promote.PASSED if verdict.passes else pre_promote.REFUSED
            client.sendall(f"{outcome}{verdict.reason}".encode())
        if verdict.passes:
            threading.Thread(target=self.settings.postgres.hurry_promotion, daemon=True).start()


def _crash(failure: threading.ExceptHookArgs) -> None:
    """End the service if one of its threads fails, so that systemd restarts it."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main(arguments: list[str]) -> None:
    threading.excepthook = _crash
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        Service(Path(arguments[0]), "early" in arguments, "replace" in arguments).run()
    finally:  # only the fence outlasts the service
        for table in (cancels.TABLE, probes.TABLE, selftest.TABLE):
            nftables.load(table, "")
