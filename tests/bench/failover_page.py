"""The effect of every fault: figures for docs/failure-modes.md, and a report with the goals."""

import json
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from statistics import median, quantiles
from typing import Any

from pgha.chaos.catalogue import FAULTS
from pgha.chaos.trial import NO_LOSS
from tests.bench.plots import Bar, chart
from tests.bench.tables import section
from tests.testbed.control import ROOT


@dataclass(frozen=True)
class Record:
    """One line of results/failover.jsonl.

    + kind: name of a fault, also with AFTER_TTL, "switchover-pooled" or "no-fault"
    + result: fields of the `Trial` or the `Baseline`
    + by: "bench", which had the machine to itself, or "tests", which may not
    """

    kind: str
    result: dict[str, Any]
    day: str = field(default_factory=lambda: f"{datetime.now(UTC):%Y-%m-%d}")
    by: str = "bench"


RECORDS = ROOT / "tests" / "bench" / "results" / "failover.jsonl"
Trials = Sequence[dict[str, Any]]


def read() -> list[Record]:
    """Return all records."""
    lines = RECORDS.read_text().splitlines() if RECORDS.exists() else []
    return [Record(**json.loads(line)) for line in lines]


def latest(records: Sequence[Record], kind: str) -> Trials:
    """Return the trials of the last day on which the benchmark measured a fault."""
    trials = [record for record in records if record.kind == kind and record.by == "bench"]
    return [r.result for r in trials if r.day == max(trial.day for trial in trials)]


def shown(records: Sequence[Record], kind: str) -> Trials:
    """Return the trials that the manual shows: those of the last day with this fault."""
    trials = [record for record in records if record.kind == kind]
    return [r.result for r in trials if r.day == max(trial.day for trial in trials)]


@dataclass(frozen=True)
class Goal:
    """What all trials of a kind have to reach.

    + figure: the field that the table shows
    + why: the heading in decisions.md that explains why the goal cannot be reached
    """

    kind: str
    description: str
    goal: str
    is_met: Callable[[Trials], bool]
    figure: str = "outage"
    why: str = ""


def p95(values: Sequence[float]) -> float:
    """Return the 95th percentile."""
    return quantiles(values, n=20, method="inclusive")[-1] if len(values) > 1 else values[0]


def _values(trials: Trials, figure: str = "outage") -> list[float]:
    return [trial[figure] for trial in trials]


def _unacknowledged(trials: Trials) -> int:
    return sum(trial["failed"] + trial["unknown"] for trial in trials)


def _keeps_timeline(trials: Trials) -> bool:
    return all(trial["timeline"][0] == trial["timeline"][1] for trial in trials)


def _is_early(trials: Trials) -> bool:
    return median(_values(trials)) <= 8 and max(_values(trials)) <= 12


