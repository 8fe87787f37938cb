"""Commands on a host of the cluster, over SSH as the user that deploys."""

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NoReturn

import click

from pgha.cluster import SOCKET_DIR, Cluster
from pgha.errors import ClusterError
from pgha.inventory import user_files
from pgha.systems import platforms
from pgha.systems.platforms import Platform
from pgha.tls import PATRONI_CURL

CONNECT_SECONDS = 5
LEADERS = ("leader", "standby_leader")
HEALTHY = ("running", "streaming")


def load(path: Path) -> Cluster:
    """Return the cluster that an inventory describes, without connecting to its hosts."""
    # pyinfra takes a second to load, which `--help` does not need.
    from pyinfra.api import Config, State
    from pyinfra.api.exceptions import PyinfraError
    from pyinfra.context import ctx_config, ctx_inventory, ctx_state
    from pyinfra_cli.inventory import make_inventory_from_files

    from operations import run

    user_files.check(path)
    state, config = State(), Config()
    state.cwd = str(path.parent)
    ctx_state.set(state)
    ctx_config.set(config)
    hosts = make_inventory_from_files(str(path), cwd=state.cwd)
    ctx_inventory.set(hosts)
    state.init(hosts, config)
    run.start({"inventory": str(path)}, None)
    try:
        return run.cluster()
    except PyinfraError as error:
        raise click.ClickException(str(error)) from None


def execute(name: str, command: str) -> NoReturn:
    """Replace this program by a command on a host. It gets this terminal, if there is one."""
    sys.stdout.flush()
    arguments = _ssh(name, command, has_terminal=sys.stdin.isatty() and sys.stdout.isatty())
    os.execvp(arguments[0], arguments)  # noqa: S606  # a list, without a shell


def as_postgres(*words: str) -> str:
    """Return a command line that a program runs with as the user postgres.

    On some systems, sudo sets the variables of /etc/environment, which may lead psql elsewhere.
    """
    clean = "env -u PGHOST -u PGUSER -u PGDATABASE -u PGSERVICE"
    return f"cd / && exec sudo -u postgres {clean} {shlex.join(words)}"


def psql(cluster: Cluster, database: str, arguments: Sequence[str]) -> str:
    """Return the command line of psql, for a session as the superuser on the host itself."""
    port = str(cluster.postgresql.port)
    return as_postgres("psql", "-h", SOCKET_DIR, "-p", port, "-d", database, *arguments)


def members(cluster: Cluster) -> dict[str, dict[str, Any]]:
    """Return the members by name, as Patroni on the first host that answers reports them."""
    for host in cluster.postgres_members:
        command = f"sudo {PATRONI_CURL} {cluster.rest_url(host)}/cluster"
        answer = subprocess.run(
            _ssh(host.name, command), stdin=subprocess.DEVNULL, capture_output=True, text=True
        )
        if answer.returncode == 0:
            # The user's shell may print a banner first.
            cluster_state = json.loads(answer.stdout.splitlines()[-1])
            return {member["name"]: member for member in cluster_state["members"]}
    raise ClusterError(
        "Patroni answers on no database host", "Look at `pgha check`, and try ssh to a host."
    )


def database_host(cluster: Cluster) -> str:
    """Return the name of a database host that accepts logins, whatever runs there."""
    for host in cluster.postgres_members:
        if subprocess.run(_ssh(host.name, "true"), capture_output=True).returncode == 0:
            return host.name
    raise ClusterError("could not log in to any database host", "Try it with ssh.")


def primary(cluster: Cluster) -> str:
    """Return the name of the primary, or of the leader at a site that follows."""
    for name, member in members(cluster).items():
        if member["role"] in LEADERS:
            return name
    raise ClusterError("there is no primary", "Look at `pgha check`.")


def replica(cluster: Cluster) -> str:
    """Return the name of a replica that streams."""
    for name, member in members(cluster).items():
        if member["role"] not in LEADERS and member["state"] == "streaming":
            return name
    raise ClusterError("no replica is streaming", "Look at `pgha check`.")


def require_host(cluster: Cluster, name: str, group: str = "") -> str:
    """Return a host's name; raises ClusterError if the group does not have it ("" is all hosts)."""
    names = [host.name for host in cluster.group(group)]
    if name not in names:
        raise ClusterError(f"there is no host {name}", f"Hosts are {', '.join(names)}.")
    return name


def output(name: str, command: str) -> str:
    """Return what a command prints on a host, after a banner of the user's shell, if any."""
    done = subprocess.run(ssh(name, command), stdin=subprocess.DEVNULL, capture_output=True)
    return done.stdout.decode(errors="replace")


def platform(cluster: Cluster, name: str) -> Platform:
    """Return the operating system of a host."""
    pairs = re.findall(r'(\w+)="?([^"\n]*)', output(name, "cat /etc/os-release"))
    try:
        return platforms.of(dict(pairs), cluster.postgresql.version)
    except platforms.UnsupportedPlatform:
        raise ClusterError(f"could not read the system of {name}", "Try it with ssh.") from None


def ssh(name: str, command: str) -> list[str]:
    """Return the program and arguments that run a command on a host, without a terminal."""
    return _ssh(name, command)


def _ssh(name: str, command: str, has_terminal: bool = False) -> list[str]:
    """Return the command that logs in as pyinfra does, with the data of the inventory."""
    from pyinfra import inventory

    host = inventory.get_host(name)
    kind = type(host.connector).__name__
    if kind == "LocalConnector":
        return ["sh", "-c", command]
    if kind != "SSHConnector":
        raise ClusterError(f"{name} is not reached over SSH", "Log in to it yourself.")
    data = host.data
    known_hosts, check = data.get("ssh_known_hosts_file"), data.get("ssh_strict_host_key_checking")
    options = {
        "-l": data.get("ssh_user"),
        "-p": data.get("ssh_port"),
        "-i": data.get("ssh_key"),
        "-F": data.get("ssh_config_file"),
        "-o": known_hosts and f"UserKnownHostsFile={known_hosts}",
    }
    given = [word for key, value in options.items() if value for word in (key, str(value))]
    return [
        "ssh", "-t" if has_terminal else "-T", "-q", "-o", f"ConnectTimeout={CONNECT_SECONDS}",
        "-o", "ServerAliveInterval=15", "-o", f"StrictHostKeyChecking={check or 'accept-new'}",
        *given, str(data.get("ssh_hostname") or name), command,
    ]  # fmt: skip
