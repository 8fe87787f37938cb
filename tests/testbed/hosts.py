"""The hosts of each testbed, with their addresses and groups."""

import os
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

SUBNETS = {
    "pgha": "172.30.18",
    "pgha-test": "172.30.19",
    "pgha-bench": "172.30.20",
    "pgha-copy": "172.30.21",
    # For other checkouts on the same machine.
    **{f"pgha-{number}": f"172.30.{21 + number}" for number in range(1, 5)},
}
MAX_NODES = 15
ETCD_MEMBERS = 3
# A container whose name ends like this runs its host as a virtual machine.
VIRTUAL = "-vm"


@dataclass(frozen=True)
class Host:
    """A host of a testbed; without groups, it is not part of the cluster."""

    name: str
    address: str
    container: str
    groups: tuple[str, ...] = ()

    @property
    def is_virtual(self) -> bool:
        return self.container.endswith(VIRTUAL)


def hosts(testbed: str, nodes: int | None = None) -> list[Host]:
    """Return the cluster's hosts, ordered by address.

    With PGHA_SHARED=1, HAProxy runs on the database hosts. PGHA_VM=1 adds a database host that is
    a virtual machine.

    + nodes: number of database hosts; None for the one that the environment selects
    """
    nodes = nodes or selected()[1]
    is_shared = os.environ.get("PGHA_SHARED") == "1"
    proxy = ("haproxy",) if is_shared else ()
    table: list[tuple[str, int, tuple[str, ...]]] = [
        (f"node{i}", 10 + i, (*(("etcd",) if i <= ETCD_MEMBERS else ()), "postgres", *proxy))
        for i in range(1, nodes + 1)
    ]
    if not is_shared:
        table += [("haproxy", 31, ("haproxy",)), ("haproxy2", 32, ("haproxy",))]
    # The repository host of the demo is also the monitoring host.
    default = "1" if testbed == "pgha" else "0"
    monitoring = ("monitoring",) if os.environ.get("PGHA_MONITORING", default) == "1" else ()
    table += [("pgbackrest", 41, ("pgbackrest", *monitoring))]
    found = [_host(testbed, name, last, groups) for name, last, groups in table]
    if os.environ.get("PGHA_VM") == "1":
        machine = _host(testbed, f"node{nodes + 1}", 11 + nodes, ("postgres",))
        found.insert(nodes, replace(machine, container=machine.container + VIRTUAL))
    return found


def outsider(testbed: str) -> Host:
    """Return a host outside the cluster, from which tests check the firewall."""
    return _host(testbed, "outsider", 61, ())


def _host(testbed: str, name: str, last: int, groups: tuple[str, ...]) -> Host:
    return Host(name, f"{SUBNETS[testbed]}.{last}", f"{testbed}-{name}", groups)


def virtual_ip(testbed: str) -> str:
    """Return the virtual IP of the HAProxy hosts."""
    return f"{SUBNETS[testbed]}.30"


def subnet(testbed: str) -> str:
    """Return the network of a testbed in CIDR notation."""
    return f"{SUBNETS[testbed]}.0/24"


def gateway(testbed: str) -> str:
    """Return the address of this machine in a testbed's network, as a network."""
    return f"{SUBNETS[testbed]}.1/32"


def selected(environment: Mapping[str, str] = os.environ) -> tuple[str, int]:
    """Return the testbed and its number of database hosts, as the environment selects them."""
    testbed = environment.get("PGHA_TESTBED", "pgha")
    if testbed not in SUBNETS:
        raise ValueError(f"PGHA_TESTBED must be one of {', '.join(SUBNETS)}, not {testbed!r}")
    nodes = environment.get("PGHA_NODES", "3")
    if nodes not in map(str, range(1, MAX_NODES + 1)):
        raise ValueError(f"PGHA_NODES must be a number from 1 to {MAX_NODES}, not {nodes!r}")
    return testbed, int(nodes)


STATE = Path(__file__).resolve().parents[2] / ".testbed"


def ssh_key(testbed: str) -> Path:
    """Return the path of the private key that all hosts of a testbed accept."""
    return STATE / testbed / "id_ed25519"


def known_hosts(testbed: str) -> Path:
    """Return the path of the known_hosts file."""
    return STATE / testbed / "known_hosts"


def secrets_file(testbed: str) -> Path:
    """Return the path of the cluster's secrets file."""
    return STATE / testbed / "secrets.yml"