GOALS = (
    Goal("patroni-killed", "Patroni killed (SIGKILL)", "no failed write, no new timeline",
         lambda t: not _unacknowledged(t) and _keeps_timeline(t)),
    Goal("postmaster-killed", "PostgreSQL killed (SIGKILL)", "p95 ≤ 5 s, max ≤ 10 s",
         lambda t: p95(_values(t)) <= 5 and max(_values(t)) <= 10),
    Goal("primary-killed", "primary's host loses power", "p50 ≤ 4 s, max ≤ 12 s",
         lambda t: _is_early(t) and median(_values(t)) <= 4, why="the-loss-of-the-primarys-host"),
    Goal("primary-and-etcd-leader-killed", "host of the primary and of etcd's leader loses power",
         "p50 ≤ 8 s, max ≤ 12 s", _is_early),
    Goal("switchover", "switchover, write port", "p95 ≤ 2 s",
         lambda t: p95(_values(t)) <= 2, why="a-switchover"),
    Goal("switchover-pooled", "switchover, pooled port: slowest write", "0 errors, p95 ≤ 3 s",
         lambda t: not _unacknowledged(t) and p95(_values(t, "slowest_write")) <= 3,
         "slowest_write", why="a-switchover"),
    *(Goal(kind, FAULTS[kind].description, "p50 ≤ 25 s", lambda t: median(_values(t)) <= 25)
      for kind in ("primary-disk-hangs", "primary-disk-fails", "postmaster-frozen")),
    *(Goal(kind, FAULTS[kind].description, "p50 ≤ 5 s", lambda t: median(_values(t)) <= 5)
      for kind in ("pgbouncer-stopped", "pgbouncer-frozen")),
    Goal("haproxy-host-killed", "HAProxy host with the virtual IP loses power", "max ≤ 3 s",
         lambda t: max(_values(t)) <= 3),
    Goal("etcd-lost", "all etcd members stopped for 5 minutes", "0 failed writes",
         lambda t: not _unacknowledged(t)),
    Goal("primary-shut-down", "primary's host shuts down cleanly", "max ≤ 3 s",
         lambda t: max(_values(t)) <= 3,
         why="a-clean-shutdown-of-the-primarys-host"),
)  # fmt: skip
# This suffix marks a fault without an early failover. The benchmark measures two in both ways.
AFTER_TTL, LOST_HOST = "-after-ttl", ("primary-killed", "primary-and-etcd-leader-killed")
COMPARED = ("switchover", *LOST_HOST, *(kind + AFTER_TTL for kind in LOST_HOST))
MEASURED = tuple(dict.fromkeys([*(goal.kind for goal in GOALS), *COMPARED]))
ROWS = tuple(dict.fromkeys([*FAULTS, *COMPARED]))
KINDS = tuple(dict.fromkeys([*MEASURED, *FAULTS, *(name + AFTER_TTL for name in FAULTS)]))
DECISIONS = "docs/contributors/decisions.md"
MIN_WRITES, MIN_TRIALS = 360_000, 200
# These stop writes for as long as the test lets them last, which says nothing about the cluster.
LASTING = ("etcd-and-a-replica-lost", "two-hosts-killed", "all-hosts-killed")
SUMMARY = re.compile(r"(?<=<!-- written by `make bench-failover` -->\n).*?(?=<!-- end -->)", re.S)


def page(records: Sequence[Record]) -> str:
    """Return the report, without sections that have no figures yet."""
    trials = [record for record in records if record.kind in KINDS]
    sections = list[str]()
    if trials:
        by_kind = {kind: [r.result for r in trials if r.kind == kind] for kind in KINDS}
        undisturbed = {
            kind: [r.result for r in trials if r.kind == kind and r.by == "bench"] for kind in KINDS
        }
        sections += [goals(undisturbed), all_faults(by_kind), totals([r.result for r in trials])]
    sections += [without_fault(r.result) for r in records if r.kind == "no-fault"]
    return "\n".join(sections) or "not run yet"


def plot(records: Sequence[Record]) -> str:
    """Return a chart of the faults that stop writes: median, and maximum in brackets."""
    bars = [
        Bar(kind, median(values), max(values) if values[1:] else None)
        for kind in ROWS
        if kind not in LASTING and (values := _values(shown(records, kind))) and max(values) >= 1
    ]
    bars.sort(key=lambda bar: bar.value)
    return chart("Seconds without a write: one trial, or the median (and maximum) of several", bars)


HEAD = ["trials", "p50", "p95", "max", "unacknowledged writes"]


def _cells(trials: Trials, figure: str = "outage") -> tuple[str, ...]:
    values = _values(trials, figure)
    figures = (median(values), p95(values), max(values))
    return (
        str(len(trials)), *(f"{value:.1f}" for value in figures), str(_unacknowledged(trials))
    )  # fmt: skip


def goals(by_kind: Mapping[str, Trials]) -> str:
    """Return the table of goals."""
    rows = []
    for goal in GOALS:
        if trials := by_kind[goal.kind]:
            why = f"missed: [why]({DECISIONS}#{goal.why})" if goal.why else "**missed**"
            verdict = "met" if goal.is_met(trials) else why
            rows.append((goal.description, *_cells(trials, goal.figure), goal.goal, verdict))
    return section("Goals", ["fault", *HEAD, "goal", ""], rows)


