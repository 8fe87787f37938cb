"""What a person sees of a run that the command `pgha` has started: a line for each phase.

pyinfra's complete log goes to a file then. In a run that pyinfra itself has started there is no
Screen, and pyinfra prints the log.
"""

import re
import shutil
import sys
import time
from typing import Any, TextIO

import click
import gevent
from pyinfra import host, state
from pyinfra.api.state import BaseStateCallback, StateStage
from typing_extensions import override

from pgha.errors import ClusterError
from pgha.settings.options import Options
from pgha.text import duration

REDRAW_SECONDS = 0.5
HEADING = "== "  # what the names of phases start with
LAST_LINES = 5  # of what a failed command has printed
# The commands of pyinfra in messages, and those of `pgha` that do the same.
COMMANDS = {
    r"pyinfra inventory\.py (\S+) -y": r"\1",
    r"day2/rotate_certificates\.py --data ca=": "pgha rotate ca ",
    r"verify\.py": "pgha check",
    r"day2/rotate_certificates\.py": "pgha rotate certificates",
    r"day2/status\.py": "pgha status",
    r"day2/drift\.py": "pgha drift",
    r"day2/failover\.py": "pgha failover",
    r"day2/destroy\.py": "pgha destroy",
    r"day2/remove\.py --data leaving=": "pgha remove ",
    r"day2/remove\.py": "pgha remove",
    r"--data leaving_group=": "--from ",
    r"day2/switchover\.py": "pgha switchover",
    r"day2/upgrade\.py --dry": "pgha upgrade --preview",
    r"day2/upgrade(?:_major)?\.py": "pgha upgrade",
    r"day2/upgrade_trial\.py": "pgha upgrade --test",
    r"day2/upgrade_(keep|undo)\.py": r"pgha upgrade --\1",
    r"day2/adopt_undo\.py": "pgha adopt --undo",
    r"day2/adopt\.py": "pgha adopt",
    r"day2/restore_undo\.py(?: --data target=)?": "pgha restore --undo ",
    r"day2/restore\.py --data target='([^']*)'": r'pgha restore "\1"',
    r"day2/restore\.py": "pgha restore",
    r"--data (?:fault|role|secret|candidate|target)=": "",
    r"--data (\w+)=yes\b": r"--\1",
    r"--data (\w+)=": r"--\1 ",
    r"\bdeploy\.py": "pgha deploy",
    r"\b(candidate|tables)=(?!\S*\w)": r"the \1",
    rf"\b({'|'.join(Options.model_fields)})=(?!\S*\w)": r"--\1",
}


class Screen(BaseStateCallback):
    """A terminal that shows the current phase. It is one of pyinfra's callback handlers.

    + confirms: asks before sessions end or data is lost
    """

    def __init__(self, terminal: TextIO, confirms: bool = False) -> None:
        self.terminal, self.confirms = terminal, confirms
        self.unreachable: list[str] = []
        self._phase, self._detail, self._began = "read the hosts", "", time.monotonic()
        self._has_phases = False
        self._operations: list[str] = []  # of the current phase
        self._timer: Any = None

    def watch(self, state: Any) -> None:
        """Receive the events of a run, as soon as pyinfra's state has a list of receivers."""
        complete = state.init

        def init(*arguments: Any, **options: Any) -> None:
            complete(*arguments, **options)
            state.add_callback_handler(self)

        state.init = init

    # pyinfra calls these on the object, although its own are static methods.

    @override
    def host_before_connect(self, state: Any, host: Any) -> None:  # type: ignore[override]
        if self._timer is None and self.terminal.isatty():
            self._timer = gevent.spawn(self._keep_drawing)

    @override
    def host_connect_error(  # type: ignore[override]
        self, state: Any, host: Any, error: Any
    ) -> None:
        if state.current_stage == StateStage.Connect:
            self.unreachable.append(f"{host.name}: {error}")

    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        name, self._detail = operation_name(op_hash), ""
        if name.startswith(HEADING):
            self._has_phases = True
        elif self._has_phases:
            self._detail = name
        if not self._detail:  # without phases, each operation is one
            self._end_phase()
            self._phase = name.strip("= ")
        self._operations.append(op_hash)

    def say(self, text: str) -> None:
        """Print a line above the current phase."""
        self.clear()
        click.echo(f"  {in_own_terms(text)}", file=self.terminal)

    def wait_for(self, text: str) -> None:
        """Show what the current operation waits for; without a terminal, print it."""
        if self.terminal.isatty():
            self._detail = text
        else:
            self.say(text)

    def clear(self) -> None:
        """Remove the line of the current phase, so that something else can be printed."""
        if self._timer is not None:
            self.terminal.write("\r\033[K")
            self.terminal.flush()

    def close(self) -> None:
        """End the last phase."""
        if self._operations:
            self._end_phase()
        self.clear()
        if self._timer is not None:
            self._timer.kill()
            self._timer = None

    def _end_phase(self) -> None:
        """Replace the line of the current phase by its result."""
        self.clear()
        changes = sum(_changes(each) for each in self._operations)
        if self._has_phases or changes:
            self._detail = f"{changes} change{'s' * (changes != 1)}" if changes else ""
            click.echo(self._line(), file=self.terminal)
        self._operations, self._began = [], time.monotonic()

    def _line(self) -> str:
        seconds = duration(time.monotonic() - self._began)
        return f"  {self._phase:<24}{seconds:>7}  {self._detail}".rstrip()

    def _keep_drawing(self) -> None:
        while True:
            width = shutil.get_terminal_size().columns - 1
            self.terminal.write(f"\r\033[K{self._line()[:width]}")
            self.terminal.flush()
            gevent.sleep(REDRAW_SECONDS)


