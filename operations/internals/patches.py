"""What replaces functions of pyinfra. See test_patches.py and test_over_ssh.py in tests/."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from inspect import Traceback
from traceback import walk_stack
from types import FrameType
from typing import Any, get_type_hints

from gevent.hub import Hub
from paramiko import SSHClient
from pyinfra import state
from pyinfra.api import Host, QuoteString, StringCommand
from pyinfra.api.exceptions import ConnectError, PyinfraError
from pyinfra.connectors import ssh
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.connectors.util import (
    CommandOutput,
    execute_command_with_sudo_retry,
    make_unix_command_for_host,
)
from pyinfra.context import ctx_inventory, ctx_state

from pgha.model.errors import ClusterError
from pgha.operations.internals.transport import Master, ThroughSsh

# The password is the first line of stdin. sudo runs `printenv P` to get it, so it is in no file.
# sudo-rs adds text to the prompt, so it gets a script that ignores its argument.
ASKPASS = (
    "IFS= read -r P; export P SUDO_ASKPASS=/usr/bin/printenv;"
    " if sudo -V 2>&1 | grep -q ^sudo-rs; then"
    " SUDO_ASKPASS=${XDG_RUNTIME_DIR:-$HOME}/.pgha-askpass;"
    """ (umask 077; printf '#!/bin/sh\\nexec printenv P\\n' >"$SUDO_ASKPASS.$$") &&"""
    ' chmod u+x "$SUDO_ASKPASS.$$" && mv "$SUDO_ASKPASS.$$" "$SUDO_ASKPASS"; fi; exec sudo -A -p P'
)
PROMPTED = "prompted_sudo_password"
# The global arguments that pyinfra applies to the command that sudo runs.
INSIDE_SUDO = {
    "_env",
    "_chdir",
    "_shell_executable",
    "_su_user",
    "_su_password",
    "_su_shell",
    "_use_su_login",
    "_preserve_su_env",
}


def after_inventory(action: Callable[[], object]) -> None:
    """Call a function as soon as pyinfra has the inventory, before it connects; or else now."""
    if state.initialised:
        action()
        return
    complete = state.init

    def init(*arguments: Any, **options: Any) -> None:
        complete(*arguments, **options)
        action()

    vars(ctx_state.get())["init"] = init


def after_failures(stops: Callable[[Callable[[], bool]], bool]) -> None:
    """Let a function decide whether failed hosts end the run. It gets pyinfra's own question."""
    ask = state.should_raise_failed_hosts or (lambda _: True)
    state.should_raise_failed_hosts = lambda current: stops(partial(ask, current))
    state.config.FAIL_PERCENT = 0
    state.config.lock_current_state()  # otherwise, pyinfra resets it after the current script


def hide_tracebacks() -> None:
    """pyinfra prints a refusal in one line. gevent would print a traceback for every host first."""
    Hub.NOT_ERROR = (*Hub.NOT_ERROR, PyinfraError, ClusterError)


def report_closed_connections() -> None:
    """paramiko raises EOFError if a connection ends while a command starts, as in a reboot.

    pyinfra would crash. With an OSError, only the command fails, and a wait connects again.
    """

    @contextmanager
    def reporting() -> Iterator[None]:
        try:
            yield
        except EOFError:
            raise ConnectionError("the connection was closed") from None

    for name in ("run_shell_command", "put_file"):
        setattr(SSHConnector, name, reporting()(getattr(SSHConnector, name)))


def log_in_with_ssh(start: Callable[[Host], Master]) -> None:
    """Send pyinfra's commands through a master of ssh."""

    def connect(self: Any) -> None:
        master = start(self.host)
        self.client = SSHClient()
        self.client._transport = ThroughSsh(master.control, master.lifeline)
        if self.data["ssh_forward_agent"]:  # sshd keeps it for all later commands
            self.client._transport.open_session().request_forward_agent(None)

    SSHConnector._connect = connect  # type: ignore[method-assign]


def remember_argument_types() -> None:
    """pyinfra evaluates the types of its global arguments again for each operation and fact."""
    vars(sys.modules["pyinfra.api.arguments"])["get_type_hints"] = cache(get_type_hints)


def remember_connectors() -> None:
    """pyinfra searches all installed packages for connectors again for each host."""
    module = vars(sys.modules["pyinfra.api.connectors"])
    module["entry_points"] = cache(module["entry_points"])


