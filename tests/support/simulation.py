"""A running cluster on the fake hosts, for whole runs of the scripts.

It answers facts by their class, and some commands change its state, such as a switchover. Other
facts get the output of tests/inventories/fake.py. Waits take no time, and no health check runs.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import gevent
from pyinfra.api import Host
from pyinfra.api.exceptions import ConnectError
from pyinfra.connectors.fake import FakeConnector
from pyinfra.connectors.util import CommandOutput

from pgha.agents.findings.model import ARCHIVE, RETURN, TAKE_OVER, Unmet
from pgha.agents.site_guard import protocol
from pgha.agents.site_guard.lag import Lag
from pgha.cli.commands import looking, moving_in
from pgha.facts import MARK, readiness
from pgha.facts.additions import Additions
from pgha.facts.bucket import Claim
from pgha.facts.environment import HostEnvironment
from pgha.facts.files import ComponentState, UnitState
from pgha.facts.findings import Sizes
from pgha.facts.foreign import ForeignSoftware
from pgha.facts.gate import Gate
from pgha.facts.host import DataDirectory, HostIdentity
from pgha.facts.host_needs import Lack
from pgha.facts.patroni import AppliedConfiguration
from pgha.facts.restore import Finding, Saved
from pgha.facts.services import Health
from pgha.facts.sites import Sites
from pgha.model.cluster import Cluster
from pgha.model.deploy import record
from pgha.model.deploy.membership import ListedHost
from pgha.model.deploy.record import Record
from pgha.model.diagnosis.migration.report import Report
from pgha.model.postgres.patroni_config import APPLIED, STRICT
from pgha.model.procedures.states import Work
from pgha.model.procedures.upgrade import trial_report
from pgha.model.procedures.upgrade.major import MajorPlan, UpgradeState
from pgha.model.procedures.upgrade.minor import Update
from pgha.model.safety import EtcdMember, PatroniMember
from pgha.operations import checks, run, sessions
from pgha.operations.checks import reads
from pgha.operations.preflight.history import APPEND
from pgha.operations.procedures import drill
from pgha.operations.sessions import accidents, put_back
from pgha.operations.sessions.copies import look, migration, tool
from pgha.operations.sessions.importing import actions
from pgha.operations.util import other_site, reading
from tests.support import adoption, fact_values
from tests.support.clusters import ADDRESSES

PREFIX = "@fake/"
NODES = ("node1", "node2", "node3")
PLAN = MajorPlan(18, 19, f"{PREFIX}node2", f"{PREFIX}node3", "7", "2026-03-01 12:00:00 UTC")
NEEDS = {"gate": TAKE_OVER, "data": TAKE_OVER, "start": RETURN, "archive": ARCHIVE}
PROMPTED = "prompted_sudo_password"
HISTORY = "--tag pgha-history"

is_reading: list[str] = []
logged_reads = set[object]()


@dataclass
class Simulation:
    """The state of the cluster. Hosts have their short names here.

    + primary: "" if there is none
    + down: the hosts that are unreachable
    + stopped: the members whose Patroni does not run
    + shut_out: the hosts to which the others have closed their ports
    + states: by member, its state if that is not the usual one
    + faults: by host, what is wrong there; `has` is called with the possible words
    + updates: the packages for which all hosts have an update
    + pgbouncer: its installed version
    + held: the packages that all hosts hold
    + upgrade: by member, the state of its part in the major upgrade PLAN
    + versions: by member, that of its data if it is not 18
    + adoption: by host, the flags of an adoption; None for hosts that pgha has deployed
    + leaving, imports, cas: the hosts of a removal, imported databases, and trusted CAs
    + backup_looks: a backup is running, until a task has looked at it this often
    + log: the file that gets a line for each command that changes a host
    + reads: the file that gets a line for each command that reads a host. With it, the checks run
    + history: the file that gets the state after each command, as a killed run would leave it
    + records: the folder in which each host has its files for `pgha history`, and its `logger`
    + runs_sessions: the tasks that talk to PostgreSQL run their own code, which gets no answer
    + site: "follows" or "writes" with another site, "alone" if that is lost, "" without one
    """

    primary: str = "node2"
    down: list[str] = field(default_factory=list)
    stopped: list[str] = field(default_factory=list)
    shut_out: list[str] = field(default_factory=list)
    states: dict[str, str] = field(default_factory=dict)
    faults: dict[str, list[str]] = field(default_factory=dict)
    etcd: list[str] = field(default_factory=lambda: [*NODES])
    updates: list[str] = field(default_factory=list)
    pgbouncer: str = ""
    held: list[str] = field(default_factory=list)
    upgrade: dict[str, str] = field(default_factory=dict)
    versions: dict[str, int] = field(default_factory=dict)
    adoption: dict[str, list[str]] | None = None
    site: str = ""
    leaving: list[str] = field(default_factory=list)
    imports: list[str] = field(default_factory=list)
    unlogged: list[str] = field(default_factory=list)
    unstartable: list[str] = field(default_factory=list)
    added: dict[str, list[str]] = field(default_factory=dict)
    cas: int = 1
    backup_looks: int = 0
    is_paused: bool = False
    has_quorum: bool = True
    was_restored: bool = False
    findings: list[tuple[str, str, bool]] | None = None  # in a clone
    sudo_password: str = ""
    log: str = os.devnull
    reads: str = ""
    history: str = ""
    records: str = ""
    runs_sessions: bool = False
    # By host, what commands have done: replaced programs, and the steps of a restore.
    outdated: dict[str, list[str]] = field(default_factory=dict)
    plans: dict[str, dict[str, Any]] = field(default_factory=dict)
    marks: dict[str, str] = field(default_factory=dict)
    moved: dict[str, list[str]] = field(default_factory=dict)

    def lacks(self, host: str, fact: Any) -> bool:
        """Return whether a fact finds nothing on a host."""
        return fact.__name__ == "ServerObjects" and self.has(host, "no session")

    def has(self, host: str, fault: str) -> bool:
        return fault in self.faults.get(host.removeprefix(PREFIX), ())

    # --- facts: each method has the name of its class -----------------------------------------

    def PatroniStatus(self, host: str, urls: dict[str, str]) -> list[PatroniMember]:
        if host in self.shut_out:
            return [PatroniMember(name, "replica", "unreachable") for name in urls]
        return [self._member(name.removeprefix(PREFIX)) for name in urls]

    def PatroniCluster(self, _: str, **__: Any) -> list[PatroniMember]:
        return [member for member in map(self._member, NODES) if member.state != "unreachable"]

    def PatroniViews(self, host: str, urls: list[str]) -> dict[str, Any]:
        return dict.fromkeys(urls, {"members": self.PatroniCluster(host), "paused": self.is_paused})  # noqa: RUF024

    def _member(self, name: str) -> PatroniMember:
        member = PatroniMember(PREFIX + name, "quorum_standby", "streaming", 1, 0)
        member = replace(member, address=ADDRESSES[name], replayed=int(name[-1]))
        purpose = "reports" if self.has(name, "dedicated") else ""
        member = replace(member, is_paused=self.is_paused, purpose=purpose)
        if name in (*self.down, *self.stopped):
            return PatroniMember(PREFIX + name, "replica", "unreachable")
        if name in self.states:
            return replace(member, role="replica", state=self.states[name])
        if name == self.primary:
            return replace(member, role="leader", state="running", replayed=None, written=3)
        if self.has(name, "asynchronous"):
            member = replace(member, role="replica")
        if self.has(name, "lag"):
            return replace(member, lag=1 << 40)
        alone = replace(member, role="replica", state="in archive recovery")
        return member if self.primary else alone

    def Unfinished(self, host: str, **__: Any) -> Work:
        is_adopting = "not-adopted" in (self.adoption or {}).get(host, ())
        upgrade = self.MajorProgress(host)
        plan, backups = self.plans.get(host, {}), self._backups(host)
        return Work(plan, upgrade, is_adopting, self.leaving, self.cas, backups)

    def StartingUnits(self, host: str, **__: Any) -> list[str]:
        self.backup_looks -= 1
        if not self.backup_looks:
            self.note(host, "the backup has ended")
        return self._backups(host)

    def _backups(self, host: str) -> list[str]:
        return ["pgbackrest-backup@full.service"] * (host == "pgbackrest" and self.backup_looks > 0)

    def OtherClaim(self, _: str) -> Claim:
        return Claim()

    def MemberFindings(self, _: str, **__: Any) -> None:
        return None

    def DatabaseSizes(self, _: str) -> Sizes:
        return Sizes({})

    def WalDisk(self, _: str, **__: Any) -> None:
        return None

    def UnmetNeeds(self, host: str, **__: Any) -> readiness.Tested | None:
        unmet = [Unmet(need, stage, "it is broken") for need, stage in NEEDS.items()]
        unmet = [each for each in unmet if self.has(host, each.need)]
        return None if self.has(host, "no test") else readiness.Tested(unmet)

    def HostLacks(self, host: str, **__: Any) -> list[Lack] | None:
        optional = Lack("app", "a foreign server", "file", ".pgpass", "58P01", "no such file")
        return None if self.has(host, "no test") else [optional]

    def LogicalSlots(self, host: str, **__: Any) -> dict[str, Any] | None:
        return None if self.has(host, "no session") else {"in_recovery": False, "slots": {}}

    def PoolerRows(self, _: str, **__: Any) -> list[Any]:
        return []

    HaproxySwitches = Pools = PoolerRows

    def ServiceHealth(self, _: str, **__: Any) -> Health:
        return Health(is_ready=True)

    Checkpoint = AccessRules = FailedLogins = WalDisk

    def PoolAction(self, host: str, action: str) -> bool:
        self.note(host, action)
        return not self.has(host, "pools")

    def RunningVersions(self, _: str, **__: Any) -> dict[str, str]:
        return {"postgresql": "18.1", "patroni": "4.1.0"}

    def OpenImports(self, _: str, **__: Any) -> dict[str, bool]:
        return dict.fromkeys(self.imports, False)

    def EtcdHasLeader(self, _: str, **__: Any) -> bool:
        return self.has_quorum

    def HaproxyChecks(self, _: str, **__: Any) -> dict[str, list[str]]:
        return {PREFIX + name: ["L4TOUT" if name in self.down else "L7OK"] for name in NODES}

    def GateState(self, _: str, **__: Any) -> Gate:
        reason = "no member is promoted, so there is no primary"
        return Gate(True, "on" if self.primary else reason, [])

    def EtcdMembers(self, _: str, **__: Any) -> list[EtcdMember]:
        return [EtcdMember(n, PREFIX + n, f"https://{ADDRESSES[n]}:2380") for n in self.etcd]

    def EtcdVotes(self, _: str, endpoints: str) -> dict[str, bool]:
        down = [ADDRESSES[name] for name in NODES if name in self.down or self.has(name, "etcd")]
        return {url: url[8:].partition(":")[0] not in down for url in endpoints.split(",")}

    def EtcdValue(self, on: str, key: str, **_: Any) -> str:
        if key.endswith("/failover") and self.has(on, "switching"):
            return '{"leader":"node2","member":"node1"}'
        return "8" if 19 in self.versions.values() else PLAN.system

    def ConfiguredHosts(self, _: str) -> list[ListedHost]:
        groups = {"haproxy": "haproxy", **dict.fromkeys(NODES, "postgres")}
        return [ListedHost(group, PREFIX + name, ADDRESSES[name]) for name, group in groups.items()]

    def PhysicalSlots(self, _: str, **__: Any) -> list[str]:
        return []

    def HostRecord(self, host: str, **__: Any) -> Record:
        if self.adoption is not None:
            return Record()
        settings = record.settings(run.cluster())
        return Record(PREFIX + host, ADDRESSES[host], settings, 1, record.version())

    def HostEnvironment(self, _: str, paths: list[str], **__: Any) -> Any:
        return HostEnvironment().process([*(f"path {path}" for path in paths), "end"])

    def ScheduledCheckResults(self, _: str, **__: Any) -> dict[str, Any]:
        now = int(time.time())
        result = {"passed": True, "seconds": 9, "finished": now, "recovered_to": now}
        return {"restore-test": {**result, "backup": "20260301-100000F"}}

    def ForeignSoftware(self, _: str, **__: Any) -> Any:
        return ForeignSoftware().process(["end"])

    def KnownFilesAndUnits(self, host: str, **__: Any) -> ComponentState:
        return self.FilesAndUnits(host, units=[])

    def DataDirectory(self, host: str, **__: Any) -> Any:
        data = "absent" if self.adoption is not None else "cluster"
        version, managed = self.versions.get(host, 18), "" if self.adoption is not None else 1
        values = {"data": data, "version": version, "free": 9000, "managed": managed}
        lines = [f"{name}={value}" for name, value in values.items()]
        return DataDirectory().process([*lines, "dynamic="])

    def RestoreProgress(self, host: str, data_dir: str, **__: Any) -> dict[str, Any]:
        state = "in production" if host == self.primary else "in archive recovery"
        paths = [data_dir, *self.moved.get(host, ())]
        found = {path: {"system": "7", "state": state, "timeline": 1} for path in paths}
        if self.was_restored:
            old = "shut down" if host == "node2" else "shut down in recovery"
            found[f"{data_dir}.before-20260201T000000Z"] = {**found[data_dir], "state": old}
        return {
            "plan": self.plans.get(host, {}), "mark": self.marks.get(host, ""),
            "patroni": "inactive" if host in self.stopped else "active", "immovable": "",
            "free_mib": 1 if self.has(host, "space") else 9000, "directories": found,
        }  # fmt: skip

    def SavedRoles(self, host: str, **__: Any) -> Saved | None:
        return None if host in self.stopped else Saved(host == self.primary, 0, "encrypted")

    def ReviewList(self, _: str, file_name: str = "", **__: Any) -> list[Finding] | None:
        if file_name:
            return []
        return None if self.findings is None else [Finding(*each) for each in self.findings]

    def FilesAndUnits(self, host: str, units: list[str], **__: Any) -> ComponentState:
        """Return no files, so that each is written, and units that run."""

        def state(unit: str) -> UnitState:
            is_stopped = unit == "patroni.service" and host in self.stopped
            active = "inactive" if is_stopped else "active"
            return UnitState(load="loaded", active=active, enabled="enabled", started=0)

        return ComponentState(paths={}, units={unit: state(unit) for unit in units})

    def MatchingPaths(self, host: str, patterns: list[str], managed: Any = ()) -> list[str]:
        is_replica, paths = host != self.primary, (*patterns, *managed)
        return [p for p in paths if "*" not in p and (is_replica or "standby.signal" not in p)]

    def InstalledPackages(self, _: str, **__: Any) -> dict[str, str]:
        versions = {"pgbackrest": "99", "patroni": "99", "pgbouncer": self.pgbouncer}
        return {package: version for package, version in versions.items() if version}

    def HeldPackages(self, _: str, **__: Any) -> set[str]:
        return {*self.held}

    def PatroniVersion(self, _: str) -> str:
        return "patroni 99"

    def AvailablePackages(self, _: str, names: list[str], **__: Any) -> dict[str, str]:
        return dict.fromkeys(names, "99")

    def PackageUpdates(self, _: str, **__: Any) -> list[Update]:
        installed = self.InstalledPackages("")
        return [Update(package, installed.get(package, "99"), "99.1") for package in self.updates]

    def OutdatedServices(self, host: str) -> dict[str, str]:
        return dict.fromkeys(self.outdated.get(host, []), "/usr/lib/replaced")

    def UnloggedTables(self, host: str, **__: Any) -> list[str]:
        return self.unlogged if host == self.primary else []

    def OldestTransaction(self, host: str, **__: Any) -> dict[str, Any] | None:
        return {"role": "app", "seconds": 900, "pid": 7} if self.has(host, "transaction") else None

    def OutdatedExtensions(self, _: str, **__: Any) -> list[str]:
        return []

    VersionedObjects = OutdatedExtensions

    def DataAdditions(self, host: str, **__: Any) -> Additions:
        return Additions(self.added.get(host, []), [], [])

    def StartError(self, host: str) -> str:
        if self.has(host, "slow"):
            return "its trial did not end within 20 s"
        return "a file is wrong" if host in self.unstartable else ""

    def CodeInUpgrade(self, _: str, **__: Any) -> list[str]:
        return []

    CodeInExtension = CodeInUpgrade

    def UpgradableServer(self, _: str, **__: Any) -> dict[str, Any]:
        return {"system": "7", "parameters": [], "planner": [], "idle_slots": [], "prepared": 0}

    def UpgradeReport(self, _: str, **__: Any) -> trial_report.Report:
        return trial_report.parse(fact_values.REPORT)

    def CostlyStatements(self, _: str, **__: Any) -> list[Any]:
        return []

    ChangedRows = CostlyStatements

    def MajorProgress(self, host: str, **__: Any) -> UpgradeState:
        state, version = self.upgrade.get(host), self.versions.get(host, 18)
        return UpgradeState(
            PLAN if state else None, state or "", False, state == "waiting",
            host not in self.stopped, version,
        )  # fmt: skip

    def HostBeforeAdoption(self, host: str, **__: Any) -> Any:
        old = adoption.running() if host == self.primary else adoption.bare()
        return {**old, "release": "debian bookworm", "flags": (self.adoption or {}).get(host, [])}

    def BothSites(self, _: str) -> Sites | None:
        def site(is_writing: bool, leader: str) -> protocol.Site:
            role = "primary" if is_writing else "standby_leader"
            config = {"ttl": 20} if is_writing else {"standby_cluster": {"host": "far"}}
            member = protocol.Member(PREFIX + leader, role, True, 1)
            return protocol.Site(config, (member,) if leader else ())

        is_writing = self.site == "writes"
        other = protocol.Site() if self.site == "alone" else site(not is_writing, "far")
        return Sites(site(is_writing, self.primary), other, Lag()) if self.site else None

    # --- commands -----------------------------------------------------------------------------

    def run(self, host: str, command: str, stdin: str) -> None:
        """Change the state as a command would."""
        self.note(host, command)
        self._restore(host, command, stdin)
        if self.adoption is not None:
            adoption.run(command, host, self.adoption)
        if request := re.search(r'/switchover"(?s:.*)candidate\W+fake/(\w+)', stdin):
            self.primary = request[1]
        elif handover := re.search(r"put --lease=\S+ \S+ @fake/(\w+)", command):
            self.primary = handover[1]
        elif "patronictl" in command and " failover " in command:
            self.primary = host
        elif re.search(r"pgha-site (request|promote)", command):
            self.site, self.primary = "writes", self.primary or host
        elif removed := re.search(r"member remove (\w+)", command):
            self.etcd.remove(removed[1])
        elif "member add" in command:
            self.etcd = sorted({*self.etcd, host})
        elif "--unit pgha-install-updates" in command:
            self.outdated[host] = ["patroni"] * ("patroni" in self.updates and host in NODES)
        elif "systemctl reboot" in command and not self.has(host, "lasting"):
            self.states.pop(host, None)
            self.faults.pop(host, None)
        elif "systemctl start pgha-upgrade" in command:
            self.upgrade.setdefault(host, "waiting")
        elif "pgha-upgrade/pools" in command:
            self.upgrade = dict.fromkeys(NODES, "started") | {"node3": "kept"}
            self.versions, self.stopped = {"node1": 19, "node2": 19}, ["node3"]
        elif "echo finished" in command:
            self.upgrade[host] = "finished"
        elif "rm -rf /var/lib/pgha-upgrade " in command:
            self.upgrade.pop(host, None)
        elif "systemctl disable --now patroni" in command:
            self.stopped.append(host)
            self.primary = "" if host == self.primary else self.primary
        elif "patroni/config.yml.pgha-new" in command and not self.primary:
            self.primary = host  # the new configuration repairs it
        elif "systemctl enable --now patroni" in command:
            self.stopped = [name for name in self.stopped if name != host]
            self.primary = self.primary or host

    def save(self) -> None:
        if self.history:
            with Path(self.history).open("a") as history:
                history.write(json.dumps(asdict(self), sort_keys=True) + "\n")

    def record(self, host: str, command: str) -> str:
        """Return a script that writes the history of a host, below the folder `records`."""
        if not self.records:
            return "cat >/dev/null"
        root = f"{self.records}/{host}"
        words = shlex.split(command)
        own = APPEND.replace(" /etc/", f" {root}/etc/").replace(" /var/", f" {root}/var/")
        own = own.replace("timeout 5 logger", f"{root}/logger")
        return shlex.join(["sh", "-c", own, *words[words.index(APPEND) + 1 :]])

    def note(self, host: str, command: object) -> None:
        with Path(self.log).open("a") as log:
            log.write(f"{host}: {str(command)[-80:]!r}\n")

    def ssh(self, name: str, command: str, *_: object, **__: object) -> list[str]:
        """Return a program that ends as a command over ssh would."""
        host, status = name.removeprefix(PREFIX), 0
        if host in self.down:
            status = 255
        elif "/leader" in command and host != self.primary:
            status = 1
        elif "sudo -n true" in command:
            status = 77 * bool(self.sudo_password)
        elif HISTORY in command:
            return ["sh", "-c", self.record(host, command)]
        elif self.records and command.endswith("sudo sh"):
            files = f"s| /var/| {self.records}/{host}/var/|"
            return ["sh", "-c", f"sed -u '{files}; s/curl\\|journalctl/true/g' | sh"]
        elif "/pgha-pipe-" in command and "mkfifo" in command:
            return ["sh", "-c", f"cat >/dev/null; echo {MARK}"]
        elif "pgha-early-failover position" in command:
            output = f"upgrade\n{host}: timeline 1, position 9 (0/9)\nversion 18\nsystem 7"
            return ["echo", output]
        else:
            self.note(host, command)
            if "patronictl restart" in command:
                self.states.pop(host, None)
        reads = f'read -r line; [ "$line" = "{self.sudo_password}" ] || exit 1;'
        return ["sh", "-c", f"{reads * (bool(self.sudo_password) and not status)} exit {status}"]

    def _restore(self, host: str, command: str, stdin: str) -> None:
        if ".restore/plan.pgha-new" in command:
            self.plans[host] = json.loads(stdin)
        elif step := re.search(r"start --no-block pgha-restore@(\w+)", command):
            self.marks[host] = {"recover": "reached", "promote": "promoted"}[step[1]]
        elif old := re.search(r"mv -T /data/pgdata (\S+\.before-\w+)", command):
            self.moved[host] = [old[1]]


def install(description: str, kind: type[Simulation] = Simulation) -> Simulation:
    """Let this process use a simulation, whose state is given as JSON."""
    simulation = kind(**json.loads(description))
    _answer_facts(simulation)
    execute, now, skipped = FakeConnector.run_shell_command, time.monotonic, [0.0]

    def run_command(self: FakeConnector, command: Any, *more: Any, **options: Any) -> Any:
        name = self.host.name.removeprefix(PREFIX)
        passwords = options.get("_sudo_password"), self.host.connector_data.get(PROMPTED)
        assert not (simulation.sudo_password and options.get("_sudo")) or (
            simulation.sudo_password in passwords
        )
        if HISTORY in str(command):
            script, line = simulation.record(name, command), f"{options['_stdin']}\n".encode()
            done = simulation.records and subprocess.run(["sh", "-c", script], input=line)
            return not (done and done.returncode), CommandOutput([])
        if self.host.executing_op_hash and name not in is_reading:
            parts = [(p, p.connector_arguments) for p in getattr(command, "parts", ())]
            for part, given in parts or [(command, options)]:
                simulation.run(name, str(part), str(given.get("_stdin") or ""))
                simulation.save()
        return execute(self, command, *more, **options)

    def connect(self: FakeConnector) -> None:
        if self.host.name.removeprefix(PREFIX) in simulation.down:
            raise ConnectError("no route to host")

    def sleep(seconds: float) -> None:
        skipped[0] += seconds
        gevent.sleep(0)

    FakeConnector.run_shell_command, FakeConnector.connect = run_command, connect  # type: ignore[method-assign,assignment]
    time.sleep, time.monotonic = sleep, lambda: now() + skipped[0]  # type: ignore[assignment]
    other_site.linked = _with_other_site  # type: ignore[assignment]
    if simulation.reads:
        _log_reads(Path(simulation.reads))
    else:
        checks.CHECKS, vars(reads)["of_the_checks"] = (), lambda _: []
    sessions._ssh = simulation.ssh
    tool.check = lambda *_: None
    if not simulation.runs_sessions:
        _replace_sessions(simulation)
    return simulation


def _replace_sessions(simulation: Simulation) -> None:
    """Replace what talks to PostgreSQL itself. All that comes after the entrance."""

    def note(*_: object) -> Any:
        simulation.note(simulation.primary, "SQL")
        return 0

    for name in ("begin", "show", "move_writes", "finish"):
        setattr(actions, name, note)
    accidents.show = put_back.restore = note  # type: ignore[assignment]
    look.psql = note  # type: ignore[assignment]
    migration.measure = lambda *_: Report("app", note(), [])
    vars(looking)["explain"] = vars(looking)["show_history"] = note
    drill._run_trials = lambda *_: note() or []
    # After an adoption, `pgha` becomes a deploy.
    vars(moving_in)["os"] = SimpleNamespace(execve=lambda *_: sys.exit(0))


def _with_other_site(cluster: Cluster, _: object) -> Cluster:
    """Return a cluster whose other site, if it has one, needs no folder."""
    return replace(cluster, other=cluster) if cluster.general.other_folder else cluster


def _log_reads(file: Path) -> None:
    """Log each different read once: fake hosts lack many answers, so runs repeat their reads."""
    read = Host.get_fact

    def get_fact(self: Host, fact: Any, **arguments: Any) -> Any:
        requests = [(fact, arguments), *arguments.get("requests", ())]
        requests += [
            (part, given) for each, given in requests for part in getattr(each, "parts", ())
        ]
        own, *parts = ((self.name, reading._key(*request)) for request in requests)
        if own not in logged_reads:
            with file.open("a") as log:
                log.write(f"{self.name.removeprefix(PREFIX)} {fact.__name__}\n")
        logged_reads.update([own, *parts])
        return read(self, fact, **arguments)

    Host.get_fact = get_fact  # type: ignore[method-assign,assignment]


def _answer_facts(simulation: Simulation) -> None:
    read = Host.get_fact

    def get_fact(self: Host, fact: Any, **arguments: Any) -> Any:
        name = self.name.removeprefix(PREFIX)
        if name in simulation.down:
            raise ConnectError("no route to host")
        if simulation.lacks(name, fact):
            return fact().default()
        if method := getattr(simulation, fact.__name__, None):
            return method(name, **{key: arguments[key] for key in arguments if key[0] != "_"})
        is_reading.append(name)
        try:
            found = read(self, fact, **arguments)
        finally:
            is_reading.remove(name)
        if fact is AppliedConfiguration and found:  # a removal can end strict durability
            strict = {STRICT: run.cluster().is_strict}
            found["configuration"] |= {**strict, APPLIED: found["configuration"][APPLIED] | strict}
        return found | {"sudo": ""} if fact is HostIdentity and simulation.sudo_password else found

    Host.get_fact = get_fact  # type: ignore[method-assign,assignment]
