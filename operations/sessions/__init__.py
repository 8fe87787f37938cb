"""Tasks without a script. They run from top to bottom, and start programs on hosts over ssh."""

import os
import secrets
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NoReturn, TypeAlias

import click
import gevent
from pyinfra import config, inventory, logger
from pyinfra.api.connect import connect_all, disconnect_all
from pyinfra.context import ctx_host, ctx_state

from pgha.facts import MARK, own_output
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.safety import leader
from pgha.model.tasks import ANY
from pgha.model.tls import PATRONI_CURL
from pgha.operations import preflight, run
from pgha.operations.internals import runs, transport
from pgha.operations.internals.patches import ASKPASS
from pgha.operations.preflight import history, hosts
from pgha.operations.util import connection, spawning, ssh, ssh_prompts
from pgha.operations.util.failures import AGAIN, ProgramError
from pgha.operations.util.screen import Screen, begin

NEEDS_PASSWORD = 77  # an exit status
# On some systems, sudo sets the variables of /etc/environment, which may lead psql elsewhere.
CLEAN = "env -u PGHOST -u PGUSER -u PGDATABASE -u PGSERVICE PGCONNECT_TIMEOUT=30"
WRITE_PIPE = f"""text=$(cat) && mkfifo -m 600 "$0" && echo {MARK} &&
printf '%s\\n' "$text" | timeout 600 tee "$0" >/dev/null; rm -f "$0" """

Process: TypeAlias = "subprocess.Popen[bytes]"

_without_sudo: set[str] = set()
"""The hosts on which sudo needs a password."""


def enter(path: Path, task: str, confirms: bool) -> Cluster:
    """Return the cluster of an inventory, if a task may begin. Call `runs.create` first."""
    os.environ["PYINFRA_PROGRESS"] = "off"
    screen = Screen(sys.stderr, confirms)
    connection.configure(config)
    # `pgha` reports an interruption itself, so gevent must print no traceback.
    gevent.get_hub().NOT_ERROR += (KeyboardInterrupt,)
    run.start({"inventory": str(path), "task": task})
    runs.load(path)
    state = ctx_state.get()
    state.add_callback_handler(screen)
    if run.task().runs_in != ANY:  # otherwise, the entrance would have nothing to read
        click.get_current_context().call_on_close(partial(disconnect_all, state))
        try:
            hosts.choose()
            connect_all(state)
            ctx_host.set(inventory.get_active_hosts()[0])
            preflight.enter()
        finally:
            screen.close()
        history.begin_unless_asking()
    click.get_current_context().call_on_close(history.end)
    return run.cluster()


def primary() -> Node:
    """Return the primary that the entrance has found."""
    return member(getattr(leader(preflight.survey().members), "name", "the primary"))


def member(name: str) -> Node:
    """Return a host that has passed the entrance."""
    if name not in preflight.survey().nodes:
        raise ClusterError(f"could not connect to {name}", "Try ssh to it as the deploying user.")
    return preflight.survey().nodes[name]


def require_host(cluster: Cluster, name: str, group: str = "") -> Host:
    """Return a host; raises ClusterError if the group does not have it ("" is all hosts)."""
    names = [host.name for host in cluster.group(group)]
    if name not in names:
        raise ClusterError(f"there is no host {name}", f"Hosts are {', '.join(names)}.")
    return cluster.host(name)


def find(candidates: Sequence[Host], test: str = "true", problem: str = "") -> str:
    """Return the first host on which a command succeeds. It does not wait for the others.

    + test: can contain {address}
    """
    reasons = dict[str, str]()
    processes = list[Process]()

    def attempt(host: Host) -> tuple[str, int]:
        script = test.format(address=host.address)
        script += f" || exit 1; sudo -n true || exit {NEEDS_PASSWORD}"
        status, reasons[host.name] = _try(host.name, script, processes)
        return host.name, status

    attempts = [gevent.spawn(attempt, host) for host in candidates]
    for done in gevent.iwait(attempts):
        name, status = done.get()
        if status in (0, NEEDS_PASSWORD):
            if status == NEEDS_PASSWORD:
                _without_sudo.add(name)
            gevent.killall(attempts)
            for process in processes:
                process.kill()
            return str(name)
    down = [host.name for host in candidates if reasons[host.name]]
    if confirm_host_keys(down):
        return find(candidates, test, problem)
    problems = [problem] if len(down) < len(candidates) else []
    problems += [f"could not log in to {name}: {reasons[name]}" for name in down]
    text = "; ".join(problems)
    raise ClusterError(text, ssh.hint(text, "Look at `pgha check`, and try ssh to the host."))


def confirm_host_keys(failed: Iterable[str]) -> list[str]:
    """Ask about the unknown keys that some logins have met. Return the hosts to try again."""
    if names := [name for name in failed if ssh_prompts.confirm_host_key(name)]:
        gevent.joinall([gevent.spawn(_try, name, "true", []) for name in names])  # saves the keys
        confirm_host_keys(names)  # the key of a host only shows once its bastion is trusted
    return names


def _try(name: str, script: str, started: list[Process]) -> tuple[int, str]:
    """Run a script on a host. Return its status, and ssh's reason if the login has failed."""
    words, null = _ssh(name, shlex.join(["sh", "-c", script]), level="INFO"), subprocess.DEVNULL
    with TemporaryFile() as stderr:  # a pipe would stay open in the master of a shared connection
        started.append(process := subprocess.Popen(words, stdin=null, stdout=null, stderr=stderr))
        status, messages = process.wait(), spawning.content(stderr)
    ssh.report_unsaved_keys(messages)
    return status, ssh.reason(name, messages) if status == ssh.NO_LOGIN else ""


