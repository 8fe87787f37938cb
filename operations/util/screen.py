"""The terminal of the command `pgha`: a line for each phase or step, questions, and warnings.

pyinfra's complete log goes to a file then. In a run that pyinfra itself has started there is no
Screen, and pyinfra prints the log.
"""

import shutil
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, TextIO

import click
import gevent
from pyinfra import host, state
from pyinfra.api.state import BaseStateCallback
from typing_extensions import override

from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.text import bullets, count, duration
from pgha.operations.internals import steps
from pgha.operations.util import manual

REDRAW_SECONDS, ERASE = 0.5, "\r\033[K"
HEADING = "== "  # what the names of phases start with
# In a user's own script, pyinfra puts this before the names of pgha's operations.
PACKAGED = "pgha | "
WAIT_FOR_ALL, OWN_STEPS = "Wait for all hosts", "own steps"
COLUMNS = 31  # of a title and its time
LOG_SECONDS = 15  # between the lines of a long step, without a terminal


@dataclass
class Line:
    """A phase or step that is running; `detail` says how far it is."""

    title: str
    terminal: TextIO
    detail: str = ""
    began: float = field(default_factory=time.monotonic)

    def __str__(self) -> str:
        """Return the line that stays. The time of a long title is in its column below it."""
        if len(self.title) > self._room():
            return f"  {self.title}\n{self._columns('')}"
        return self._columns(self.title)

    def running(self) -> str:
        """Return a single line, which the next one can replace."""
        room = self._room()
        return self._columns(f"{self.title[: room - 1]}…" if self.title[room:] else self.title)

    def _seconds(self) -> str:
        return duration(time.monotonic() - self.began)

    def _room(self) -> int:
        return COLUMNS - len(self._seconds()) - 2

    def _columns(self, title: str) -> str:
        return f"  {title:<{self._room()}}  {self._seconds()}  {self.detail}".rstrip()

    def keep_drawing(self) -> None:
        while self.terminal.isatty():
            width = shutil.get_terminal_size().columns - 1
            click.echo(f"{ERASE}{self.running()[:width]}", self.terminal, nl=False)
            gevent.sleep(REDRAW_SECONDS)
        while True:
            gevent.sleep(LOG_SECONDS)
            click.echo(f"{self.running()} …", self.terminal)


@contextmanager
def step(title: str) -> Iterator[Line]:
    """Show a step with its time while it runs, and leave its line when it has ended."""
    begin()
    line = Line(title, terminal())
    timer = gevent.spawn(line.keep_drawing)
    try:
        yield line
    finally:
        timer.kill()
        click.echo(ERASE * line.terminal.isatty() + str(line), line.terminal)


class Screen(BaseStateCallback):
    """A terminal that shows the current phase. It is one of pyinfra's callback handlers.

    + confirms: asks before sessions end or data is lost
    + has_begun: the task has passed its checks, so an error is no refusal
    """

    def __init__(self, terminal: TextIO, confirms: bool = False) -> None:
        self.terminal, self.confirms = terminal, confirms
        self._line = Line("read the hosts", terminal)
        self.has_begun = False
        self._has_phases = False
        self._operations: list[str] = []  # of the current phase
        self._timer: Any = None

    # pyinfra calls these on the object, although its own are static methods.

    @override
    def host_before_connect(self, state: Any, host: Any) -> None:  # type: ignore[override]
        if self._timer is None and self.terminal.isatty():
            self._timer = gevent.spawn(self._line.keep_drawing)

    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        self.has_begun = True
        name, self._line.detail = operation_name(op_hash), ""
        if name == WAIT_FOR_ALL:
            return
        if is_own_step(op_hash) and self._line.title != OWN_STEPS:
            name = f"{HEADING}{OWN_STEPS}"
        if name.startswith(HEADING):
            self._has_phases = True
        elif self._has_phases:
            self._line.detail = name
        # In a script without phases, each operation is shown as a phase.
        if not self._line.detail:
            self._end_phase()
            self._line.title = name.strip("= ")
        self._operations.append(op_hash)

    def say(self, text: str) -> None:
        """Print a line above the current phase."""
        self.clear()
        click.echo(f"  {manual.with_commands(text)}", file=self.terminal)

    def wait_for(self, text: str) -> None:
        """Show what the current operation waits for; without a terminal, print it."""
        if self.terminal.isatty():
            self._line.detail = text
        else:
            self.say(text)

    def leave_out(self, seconds: float) -> None:
        """Do not count some time for the current phase, such as the wait for an answer."""
        self._line.began += seconds

    def clear(self) -> None:
        """Remove the line of the current phase, so that something else can be printed."""
        if self._timer is not None:
            click.echo(ERASE, self.terminal, nl=False)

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
            self._line.detail = count(changes, "change") if changes else ""
            click.echo(self._line, file=self.terminal)
        self._operations, self._line.began = [], time.monotonic()


def current() -> Screen | None:
    """Return the screen of this run, or None if pyinfra prints its log."""
    handlers = getattr(state, "callback_handlers", ())
    return next((each for each in handlers if isinstance(each, Screen)), None)


def begin() -> None:
    if screen := current():
        screen.has_begun = True


def clear() -> None:
    if screen := current():
        screen.clear()


def terminal() -> TextIO:
    """Return the terminal, which is not sys.stderr while that goes to a log."""
    screen = current()
    return screen.terminal if screen else sys.stderr


def operation_name(identifier: str) -> str:
    """Return the name of an operation, also if it belongs to a script that includes deploy.py."""
    names = steps.names(identifier)
    return ", ".join(steps.without_deploys(name, r"deploy\.py|pgha") for name in names)


def is_own_step(identifier: str) -> bool:
    """Return whether an operation belongs to the user's own script, and not to pgha."""
    names = steps.names(identifier)
    return bool(tasks.own_script) and not any(PACKAGED in name for name in names)


def say(text: str) -> None:
    """Tell the user what happens on this host."""
    host.log(text)
    if screen := current():
        screen.say(f"{host.name}: {text}")


def tell(text: str) -> None:
    """Print a line that is no part of the result."""
    clear()
    click.echo(manual.with_commands(text), terminal())


def show(heading: str, lines: Iterable[str]) -> None:
    """Print a list, unless it is empty."""
    for line in bullets(heading, map(manual.with_commands, lines)):
        click.echo(line)


def show_wait(text: str) -> None:
    """Tell the user what this host waits for."""
    host.log(text)
    if screen := current():
        screen.wait_for(f"{host.name}: {text}")


def ask(question: str) -> str:
    """Return what the user types, or "" without a terminal."""
    clear()
    if not sys.stdin.isatty():
        return ""
    click.echo(f"{question} ", file=terminal(), nl=False)
    asked, answer = time.monotonic(), input().strip()
    if screen := current():
        screen.leave_out(time.monotonic() - asked)
    return answer


def confirm(reason: str) -> None:
    """Ask whether to continue, if `pgha` has started this run without -y."""
    screen = current()
    if screen and screen.confirms and ask(f"{reason}. Continue? [y/N]").lower() not in ("y", "yes"):
        raise ClusterError("nothing was changed", "Confirm with y, or add -y to the command.")


def warn(text: str) -> None:
    """Print a warning, and ask at a terminal. A script continues."""
    if sys.stdin.isatty() and (screen := current()) and screen.confirms:
        confirm(text)
    else:
        tell(f"Warning: {text}.")


def _changes(identifier: str) -> int:
    """Return on how many hosts an operation has changed something."""
    return sum(result.did_change() for result in steps.results(identifier).values())
