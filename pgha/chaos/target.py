"""The cluster that faults are injected into: its state, and access to its hosts."""

import json
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Literal, Protocol, TypeVar

from pgha.model.cluster import ETCDCTL, Cluster
from pgha.model.tls import PATRONI_CURL

T = TypeVar("T")
PowerAction = Literal["kill", "start", "pause", "unpause", "stop", "restart"]

HEALTHY_SECONDS = 300.0
POLL_SECONDS = 0.5
STREAMING = (
    "cd / && runuser -u postgres -- psql -XAtqc"
    " \"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'\""
)


class TargetError(Exception):
    """A command failed, or the cluster did not reach a state in time."""


def wait_until(what: str, ready: Callable[[], T], seconds: float = HEALTHY_SECONDS) -> T:
    """Return the first true value of `ready()`; raises TargetError if there is none in time."""
    deadline = time.monotonic() + seconds
    while not (value := ready()):
        if time.monotonic() > deadline:
            raise TargetError(f"timed out after {seconds:.0f} s waiting for {what}")
        time.sleep(POLL_SECONDS)
    return value


class Control(Protocol):
    """Access to the hosts of a cluster by name; every method raises TargetError on failure."""

    def shell(self, host: str, command: str) -> str:
        """Return the output of a command that root runs on a host."""

    def power(self, host: str, action: PowerAction) -> None:
        """Do what a power supply or a hypervisor can do to a host."""

    def pyinfra(self, script: str, /, *arguments: str) -> None:
        """Run pyinfra on the cluster's inventory."""


@dataclass(frozen=True)
class Target:
    """A cluster, and the control of its hosts."""

    cluster: Cluster
    control: Control

    def names(self, group: str) -> list[str]:
        return [host.name for host in self.cluster.group(group)]

    @property
    def addresses(self) -> dict[str, str]:
        return {host.name: host.address for host in self.cluster.hosts}

    @property
    def client_address(self) -> str:
        """Return the virtual IP, or the address of the last HAProxy host if there is none."""
        return self.cluster.client_addresses[-1]

    def output(self, host: str, command: str) -> str:
        """Return the output of a command on a host, or "" if it fails."""
        try:
            return self.control.shell(host, command)
        except TargetError:
            return ""

    # --- state --------------------------------------------------------------------------------

    def members(self) -> dict[str, dict[str, Any]]:
        """Return Patroni's members by name, as the first host that responds reports them, or {}."""
        for host in self.cluster.postgres_members:
            output = self.output(host.name, f"{PATRONI_CURL} {self.cluster.rest_url(host)}/cluster")
            if output:
                return {member["name"]: member for member in json.loads(output)["members"]}
        return {}

    def primary(self) -> str:
        """Return the running primary, or "" if there is none."""
        return _primary(self.members())

    def timeline(self) -> int:
        """Return the primary's timeline, or 0."""
        members = self.members()
        return int(members.get(_primary(members), {}).get("timeline") or 0)

    def replication_problem(self) -> str:
        """Return why there is no primary that all other members stream from, or "".

        Patroni reports the state of its last loop, so PostgreSQL is queried as well.
        """
        members = self.members()
        primary = _primary(members)
        if members.keys() != set(self.names("postgres")) or not primary:
            return f"members: {', '.join(members) or 'none'}; primary: {primary or 'none'}"
        members = {n: each for n, each in members.items() if not self.cluster.host(n).delay_seconds}
        for name, member in members.items():
            if name != primary and member["state"] != "streaming":
                return f"{name} is {member['state']}"
            if member.get("timeline") != members[primary].get("timeline"):
                return f"{name} is on timeline {member.get('timeline')}"
        streaming = self.output(primary, STREAMING)
        if streaming != str(len(members) - 1):
            return f"{streaming or 'no'} replicas stream from {primary}"
        return ""

    def problem(self) -> str:
        """Return what is wrong with replication, etcd or HAProxy, or "".

        The next fault must not start before this is "": it could be one fault too many.
        """
        if problem := self.replication_problem() or self.standby_problem():
            return problem
        if len(leaders := self.etcd_leaders()) != 1:
            return f"etcd leader: {' or '.join(sorted(leaders)) or 'none'}"
        for name in self.names("haproxy"):
            if not self.output(name, "systemctl is-active haproxy"):
                return f"HAProxy is not running on {name}"
        return ""

    def standby_problem(self) -> str:
        """Return why a replica cannot become the primary yet, or "".

        A replica streams before Patroni adds it to the synchronous standbys.
        """
        for name, member in self.members().items():
            is_missing = member["role"] == "replica" and not member.get("tags", {}).get("nosync")
            if is_missing and not self._is_asynchronous(name):
                return f"{name} is not a synchronous standby yet"
        return ""

    def _is_asynchronous(self, member: str) -> bool:
        """Return whether a member's Patroni says that no commit waits for a replica."""
        url = self.cluster.rest_url(self.cluster.host(member))
        config = self.output(member, f"{PATRONI_CURL} {url}/config")
        return bool(config) and not json.loads(config).get("synchronous_mode")

    def is_healthy(self) -> bool:
        return not self.problem()

    def etcd_leaders(self) -> set[str]:
        """Return the leaders that the etcd members report, one if they agree.

        Returns nothing if a member does not respond or reports a leader that is no member.
        """
        command = f"{ETCDCTL} --command-timeout=3s endpoint status --cluster -w json"
        outputs = (self.output(name, command) for name in self.names("etcd"))
        members = json.loads(next(filter(None, outputs), "[]"))
        names = {
            self.cluster.etcd_client_url(host): host.name for host in self.cluster.etcd_members
        }
        by_id = {m["Status"]["header"]["member_id"]: names[m["Endpoint"]] for m in members}
        # A member that knows no leader leaves the key out.
        leaders = {member["Status"].get("leader") for member in members}
        if len(members) < len(names) or not leaders <= by_id.keys():
            return set()
        return {by_id[leader] for leader in leaders}

    def active_haproxy(self) -> str:
        """Return the HAProxy host that holds the clients' address, or the first one."""
        command = f"ip -o -4 address show to {self.client_address} | grep -q . && echo yes"
        proxies = self.names("haproxy")
        return next((name for name in proxies if self.output(name, command)), proxies[0])


def _primary(members: Mapping[str, Mapping[str, Any]]) -> str:
    primaries = [
        name
        for name, member in members.items()
        if member["role"] == "leader" and member["state"] == "running"
    ]
    return primaries[0] if len(primaries) == 1 else ""