def find_member(cluster: Cluster, is_replica: bool = False) -> str:
    """Return the primary, or a replica that is streaming."""
    curl = f"{PATRONI_CURL} https://{{address}}:{cluster.patroni.rest_port}"
    test = f"{curl}/replica | grep -q streaming" if is_replica else f"{curl}/leader"
    problem = "no replica is streaming" if is_replica else "there is no primary"
    return find(cluster.postgres_members, test, problem)


def unlock_sudo(name: str) -> None:
    """Ask for sudo's password, if `find` has seen that a host needs one."""
    if name in _without_sudo:
        connection.sudo_password(name)


def start(name: str, words: Sequence[str], user: str = "postgres", **streams: Any) -> Process:
    """Start a program on a host, without a terminal. Its stdin is a pipe."""
    command, password = _sudo(words, user), ""
    if name in _without_sudo or connection.given_sudo_password(name):
        password = f"{connection.sudo_password(name)}\n"
        command = shlex.join(["sh", "-c", _sudo(words, user, f"{{ {ASKPASS}") + "; }"])
    begin()
    process = subprocess.Popen(_ssh(name, command), stdin=subprocess.PIPE, **streams)
    if process.stdin and password:
        with suppress(BrokenPipeError):  # ssh has failed already, and its output says why
            # Bypass the buffer: close() would flush it, and raise the error again.
            os.write(process.stdin.fileno(), password.encode())
    return process


def output_of(
    name: str, words: Sequence[str], user: str = "postgres", show: Callable[[str], object] = str
) -> tuple[int, list[str]]:
    """Run a program on a host, and return its status and its lines. They also go to the log.

    + show: gets each line at once
    """
    marked = ["sh", "-c", f'echo {MARK}; exec "$@"', "sh", *words]
    process: Any = start(name, marked, user, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    process.stdin.close()
    lines = []
    for raw in process.stdout:
        lines.append(raw.decode(errors="replace").rstrip())
        logger.info("%s: %s", name, lines[-1])
        show(lines[-1])
    return process.wait(), own_output(lines)


@contextmanager
def piped(name: str, text: str, folder: str, user: str = "") -> Iterator[str]:
    """Yield a named pipe on a host, for a secret that a program cannot get on its stdin.

    + user: who can read it once; by default, the user who logs in
    """
    pipe = f"{folder}/pgha-pipe-{secrets.token_hex(8)}"
    words, stream = ["bash", "-c", WRITE_PIPE, pipe], subprocess.PIPE
    writer: Any = (
        start(name, words, user, stdout=stream)
        if user
        else subprocess.Popen(_ssh(name, shlex.join(words)), stdin=stream, stdout=stream)
    )
    try:
        with suppress(BrokenPipeError), writer.stdin:  # its stderr has the reason
            writer.stdin.write(text.encode(errors="surrogateescape"))
        if not any(line.endswith(f"{MARK}\n".encode()) for line in writer.stdout):
            raise ProgramError(f"could not open a session on {name}", [], AGAIN, writer.wait() or 1)
        yield pipe
    finally:
        writer.kill()


def execute(name: str, words: Sequence[str], user: str = "postgres") -> NoReturn:
    """Run a program on a host with this program's input and output, and exit with its status."""
    sys.stdout.flush()
    has_terminal = sys.stdin.isatty() and sys.stdout.isatty()
    if has_terminal and name in _without_sudo and connection.given_sudo_password(name):
        # The user has typed it already, so sudo must not ask again.
        with piped(name, connection.sudo_password(name), "/tmp") as pipe:  # noqa: S108
            command = _sudo(words, user, f"{{ exec 3<&0 <{pipe}; {ASKPASS}") + " <&3 3<&-; }"
            status = _wait(_ssh(name, shlex.join(["sh", "-c", command]), has_terminal))
    elif has_terminal or name not in _without_sudo:  # sudo can ask by itself
        status = _wait(_ssh(name, _sudo(words, user), has_terminal))
    else:
        status = _feed(start(name, words, user), "cat")
    # ssh has the same status if a signal has ended the program, as in `pgha logs node1 | head`.
    if status == ssh.NO_LOGIN and _try(name, "true", [])[0] == ssh.NO_LOGIN:
        raise ProgramError(f"the connection to {name} was lost", [], AGAIN, status)
    sys.exit(128 - status if status < 0 else status)


def _wait(ssh_command: list[str]) -> int:
    begin()
    process = subprocess.Popen(ssh_command)
    for number in (signal.SIGINT, signal.SIGTERM):  # ssh must not outlast this process
        signal.signal(number, lambda received, _: process.send_signal(received))
    return process.wait()


def call(name: str, words: Sequence[str]) -> int:
    """Run a program on a host with this program's input or terminal, and return its status."""
    if sys.stdin.isatty() and sys.stdout.isatty():
        return subprocess.call(_ssh(name, _sudo(words, "postgres"), has_terminal=True))
    return _feed(start(name, words), "cat")


def _feed(process: Any, source: str) -> int:
    copy = subprocess.Popen([source], stdout=process.stdin)
    process.stdin.close()
    status: int = process.wait()
    copy.kill()
    return status


def _sudo(words: Sequence[str], user: str, sudo: str = "exec sudo") -> str:
    as_user = "" if user == "root" else f"-u {user} {CLEAN} "
    return f"cd / && {sudo} {as_user}{shlex.join(words)}"


def _ssh(name: str, command: str, has_terminal: bool = False, level: str = "ERROR") -> list[str]:
    """Return the command that logs in as pyinfra does, with the data of the inventory."""
    host = inventory.get_host(name)
    if transport.is_local(host):
        return ["sh", "-c", command]
    if not transport.is_ssh(host):
        raise ClusterError(f"{name} is not reached over SSH", "Log in to it yourself.")
    return ssh.command(host, command, has_terminal, level)
