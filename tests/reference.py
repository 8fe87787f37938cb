"""Write the pages of the alerts, checks, tasks and commands from the code: `make reference`."""

import inspect
import re
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from pgha.model.hosts import GROUPS as HOST_GROUPS
from pgha.model.settings.reference import with_links
from pgha.model.tasks import TASKS, State
from pgha.operations.checks import CHECKS, report
from pgha.operations.monitoring import server
from tests.support.clusters import ROOT, cluster_with

ALERTS_INTRODUCTION = """# Alerts

The [monitoring host](monitoring.md#monitor-the-cluster) evaluates these {count} alerts.
*Critical* ones need attention now, *warnings* within a working day.
"""
CHECKS_INTRODUCTION = """# Health checks

`pgha check` runs these checks, and prints a hint for each one that does not pass. A check is
`skipped` or left out if it does not apply, and fails if the hosts that it needs are down.
"""
TASKS_PAGE = """# What can run when

`pgha status` names what is unusual about a cluster, with the command that ends it. In such a state, some commands are refused
before they change anything. A command can have further conditions, such as a healthy candidate.

| Command | Needs these hosts | Is refused in these states | While a backup is running |
|---|---|---|---|
{rows}
*Restore*, *major upgrade*, *adoption* and *removal* are procedures that have begun and are not finished. *Paused* refers to Patroni, and
*no quorum* to etcd. *Old replica* is the member that keeps the old version after a [major upgrade](upgrades.md#3-keep-it-or-undo-it). `plan` has the rules of `deploy`.

A command that continues an unfinished procedure needs no primary. One that undoes it also
runs beside other unfinished ones.

A command that *warns* may end a backup, which then [starts again](backups.md#a-backup-failed). One that *waits* begins after it.

**If a host is down**, a command that does not need it names it, and continues. `status`, `check`, `drift`, `rotate certificates`
and `destroy` then end with an exit status other than 0. `deploy` and `rotate passwords` continue only with `--exclude`.

**`restart`, `reinit` and `switchover` warn** before they leave a single copy of the data, and ask at a terminal. Scripts get
the warning, and continue. `reboot` refuses without a terminal if another member is down and the cluster needs this one.
"""
STATES = (
    "restore",
    "major upgrade",
    "old replica",
    "adoption",
    "removal",
    "import",
    "paused",
    "no quorum",
    "no primary",
)
BACKUP = {"spares": "runs", "warns": "warns", "plans": "warns of restarts", "waits": "waits"}
COMMANDS_PAGE = ROOT / "docs" / "commands.md"
COMMANDS_START, COMMANDS_END = "<!-- commands: written by `make reference` -->\n", "<!-- end -->"
GROUPS = {"postgresql": "PostgreSQL", "etcd": "etcd"}
UNITS = {"s": "second", "m": "minute", "h": "hour", "d": "day"}


def alerts_page() -> str:
    groups = server.alert_groups(cluster_with())
    text = ALERTS_INTRODUCTION.format(count=sum(len(group["rules"]) for group in groups))
    for group in groups:
        text += f"\n## {GROUPS.get(group['name'], group['name'].capitalize())}\n"
        text += "".join(map(_alert, group["rules"]))
    return text


def _alert(rule: dict[str, Any]) -> str:
    notes, number, unit = rule["annotations"], int(rule["for"][:-1]), UNITS[rule["for"][-1]]
    delay = f"after {number} {unit}{'s' * (number > 1)}" if number else "at once"
    return f"""
### {rule["alert"]}

*{rule["labels"]["severity"].capitalize()}, {delay}.* {notes["condition"]}. {notes["impact"]}

**Do:** {notes["action"]} [Details]({notes["runbook"].removeprefix("docs/")})
"""


def checks_page() -> str:
    entries = [_check("hosts", report.hosts), *(_check(c.name, c.evaluate) for c in CHECKS)]
    return CHECKS_INTRODUCTION + "".join(entries)


def _check(name: str, evaluate: Callable[..., Any]) -> str:
    paragraphs = (inspect.getdoc(evaluate) or "").split("\n\n")
    text = re.sub(r"\s+", " ", " ".join(paragraphs[:2]))
    passes, _, action = text.partition(" Do: ")
    if not action:
        raise SystemExit(f'the docstring of the check {name} lacks a line "Do: …"')
    return f"\n## {name}\n\n{passes}\n\n**If not:** {with_links(action)}\n"


def tasks_page() -> str:
    """Return a row for the tasks that have the same rules."""
    rows: dict[str, list[str]] = {}
    for task in TASKS.values():
        needs = "all" if {*task.needs} == {*HOST_GROUPS} else ", ".join(task.needs)
        needs += " that stay" if task.name == "remove" else ""
        refused = [name for state, name in zip(State, STATES, strict=True) if task.obstacles(state)]
        cells = f"{needs or 'any'} | {', '.join(refused) or 'none'} | {BACKUP[task.backup]}"
        rows.setdefault(cells, []).append(f"`{task.name}`")
    lines = [f"| {', '.join(names)} | {cells} |\n" for cells, names in rows.items()]
    return TASKS_PAGE.format(rows="".join(lines))


def commands_page() -> str:
    """Return the page with a list for each heading of `pgha --help`. Its other text stays."""
    # Importing the commands replaces Python's threads, which pytest-xdist needs.
    program = [sys.executable, "-m", "tests.command_list"]
    lists = subprocess.check_output(program, cwd=ROOT, text=True)
    before, after = COMMANDS_PAGE.read_text().split(COMMANDS_START)
    return f"{before}{COMMANDS_START}{lists}{after[after.index(COMMANDS_END) :]}"


PAGES = {
    COMMANDS_PAGE: commands_page,
    ROOT / "docs" / "alerts.md": alerts_page,
    ROOT / "docs" / "checks.md": checks_page,
    ROOT / "docs" / "what-can-run-when.md": tasks_page,
}

if __name__ == "__main__":
    for path, page in PAGES.items():
        path.write_text(page())
