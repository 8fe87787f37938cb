"""How to log in to a host, for both ways: scripts use paramiko, and the other tasks run ssh.

Both get the same key from the inventory and from ssh's configuration. ssh explains a failure.
"""

import os
import re
import shutil
import subprocess
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import Any

from paramiko import AgentKey, PKey
from pyinfra.api import Host
from pyinfra.connectors.ssh import SSHConnector

from operations.util import ssh_keys
from operations.util.errors import report_errors

CONNECT_SECONDS = 5
NO_LOGIN = 255  # the exit status of ssh
ASKPASS = Path(__file__).with_name("ssh_askpass")
TOO_MANY_KEYS = "Too many authentication failures"
UNREACHABLE = re.compile("^Could not connect|timed out|Timeout")
# Of several lines, the first that matches has the cause. The rest is advice, or its consequence.
CAUSES = re.compile(
    rf"^Host key for \S+ has changed.*|^No \S+ host key is known.*|{TOO_MANY_KEYS}"
    r"|^ssh: .*|^channel \d+: open failed.*|^\S+ Permission denied.*|^Host key verification.*",
    re.MULTILINE,
)

_last_destination: list[str] = []
"""ssh's arguments for the host that paramiko is about to connect to."""


def command(host: Host, line: str, has_terminal: bool = False) -> list[str]:
    """Return the command with which ssh runs a line on a host. Start it before the next one."""
    options = [
        "LogLevel=ERROR", f"ConnectTimeout={CONNECT_SECONDS}", "ServerAliveInterval=15",
        f"StrictHostKeyChecking={host_key_checking(host)}",
    ]  # fmt: skip
    if known_hosts := _path(host, "ssh_known_hosts_file"):
        options.append(f'UserKnownHostsFile="{known_hosts}"')
    words = [word for option in options for word in ("-o", option)]
    terminal = "-t" if has_terminal else "-T"
    return [*_askpass(host), "ssh", terminal, *words, *_identity(host), *_destination(host), line]


@report_errors()
def paramiko_arguments(host: Host) -> dict[str, Any]:
    """Return the arguments with which paramiko logs in as ssh does."""
    arguments = {"_pyinfra_ssh_strict_host_key_checking": host_key_checking(host)}
    if (path := _path(host, "ssh_key")) and path.is_file():
        host.state.private_keys[host.data.ssh_key] = _key(host, path)  # pyinfra looks here first
    elif passphrase := _passphrase(host):
        arguments["passphrase"] = passphrase
    _last_destination[:] = _destination(host)
    return arguments


def correct_configuration(name: str, values: dict[str, Any]) -> None:
    """Correct the values of ssh's configuration that pyinfra would use in another way than ssh."""
    if values.get("proxyjump") == "none":
        del values["proxyjump"]
    if "identityfile" in values:
        values["identityfile"] = [each for each in values["identityfile"] if Path(each).is_file()]
    if values.get("proxycommand") and _last_destination[-1:] == [name]:
        # pyinfra inserts the port and the user without a look at the inventory.
        known = _configuration(*_last_destination)
        tokens = {"%h": "hostname", "%p": "port", "%r": "user"}
        for line in known["proxycommand"]:
            if {*re.findall("%.", line)} <= tokens.keys():
                values["proxycommand"] = re.sub("%.", lambda m: known[tokens[m[0]]][0], line)


def explain(host: Host, error: str) -> str:
    """Return why paramiko could not log in. Its own errors, such as "EOF error", say too little."""
    if not isinstance(host.connector, SSHConnector) or not shutil.which("ssh"):
        return error
    # A second attempt would wait as long for a host that is down or frozen.
    has_proxy = bool(_configuration(*_destination(host))["proxycommand"])
    if UNREACHABLE.search(error) or ("protocol banner" in error and not has_proxy):
        return error
    try:
        done = subprocess.run(
            command(host, "true"),
            stdin=subprocess.DEVNULL, capture_output=True, timeout=2 * CONNECT_SECONDS,
            start_new_session=True,  # without a terminal, ssh asks nothing
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        return error
    if done.returncode == NO_LOGIN:
        return reason(done.stderr) or error
    return f"ssh logs in, but pyinfra's library paramiko does not: {error}"


def reason(stderr: bytes) -> str:
    """Return the line in which ssh says why it could not log in."""
    text = stderr.decode(errors="replace").replace("\r", "").strip()
    cause = CAUSES.search(text)
    return (cause[0] if cause else text.rpartition("\n")[2]).rstrip(".")


# --- the configuration ------------------------------------------------------------------------


def host_key_checking(host: Host) -> str:
    """Return StrictHostKeyChecking for a host: that of the inventory, or `default_checking`."""
    given = host.data.get("ssh_strict_host_key_checking")
    return str(given or default_checking(*_destination(host)))


def default_checking(*destination: str) -> str:
    """Return "yes" if the configuration of ssh demands known host keys, otherwise "accept-new"."""
    is_strict = _configuration(*destination)["stricthostkeychecking"] == ["true"]
    return "yes" if is_strict else "accept-new"


@cache
def _configuration(*destination: str) -> dict[str, list[str]]:
    """Return the values that ssh uses for a destination, by the option's name in lower case."""
    values = defaultdict[str, list[str]](list)
    if shutil.which("ssh"):
        words = ["ssh", "-G", *destination]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True)
        for line in os.fsdecode(done.stdout).splitlines():
            name, _, value = line.partition(" ")
            values[name].append(value)
    return values


