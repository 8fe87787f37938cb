"""The connection of a script to a host: ssh logs in, and pyinfra sends its commands through it.

ssh runs as the master of a shared connection. paramiko provides only the channels.
"""

import os
import socket
from contextlib import ExitStack
from tempfile import TemporaryFile
from typing import Any

import gevent
from pyinfra.api import Host

from pgha.operations.internals.transport import Master
from pgha.operations.util import spawning, ssh, ssh_prompts
from pgha.operations.util.errors import report_errors

AUTHENTICATION_SECONDS = 30
KEEPALIVE_SECONDS = 30
POLL_SECONDS = 0.005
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

_logging_in: list[Host] = []


@report_errors()
def connect(host: Host) -> Master:
    """Return the master of a new connection; raises ConnectionError."""
    while True:  # the key of a host behind a bastion only shows once the bastion is trusted
        _logging_in.append(host)
        try:
            return _start(host)
        except ConnectionError as error:
            failure = error
        finally:
            _logging_in.remove(host)
        while _logging_in and ssh_prompts.may_ask_about(host.name):  # one question for all hosts
            gevent.sleep(POLL_SECONDS)
        if not ssh_prompts.confirm_host_key(host.name):
            raise failure


def _start(host: Host) -> Master:
    """Start the master, and wait for its login; raises ConnectionError."""
    options = _options(host)
    seconds = int(options["ConnectTimeout"]) + AUTHENTICATION_SECONDS
    deadline = ssh_prompts.clock() + seconds
    with ssh.answering(host) as prompts, TemporaryFile() as stderr, ExitStack() as undo:
        path = str(prompts.with_name("ssh"))
        words = ssh.login(host, prompts, options, "-N", "-S", path)
        reading, writing = os.pipe()
        lifeline = undo.enter_context(os.fdopen(writing, "wb"))
        with os.fdopen(reading, "rb") as stdin:
            guarded = ["sh", "-c", WHILE_STDIN_IS_OPEN, "sh", *words]
            process = spawning.start(guarded, (stdin, stderr, stderr), ssh.is_old(host))
        control = undo.enter_context(socket.socket(socket.AF_UNIX))
        while control.connect_ex(path):  # ssh listens after the login
            if os.waitpid(process, os.WNOHANG)[0]:
                raise ConnectionError(ssh.reason(host.name, spawning.content(stderr)))
            if ssh_prompts.clock() > deadline:
                raise ConnectionError(f"no login in {seconds} s")
            gevent.sleep(POLL_SECONDS)
        ssh.report_unsaved_keys(spawning.content(stderr))
        undo.pop_all()
        return Master(control, lifeline)


def _options(host: Host) -> dict[str, Any]:
    values = ssh.configuration(host)
    options: dict[str, Any] = {
        "ControlMaster": "yes",
        "ControlPersist": "no",
        "LogLevel": "INFO",  # some reasons have this level, such as a lack of common ciphers
        "PasswordAuthentication": "no",  # a refused key is an error, not a question for each host
        "ForwardAgent": "yes" if host.data.get("ssh_forward_agent") else "no",
        "ConnectTimeout": values["connecttimeout"],
    }
    if options["ConnectTimeout"] == "none":
        options["ConnectTimeout"] = round(host.state.config.CONNECT_TIMEOUT or 10)
    if not 0 < int(values["serveraliveinterval"]) <= KEEPALIVE_SECONDS:
        # Firewalls forget idle connections. hanging.py decides when a host has stopped answering.
        options |= {"ServerAliveInterval": KEEPALIVE_SECONDS, "ServerAliveCountMax": 1000}
    return options
