"""How fast this project wants to be, beside what the benchmarks have measured."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from statistics import median

from tests.bench import failover_page
from tests.bench.failover_page import DECISIONS, Record
from tests.bench.tables import Figures, medians, section


@dataclass(frozen=True)
class Goal:
    """A row of the table.

    + before: at revision 54d5795, when the goal was set
    + limit: the most that `now` may be
    + why: the heading in decisions.md that explains why the goal cannot be reached
    """

    what: str
    before: str
    goal: str
    now: float
    limit: float
    unit: str
    why: str = ""

    @property
    def row(self) -> tuple[str, ...]:
        digits = 0 if self.unit == " %" or self.now >= 100 else 1
        missed = f"missed: [why]({DECISIONS}#{self.why})" if self.why else "**missed**"
        verdict = "met" if self.now <= self.limit else missed
        return self.what, self.before, self.goal, f"{self.now:.{digits}f}{self.unit}", verdict


def table(figures: Figures, records: Sequence[Record]) -> str:
    """Return the table of all goals that were measured."""
    rows = [goal.row for goal in (*_commands(figures), *_cluster(figures, records))]
    text = section("Goals", ["what", "before", "goal", "now", ""], rows)
    return f"""{text}
"Before" is revision 54d5795. A clean first installation of the same packages from a shell is the
measure for the first deploy, and `pyinfra inventory.py exec -- true` for the later ones: a run
cannot be faster than connecting. Clients of the pooled port that have no open transaction see no
error if the primary is lost; an end-to-end test checks this.
"""


def _commands(figures: Figures) -> Iterator[Goal]:
    if figures.demo:
        yield Goal("`make demo` without any image", "297 s", "230 s", figures.demo, 230, " s")
    if figures.baseline and figures.first:
        limit = 1.2 * median(figures.baseline) + 15
        yield Goal(
            "first deploy", "158 s", f"1.2 times the packages alone + 15 s = {limit:.0f} s",
            median(figures.first), limit, " s", "a-first-deploy-waits-for-the-first-backup",
        )  # fmt: skip
    if rounds := figures.rounds.get(3):
        connect, deploy, verify = medians(rounds)
        yield Goal(
            "deploy with nothing to do", "4.6 times only connecting", "2 times", deploy / connect,
            2, " times", "a-deploy-with-nothing-to-do-is-bound-by-the-processor",
        )  # fmt: skip
        yield Goal(
            "`verify.py`", "5.5 times only connecting", "4 times", verify / connect,
            4, " times", "a-deploy-with-nothing-to-do-is-bound-by-the-processor",
        )  # fmt: skip


def _cluster(figures: Figures, records: Sequence[Record]) -> Iterator[Goal]:
    if figures.idle:
        used = sum(n for name, n in figures.idle.items() if not name.startswith("prometheus"))
        yield Goal(
            "an idle cluster without monitoring, of one core", "45 %", "15 %", used,
            15, " %", "health-checks-are-as-rare-as-failover-allows",
        )  # fmt: skip
    lost_host = "the-loss-of-the-primarys-host"
    for kind, what, before, goal, limit, why in (
        ("primary-killed", "writes stop when the primary's host is lost", "22.5 s",
         "8 s", 8, lost_host),
        ("primary-and-etcd-leader-killed", "the same, if etcd's leader was there, too", "25.9 s",
         "8 s", 8, lost_host),
        ("switchover", "writes stop in a planned switchover", "4.5 s", "3 s", 3,
         "a-switchover"),
    ):  # fmt: skip
        if trials := failover_page.latest(records, kind):
            yield Goal(what, before, goal, median(t["outage"] for t in trials), limit, " s", why)
