"""docs/figures/deploys.md: the figures of the deploy benchmarks."""

import os
import platform
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib.metadata import version
from itertools import pairwise
from statistics import median

from tests.bench.plots import Bar, chart

NOT_IN_SEARCH = "---\nsearch:\n  exclude: true\n---\n\n"


@dataclass(frozen=True)
class Run:
    """One deploy: seconds, what it sent to each host, what it changed, and what took how long."""

    seconds: float
    sent: Counter[str]
    changes: list[str]
    spent: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True)
class Round:
    """Three commands, measured one after the other.

    + connect: seconds of `pyinfra inventory.py exec -- true`, which is the least that a run needs
    + deploy: with nothing to do
    + verify: seconds of the health checks
    """

    connect: float
    deploy: Run
    verify: float

    def __str__(self) -> str:
        times = (
            f"{self.connect:.1f} s, deploy {self.deploy.seconds:.1f} s, checks {self.verify:.1f} s"
        )
        return f"connect {times}"


@dataclass
class Figures:
    """The measurements so far.

    + baseline, first: seconds
    + rounds: by number of database hosts
    + idle: by program, percent of one core on all hosts together
    + demo: seconds of `make demo` without any image; 0 if it was not measured
    """

    baseline: list[float] = field(default_factory=list)
    first: list[float] = field(default_factory=list)
    rounds: dict[int, list[Round]] = field(default_factory=dict)
    idle: dict[str, float] = field(default_factory=dict)
    demo: float = 0.0


def page(figures: Figures) -> str:
    """Return docs/figures/deploys.md, without sections that have no figures yet."""
    sections = [heading()]
    if figures.baseline:
        sections.append(first_deploy(figures.baseline, figures.first))
    if rounds := figures.rounds.get(3):
        sections.append(where_time_goes([done.deploy for done in rounds]))
    if figures.idle:
        sections.append(idle_cluster(figures.idle))
    if figures.rounds:
        sections.append(growth(figures.rounds))
    return "\n".join(sections)


def plot(figures: Figures) -> str:
    """Return a chart of the commands that people wait for most often, by size of the cluster."""
    bars = []
    for nodes, rounds in figures.rounds.items():
        connect, deploy, verify = medians(rounds)
        bars += [
            Bar(f"{nodes} hosts: only connect", connect),
            Bar(f"{nodes} hosts: deploy with nothing to do", deploy),
            Bar(f"{nodes} hosts: health checks", verify),
        ]
    return chart("How long each command takes, by size of the cluster: seconds", bars)


def medians(rounds: Sequence[Round]) -> tuple[float, float, float]:
    """Return the median seconds of the three commands."""
    return (
        median(done.connect for done in rounds),
        median(done.deploy.seconds for done in rounds),
        median(done.verify for done in rounds),
    )


def heading() -> str:
    """Return the title and the machine."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    linux, python = ".".join(platform.release().split(".")[:2]), platform.python_version()
    cores = os.cpu_count()
    return f"""{NOT_IN_SEARCH}# Deploy benchmarks

Measured by `make bench` with {cores} cores, {memory:.0f} GiB of memory, Linux {linux},
Python {python} and pyinfra {version("pyinfra")}.

The hosts are containers on the same machine. pyinfra reaches them over SSH as an unprivileged user
with sudo. All times are wall-clock seconds from one run. The health checks run on six hosts at a
time, since all hosts share the cores.