def all_faults(by_kind: Mapping[str, Trials]) -> str:
    """Return the table of all faults, with the time until replication recovered."""
    rows = [
        (kind, *_cells(trials), f"{max(_values(trials, 'streaming_after')):.0f}")
        for kind, trials in by_kind.items()
        if trials
    ]
    text = section("All faults", ["fault", *HEAD, "all replicas streaming after, max"], rows)
    return f"{text}\nIncludes trials of `make test-faults`, which may have shared the machine.\n"


def with_figures(text: str, records: Sequence[Record]) -> str:
    """Return a page with its summary, and the figures in the row of each fault."""

    def rounded(marked: re.Match[str]) -> str:
        return f"{median(_values(shown(records, marked[1]))):.0f} s <!-- {marked[1]} -->"

    text = re.sub(r"\d+ s <!-- (\S+) -->", rounded, text)
    lines = []
    for line in SUMMARY.sub(lambda _: summary(records), text).splitlines():
        name = line.split("`")[1] if line.startswith("| `") else ""
        if values := _values(shown(records, name)):
            start, cell, _ = line.rsplit("|", 2)
            seconds = f"{median(values):.1f}" + (f" / {max(values):.1f}" if values[1:] else "")
            figures = cell.partition("<br>")[0].strip() if name in LASTING else seconds
            count = f"<br>{len(values)} trials" if values[1:] else ""
            line = f"{start}| {figures}{count} |"
        lines.append(line)
    return "\n".join(lines) + "\n"


def summary(records: Sequence[Record]) -> str:
    """Return what the trials in the manual's tables have lost."""
    trials = [trial for kind in ROWS for trial in shown(records, kind)]
    acknowledged = sum(trial["acknowledged"] for trial in trials)
    lost = sum(len(trial["violations"].get(NO_LOSS, [])) for trial in trials)
    broken = Counter(name for t in trials for name, found in t["violations"].items() if found)
    faults = {kind.removesuffix(AFTER_TTL) for kind in ROWS if shown(records, kind)}
    text = f"\n**{len(trials)} trials of {len(faults)} faults,"
    text += f" {acknowledged:,} acknowledged writes, {lost} lost.**\n"
    for invariant, count in broken.items():
        text += f'In {count} of them, [the test](#the-faults) "{invariant}" failed.\n'
    return f"{text}\n"


def totals(trials: Trials) -> str:
    """Return what all trials together lost, and every violation."""
    acknowledged = sum(trial["acknowledged"] for trial in trials)
    lost = sum(len(trial["violations"].get(NO_LOSS, [])) for trial in trials)
    failed = [trial for trial in trials if any(trial["violations"].values())]
    is_met = not lost and len(trials) >= MIN_TRIALS and acknowledged >= MIN_WRITES
    rows = [
        ("faults", str(len(trials)), f"≥ {MIN_TRIALS}"),
        ("acknowledged writes", f"{acknowledged:,}", f"≥ {MIN_WRITES:,}"),
        ("lost writes", str(lost), "0"),
        ("faults that violated an invariant", str(len(failed)), "0"),
    ]
    text = section("All faults together", ["", "figure", "goal"], rows)
    text += f"\nGoal of no lost write in {MIN_WRITES:,} writes and {MIN_TRIALS} faults: "
    text += f"{'met' if is_met else 'missed'}.\n"
    violations = [
        f"- {trial['fault']}: {invariant}: {sentence}\n"
        for trial in failed
        for invariant, sentences in trial["violations"].items()
        for sentence in sentences
    ]
    if violations:
        decisions = f"[Decisions]({DECISIONS})"
        text += f"\nViolations; {decisions} describes the fixes:\n\n{''.join(violations)}"
    return text


def without_fault(result: dict[str, Any]) -> str:
    """Return the table of a load without a fault."""
    rows = [
        ("minutes", f"{result['seconds'] / 60:.0f}"),
        ("processes frozen for 3 s", str(result["freezes"])),
        ("acknowledged writes", f"{result['acknowledged']:,}"),
        ("unacknowledged writes", str(result["unacknowledged"])),
        ("longest time without an acknowledged write", f"{result['outage']:.1f} s"),
        ("failovers and lost writes", str(len(result["violations"]))),
    ]
    return section("Without a fault", ["", "figure"], rows)
