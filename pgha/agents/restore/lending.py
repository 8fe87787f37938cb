"""Keep a copy for as long as the control machine is connected to file descriptor 3."""

import os
import re
import select
import signal
import subprocess
from contextlib import suppress
from threading import Thread

from . import tools
from .copy import Copy

CONNECTION = 3
# For `lend`, the control machine sends a line every few seconds. A lost connection may never close.
SILENT_SECONDS = 90
NOT_IN_SANDBOX = r"(event_triggers|fsync|log_min_messages|recovery_target\w*) *="
SANDBOX_LOG = [
    "logging_collector = on", "log_destination = jsonlog", "log_directory = 'pgha-log'",
    "log_filename = copy", "log_rotation_age = 0", "log_rotation_size = 0",
    "log_parameter_max_length = 0",
]  # fmt: skip


def watch(copy: Copy, seconds: float | None) -> Thread:
    """Start a thread that ends this program and its children when the connection ends.

    + seconds: for how long the connection may be silent
    """

    def until_disconnected() -> None:
        try:
            while select.select([CONNECTION], [], [], seconds)[0]:
                if not (lines := os.read(CONNECTION, 4096)):
                    break
                if seconds and lines.strip():
                    _print_progress(copy)
        finally:
            # pgha-keep-reserve has given this program a process group of its own.
            os.killpg(os.getpid(), signal.SIGTERM)

    os.set_inheritable(CONNECTION, False)
    thread = Thread(target=until_disconnected, daemon=True)
    thread.start()
    return thread


def _print_progress(copy: Copy) -> None:
    """Print the kilobytes of the copy, and the number of segments once there is one."""
    # It fails if a file is removed meanwhile, but still prints a sum.
    numbers = subprocess.run(["du", "-sk", copy.data], capture_output=True).stdout.split()[:1]
    with suppress(OSError):
        numbers.append(b"%d" % (copy.work / "fetched").stat().st_size)
    with suppress(OSError):
        os.write(1, b" ".join([b"progress", *numbers]) + b"\n")


def configure_sandbox(copy: Copy) -> None:
    """The parameters that any session may set are the cluster's, such as time zone and memory."""
    rows = (line.split() for line in tools.output("postgres", "--describe-config").splitlines())
    names = [row[0] for row in rows if row[1:2] == ["user"]]
    names += ["wal_level", "wal_compression", "max_wal_size", r"\w+[.]\w+"]
    kept = re.compile(f"({'|'.join(names)}) *=", re.IGNORECASE | re.ASCII)
    files = (copy.data / "postgresql.base.conf", copy.data / "postgresql.conf")
    lines = [line for file in files if file.exists() for line in tools.lines_of(file)]
    own = tools.lines_of(copy.work / "postgresql.conf")
    own = [line for line in own if not re.match(NOT_IN_SANDBOX, line)]
    tools.write_lines(copy.work / "sandbox.conf", [*filter(kept.match, lines), *own, *SANDBOX_LOG])
