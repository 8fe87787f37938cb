"""The loop of the service: observe the primary, and take the steps of the protocol.

python3 -m early_failover PATRONI_CONFIG REPLICAS
"""

import os
import socket
import sys
import time
from dataclasses import replace
from http.client import HTTPException
from pathlib import Path
from typing import Any

import yaml

from . import probes, protocol
from .etcd import Etcd
from .fence import Fence
from .probes import PROBE_SECONDS
from .protocol import LOCK, PART_OF_TTL, Keys, Member, Step


class Service:
    """Reads Patroni's file again for each connection to etcd, so it follows rotations."""

    def __init__(self, patroni_file: Path, replicas: int) -> None:
        self.patroni_file, self.replicas = patroni_file, replicas
        self.patroni: dict[str, Any] = yaml.safe_load(patroni_file.read_text())
        self.name: str = self.patroni["name"]
        self.port = _port(self.patroni["postgresql"]["connect_address"])
        self.api_port = _port(self.patroni["restapi"]["connect_address"])
        self.fence = Fence(self.port, [self.api_port, _port(self.patroni["etcd3"]["hosts"][0])])
        self.etcd: Etcd | None = None
        self.keys, self.lock_since = Keys(), time.monotonic()
        self.failed_probes = self.failed_connections = 0
        self.status = ""

    def run(self) -> None:
        _notify("READY=1")
        while True:
            _notify("WATCHDOG=1")
            self.probe()
            # etcd may be electing a leader now, and waiting for it would delay the next probes.
            if 0 < self.unreachable < PART_OF_TTL * self.keys.ttl:
                continue
            try:
                self.etcd = self.etcd or self.connect()
                while self.step(self.etcd):
                    pass
                self.failed_connections = 0
            except (OSError, HTTPException) as error:
                self.etcd = None
                self.failed_connections += 1
                if self.failed_connections > len(self.patroni["etcd3"]["hosts"]):
                    self.report("off: etcd does not answer", f" ({error})")

    @property
    def unreachable(self) -> float:
        """Return for how long probes have failed. A pause of this host does not count."""
        return self.failed_probes * PROBE_SECONDS

    def probe(self) -> None:
        """Probe the primary. PostgreSQL may log each connection, so it is probed only in doubt."""
        address = self.keys.leader_address
        ports = [self.api_port, self.port] if self.failed_probes else [self.api_port]
        if address and self.keys.leader != self.name and not probes.answers(address, ports):
            self.failed_probes += 1
        else:
            self.failed_probes = 0
            time.sleep(PROBE_SECONDS)

    def connect(self) -> Etcd:
        """Connect to etcd: on this host first, on the primary's last."""
        self.patroni = yaml.safe_load(self.patroni_file.read_text())
        own = _host(self.patroni["restapi"]["connect_address"])
        order = {self.keys.leader_address: 2, own: 0}
        endpoints = sorted(self.patroni["etcd3"]["hosts"], key=lambda e: order.get(_host(e), 1))
        return Etcd(self.patroni, endpoints[self.failed_connections % len(endpoints)])

    def observe(self, etcd: Etcd) -> Member:
        keys = etcd.read()
        if keys[LOCK] != self.keys[LOCK]:
            self.lock_since, self.failed_probes = time.monotonic(), 0
        self.keys = keys
        lock_age = time.monotonic() - self.lock_since
        member = Member(self.name, self.replicas, lock_age, self.fence.address)
        if not (self.failed_probes or member.fenced):
            return member
        own = probes.replication(f"{self.patroni['postgresql']['bin_dir']}/psql", self.port)
        follows = own.is_primary if keys.leader == self.name else own.sender == keys.leader_address
        return replace(member, unreachable=min(self.unreachable, own.idle), follows_leader=follows)

    def step(self, etcd: Etcd) -> bool:
        """Take one step of the protocol; return whether the next one can follow at once."""
        member = self.observe(etcd)
        keys, step = self.keys, protocol.next_step(self.keys, member)
        if step is Step.FENCE:
            self.fence.set(keys.leader_address)
            self.report(f"fenced: {keys.leader} is unreachable")
        elif step is Step.VOTE:
            etcd.commit(protocol.vote(keys, self.name), keys)
        elif step is Step.RELEASE and etcd.commit(protocol.release(keys), keys):
            print(f"released the leader lock of {keys.leader}: all replicas are fenced")
        elif step is Step.LIFT or (
            step is Step.WITHDRAW and etcd.commit(protocol.withdrawal(self.name), keys)
        ):
            self.fence.lift()
        elif not member.fenced:
            obstacle = protocol.obstacle(keys, member)
            self.report(f"off: {obstacle}" if obstacle else f"on: watching {keys.leader}")
        return step in (Step.FENCE, Step.VOTE)

    def report(self, status: str, detail: str = "") -> None:
        """Log a new status, and show it in `systemctl status`."""
        if status != self.status:
            self.status = status
            print(status + detail)
            _notify(f"STATUS={status}")


def _notify(message: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.sendto(message.encode(), os.environ["NOTIFY_SOCKET"])


def _host(endpoint: str) -> str:
    return endpoint.rpartition(":")[0]


def _port(endpoint: str) -> int:
    return int(endpoint.rpartition(":")[2])


if __name__ == "__main__":
    Service(Path(sys.argv[1]), int(sys.argv[2])).run()
