"""Access to the testbed: pyinfra runs, commands on hosts, SQL and connections."""

import csv
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import psycopg
import yaml

from pgha.chaos.target import wait_until
from pgha.model.cluster import ETCDCTL
from pgha.model.systems.platforms import Platform
from pgha.model.systems.versions import Feature
from pgha.model.tls import CA_FILE
from tests.e2e.support import deadlines
from tests.testbed import control
from tests.testbed.control import POOLED, RO, ROOT, RW
from tests.testbed.hosts import Host, hosts, outsider, secrets_file, virtual_ip

# Imported here for the tests.
__all__ = ["ETCDCTL", "POOLED", "RO", "ROOT", "RW", "wait_until"]

NAME = os.environ.setdefault("PGHA_TESTBED", "pgha-test")
HOSTS = {host.name: host for host in hosts(NAME)}
OUTSIDER: Host = outsider(NAME)
NODES = [name for name in HOSTS if name.startswith("node")]
VIRTUAL_IP = virtual_ip(NAME)
TARGET = control.testbed_target(NAME)
SWITCHING = "switching over from"  # the pools are paused then
# The operations in which a first deploy is killed.
FIRST_DEPLOY = (
    "Install packages",
    "Start etcd",
    "Configure Patroni",
    "Create the stanza and the first backup",
)
STARTING = "Starting operation: "  # in pyinfra's log
CURL = f"curl --silent --show-error --noproxy '*' --max-time 5 --cacert {CA_FILE}"


# What the user has selected, before any module has changed it.
_VARIABLES = ("PGHA_NODES", "PGHA_BASE", "PGHA_SHARED", "PGHA_MONITORING", "PGHA_VM")
_SELECTED = {name: os.environ.get(name) for name in _VARIABLES}


def select(environment: Mapping[str, str]) -> None:
    """Select other hosts than the user has, here and for all programs that tests start."""
    global TARGET
    for name, value in {**_SELECTED, **environment}.items():
        os.environ.pop(name, None)
        os.environ.update({name: value} if value else {})
    HOSTS.clear()
    HOSTS.update({host.name: host for host in hosts(NAME)})
    NODES[:] = [name for name in HOSTS if name.startswith("node")]
    TARGET = control.testbed_target(NAME)


@dataclass(frozen=True)
class Run:
    """The exit status and output of a pyinfra run."""

    code: int
    stdout: str
    stderr: str

    @property
    def totals(self) -> dict[str, int]:
        totals: dict[str, int] = json.loads(self.stdout)["results"]["totals"]
        return totals

    @property
    def changes(self) -> list[str]:
        """Return the names of the operations that changed a host."""
        operations = json.loads(self.stdout)["results"]["operations"]
        return [", ".join(o["names"]) for o in operations if o["success"]]


command = control.pyinfra
"""Return the command that runs pyinfra on this testbed."""


def pyinfra(*arguments: str, timeout: float = deadlines.DEPLOY) -> Run:
    """Run pyinfra in the repository's root, and wait for its end."""
    process = subprocess.run(
        command(*arguments), cwd=control.product(), capture_output=True, text=True,
        timeout=timeout,
    )  # fmt: skip
    return Run(process.returncode, process.stdout, process.stderr)


def deploy(*arguments: str, timeout: float = deadlines.DEPLOY) -> Run:
    """Deploy; if that fails, fail the test with pyinfra's log."""
    run = pyinfra("deploy.py", "-y", "--json", *arguments, timeout=timeout)
    assert run.code == 0, run.stderr[-4000:]
    return run


def kill_at(operation: str, command: list[str], **environment: str) -> None:
    """Start a run and kill it in `operation`: after a second, or when the next one starts.

    + operation: its name, or SWITCHING
    """
    start = operation if operation == SWITCHING else STARTING + operation
    process = subprocess.Popen(
        command, cwd=ROOT, env={**os.environ, **environment}, text=True,
        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
    )  # fmt: skip
    assert process.stderr is not None
    log, timer = [], threading.Timer(1, process.kill)
    for line in process.stderr:
        log.append(line)
        if timer.ident and STARTING in line:  # the next operation
            process.kill()
        elif start in line:
            timer.start()
    timer.cancel()
    process.stderr.close()
    assert process.wait(deadlines.DEPLOY) == -signal.SIGKILL, "".join(log[-40:])


