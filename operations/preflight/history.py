"""Record on the hosts who runs a task: once before its first change, and once at its end.

Greenlets write beside the run, which ignores their failures. Only its exit waits for them, briefly.
"""

import getpass
import json
import os
import secrets
import shlex
import socket
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import gevent
from gevent.event import AsyncResult
from pyinfra import inventory
from pyinfra.api.state import BaseStateCallback
from typing_extensions import override

from pgha.model.diagnosis.history import DIRECTORY, START, Entry
from pgha.model.secrets import git
from pgha.model.text import printable
from pgha.model.tls import DIRECTORY as DEPLOYED
from pgha.operations import run
from pgha.operations.internals import runs
from pgha.operations.internals.patches import has_sudo_password
from pgha.operations.preflight.entrance import survey
from pgha.operations.util.run_state import per_run

# A write gives up before hanging.py would look at its host, and so never closes a connection.
WRITE_SECONDS = 10
# At the end: how long the first host may take, and how much longer the others.
FIRST_SECONDS, OTHERS_SECONDS = 5, 1
LONGEST_TEXT, MOST_SETTINGS = 300, 50
# $1 is the file. A host that the cluster has left gets no new one, unless $2 says that it joins.
APPEND = (
    "umask 077; while IFS= read -r line; do"
    f' line=$(printf \'{START} %s, %s\' "$(date +%s.%N)" "${{line#?}}");'
    f' if [ "$2" ] || [ -d {DEPLOYED} ]; then mkdir -p {DIRECTORY} && (cd {DIRECTORY} &&'
    ' exec 9<. && flock -w 2 9 && { touch "$1"; find "$1" -size +2M -exec mv {} "$1.old" ";";'
    ' printf \'%s\\n\' "$line" >>"$1"; }); fi;'
    " printf '%s\\n' \"$line\" | timeout 5 logger --size 32768 --tag pgha-history; done"
)

Send = Callable[[str, Iterable[str]], bool]
"""Writes lines on a host, each as soon as it is known. Returns whether the last one has arrived."""

command = ""
"""The command line of this process, without secrets."""


@dataclass
class _Record:
    settings: Sequence[str] = ()
    writers: list[Any] = field(default_factory=list)
    end: Any = field(default_factory=AsyncResult)
    began: float = 0


_record = per_run(_Record)


def note_settings(changes: Sequence[str]) -> None:
    """Keep the settings that this deploy changes."""
    more = [f"{len(changes) - MOST_SETTINGS} more"] if changes[MOST_SETTINGS:] else []
    _record().settings = [*changes[:MOST_SETTINGS], *more]


class AtFirstOperation(BaseStateCallback):
    """pyinfra starts no operation in a dry run, or before the user has confirmed."""

    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        begin_unless_asking()


def begin_unless_asking() -> None:
    if any(task.history == "at once" for task in run.tasks()):
        begin()


def begin() -> None:
    """Begin the record on all hosts of the cluster to which this run has connected."""
    if runs.has_inventory() and survey().nodes and not _record().writers:
        names = {*survey().nodes, *(each.name for each in run.cluster().hosts)}
        begin_on([name for name in names if inventory.get_host(name).connected], _send)


def begin_on(names: Iterable[str], send: Send) -> None:
    """Begin the record on some hosts."""
    record = _record()
    record.began = time.monotonic()
    first = gevent.spawn(_describe, record.settings)

    def lines() -> Iterator[str]:
        entry = first.get().model_dump(exclude={"time"})
        yield json.dumps(entry | {"seconds": round(time.monotonic() - record.began, 2)})
        yield json.dumps(entry | record.end.get())

    def write(name: str) -> bool:
        with suppress(Exception):  # whatever is wrong with a host, its repair must go on
            return send(name, lines())
        return False

    record.writers = [gevent.spawn(write, name) for name in names]
    gevent.sleep(0)


def end() -> None:
    """Record the result. Call this while the exception that ends the run, if any, is handled."""
    record = _record()
    if not record.writers:
        return
    seconds = round(time.monotonic() - record.began, 2)
    record.end.set({"status": _status(sys.exception()), "seconds": seconds})
    for done in gevent.iwait(record.writers, FIRST_SECONDS):
        if done.value:
            break
    gevent.joinall(record.writers, OTHERS_SECONDS)
    gevent.killall(record.writers)


def _status(error: BaseException | None) -> int:
    if isinstance(error, SystemExit):
        return error.code if isinstance(error.code, int) else int(error.code is not None)
    return run.INTERRUPTED if isinstance(error, KeyboardInterrupt) else int(error is not None)


def _describe(settings: Sequence[str]) -> Entry:
    def short(text: str) -> str:
        return printable(text)[:LONGEST_TEXT]

    user = str(os.getuid())
    with suppress(KeyError, OSError):  # a container may have no name for it
        user = os.environ.get("SUDO_USER") or getpass.getuser()
    return Entry(
        id=secrets.token_hex(8),
        user=short(user),
        machine=short(socket.gethostname()),
        task=run.task().name,
        command=short(command),
        commit=git.commit(run.inventory_file()),
        settings=[*map(short, settings)],
    )


def _send(name: str, lines: Iterable[str]) -> bool:
    joins = name in survey().nodes and run.task().name in ("deploy", "adopt")
    is_written = False
    for line in lines:
        script = shlex.join(["sh", "-c", APPEND, "sh", "runs", "joins" * joins])
        is_written, joins = False, False
        # The connection may be another one by the end, as after a reboot.
        with suppress(Exception), gevent.Timeout(WRITE_SECONDS, False):
            host = inventory.get_host(name)
            has_password = has_sudo_password(host)
            if not has_password:  # pyinfra would ask for one if it saw sudo refuse
                script = f"exec 2>/dev/null; sudo -n {script}"
            is_written, _ = host.run_shell_command(script, _sudo=has_password, _stdin=line)
    return is_written