def current() -> Screen | None:
    """Return the screen of this run, or None if pyinfra prints its log."""
    handlers = getattr(state, "callback_handlers", ())
    return next((each for each in handlers if isinstance(each, Screen)), None)


def in_own_terms(text: str) -> str:
    """Return a message with the commands of `pgha` instead of those of pyinfra."""
    for pattern, command in COMMANDS.items():
        text = re.sub(pattern, command, text)
    text = re.sub(r"--[a-z]+(?:_[a-z]+)+", lambda option: option[0].replace("_", "-"), text)
    return re.sub(r"(--undo) (?=[,.;:)`])", r"\1", text)


def terminal() -> TextIO:
    """Return the terminal, which is not sys.stderr while that goes to a log."""
    screen = current()
    return screen.terminal if screen else sys.stderr


def operation_name(identifier: str) -> str:
    """Return the name of an operation, also if it belongs to a script that includes deploy.py."""
    names = sorted(state.get_op_meta(identifier).names)
    return ", ".join(name.rpartition("deploy.py | ")[2] for name in names)


def say(text: str) -> None:
    """Tell the user what happens on this host."""
    host.log(text)
    if screen := current():
        screen.say(f"{host.name}: {text}")


def show_wait(text: str) -> None:
    """Tell the user what this host waits for."""
    host.log(text)
    if screen := current():
        screen.wait_for(f"{host.name}: {text}")


def ask(question: str) -> str:
    """Return what the user types, or "" without a terminal."""
    screen = current()
    if screen:
        screen.clear()
    if not sys.stdin.isatty():
        return ""
    click.echo(f"{question} ", file=terminal(), nl=False)
    return input().strip()


def confirm(reason: str) -> None:
    """Ask whether to continue, if `pgha` has started this run without -y."""
    screen = current()
    if screen and screen.confirms and ask(f"{reason}. Continue? [y/N]").lower() not in ("y", "yes"):
        raise ClusterError("nothing was changed", "Confirm with y, or add -y to the command.")


def _changes(identifier: str) -> int:
    """Return on how many hosts an operation has changed something."""
    done = (state.ops[member][identifier].operation_meta for member in _hosts_of(identifier))
    return sum(meta.is_complete() and meta.did_change() for meta in done)


def _hosts_of(identifier: str) -> list[Any]:
    return [member for member in state.inventory if identifier in state.ops[member]]


def failures() -> list[str]:
    """Return what failed on which host, with the last lines that the command has printed."""
    found = []
    for identifier in state.get_op_order() if state.initialised else ():
        for member in _hosts_of(identifier):
            meta = state.ops[member][identifier].operation_meta
            if meta.is_complete() and not meta.did_succeed():
                output = (meta.stderr_lines or meta.stdout_lines)[-LAST_LINES:]
                lines = [f"{member.name}: {operation_name(identifier)} failed", *output]
                found.append("\n    ".join(lines))
    return found
