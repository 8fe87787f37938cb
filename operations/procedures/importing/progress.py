"""What a person sees of an import: a line for each step, as in a deploy, and short lists."""

import shutil
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import click
import gevent

from operations.util.screen import REDRAW_SECONDS
from pgha.errors import ClusterError
from pgha.text import bullets, duration

LOG_SECONDS = 15  # without a terminal


@dataclass
class Step:
    """A step that is running; `detail` says how far it is."""

    title: str
    began: float
    detail: str = ""

    def __str__(self) -> str:
        seconds = duration(time.monotonic() - self.began)
        return f"  {self.title:<28}{seconds:>11}  {self.detail}".rstrip()


@contextmanager
def step(title: str) -> Iterator[Step]:
    """Show a step with its time while it runs, and leave its line when it has ended."""
    current, is_terminal = Step(title, time.monotonic()), sys.stderr.isatty()

    def keep_drawing() -> None:
        while True:
            if is_terminal:
                width = shutil.get_terminal_size().columns - 1
                click.echo(f"\r\033[K{str(current)[:width]}", err=True, nl=False)
                gevent.sleep(REDRAW_SECONDS)
            else:
                gevent.sleep(LOG_SECONDS)
                click.echo(f"{current} …", err=True)

    timer = gevent.spawn(keep_drawing)
    try:
        yield current
    finally:
        timer.kill()
        click.echo("\r\033[K" * is_terminal + str(current), err=True)


def wait(ready: Callable[[], object], seconds: float) -> bool:
    """Return whether `ready()` has become true in time."""
    deadline, pause = time.monotonic() + seconds, 0.005
    while not ready():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
        pause = min(2 * pause, 0.5)
    return True


def confirm(question: str) -> None:
    """Raise ClusterError unless the user says yes."""
    if not (sys.stdin.isatty() and click.confirm(f"{question}. Continue?", err=True)):
        raise ClusterError("nothing was changed", "Confirm with y, or add -y to the command.")


def size(value: float) -> str:
    """Return a number of bytes with a unit, as PostgreSQL counts them."""
    for unit, power in (("TB", 40), ("GB", 30), ("MB", 20)):
        if value >= 2**power:
            return f"{value / 2**power:.1f} {unit}"
    return f"{value / 1024:.0f} kB"


def show(heading: str, lines: Iterable[str]) -> None:
    """Print a list, unless it is empty."""
    if found := bullets(heading, lines):
        click.echo("\n".join(found))
