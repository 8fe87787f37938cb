"""How both programs run those of PostgreSQL and pgBackRest, and how they end."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

Word = str | Path
PSQL = ("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "postgres")


class Failure(Exception):
    """What the user is told."""


class ProgramFailure(Exception):
    """A program has failed, and has printed why. The argument is its exit status."""


def settings() -> dict[str, Any]:
    """Return the settings in the launcher, and hide them from other programs."""
    return dict(json.loads(os.environ.pop("PGHA_SETTINGS")))


@contextmanager
def exiting(prefix: str = "") -> Iterator[None]:
    """End this program after a failure, with its message or its exit status."""
    try:
        yield
    except (Failure, OSError) as failure:
        sys.exit(f"{prefix}{failure}")
    except ProgramFailure as failure:
        sys.exit(failure.args[0])


def run(*words: Word, stdin: str = "", **options: Any) -> str:
    """Run a program, or raise ProgramFailure. After a signal, this still waits for its end.

    It inherits the lock of a copy, so that no other run begins while it is left over and writes.
    """
    options = {"close_fds": False, "stdin": subprocess.PIPE if stdin else None} | options
    process: subprocess.Popen[Any] = subprocess.Popen(words, **options)
    with process:
        printed, _ = process.communicate(os.fsencode(stdin))
    if status := process.returncode:
        raise ProgramFailure(status if status > 0 else 128 - status)
    return os.fsdecode(printed or b"").rstrip("\n")


def output(*words: Word, **options: Any) -> str:
    return run(*words, stdout=subprocess.PIPE, **options)


def succeeds(*words: Word, **options: Any) -> bool:
    try:
        run(*words, **options)
    except ProgramFailure:
        return False
    return True


def control_data(data: Path) -> dict[str, str]:
    """Return the values that pg_controldata prints; none if it fails."""
    try:
        lines = output("pg_controldata", data).splitlines()
    except ProgramFailure:
        return {}
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def version_of(data: Path) -> int:
    return int((data / "PG_VERSION").read_text())


def session_options(by_version: dict[str, str], data: Path) -> str:
    """Return PGOPTIONS for some data, which may be from before a major upgrade."""
    return by_version[
        str(max(since for since in map(int, by_version) if since <= version_of(data)))
    ]


def lines_of(file: Path) -> list[str]:
    """Return the lines of a file in any encoding. `write_lines` writes the same bytes."""
    with file.open("rb") as lines:
        return [os.fsdecode(line).removesuffix("\n") for line in lines]


def write_lines(file: Path, lines: list[str], mode: str = "wb") -> None:
    with file.open(mode) as opened:
        opened.writelines(os.fsencode(f"{line}\n") for line in lines)
