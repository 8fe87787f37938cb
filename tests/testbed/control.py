"""Commands to the containers of a testbed, and the cluster on them as a target for faults."""

import json
import os
import runpy
import shlex
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from random import Random
from threading import Thread
from typing import IO, cast

import yaml

from pgha.chaos import disks, trial
from pgha.chaos.fault import Fault
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import ReplicaCheck
from pgha.chaos.target import PowerAction, Target, TargetError, wait_until
from pgha.chaos.trial import Trial
from pgha.model.cluster import Cluster
from pgha.model.inventory.names import InventoryHost
from pgha.model.inventory.validation import build_cluster
from pgha.model.systems import platforms
from pgha.model.systems.platforms import Platform
from pgha.model.tls import PATRONI_CURL
from tests.testbed.containers import inside
from tests.testbed.hosts import STATE, SUBNETS, hosts, secrets_file, virtual_ip
from tests.testbed.system import system_of

ROOT = Path(__file__).resolve().parents[2]
INVENTORY = "inventories/docker.py"
COMMAND_SECONDS = 180.0
PYINFRA_SECONDS = 600.0
RW, RO, POOLED = 5000, 5001, 6432
# The health check for reads in templates/haproxy/haproxy.cfg.j2.
REPLICA_CHECK = "/replica?lag=64MB"
SWITCH_WAL = "cd / && runuser -u postgres -- psql -XAtqc 'SELECT pg_switch_wal()'"

# Checks all members in parallel twice a second until stdin ends.
_CHECK_REPLICAS = """
while :; do
    for pair in {pairs}; do
        (code=$({curl} --max-time 2 --request OPTIONS --output /dev/null \
            --write-out '%{{http_code}}' "https://${{pair#*=}}:{port}{path}")
        echo "${{pair%%=*}} $(date +%s.%N) $code") &
    done
    wait $(jobs -p)
    read -r -t 0.5 _; [ $? -gt 128 ] || exit 0
done
"""


# --- commands ---------------------------------------------------------------------------------


def pyinfra(*arguments: str) -> list[str]:
    """Return the command that runs pyinfra on the testbed that PGHA_TESTBED names."""
    return [sys.executable, "-m", "pyinfra", INVENTORY, *arguments]


def product() -> Path:
    """Return the folder of the version under test: this one, or the commit in PGHA_RELEASE."""
    commit = os.environ.get("PGHA_RELEASE")
    return release(commit) if commit else ROOT


def program() -> str:
    """Return the command `pgha` of that folder, for a shell."""
    before_one_package = product() / "pgha_cli" / "__main__.py"
    start = [str(before_one_package)] if before_one_package.exists() else ["-m", "pgha"]
    return shlex.join([sys.executable, *start])


def release(commit: str) -> Path:
    """Return a folder with the files of an earlier commit, which uses the same testbeds."""
    folder = STATE / "releases" / commit
    if not (folder / STATE.name).exists():
        folder.mkdir(parents=True, exist_ok=True)
        files = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True)
        if files.returncode != 0:
            raise TargetError(f"this clone lacks the commit {commit}: run git fetch --unshallow")
        subprocess.run(["tar", "-x"], cwd=folder, input=files.stdout, check=True)
        (folder / STATE.name).symlink_to(STATE)
    return folder


def docker_exec(container: str, command: str, user: str = "root") -> list[str]:
    """Return the command that runs a shell command in a container."""
    return ["docker", "exec", "-i", *inside(container, user), "bash", "-c", command]


class DockerControl:
    """Controls the hosts of a testbed through Docker."""

    def __init__(self, testbed: str) -> None:
        self.testbed = testbed
        self.containers = {host.name: host.container for host in hosts(testbed)}

    def shell(
        self, host: str, command: str, stdin: str = "", seconds: float = COMMAND_SECONDS
    ) -> str:
        docker = docker_exec(self.containers[host], command)
        return _run(docker, f"{host}: {command}", seconds, stdin)

    def power(self, host: str, action: PowerAction) -> None:
        if action in ("kill", "stop"):  # a process that waits for a disk cannot end
            with suppress(TargetError):
                self.shell(host, disks.THAW)
        arguments = {"kill": ["kill", "--signal", "KILL"], "stop": ["stop", "--time", "90"]}
        command = ["docker", *arguments.get(action, [action]), self.containers[host]]
        _run(command, f"docker {action} {host}", COMMAND_SECONDS)

    def pyinfra(self, *arguments: str) -> None:
        environment = {"PGHA_TESTBED": self.testbed}
        command, what = pyinfra(*arguments), " ".join(arguments)
        _run(command, what, PYINFRA_SECONDS, environment=environment, folder=product())


