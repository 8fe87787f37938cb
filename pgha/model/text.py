"""Lists, numbers and tables in words that people read."""

import shutil
import sys
from collections.abc import Iterable, Sequence
from textwrap import fill, wrap

# Begins a line that people copy, such as a statement.
VERBATIM = "  "


def listed(names: Sequence[str]) -> str:
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def printable(text: str) -> str:
    """Return a user's text without characters that would control the terminal."""
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)


def some(names: Iterable[str], most: int = 5) -> str:
    """Return the first names, and how many more there are."""
    shown = [name if name.isprintable() else repr(name) for name in names]
    return listed([*shown[:most], f"{len(shown) - most} more"] if shown[most:] else shown or [""])


def every(names: Iterable[str]) -> str:
    """Return all names, for a list that the user has to work through."""
    return some(names, most=sys.maxsize)


def count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def size(value: float) -> str:
    """Return a number of bytes with a unit, as PostgreSQL counts them."""
    for unit, power in (("TB", 40), ("GB", 30), ("MB", 20)):
        if value >= 2**power:
            return f"{value / 2**power:.1f} {unit}"
    return f"{value / 1024:.0f} kB" if value >= 1024 else f"{value:.0f} B"


def sentence(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."


def duration(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 100 else f"{seconds // 60:.0f} min {seconds % 60:.0f} s"


def roughly(seconds: float) -> str:
    """Return a time with no more digits than an estimate has."""
    if seconds < 100:
        return f"{max(seconds, 0.1):.{int(seconds < 10)}f} s"
    return f"{seconds / 60:.0f} min" if seconds < 6000 else f"{seconds / 3600:.1f} h"


def table(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return indented lines with aligned columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  " + "  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def fields(rows: Iterable[tuple[str, str]]) -> list[str]:
    """Return the lines of a summary: names and values."""
    return [f"  {name:<13}{value}" for name, value in rows]


def wrapped(text: str, width: int) -> list[str]:
    """Wrap each line of a text, unless it is VERBATIM."""
    lines = []
    for line in text.splitlines():
        lines += [line] if line.startswith(VERBATIM) else wrap(line, width, break_on_hyphens=False)
    return lines


def bullets(heading: str, items: Iterable[str]) -> list[str]:
    """Return a list that fits the terminal, or nothing if it is empty."""
    width = min(shutil.get_terminal_size().columns, 120) - 1
    lines = [
        fill(item, width, initial_indent="  - ", subsequent_indent="    ",
             break_on_hyphens=False, break_long_words=False)
        for item in items
    ]  # fmt: skip
    return ["", heading, *lines] if lines else []
