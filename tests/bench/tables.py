"""docs/figures/deploys.md: the figures of the deploy benchmarks."""

import os
import platform
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib.metadata import version
from statistics import median

from tests.bench.plots import Bar, chart

NOT_IN_SEARCH = "---\nsearch:\n  exclude: true\n---\n\n"
STATUS, CHECK = "`pgha status`", "`pgha check`"
UNCHANGED, FIRST = "A deploy with nothing to do", "A first deploy"
# As shares of the release's figures. Four clusters are compared with one.
GOALS, IDLE_GOAL, SEVERAL_GOAL = {STATUS: 0.55, CHECK: 0.45, UNCHANGED: 0.65, FIRST: 0.75}, 0.6, 2
WHY = "../contributors/decisions.md#what-holds-the-speed"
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
    """The measurements of one version.

    + runs: by the keys of GOALS
    + idle: by program, percent of one core on all hosts together
    """

    runs: defaultdict[str, list[Run]] = field(default_factory=lambda: defaultdict(list))
    idle: list[Parts] = field(default_factory=list)

    def seconds(self, what: str) -> float:
        return median(run.seconds for run in self.runs[what])


def page(release: str, old: Figures, new: Figures, several: Mapping[int, Sequence[float]]) -> str:
    """Return docs/figures/deploys.md.

    + several: by the number of clusters, the seconds of their status
    """
    goals = [_goal(what, old.seconds(what), new.seconds(what), GOALS[what]) for what in GOALS]
    before, now = (median(sum(parts.values()) for parts in each.idle) for each in (old, new))
    goals.append(_goal("An idle cluster, of one core", before, now, IDLE_GOAL, "%"))
    four = _goal(STATUS, median(several[1]), median(several[4]), SEVERAL_GOAL)
    sections = [
        _heading(),
        section("Goals", ["", release, "now", "ratio", "goal", ""], goals),
        section("Small clusters", ["", "one", "four", "ratio", "goal", ""], [four]),
    ]
    for what in GOALS:
        rows = _largest(*([run.steps for run in each.runs[what]] for each in (old, new)))
        sent = (median(max(run.sent.values()) for run in each.runs[what]) for each in (old, new))
        rows.append(("Number of commands, on the host with most", *(f"{n:.0f}" for n in sent)))
        sections.append(section(what, ["seconds", release, "now"], rows))
    idle = _largest(old.idle, new.idle)
    sections.append(section("An idle cluster", ["% of one core", release, "now"], idle))
    return "\n".join(sections)


def _goal(what: str, before: float, now: float, goal: float, unit: str = "s") -> Sequence[str]:
    verdict = "met" if now / before <= goal else f"[missed]({WHY})"
    figures = f"{before:.1f} {unit}", f"{now:.1f} {unit}", f"{now / before:.2f}"
    return what, *figures, str(goal), verdict


def _largest(*versions: Sequence[Parts]) -> list[Sequence[str]]:
    """Return a row of medians for each part with 2 % of the whole, and one for the rest."""
    names = dict.fromkeys(name for runs in versions for parts in runs for name in parts)
    medians = [{n: median(parts.get(n, 0) for parts in runs) for n in names} for runs in versions]
    large = [n for n in names if any(each[n] >= 0.02 * sum(each.values()) for each in medians)]
    large.sort(key=lambda name: -medians[-1][name])
    rest = (sum(each[name] for name in names if name not in large) for each in medians)
    rows = [(name, *(f"{each[name]:.1f}" for each in medians)) for name in large]
    return [*rows, ("All others", *(f"{value:.1f}" for value in rest))]


def plot(release: str, old: Figures, new: Figures) -> str:
    bars = [
        Bar(f"{what.strip('`')}: {name}", figures.seconds(what))
        for what in (STATUS, CHECK, UNCHANGED)
        for name, figures in {release: old, "now": new}.items()
    ]
    return chart("How long each command takes: seconds", bars)


def _heading() -> str:
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    linux, python = ".".join(platform.release().split(".")[:2]), platform.python_version()
    return f"""{NOT_IN_SEARCH}# Deploy benchmarks

Measured by `make bench` with {os.cpu_count()} cores, {memory:.0f} GiB of memory, Linux {linux},
Python {python} and pyinfra {version("pyinfra")}.

The six hosts are containers without monitoring, which share these cores with the control machine.
pgha reaches them over SSH as an unprivileged user with sudo. All figures are medians from one run.

![Seconds of each command, in both versions](deploys.svg)
"""


def section(title: str, head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Return a heading and a table in Markdown."""
    lines = [head, ["---"] * len(head), *rows]
    table = "\n".join(f"| {' | '.join(line)} |" for line in lines)
    return f"## {title}\n\n{table}\n"