def on(
    host: str,
    shell: str,
    check: bool = True,
    stdin: str = "",
    user: str = "root",
    timeout: float = deadlines.COMMAND,
) -> str:
    """Return the output of a shell command on a host; pass secrets over stdin."""
    process = subprocess.run(
        control.docker_exec(container(host), shell, user),
        input=stdin,
        capture_output=True,
        text=True,
        timeout=timeout,
    )
    output = f"{process.stdout}{process.stderr}"
    assert process.returncode == 0 or not check, f"{host}: {shell}\n{output}"
    return process.stdout.strip()


def container(host: str) -> str:
    """Return the name of a host's container."""
    return HOSTS[host].container if host in HOSTS else OUTSIDER.container


def docker(*arguments: str) -> None:
    """Run a docker command."""
    subprocess.run(
        ["docker", *arguments], check=True, capture_output=True, timeout=deadlines.COMMAND
    )


def testbed(*arguments: str) -> None:
    """Run a command of the testbed."""
    subprocess.run(
        [sys.executable, "-m", "tests.testbed", *arguments],
        cwd=ROOT, check=True, timeout=deadlines.TESTBED_UP,
    )  # fmt: skip


def up() -> None:
    """Create and start the cluster's hosts, and one outside the cluster."""
    testbed("up", "--hardened", "--outsider")


def platform() -> Platform:
    """Return the operating system of the hosts, and their version of PostgreSQL."""
    return control.testbed_platform(NAME)


def supports(host: str, feature: Feature) -> bool:
    """Return whether a Debian host's version of a program has a feature."""
    query = f"dpkg-query -W -f '${{Version}}' {feature.program.debian}"
    return feature.is_in(on(host, query))


def members() -> dict[str, dict[str, Any]]:
    return TARGET.members()


def primary() -> str:
    return TARGET.primary()


def healthy() -> bool:
    """Return whether there is a primary, and all others stream on its timeline."""
    reported = members().values()
    states = sorted(member["state"] for member in reported)
    timelines = {member.get("timeline") for member in reported}
    return states == ["running", *["streaming"] * (len(NODES) - 1)] and len(timelines) == 1


def server_state(proxy: str, backend: str, server: str) -> str:
    """Return the state of a server in a backend of a host's HAProxy, such as "UP L7OK"."""
    page = on(proxy, "curl --silent 'http://127.0.0.1:7000/;csv'")
    for row in csv.DictReader(page.removeprefix("# ").splitlines()):
        if (row["pxname"], row["svname"]) == (backend, server):
            return f"{row['status']} {row['check_status'].removeprefix('* ')}"
    return ""


def secrets() -> dict[str, str]:
    """Return the secrets by name, and the passwords of roles by the name of the role."""
    values = yaml.safe_load(secrets_file(NAME).read_text())
    roles: dict[str, str] = values.pop("roles")
    del values["generation"]
    values.pop("id", None)
    return {**values, **roles}


def secret_lines() -> dict[str, str]:
    """Return one line of each secret by name, to search for in output and files."""
    lines = secrets()
    del lines["ca_certificate"]
    # The first line of the key's data is almost the same in every key.
    lines["ca_key"] = lines["ca_key"].splitlines()[2]
    return lines


def sql(node: str, query: str, timeout: float = deadlines.COMMAND) -> str:
    """Return the result of a superuser's query on a node, as psql prints it."""
    psql = "runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 -f -"
    return on(node, f"cd / && {psql}", stdin=query, timeout=timeout)


def wait_without_voters(primary: str) -> None:
    """Wait until Patroni has dropped the last synchronous standby of a strict cluster."""
    wait_until("no voters", lambda: sql(primary, "SHOW synchronous_standby_names") == "ANY 1 (*)")


def is_strict(node: str) -> bool:
    return "synchronous_mode_strict: true" in on(node, "patronictl show-config").splitlines()


def connect(port: int, **options: Any) -> psycopg.Connection[tuple[Any, ...]]:
    """Return a connection of the application through HAProxy that verifies the server."""
    proxy = next(host for host in HOSTS.values() if "haproxy" in host.groups)
    defaults: dict[str, Any] = {
        "host": proxy.address, "port": port, "user": "app", "dbname": "app",
        "password": secrets()["app"], "connect_timeout": 5, "sslmode": "verify-full",
        "sslrootcert": str(control.ca_file(NAME)),
    }  # fmt: skip
    return psycopg.connect(autocommit=True, **(defaults | options))
