"""A simulated cluster whose inventory has other hosts and groups than the last deploy had.

A service answers on a host only after a run has configured it there, so never in a preview.
"""

from dataclasses import dataclass, field, replace
from typing import Any
from unittest.mock import ANY

from pgha.facts.etcd import DROP_IN
from pgha.facts.files import ComponentState, PathState, UnitState
from pgha.facts.host import DataDirectory
from pgha.facts.patroni import Applied
from pgha.facts.ssh import Keys
from pgha.model.deploy.membership import ListedHost
from pgha.model.deploy.record import Record
from pgha.model.postgres.patroni_config import APPLIED, dynamic_configuration
from pgha.model.safety import PatroniMember
from pgha.model.systems.sizing import Hardware
from pgha.operations import run
from tests.support.clusters import ADDRESSES
from tests.support.simulation import PREFIX, Simulation

# By group: the command after which a host is in it, and the modules of the facts that need that.
SERVICES = {
    "etcd": ("pgha-etcdctl.pgha-new", ("etcd",)),
    "postgres": ("patroni/config.yml.pgha-new", ("patroni", "postgresql", "databases")),
    "haproxy": ("haproxy.cfg.pgha-new", ("haproxy",)),
    "pgbackrest": ("pgha-backup.pgha-new", ("pgbackrest",)),
}
ETCD_FILES = (DROP_IN, "/var/lib/etcd/pgha", "/var/lib/etcd/pgha/member")
UNCHANGED = PathState(mode=ANY, user=ANY, group=ANY, mtime=0, sum=ANY, lines=[])


@dataclass
class Changing(Simulation):
    """`groups` has what runs on each host. The others are bare."""

    groups: dict[str, list[str]] = field(default_factory=dict)
    restarts_etcd: bool = False
    with_key: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        self.etcd, self.with_key = self.hosts_in("etcd"), {*self.groups}

    def hosts_in(self, group: str) -> list[str]:
        return [name for name, groups in self.groups.items() if group in groups]

    def lacks(self, host: str, fact: Any) -> bool:
        module = fact.__module__.removeprefix("pgha.facts.")
        needed = [group for group, (_, modules) in SERVICES.items() if module in modules]
        if module == "etcd" and not self.etcd:
            return True
        return any(host not in self.hosts_in(group) for group in needed)

    def run(self, host: str, command: str, stdin: str) -> None:
        super().run(host, command, stdin)
        for group, (mark, _) in SERVICES.items():
            if mark in command and host not in self.hosts_in(group):
                self.groups.setdefault(host, []).append(group)
        if "ssh-keygen" in command:
            self.with_key.add(host)
        if "restart --no-block etcd" in command and host not in self.etcd:
            self.etcd.append(host)

    def _member(self, name: str) -> PatroniMember:
        if name not in self.hosts_in("postgres"):
            return PatroniMember(PREFIX + name, "replica", "unreachable")
        return super()._member(name)

    def PatroniCluster(self, _: str, **__: Any) -> list[PatroniMember]:
        members = map(self._member, self.hosts_in("postgres"))
        return [member for member in members if member.state != "unreachable"]

    def EtcdVotes(self, host: str, endpoints: str) -> dict[str, bool]:
        members = {f"https://{ADDRESSES[name]}:2379" for name in self.etcd}
        votes = super().EtcdVotes(host, endpoints)
        return {url: is_up and url in members for url, is_up in votes.items()}

    def ConfiguredHosts(self, host: str) -> list[ListedHost]:
        groups = ("haproxy", "postgres") if host in self.groups else ()
        return [ListedHost(g, PREFIX + n, ADDRESSES[n]) for g in groups for n in self.hosts_in(g)]

    def HostRecord(self, host: str, **__: Any) -> Record:
        return super().HostRecord(host) if host in self.groups else Record()

    def AppliedConfiguration(self, _: str, **__: Any) -> Applied:
        cluster = replace(run.cluster(), hardware=Hardware(8000, 4, 100000))
        live = dynamic_configuration(cluster)
        return Applied(
            configuration=live | {APPLIED: live},
            reloaded=True,
            loaded=True,
            waiting=[],
            flagged=False,
        )

    def SshKeys(self, host: str, **__: Any) -> Keys:
        key = f"ssh-ed25519 {host}"
        own = key if host in self.with_key else ""
        return Keys(public_key=own, host_keys=[key], authorized_keys=[], known_hosts=[])

    def DataDirectory(self, host: str, **__: Any) -> Any:
        if host in self.hosts_in("postgres"):
            return super().DataDirectory(host)
        return DataDirectory().process(
            ["data=absent", "version=", "free=9000", "managed=", "dynamic="]
        )

    def FilesAndUnits(self, host: str, units: list[str], **__: Any) -> ComponentState:
        current = super().FilesAndUnits(host, units)
        if host in self.etcd:
            current["paths"] = dict.fromkeys(ETCD_FILES, UNCHANGED)
            if not self.restarts_etcd:
                current["paths"]["/etc/default/etcd"] = UNCHANGED
        running = {"etcd.service": self.etcd, "patroni.service": self.hosts_in("postgres")}
        for unit in units:
            if host not in running.get(unit, [*self.groups]):
                current["units"][unit] = UnitState(
                    load="", active="inactive", enabled="", started=0
                )
        return current
