"""Whether PostgreSQL would start with its files as they are now. PostgreSQL itself judges.

A second postmaster starts in a directory with the member's configuration and control file, and
without data. It loads libraries and certificates, opens its sockets, and reads pg_hba.conf. Then
its recovery ends at the missing pg_wal. With initdb, this would take ten times as long.
"""

import os
import re
import resource
import shutil
import subprocess
import threading
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from .memory import HostMemory, shortage
from .model import Finding, Settings
from .postgres import unreadable

SECONDS = 20
OPEN_FILES = 65536  # as in Patroni's unit. With io_uring, PostgreSQL opens one for each process.
# The service asks every minute, and a trial takes 0.15 s of CPU time.
VALID_SECONDS = 600
SUBJECT = "the next start"
REPAIR = "Correct that there: see `ALTER SYSTEM RESET`, and the *.conf in its data directory."
PASSED = 'required WAL directory "pg_wal" does not exist'
UNDECIDED = "its trial"  # the start of an error that says nothing about the real server
# The trial competes with the running server for these, and a stop may free them.
EXHAUSTED = re.compile(
    "No space left|Disk quota|Cannot allocate|out of memory|temporarily unavailable|open files in"
)
# Nothing of the running server is shared: not its address, its log or its large memory.
ISOLATED = {
    "listen_addresses": "", "external_pid_file": "trial.pid", "logging_collector": "off",
    "log_destination": "stderr", "log_min_messages": "log", "log_line_prefix": "",
    "log_error_verbosity": "default", "lc_messages": "C", "huge_pages": "off",
    "shared_buffers": "1MB", "max_locks_per_transaction": "10",
}  # fmt: skip
NOT_LINKED = re.compile(r"pg_wal|postmaster\..*|postgresql\.auto\.conf")
OWN_DIRECTORY = re.compile(r"base|global|log|pg_.*")


class Refusal(Exception):
    """Why PostgreSQL would not start."""


class Pass(NamedTuple):
    """A trial that has passed: the `_changes` of its files, and its time by the monotonic clock."""

    changes: tuple[int, ...]
    began: float


_last_passes: dict[Path, Pass] = {}
"""By data directory."""


def error(settings: Settings) -> str:
    """Return why PostgreSQL would not start, or "". See UNDECIDED."""
    data = Path(settings.data_dir)
    try:
        _require_start(data)
    except Refusal as refusal:
        return re.sub(r"(?<=PGSQL\.)\d+", str(settings.port), str(refusal))
    except subprocess.TimeoutExpired:
        return f"{UNDECIDED} did not end within {SECONDS} s"
    except OSError as failure:
        return f"{UNDECIDED} has failed: {failure.strerror}: {failure.filename}"
    return ""


def _require_start(data: Path) -> None:
    """Raise Refusal unless a trial passes, or has passed recently with the same files."""
    changes = _changes(data)
    now = time.monotonic()
    last = _last_passes.get(data)
    if last and last.changes == changes and now - last.began < VALID_SECONDS:
        return
    with TemporaryDirectory(prefix="pgha-trial-") as folder:
        try:
            Trial(data, Path(folder, "data")).run()
        except Refusal as refusal:
            raise Refusal(str(refusal).replace(f"{folder}/data", str(data))) from None
    _last_passes[data] = Pass(changes, now)


def _changes(data: Path) -> tuple[int, ...]:
    """Return numbers that change with the configuration, its certificates, and their modes."""
    files = sorted(data.glob("*.conf"))
    text = (data / "postgresql.conf").read_text(errors="replace")
    files += [data / name for name in re.findall(r"^ssl_\w+_file = '(.+)'", text, re.MULTILINE)]
    return data.stat().st_mode, *(file.stat().st_ctime_ns for file in files if file.exists())


def findings(settings: Settings) -> list[Finding]:
    if not (reason := error(settings)):
        return []
    if reason.startswith(UNDECIDED):
        return [unreadable("configuration", "", reason)._replace(subject=SUBJECT)]
    problem = f"PostgreSQL would not start again: {reason}"
    return [Finding("configuration", "invalid_file", "warning", SUBJECT, problem, REPAIR)]


