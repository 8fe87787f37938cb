"""Compare a component's files with those on the host, and write the ones that differ.

A file arrives over stdin next to its final path, with its final owner and mode. The service's own
check command validates it there, and a rename puts it in place. So no process reads half a file,
and no secret appears in a command line, a world-readable file or a log. Below a directory that a
service user owns, this user does it instead of root (pgha/facts/as_owner.py).
"""

import difflib
import hashlib
import shlex
import time
from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import Any

from jinja2 import Environment, FileSystemBytecodeCache, FileSystemLoader, StrictUndefined
from jinja2.bccache import Bucket
from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha import PROJECT
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.files import ComponentState, FilesAndUnits, PathState, redacted
from pgha.model.postgres import session
from pgha.operations import Commands
from pgha.operations.internals import steps
from pgha.operations.util import reading
from pgha.operations.util.errors import readable
from pgha.operations.util.screen import say

# A service starts right after its file is written, and `ps` truncates ages to whole seconds.
ROUNDED_SECONDS = 1
# systemd itself parses a timer's calendar before the new timer replaces the old one.
CALENDAR_CHECK = "sed -n s/^OnCalendar=//p {} | xargs -d '\\n' systemd-analyze calendar >/dev/null"
BATCH_SIZE = 40  # a command line has at most 128 kB
TEMPLATES = PROJECT / "templates"


@dataclass(frozen=True)
class File:
    """A file to write; `check` is a command that validates it, with {} for its path."""

    path: str
    content: str
    user: str = "root"
    group: str = "root"
    mode: str = "644"
    check: str = ""

    def __repr__(self) -> str:
        return f"File({self.path})"  # the content may hold secrets


@dataclass(frozen=True)
class Directory:
    """A directory to create; missing parents belong to root."""

    path: str
    user: str = "root"
    group: str = "root"
    mode: str = "755"


class Batch(StringCommand):
    """Several commands in one round trip. The first failure ends them.

    Each gets its input from one line of stdin. `read` fails for a line that a lost connection has
    cut off, and `printf` is part of the shell, so no content appears in a command line.
    """

    def __init__(self, parts: Sequence[StringCommand]) -> None:
        self.parts = parts
        texts = (str(steps.arguments_of(part).get("_stdin", "")) for part in parts)
        lines = [b64encode(text.encode()).decode() for text in texts]
        commands = (part.get_raw_value().removeprefix(AS_OWNER) for part in parts)
        writes = (
            f'read -r line && printf %s "$line" | base64 -d | ( {each} )' for each in commands
        )
        super().__init__(AS_OWNER + " &&\n".join(writes), _stdin="\n".join(lines) + "\n")


class _Compiled(FileSystemBytecodeCache):
    """Compiled templates, without any values, in a private temporary directory."""

    @override
    def dump_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError):  # a full disk only costs time
            super().dump_bytecode(bucket)


