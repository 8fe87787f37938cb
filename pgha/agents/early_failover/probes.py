"""Signs of life from the primary's host. Its kernel gives them, even if the host is overloaded."""

import os
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from errno import ECONNREFUSED, EINPROGRESS
from pathlib import Path
from select import select

from . import nftables

# A probe fails after the first time. After a success, the next one begins after the second.
PROBE_SECONDS, PAUSE_SECONDS = 0.5, 0.25
TABLE = "inet pgha_election"
# The probes have this mark, and pass.
MARK = 0x70676861
# Patroni's election would wait two seconds for the lost host's Patroni, and longer for its etcd.
# The rule expires, since an election may need that host when it has returned.
RULES = """
    set lost {{ type ipv4_addr; timeout 10s; elements = {addresses}; }}
    chain output {{
        type filter hook output priority 0;
        meta mark != {mark} ip daddr @lost tcp dport {{ {ports} }} reject with tcp reset
    }}
"""
CONNECTIONS, ESTABLISHED = Path("/proc/net/tcp"), "01"


class Prober:
    """Probes one host.

    + on_failure: called after each probe that has failed
    """

    def __init__(
        self, api_port: int, port: int, etcd_port: int, on_failure: Callable[[], object]
    ) -> None:
        self._api_port, self._port, self._on_failure = api_port, port, on_failure
        self._etcd_port = etcd_port
        self._target, self._failures, self._given_up = ("", 0), 0, ""

    def watch(self, address: str, lock: int) -> None:
        """Probe the host that has this revision of the lock; without an address, none."""
        if (address, lock) != self._target:
            self._target, self._failures = (address, lock), 0

    @property
    def unanswered(self) -> float:
        """Return for how long new connections have failed. A pause of this host does not count."""
        return self._failures * PROBE_SECONDS

    @property
    def unreachable(self) -> float:
        """Return the same, but 0 while the connection for replication works.

        A firewall that reloads, or has no room for more connections, drops only new ones.
        """
        if not self._failures:
            return 0.0
        table = CONNECTIONS.read_text()
        return 0.0 if is_acknowledged(table, self._target[0], self._port) else self.unanswered

    def give_up(self, address: str) -> None:
        """Let requests to Patroni and etcd there fail at once: for 10 s, or until it answers."""
        self._reject(address, f"{self._api_port}, {self._etcd_port}")

    def _leave_etcd(self, address: str) -> None:
        """Move Patroni to another etcd member before the vote, or it would not see its result."""
        self._reject(address, str(self._etcd_port))
        # Its watch sends nothing that the rule could reject.
        with suppress(OSError, subprocess.SubprocessError):
            command = ["ss", "--kill", "--tcp", "-n", "dst", f"{address}:{self._etcd_port}"]
            subprocess.run(command, capture_output=True, timeout=1)

    def _reject(self, address: str, ports: str) -> None:
        self._given_up, addresses = address, nftables.address_set([address])
        nftables.load(TABLE, RULES.format(addresses=addresses, mark=MARK, ports=ports))

    def step(self) -> None:
        target = self._target
        # The kernel drops a probe if Patroni's queue is full. PostgreSQL has its own queue.
        ports = [self._api_port, self._port] if self._failures else [self._api_port]
        if target[0] and not answers(target[0], ports):
            self._failures += target == self._target
            if self._failures == 3 and self.unreachable:
                self._leave_etcd(target[0])
            self._on_failure()
        else:
            self._failures = 0
            if target[0] and target[0] == self._given_up:
                self._given_up = ""
                nftables.load(TABLE, "")
            time.sleep(PAUSE_SECONDS)


def answers(address: str, ports: Sequence[int]) -> bool:
    """Return whether a host accepts or refuses a connection; a failure takes PROBE_SECONDS."""
    end, alive = time.monotonic() + PROBE_SECONDS, (0, ECONNREFUSED)
    with ExitStack() as stack:
        waiting = []
        for port in ports:
            probe = stack.enter_context(_new_probe())
            error = probe.connect_ex((address, port))
            if error in alive:
                return True
            if error == EINPROGRESS:
                waiting.append(probe)
        while ended := select([], waiting, [], max(0, end - time.monotonic()))[1]:
            waiting.remove(ended[0])
            if ended[0].getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) in alive:
                return True
    return False


def _new_probe() -> socket.socket:
    """Return a socket that resets its connection instead of completing the TCP handshake.

    Only the other host's kernel sees it. A complete connection would cost Patroni CPU time, and
    Patroni 4.0 would log a traceback.
    """
    probe = socket.socket()
    probe.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
    probe.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)  # delays the last ACK by 0.2 s
    probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    probe.setblocking(False)
    return probe


def is_acknowledged(table: str, address: str, port: int) -> bool:
    """Return whether this user has connections to a port, and none has to repeat its packets.

    A replica sends its status every second (wal_receiver_status_interval), also without new WAL.

    + table: the content of CONNECTIONS
    """
    peer = f"{int.from_bytes(socket.inet_aton(address), sys.byteorder):08X}:{port:04X}"
    rows = (line.split() for line in table.splitlines()[1:])
    wanted = (peer, ESTABLISHED, str(os.getuid()))
    retransmissions = [
        int(count, 16)
        for _, _, remote, state, _, _, count, user, *_ in rows
        if (remote, state, user) == wanted
    ]
    return bool(retransmissions) and not any(retransmissions)
