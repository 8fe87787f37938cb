"""The hosts of a cluster, and the ports that they open to others."""

from collections.abc import Iterable
from dataclasses import dataclass

REQUIRED_GROUPS = ("etcd", "postgres", "haproxy")
GROUPS = (*REQUIRED_GROUPS, "pgbackrest", "monitoring")
REPORTS, DELAYED = "reports", "delayed"


@dataclass(frozen=True)
class Host:
    """A host of the inventory.

    + zone: hosts that can fail together have the same one; "" if unknown
    + purpose: REPORTS or DELAYED for a dedicated replica, otherwise ""
    + delay_seconds: how long a delayed replica waits before it replays a commit
    """

    name: str
    address: str
    groups: frozenset[str]
    zone: str = ""
    purpose: str = ""
    delay_seconds: int = 0

    @property
    def is_dedicated(self) -> bool:
        """Whether this is a replica that is never promoted, and that no commit waits for."""
        return bool(self.purpose)

    @property
    def is_postgres(self) -> bool:
        return "postgres" in self.groups

    @property
    def is_etcd(self) -> bool:
        return "etcd" in self.groups

    @property
    def is_haproxy(self) -> bool:
        return "haproxy" in self.groups

    @property
    def is_repository(self) -> bool:
        return "pgbackrest" in self.groups

    @property
    def is_monitoring(self) -> bool:
        return "monitoring" in self.groups


@dataclass(frozen=True)
class FirewallRule:
    """A TCP port of a host, and the networks (CIDR) that may connect to it."""

    port: int
    purpose: str
    sources: tuple[str, ...]


def cidrs(hosts: Iterable[Host]) -> tuple[str, ...]:
    """Return the addresses of hosts as networks, such as 192.0.2.11/32."""
    return tuple(f"{host.address}/32" for host in hosts)


def unique(*groups: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(item for group in groups for item in group))