class Trial:
    def __init__(self, data: Path, copy: Path) -> None:
        self.data, self.copy = data, copy
        self.last_command = (data / "postmaster.opts").read_text()

    def run(self) -> None:
        self._prepare()
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(OPEN_FILES, most), most))
        # For this value, PostgreSQL loads its libraries, but allocates nothing yet.
        self._require_memory(int(self._value("shared_memory_size")))
        if self._value("logging_collector") == "on":
            self._require_log_directory(self.data / self._value("log_directory"))
        # Without TCP, the port only names the socket. No server has one below 1024.
        done = self._postgres(**ISOLATED, port=str(1 + threading.get_native_id() % 1023))
        if PASSED not in done.stderr:
            raise Refusal(_reason(done.stderr))

    def _prepare(self) -> None:
        """Link what parameters may name by a relative path. No directory of the data is linked."""
        self.copy.mkdir()
        for path in self.data.iterdir():
            if NOT_LINKED.fullmatch(path.name):
                continue
            if path.is_dir() and OWN_DIRECTORY.fullmatch(path.name):
                (self.copy / path.name).mkdir()
            else:
                (self.copy / path.name).symlink_to(path)
        shutil.copyfile(self.data / "global/pg_control", self.copy / "global/pg_control")
        # Patroni repeats some lines of its file on the command line, which overrides ALTER SYSTEM.
        names = tuple(f"{name} =".encode() for name in re.findall(r'"--(\w+)=', self.last_command))
        lines = (self.data / "postgresql.conf").read_bytes().splitlines()
        altered = self.data / "postgresql.auto.conf"
        parts = [altered.read_bytes() if altered.exists() else b""]
        parts += [line for line in lines if line.startswith(names)]
        (self.copy / altered.name).write_bytes(b"\n".join([*parts, b""]))
        shutil.copymode(self.data, self.copy)

    def _require_memory(self, needed_mib: int) -> None:
        huge_pages, memory = self._value("huge_pages"), HostMemory.here()
        is_asked = huge_pages == "on" or memory.huge_pages
        pages = int(self._value("shared_memory_size_in_huge_pages")) if is_asked else 1
        if found := shortage("this host", memory, needed_mib, pages, huge_pages):
            raise Refusal(found.problem)

    def _require_log_directory(self, path: Path) -> None:
        if not os.access(path if path.exists() else path.parent, os.W_OK | os.X_OK):
            raise Refusal(f"it cannot write to its log_directory {path}")

    def _value(self, name: str) -> str:
        done = self._postgres("-C", name, log_destination="stderr")
        if done.returncode:
            raise Refusal(_reason(done.stderr))
        return done.stdout.strip()

    def _postgres(self, *words: str, **parameters: str) -> subprocess.CompletedProcess[str]:
        # Whatever the files say, the trial must not use the real data directory.
        parameters["data_directory"] = str(self.copy)
        options = [f"--{name}={value}" for name, value in parameters.items()]
        return subprocess.run(
            [self.last_command.partition(" ")[0], *words, "-D", self.copy, *options],
            stdin=subprocess.DEVNULL, capture_output=True, errors="replace", env={"LC_ALL": "C"},
            cwd="/", timeout=SECONDS,
        )  # fmt: skip


def _reason(messages: str) -> str:
    """Return the fatal error. For one in a file, the line before it says more."""
    lines = re.findall(r"\b(LOG|FATAL|PANIC): +(.*)", messages)
    fatal = next((number for number, (level, _) in enumerate(lines) if level != "LOG"), None)
    if fatal is None:
        return messages.strip().rpartition("\n")[2] or "it ends without a message"
    if EXHAUSTED.search(lines[fatal][1]):
        return f"{UNDECIDED} has failed: {lines[fatal][1]}"
    is_summary = fatal and re.search("contains errors|could not load .*conf", lines[fatal][1])
    texts = [text for _, text in lines[fatal - 1 if is_summary else fatal : fatal + 1]]
    return "; ".join(texts)
