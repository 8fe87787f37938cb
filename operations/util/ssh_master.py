"""The connection of a script to a host: ssh logs in, and pyinfra sends its commands through it.

ssh runs as the master of a shared connection. paramiko provides only the channels.
"""

import math
import os
import shutil
import socket
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile, gettempdir
from typing import Any

import gevent
from gevent.lock import Semaphore
from pyinfra.api import Host

from pgha.operations.internals.transport import Master
from pgha.operations.util import spawning, ssh, ssh_keys
from pgha.operations.util.errors import report_errors

AUTHENTICATION_SECONDS = 30
KEEPALIVE_SECONDS = 30
TIMEOUTS = {"timeout", "banner_timeout", "auth_timeout"}  # among the arguments of paramiko
CHECKING = "ssh_strict_host_key_checking"
WITHOUT_PARAMIKO = "remove ssh_paramiko_connect_kwargs"
# ssh must end with this process, even after SIGKILL, since the hosts then release the lock. So it
# is stopped when the pipe on stdin closes. It must survive Ctrl-C, after which a run cleans up.
# OpenSSH 9.2 overlooks a signal that arrives just before it waits for input. SIGWINCH ends that
# wait, and does no harm to another process that has got the same ID.
WHILE_STDIN_IS_OPEN = """
trap '' INT
exec 3<&0 </dev/null
{ read -r _ <&3; kill $$; sleep 1; kill -WINCH $$; } &
exec "$@"
"""

_reading_defaults = Semaphore()


@report_errors()
def connect(host: Host) -> Master | dict[str, str]:
    """Return the master of a new connection; raises ConnectionError.

    If only paramiko can log in, return the data of the host with which it checks the key.
    """
    if not shutil.which("ssh"):
        # paramiko overlooks many lines of known_hosts, and would take a changed key for new.
        return {CHECKING: host.data.get(CHECKING) or "yes"}
    for_paramiko = host.data.get("ssh_paramiko_connect_kwargs") or {}
    if for_paramiko.keys() - TIMEOUTS:
        return _trust_of_paramiko(host)
    try:
        return _with_right_key(host)
    except ConnectionError as error:
        raise ConnectionError(ssh.reason(error.args[0]) or "no answer") from None


def _trust_of_paramiko(host: Host) -> dict[str, str]:
    """Return the data with which paramiko accepts only the keys that OpenSSH knows of a host."""
    if not (keys := _known_keys(host)):
        with suppress(ConnectionError):  # ssh saves a key that it accepts before it logs in
            _start(host)
        keys = _known_keys(host)
    if not keys:  # ssh cannot reach the host, saves no keys, or is strict
        accepts_new = ssh.host_key_checking(host) in ("accept-new", "no", "off", "false")
        return {CHECKING: "accept-new" if accepts_new else "yes"}
    values = ssh.configuration(host)
    spellings = (values["hostname"], host.data.get("ssh_hostname") or host.name)
    names = ",".join(_with_port(name, values["port"]) for name in spellings)
    file = ssh_keys.cached_file("\n".join(f"{names} {key}" for key in keys), ".known_hosts")
    return {CHECKING: "yes", "ssh_known_hosts_file": str(file)}


def _known_keys(host: Host) -> list[str]:
    """Return the keys of a host in the files of ssh. paramiko would ignore that one is revoked."""
    values = ssh.configuration(host)
    for option in ("RevokedHostKeys", "KnownHostsCommand"):
        if values.get(option.lower(), "none") != "none":
            raise ConnectionError(f"paramiko ignores {option}: {WITHOUT_PARAMIKO}")
    name = values.get("hostkeyalias") or _with_port(values["hostname"], values["port"])
    keys = []
    for file in ssh.known_hosts_files(host):
        for line in spawning.run("ssh-keygen", "-F", name, "-f", file).stdout.splitlines():
            first, *rest = line.split()
            if first == "@revoked":
                raise ConnectionError(f"{file} revokes a key: {WITHOUT_PARAMIKO}")
            if first not in ("#", "@cert-authority"):
                keys.append(" ".join(rest[:2]))
    return keys