![Seconds of each command, for clusters of 3, 7 and 15 database hosts](deploys.svg)
"""


def first_deploy(baseline: list[float], first: list[float]) -> str:
    """Return the first deploys next to their baselines."""
    ratios = [deploy / install for install, deploy in zip(baseline, first, strict=False)]
    pairs = len(baseline)
    rows = [
        ("install the same packages from a shell", *_cells(baseline, pairs, "{:.1f}")),
        ("first deploy, with the first full backup", *_cells(first, pairs, "{:.1f}")),
        ("ratio", *_cells(ratios, pairs, "{:.2f}")),
    ]
    head = ["seconds", *(f"pair {i}" for i in range(1, pairs + 1)), "median"]
    return section("First deploy", head, rows)


def _cells(values: list[float], pairs: int, form: str) -> list[str]:
    """Return a cell for each pair, empty if there is no value yet, and one for the median."""
    missing = [""] * (pairs - len(values))
    middle = form.format(median(values)) if values else ""
    return [*(form.format(value) for value in values), *missing, middle]


def where_time_goes(runs: Sequence[Run]) -> str:
    """Return the parts of a deploy with nothing to do, and the most that one sent to each host."""
    rows = [
        (part, f"{median(run.spent.get(part, 0.0) for run in runs):.2f} s")
        for part in dict.fromkeys(part for run in runs for part in run.spent)
    ]
    whole = f"{median(_seconds(runs)):.2f} s"
    rows.append(("the whole process, with Python's own start and exit", whole))
    sent = _most_sent(runs)
    rows += [(f"commands and file transfers to {name}", str(sent[name])) for name in sorted(sent)]
    return section("Where a deploy with nothing to do spends its time", ["what", "figure"], rows)


def idle_cluster(idle: Mapping[str, float]) -> str:
    """Return which programs use the processor while nothing happens."""
    ordered = sorted(idle.items(), key=lambda item: -item[1])
    rows = [(name, f"{percent:.1f} %") for name, percent in ordered if percent >= 0.2]
    rows.append(("all programs", f"{sum(idle.values()):.1f} %"))
    return section("What an idle cluster uses", ["program, on all six hosts", "of one core"], rows)


def comparison(runs: dict[str, list[Run]]) -> str:
    """Return the deploys with nothing to do of two trees side by side, and their ratio."""
    (earlier, before), (later, after) = runs.items()
    rows = [
        ("median, seconds", *(f"{median(_seconds(tree)):.2f}" for tree in (before, after))),
        ("slowest, seconds", *(f"{max(_seconds(tree)):.2f}" for tree in (before, after))),
    ]
    old, new = _most_sent(before), _most_sent(after)
    rows += [
        (f"commands and file transfers to {name}", str(old[name]), str(new[name]))
        for name in sorted(old | new)
    ]
    text = section("Deploy with nothing to do", ["what", earlier, later], rows)
    ratio = median(_seconds(after)) / median(_seconds(before))
    rounds = max(map(len, runs.values()))
    return f"{text}\nMedians of {rounds} alternating rounds; {later} / {earlier} = {ratio:.2f}.\n"


def growth(rounds: Mapping[int, Sequence[Round]]) -> str:
    """Return the times by cluster size, and whether they grow more slowly than the cluster."""
    rows = []
    for nodes, sized in rounds.items():
        sent = _most_sent([done.deploy for done in sized])
        seconds = [f"{value:.1f} s" for value in medians(sized)]
        rows.append((str(nodes), *seconds, str(sent["node1"]), str(sent["pgbackrest"])))
    head = ["database hosts", "only connect", "deploy with nothing to do", "health checks"]
    head += ["commands and file transfers to node1", "to pgbackrest"]
    text = section("Growing cluster", head, rows)
    if len(rounds) > 1:
        per_host = [medians(sized)[1] / nodes for nodes, sized in rounds.items()]
        falls = all(later < earlier for earlier, later in pairwise(per_host))
        speed = "more slowly than" if falls else "at least as fast as"
        text += f"\nThe time of a deploy grows {speed} the number of database hosts.\n"
    return text


def _seconds(runs: Sequence[Run]) -> list[float]:
    return [run.seconds for run in runs]


def _most_sent(runs: Sequence[Run]) -> Counter[str]:
    """Return the most that any of the runs sent to each host."""
    sent: Counter[str] = Counter()
    for run in runs:
        sent |= run.sent
    return sent


def section(title: str, head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Return a heading and a table in Markdown."""
    lines = [head, ["---"] * len(head), *rows]
    table = "\n".join(f"| {' | '.join(line)} |" for line in lines)
    return f"## {title}\n\n{table}\n"