def skip_source_of_callers() -> None:
    """pyinfra orders operations by the lines of their callers. `inspect` also reads the source."""

    def stack() -> list[tuple[FrameType, int]]:
        return [*walk_stack(sys._getframe(1))]

    def getframeinfo(frame: FrameType) -> Traceback:
        return Traceback(frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name, None, None)

    vars(sys.modules["pyinfra.api.util"]).update(stack=stack, getframeinfo=getframeinfo)


def remember_group_data() -> None:
    """pyinfra merges the settings of a host's groups again for each value that it looks up."""
    hosts = ctx_inventory.get()
    merged = cache(hosts.get_groups_data)
    vars(hosts)["get_groups_data"] = lambda groups: merged(tuple(groups))


def never_connect(host: Host, reason: str = "") -> None:
    """Let each attempt to connect fail at once for a reason; without one, let it succeed."""

    def connect() -> None:
        if reason:
            raise ConnectError(reason)

    vars(host.connector)["connect"] = connect


def around_commands(host: Host, wrapper: Callable[[Host, Callable[[], Any]], Any]) -> None:
    """Let a function run each command and upload of a host that uses SSH."""

    def call(method: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        return wrapper(host, partial(method, host, *arguments, **options))

    if isinstance(host.connector, SSHConnector):
        for method in (Host.run_shell_command, Host.put_file):
            vars(host)[method.__name__] = partial(call, method)


def has_sudo_password(host: Host) -> bool:
    return PROMPTED in host.connector_data


def send_sudo_password(host: Host, password: str = "") -> None:
    """Send sudo's password on stdin. Over SSH, pyinfra would put it into each command line.

    + password: for the commands that have no `_sudo_password`. Without one, pyinfra asks.
    """
    if password:
        host.connector_data[PROMPTED] = password
    if isinstance(host.connector, SSHConnector):
        vars(host.connector)["run_shell_command"] = partial(_run, host.connector)
        # After its question, pyinfra would repeat a command in its own way. `_run` repeats it.
        vars(ssh)["execute_command_with_sudo_retry"] = lambda _host, _options, execute: execute()


def _run(connector: SSHConnector, command: Any, **options: Any) -> tuple[bool, CommandOutput]:
    host = connector.host
    succeeded = False

    def execute() -> tuple[int, CommandOutput]:
        nonlocal succeeded
        password = options.get("_sudo_password") or host.connector_data.get(PROMPTED)
        line, arguments = command, options
        # A terminal would show the password that stdin has.
        if password and options.get("_sudo") and not options.get("_get_pty"):
            line, arguments = _with_askpass(host, password, command, options)
        succeeded, output = SSHConnector.run_shell_command(connector, line, **arguments)
        # A step may allow the status with which sudo refuses.
        return int(not succeeded or any(options.get("_success_exit_codes") or ())), output

    _, output = execute_command_with_sudo_retry(host, {}, execute)
    return succeeded, output


def _with_askpass(
    host: Host, password: str, command: Any, options: dict[str, Any]
) -> tuple[StringCommand, dict[str, Any]]:
    """Return a command that calls sudo itself, and the options that remain for pyinfra."""
    words: list[str | QuoteString] = [ASKPASS, "-H"]
    if options.get("_use_sudo_login"):
        words.append("-i")
    if user := options.get("_sudo_user"):
        words += ["-u", QuoteString(user)]
    if options.get("_preserve_sudo_env"):
        words.append("-E env -u P")
    inside = {key: value for key, value in options.items() if key in INSIDE_SUDO}
    outside = {key: value for key, value in options.items() if key not in (*inside, "_sudo")}
    outside.pop("_sudo_password", None)
    stdin = options.get("_stdin") or []
    lines = stdin.readlines() if hasattr(stdin, "readlines") else stdin
    outside["_stdin"] = [password, *([lines] if isinstance(lines, str) else lines)]
    inner = make_unix_command_for_host(host.state, host, command, **inside)
    return StringCommand(*words, inner), outside


def mask_debug_file(mask: Callable[[str], str]) -> None:
    """Let a function change the text of an exception, which pyinfra writes to pyinfra-debug.log."""
    from pyinfra_cli.exceptions import UnexpectedMixin  # this import replaces Python's threads

    describe = UnexpectedMixin.get_exception
    UnexpectedMixin.get_exception = lambda self: mask(describe(self))
