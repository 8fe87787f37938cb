"""The report of a drill: one self-contained HTML file, and the same as JSON."""

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import jinja2

from pgha.chaos.catalogue import FAULTS
from pgha.chaos.observations import Write
from pgha.chaos.trial import Trial

FOLDER = Path(__file__).resolve().parent
MAX_COLUMNS, MIN_COLUMN_SECONDS = 240, 0.25


@dataclass(frozen=True)
class Column:
    """The writes that ended in one interval; `at` is its start in seconds."""

    at: float
    acknowledged: int
    unacknowledged: int


@dataclass(frozen=True)
class Chart:
    """Writes over time; all times in seconds since the first write."""

    columns: list[Column]
    column_seconds: float
    fault_began: float
    fault_ended: float
    healthy: float

    @property
    def highest(self) -> int:
        """Return the largest number of writes in a column, at least 1."""
        return max((c.acknowledged + c.unacknowledged for c in self.columns), default=0) or 1

    @property
    def seconds(self) -> float:
        return len(self.columns) * self.column_seconds


def chart(writes: Sequence[Write], trial: Trial) -> Chart:
    """Count the writes before, during and after a fault."""
    began = min(write.began for write in writes)
    seconds = max(write.ended for write in writes) - began
    width = max(MIN_COLUMN_SECONDS, seconds / MAX_COLUMNS)
    counts = Counter(
        (int((write.ended - began) / width), write.outcome == "acknowledged") for write in writes
    )
    columns = range(int(seconds / width) + 1)
    return Chart(
        [Column(number * width, counts[number, True], counts[number, False]) for number in columns],
        width,
        trial.fault_began - began,
        trial.fault_ended - began,
        trial.fault_ended + trial.healthy_after - began,
    )


def html(
    cluster: str, drills: Sequence[tuple[Trial, Sequence[Write]]], unfinished: Sequence[str] = ()
) -> str:
    """Return the report as an HTML document that needs no other file."""
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(FOLDER), autoescape=True, trim_blocks=True,
        lstrip_blocks=True, undefined=jinja2.StrictUndefined,
    )  # fmt: skip
    charts = [(trial, FAULTS[trial.fault], chart(writes, trial)) for trial, writes in drills]
    template = environment.get_template("drill.html.j2")
    return template.render(cluster=cluster, drills=charts, unfinished=unfinished)


def document(cluster: str, trials: Sequence[Trial], unfinished: Sequence[str] = ()) -> str:
    """Return the report as JSON. `unfinished` are the requested faults without a result."""
    passed = all(trial.passed for trial in trials) and not unfinished
    drills = [asdict(trial) for trial in trials]
    return json.dumps(
        {"cluster": cluster, "ok": passed, "unfinished": unfinished, "drills": drills}, indent=2
    )