@cache
def _templates() -> Environment:
    templates = Environment(  # noqa: S701  # configuration files are not HTML
        loader=FileSystemLoader(TEMPLATES),
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    templates.globals["session"] = session
    with suppress(OSError, RuntimeError):  # there is no such directory, or it is another user's
        templates.bytecode_cache = _Compiled()
    return templates


def render(template: str, **values: Any) -> str:
    return _templates().get_template(template).render(**values)


@cache
def _bracket_templates() -> Environment:
    return _templates().overlay(
        variable_start_string="[[", variable_end_string="]]",
        block_start_string="[%", block_end_string="%]",
    )  # fmt: skip


def render_brackets(template: str, **values: Any) -> str:
    """Render a template with [[ ]] and [% %], because its text itself contains {{ }}."""
    return _bracket_templates().get_template(template).render(**values)


def read(
    desired: Sequence[File | Directory], units: Sequence[str] = (), also: Sequence[str] = ()
) -> ComponentState:
    """Return the state of files, directories and systemd units on this host, in one command.

    + also: paths to read in addition to those of `desired`
    """
    paths = [*dict.fromkeys([*(item.path for item in desired), *also])]
    read_names[host.name] |= {*paths, *units}
    known = {name: reading.find(host.name, name) for name in (*paths, *units)}
    if reading.UNKNOWN not in known.values():
        return ComponentState(
            paths={path: known[path] for path in paths if known[path]},
            units={unit: known[unit] for unit in units},
        )
    began = time.monotonic()
    current = reading.get_fact(
        host, FilesAndUnits, paths=paths, units=list(units), show=bool(state.config.DIFF)
    )
    current = readable(current, ", ".join([*paths, *units]))
    remember(known, current, began)
    return current


read_names: defaultdict[str, set[str]] = defaultdict(set)
"""By host name, the paths and units that this run has read."""


def remember(names: Iterable[str], current: ComponentState, began: float) -> None:
    """Keep the state of each path and unit that was read together; missing paths are None."""
    missing = dict.fromkeys(names)
    reading.remember(host.name, {**missing, **current["paths"], **current["units"]}, began)


def differing(
    desired: Sequence[File | Directory], current: ComponentState
) -> list[File | Directory]:
    """Return the items that are missing or differ on the host; `--diff` prints how."""
    changed = [item for item in desired if not matches(item, current["paths"].get(item.path))]
    if state.config.DIFF:
        for item in changed:
            if isinstance(item, File):
                _print_diff(item, current["paths"].get(item.path))
    return changed


def write(changed: Sequence[File | Directory], then: str | StringCommand = "") -> Commands:
    """Write the items in their order. The last one has a command of its own, which includes `then`.

    So an interrupted run cannot write the last file and skip `then`.
    """
    first = [_command(item, StringCommand("")) for item in changed[:-1]]
    for start in range(0, len(first), BATCH_SIZE):
        parts = first[start : start + BATCH_SIZE]
        yield Batch(parts) if parts[1:] else parts[0]
    if changed:
        yield _command(changed[-1], StringCommand(" && ", then) if then else StringCommand(""))


def write_and_run(changed: Sequence[File | Directory], then: str | StringCommand) -> Commands:
    """Write the items and run `then`, which is due even if no item has changed."""
    yield from write(changed, then) if changed else [StringCommand(then)]


def update(desired: Sequence[File | Directory], reason: str, then: str = "") -> Commands:
    """Write the items that differ, then run `then`; `reason` says why nothing is to be done."""
    changed = differing(desired, read(desired))
    if not changed:
        host.noop(reason)
    yield from write(changed, then)


def is_active(current: ComponentState, unit: str) -> bool:
    return current["units"][unit]["active"] == "active"


def is_running(current: ComponentState, unit: str) -> bool:
    """Return whether a unit is active, and starts again after a reboot."""
    return is_active(current, unit) and current["units"][unit]["enabled"] == "enabled"


def is_stale(current: ComponentState, unit: str, paths: Sequence[str]) -> bool:
    """Return whether one of `paths` changed after the unit started, or HAProxy reloaded."""
    started = current["units"][unit]["started"] + ROUNDED_SECONDS
    return any(
        started < current["paths"][path]["mtime"] for path in paths if path in current["paths"]
    )


def matches(item: File | Directory, current: PathState | None) -> bool:
    """Return whether a path has an item's content, mode and owner."""
    if current is None:
        return False
    checksum = (
        hashlib.sha256(item.content.encode()).hexdigest() if isinstance(item, File) else "directory"
    )
    return (current["sum"], current["mode"], current["user"], current["group"]) == (
        checksum, item.mode, item.user, item.group,
    )  # fmt: skip


def _command(item: File | Directory, then: StringCommand) -> StringCommand:
    owner = StringCommand(
        "-o", QuoteString(item.user), "-g", QuoteString(item.group), "-m", QuoteString(item.mode)
    )
    if isinstance(item, Directory):
        return StringCommand(f"{AS_OWNER}as_owner install -d", owner, QuoteString(item.path), then)
    staged = f"{item.path}.pgha-new"
    check = item.check and f"&& {item.check.replace('{}', shlex.quote(staged))}"
    return StringCommand(
        f"{AS_OWNER}as_owner install -D", owner, "/dev/stdin", QuoteString(staged), check,
        "&& as_owner mv -f", QuoteString(staged), QuoteString(item.path), then,
        _stdin=item.content,
    )  # fmt: skip


def _print_diff(item: File, current: PathState | None) -> None:
    old = current["lines"] if current else []
    new = redacted(item.content)
    for line in difflib.unified_diff(old, new, item.path, item.path, lineterm="", n=2):
        say(line)