def _destination(host: Host) -> list[str]:
    options = {
        "-l": host.data.get("ssh_user"),
        "-p": host.data.get("ssh_port"),
        "-F": _path(host, "ssh_config_file"),
    }
    words = [word for key, value in options.items() if value for word in (key, str(value))]
    return [*words, str(host.data.get("ssh_hostname") or host.name)]


def _path(host: Host, name: str) -> Path | None:
    """Return a file that the inventory names. Scripts run in the cluster's folder."""
    value = host.data.get(name)
    return Path(host.state.cwd or "", Path(value).expanduser()) if value else None


# --- keys -------------------------------------------------------------------------------------


def _identity(host: Host) -> list[str]:
    """Return the options with which ssh offers only the right key, if that is known.

    Otherwise, ssh first offers each key of the agent, and sshd ends a login after six wrong ones.
    """
    only = ["-o", "IdentitiesOnly=yes"]
    if path := _path(host, "ssh_key"):
        return [*only, "-i", str(path)]
    client = getattr(host.connector, "client", None)
    transport = client.get_transport() if host.connected and client else None
    key = transport.auth_handler.private_key if transport else None
    if isinstance(key, AgentKey):
        return [*only, "-i", str(ssh_keys.public_file(key))]
    return only if key else []


def _key(host: Host, path: Path) -> PKey:
    """Return the key in a file, with its certificate. pyinfra alone would not ask the agent."""
    if not ssh_keys.is_encrypted(path):
        key = ssh_keys.load(path)
    else:
        key = ssh_keys.in_agent(path) or ssh_keys.unlock(path, _given_passphrase(host))[0]
    names = [*_configuration(*_destination(host))["certificatefile"], f"{path}-cert.pub"]
    ssh_keys.add_certificate(key, [Path(name).expanduser() for name in names])
    return key


def _askpass(host: Host) -> list[str]:
    """Return the words before ssh that give it a passphrase or password. It inherits both."""
    passphrase, password = _passphrase(host), str(host.data.get("ssh_password") or "")
    if not (passphrase or password):
        return []
    os.environ.update(PGHA_SSH_PASSPHRASE=passphrase, PGHA_SSH_PASSWORD=password)
    name = "".join(_configuration(*_destination(host))["hostname"])
    return ["env", f"SSH_ASKPASS={ASKPASS}", "SSH_ASKPASS_REQUIRE=force", f"PGHA_SSH_HOST={name}"]


def _passphrase(host: Host) -> str:
    """Return the passphrase of the key, or "" if a login may work without one."""
    if path := _path(host, "ssh_key"):
        paths = [path] if path.is_file() and not ssh_keys.in_agent(path) else []
    elif ssh_keys.of_agent() or host.data.get("ssh_password"):
        paths = []
    else:
        paths = _configured_keys(host)
    if paths and all(ssh_keys.is_encrypted(each) for each in paths):
        return ssh_keys.unlock(paths[0], _given_passphrase(host))[1]
    return ""


def _configured_keys(host: Host) -> list[Path]:
    """Return the key files that ssh would try; none if its configuration names another agent."""
    configuration = _configuration(*_destination(host))
    if configuration["identityagent"]:
        return []
    paths = (Path(name).expanduser() for name in configuration["identityfile"])
    return [path for path in paths if path.is_file()]


def _given_passphrase(host: Host) -> str:
    return str(host.data.get("ssh_key_password") or "")
