"""The history of runs: the lines that hosts keep, and the runs that these describe."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from statistics import median_low
from typing import Annotated, Any

from pydantic import BaseModel, Field, ValidationError

from pgha.model.text import duration, printable, table

DIRECTORY = "/var/lib/pgha-history"
START = '{"time":'  # of each line; within a value, the quotes would be escaped
RESULTS = {None: "no end", 0: "succeeded", 130: "interrupted"}
# The commands that can move the primary.
MOVING = (
    "switchover", "failover", "patronictl", "deploy", "rotate", "reboot", "upgrade", "remove",
    "drill", "restore", "clone", "site",
)  # fmt: skip
# A run does not wait until the hosts have written its first line.
LATE_SECONDS = 2

Seconds = Annotated[float, Field(ge=0, lt=2**33)]


class Entry(BaseModel):
    """A line for the beginning or the end of a run. Either one describes the whole run.

    + time: the host adds this, by its own clock
    + seconds: since the run began
    + status: the exit status, at the end
    """

    time: Seconds = 0
    seconds: Seconds = 0
    id: str
    user: str
    machine: str
    task: str
    command: str
    commit: str = ""
    settings: list[str] = []
    status: int | None = None


@dataclass(frozen=True)
class Run:
    """A run with its latest entry, and the hosts that have one."""

    entry: Entry
    began: float
    hosts: Sequence[str]

    @property
    def ended(self) -> float | None:
        return None if self.entry.status is None else self.began + self.entry.seconds

    @property
    def who(self) -> str:
        return printable(f"{self.entry.user}@{self.entry.machine}")

    @property
    def result(self) -> str:
        return RESULTS.get(self.entry.status, "failed")

    def document(self) -> dict[str, Any]:
        times = {"began": self.began, "ended": self.ended}
        return {
            **{name: at and _local(at).isoformat("T", "seconds") for name, at in times.items()},
            **self.entry.model_dump(exclude={"time", "seconds"}),
            "result": self.result,
            "hosts": self.hosts,
        }


def merge(lines: Mapping[str, Iterable[str]]) -> list[Run]:
    """Return the runs in the lines of some hosts, the oldest first."""
    by_id = defaultdict[str, list[tuple[str, Entry]]](list)
    for host, own in lines.items():
        for line in own:
            # A full disk cuts a line off, and the next one continues it.
            with suppress(ValidationError):
                entry = Entry.model_validate_json(START + line.rpartition(START)[2])
                by_id[entry.id].append((host, entry))
    runs = []
    for copies in by_id.values():
        entries = [entry for _, entry in copies]
        latest = max(entries, key=lambda entry: entry.status is not None)
        began = median_low(entry.time - entry.seconds for entry in entries)
        runs.append(Run(latest, began, sorted({host for host, _ in copies})))
    return sorted(runs, key=lambda run: run.began)


def text(runs: Sequence[Run]) -> Iterator[str]:
    """Yield a table of runs, with the changed settings below each."""
    heading, *rows = table([("Began", "Who", "Commit", "Result", "Command"), *map(_row, runs)])
    yield heading
    for run, row in zip(runs, rows, strict=True):
        yield row
        yield from (f"      changes {printable(each)}" for each in run.entry.settings)


def _row(run: Run) -> tuple[str, ...]:
    entry = run.entry
    result = f"{run.result} after {duration(entry.seconds)}" if run.ended else run.result
    commit, command = printable(entry.commit or "-"), printable(entry.command)
    return f"{_local(run.began):%F %T %Z}", run.who, commit, result, command


def requested_by(runs: Sequence[Run], at: float) -> str:
    """Return which runs can have moved the primary at a time."""
    able = [run for run in runs if run.entry.task.partition(" ")[0] in MOVING]
    begun = [run for run in able if run.began <= at + LATE_SECONDS]
    if active := [run for run in begun if run.ended and run.ended >= at]:
        return " ".join(map(_sentence, active))
    if begun and not begun[-1].ended:
        return f"{_sentence(begun[-1])} That run has no end, so it may have stopped earlier."
    return "`pgha history` has no run at that time. The request may have bypassed pgha."


def _sentence(run: Run) -> str:
    # Between backticks, no text is markup in the file for the post-mortem.
    who, command = (printable(each).replace("`", "'") for each in (run.who, run.entry.command))
    return f"`{who}` started `{command}` at {_local(run.began):%F %T}."


def _local(at: float) -> datetime:
    return datetime.fromtimestamp(at).astimezone()