def _with_port(name: str, port: str) -> str:
    return name if port == "22" else f"[{name}]:{port}"


def _with_right_key(host: Host) -> Master:
    """Log in. If the agent has more keys than sshd allows, try the files, and then each key."""
    try:
        return _start(host)
    except ConnectionError as error:
        if ssh.reason(error.args[0]) != ssh.TOO_MANY_KEYS:
            raise
        keys = reversed(ssh_keys.of_agent(ssh.configuration(host)))
        for choice in ([], *(["-i", str(ssh_keys.cached_file(key, ".pub"))] for key in keys)):
            ssh.identities[host.name] = ["-oIdentitiesOnly=yes", *choice]
            with suppress(ConnectionError):
                return _start(host)
        del ssh.identities[host.name]
        raise


def _start(host: Host) -> Master:
    """Start the master, and wait for its login; raises ConnectionError with ssh's stderr."""
    options = _options(host)
    seconds = int(options["ConnectTimeout"]) + AUTHENTICATION_SECONDS
    too_late = ConnectionError(f"no login in {seconds} s".encode())
    parent = None if len(gettempdir()) < 60 else "/tmp"  # noqa: S108  # a socket's path is limited
    with TemporaryDirectory(dir=parent) as folder, TemporaryFile() as stderr, ExitStack() as undo:
        path = Path(folder, "ssh")
        words, secrets = ssh.login(host, options, "-N", "-S", str(path))
        reading, writing = os.pipe()
        lifeline = undo.enter_context(os.fdopen(writing, "wb"))
        with os.fdopen(reading, "rb") as stdin:
            guarded = ["sh", "-c", WHILE_STDIN_IS_OPEN, "sh", *words]
            process = spawning.start(guarded, (stdin, stderr, stderr), secrets)
        control = undo.enter_context(socket.socket(socket.AF_UNIX))
        with gevent.Timeout(seconds, too_late):
            while control.connect_ex(str(path)):  # ssh listens after the login
                if os.waitpid(process, os.WNOHANG)[0]:
                    raise ConnectionError(spawning.content(stderr))
                gevent.sleep(0.005)
        undo.pop_all()
        return Master(control, lifeline)


def _options(host: Host) -> dict[str, Any]:
    values = ssh.configuration(host)
    options: dict[str, Any] = {
        "ControlMaster": "yes",
        "ControlPersist": "no",
        "LogLevel": "INFO",  # some reasons have this level, such as a lack of common ciphers
        "PasswordAuthentication": "no",  # all hosts would ask at the same time
        "ForwardAgent": "yes" if host.data.get("ssh_forward_agent") else "no",
        "ConnectTimeout": values["connecttimeout"],
    }
    if options["ConnectTimeout"] == "none":
        options["ConnectTimeout"] = round(host.state.config.CONNECT_TIMEOUT or 10)
    for_paramiko = host.data.get("ssh_paramiko_connect_kwargs") or {}
    if timeouts := [for_paramiko[name] or 1 for name in TIMEOUTS & for_paramiko.keys()]:
        options["ConnectTimeout"] = math.ceil(max(timeouts))
    if not 0 < int(values["serveraliveinterval"]) <= KEEPALIVE_SECONDS:
        # Firewalls forget idle connections. hanging.py decides when a host has stopped answering.
        options |= {"ServerAliveInterval": KEEPALIVE_SECONDS, "ServerAliveCountMax": 1000}
    # OpenSSH 9.0 to 9.8 prefer sntrup761, which computes for 0.1 s for each host.
    with _reading_defaults:  # or each host would start ssh for it
        default = ssh.configuration_for("-F", os.devnull, "host")["kexalgorithms"]
    if values["kexalgorithms"] == default and default.startswith("sntrup761"):
        options["KexAlgorithms"] = "^curve25519-sha256"
    return options
