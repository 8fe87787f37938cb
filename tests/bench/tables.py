"""docs/figures/deploys.md: the figures of the deploy benchmarks."""

import os
import platform
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib.metadata import version
from statistics import median

from tests.bench import large
from tests.bench.plots import Bar, chart

NOT_IN_SEARCH = "---\nsearch:\n  exclude: true\n---\n\n"
STATUS, CHECK, DRIFT = "`pgha status`", "`pgha check`", "`pgha drift`"
UNCHANGED, FIRST = "A deploy with nothing to do", "A first deploy"
QUICK = (STATUS, CHECK, DRIFT, UNCHANGED)
SMALL, LARGE = "3 hosts", "large"
INSTEAD = {
    STATUS: "`patronictl list` over ssh",
    CHECK: "`pyinfra … exec -- true`",
    UNCHANGED: "`pyinfra … exec -- true`",
    FIRST: "Installing the packages alone",
}
Parts = Mapping[str, float]


@dataclass(frozen=True)
class Run:
    """One command.

    + sent: by host, the number of commands and file transfers
    + steps: their seconds
    """

    seconds: float
    output: str
    sent: Mapping[str, int]
    steps: Parts


@dataclass
class Figures:
    """The measurements of one cluster.

    + runs: by command
    + idle: by program, percent of one core on the primary's host
    """

    runs: defaultdict[str, list[Run]] = field(default_factory=lambda: defaultdict(list))
    idle: Parts = field(default_factory=dict)

    def seconds(self, what: str) -> float:
        return median(run.seconds for run in self.runs[what])


def page(
    clusters: Mapping[str, Figures],
    instead: Mapping[str, Sequence[float]],
    several: Mapping[int, Sequence[float]],
) -> str:
    """Return docs/figures/deploys.md.

    + instead: the seconds of each entry of INSTEAD
    + several: by the number of clusters, the seconds of their status
    """
    small, all_figures = clusters[SMALL], clusters.values()
    others = [
        (what, f"{small.seconds(what):.1f} s", other, f"{median(instead[what]):.1f} s")
        for what, other in INSTEAD.items()
    ]
    sizes = [(what, *_compared([f.seconds(what) for f in all_figures], "s")) for what in QUICK]
    idle = [sum(figures.idle.values()) for figures in all_figures]
    sizes.append(("An idle primary, of one core", *_compared(idle, "%")))
    four = (STATUS, *_compared([median(several[1]), median(several[4])], "s"))
    sections = [
        _heading(),
        section("What you could run instead", ["", "pgha", "instead", "that takes"], others),
        section("Larger clusters", ["", *clusters], sizes),
        section("Several clusters of one host", ["", "one", "four"], [four]),
    ]
    return "\n".join(sections)


def profile(clusters: Mapping[str, Figures]) -> str:
    """Return where the time of each command goes, and which programs an idle primary runs."""
    sections = []
    for what in (*QUICK, FIRST):
        runs = {name: each.runs[what] for name, each in clusters.items() if each.runs[what]}
        rows = _largest(*([run.steps for run in each] for each in runs.values()))
        sent = (median(max(run.sent.values()) for run in each) for each in runs.values())
        rows.append(("Number of commands, on the host with most", *(f"{n:.0f}" for n in sent)))
        sections.append(section(what, ["seconds", *runs], rows))
    programs = _largest(*([figures.idle] for figures in clusters.values()))
    sections.append(section("An idle primary", ["% of one core", *clusters], programs))
    return "\n".join(sections)


def _compared(values: Sequence[float], unit: str) -> list[str]:
    """Return figures, each with its ratio to the first one."""
    first, *others = values
    return [f"{first:.1f} {unit}", *(f"{n:.1f} {unit} ({n / first:.1f} times)" for n in others)]


def _largest(*clusters: Sequence[Parts]) -> list[Sequence[str]]:
    """Return a row of medians for each part with 2 % of the whole, and one for the rest."""
    names = dict.fromkeys(name for runs in clusters for parts in runs for name in parts)
    medians = [{n: median(parts.get(n, 0) for parts in runs) for n in names} for runs in clusters]
    large = [n for n in names if any(each[n] >= 0.02 * sum(each.values()) for each in medians)]
    large.sort(key=lambda name: -medians[-1][name])
    rest = (sum(each[name] for name in names if name not in large) for each in medians)
    rows = [(name, *(f"{each[name]:.1f}" for each in medians)) for name in large]
    return [*rows, ("All others", *(f"{value:.1f}" for value in rest))]


def plot(clusters: Mapping[str, Figures]) -> str:
    bars = [
        Bar(f"{what.strip('`')}: {name}", figures.seconds(what))
        for what in QUICK
        for name, figures in clusters.items()
    ]
    return chart("How long each command takes: seconds", bars)


def _heading() -> str:
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    linux, python = ".".join(platform.release().split(".")[:2]), platform.python_version()
    return f"""{NOT_IN_SEARCH}# Deploy benchmarks

Measured by `make bench` with {os.cpu_count()} cores, {memory:.0f} GiB of memory, Linux {linux},
Python {python} and pyinfra {version("pyinfra")}.

The hosts are containers, which share these cores with the control machine.
pgha reaches them over SSH as an unprivileged user with sudo.
The first deploy, the installation and the idle load were measured once. Other figures are medians.
The large cluster has {large.DESCRIPTION}.

![Seconds of each command, in each cluster](deploys.svg)
"""


def section(title: str, head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Return a heading and a table in Markdown."""
    lines = [head, ["---"] * len(head), *rows]
    table = "\n".join(f"| {' | '.join(line)} |" for line in lines)
    return f"## {title}\n\n{table}\n"