def _run(
    command: list[str],
    what: str,
    seconds: float,
    stdin: str = "",
    environment: Mapping[str, str] | None = None,
    folder: Path = ROOT,
) -> str:
    try:
        process = subprocess.run(
            command, cwd=folder, env={**os.environ, **(environment or {})},
            input=stdin, capture_output=True, text=True, timeout=seconds,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        raise TargetError(f"{what}: timed out after {seconds:.0f} s") from None
    if process.returncode != 0:
        lines = (process.stderr or process.stdout).strip().splitlines()[-3:]
        raise TargetError(f"{what}: exit status {process.returncode}: {' / '.join(lines)}")
    return process.stdout.strip()


# --- the cluster ------------------------------------------------------------------------------


def testbed_target(testbed: str) -> Target:
    """Return the cluster on a testbed as a target for faults."""
    return Target(testbed_cluster(testbed), DockerControl(testbed))


def testbed_cluster(testbed: str) -> Cluster:
    """Return the cluster on a testbed, with the default settings."""
    settings = runpy.run_path(str(ROOT / "group_data" / "all.py"))
    settings["haproxy_virtual_ip"] = virtual_ip(testbed)
    return build_cluster(
        InventoryHost(host.name, frozenset(host.groups), {**settings, "address": host.address})
        for host in hosts(testbed)
    )


def testbed_platform(testbed: str) -> Platform:
    """Return the platform of a testbed's hosts, as a deploy determines it."""
    lines = shlex.split(DockerControl(testbed).shell("node1", "cat /etc/os-release"))
    os_release = dict(line.split("=", 1) for line in lines)
    return platforms.of(os_release, system_of(testbed).postgresql_version)


def ca_file(testbed: str) -> Path:
    """Return a file with the CA's certificate, for clients that verify the server."""
    certificate = yaml.safe_load(secrets_file(testbed).read_text())["ca_certificate"]
    path = STATE / testbed / "ca.crt"
    if not path.exists() or path.read_text() != certificate:
        path.write_text(certificate)
    return path


def probe_access(testbed: str) -> list[str]:
    """Return pyinfra's options that let this machine connect to the members directly."""
    rules = [{"role": "all"}, {"networks": [f"{SUBNETS[testbed]}.1/32"]}]
    return ["--data", f"postgresql_access_rules={json.dumps(rules)}"]


# --- faults -----------------------------------------------------------------------------------


def load_plan(testbed: str, port: int = RW) -> LoadPlan:
    """Return clients that connect through the virtual IP, and probe each member.

    The cluster must be deployed with `probe_access`.

    + port: the port for writes
    """
    return LoadPlan(
        login={
            "user": "app",
            "dbname": "app",
            "password": yaml.safe_load(secrets_file(testbed).read_text())["roles"]["app"],
            "sslmode": "verify-full",
            "sslrootcert": str(ca_file(testbed)),
        },
        write=(virtual_ip(testbed), port),
        read=(virtual_ip(testbed), RO),
        nodes={host.name: host.address for host in hosts(testbed) if "postgres" in host.groups},
    )


@contextmanager
def replica_checks(testbed: str, checks: list[ReplicaCheck]) -> Iterator[None]:
    """Run HAProxy's check of the replicas on the passive HAProxy host, and collect the results."""
    target = testbed_target(testbed)
    active = target.active_haproxy()
    passive = next(name for name in target.names("haproxy") if name != active)
    script = _CHECK_REPLICAS.format(
        pairs=" ".join(f"{host.name}={host.address}" for host in target.cluster.postgres_members),
        curl=PATRONI_CURL.replace(" --fail", ""),
        port=target.cluster.patroni.rest_port,
        path=REPLICA_CHECK,
    )
    process = subprocess.Popen(
        docker_exec(f"{testbed}-{passive}", script),
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
    )  # fmt: skip
    stdin, stdout = cast(IO[str], process.stdin), cast(IO[str], process.stdout)

    def collect() -> None:
        for line in stdout:
            node, at, code = line.split()
            checks.append(ReplicaCheck(node, float(at), code == "200"))

    collector = Thread(target=collect)
    collector.start()
    try:
        wait_until("the first check", lambda: checks)  # the fault may also hit this host
        yield
    finally:
        stdin.close()
        collector.join()
        process.wait()


def run_trial(testbed: str, fault: Fault, random: Random, plan: LoadPlan, folder: Path) -> Trial:
    """Inject a fault into the cluster on a testbed, and return its effect.

    If an invariant is violated or the cluster does not recover (TargetError), the folder receives
    the logs of all hosts.
    """
    target, since = testbed_target(testbed), f"{datetime.now(UTC):%F %T}"
    try:
        # Each failover adds copies of the current WAL segment, and pg_rewind transfers all of them.
        # The small load alone would stay in one segment for 40 failovers, and keep all its copies.
        wait_until(
            "a primary", lambda: (name := target.primary()) and target.output(name, SWITCH_WAL)
        )
        result, _ = trial.run(target, fault, random, plan, folder, partial(replica_checks, testbed))
    except TargetError:
        save_logs(target, since, folder)
        raise
    if not result.passed:
        save_logs(target, since, folder)
    return result


def save_logs(target: Target, since: str, folder: Path) -> None:
    """Write the journal of every host since a time (UTC) to a file in the folder."""
    folder.mkdir(parents=True, exist_ok=True)
    for name in target.addresses:
        command = f"TZ=UTC journalctl --no-pager -o short-precise --since '{since}'"
        (folder / f"{name}.log").write_text(target.output(name, command))
