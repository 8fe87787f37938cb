"""Write docs/alerts.md and docs/checks.md from the alerts and checks: `make reference`."""

import inspect
import re
from collections.abc import Callable
from typing import Any

from operations.checks import CHECKS, report
from operations.monitoring import server
from pgha.settings.reference import with_links
from tests.support.clusters import ROOT, cluster_with

ALERTS_INTRODUCTION = """# Alerts

The [monitoring host](monitoring.md#monitor-the-cluster) evaluates these {count} alerts.
*Critical* ones need attention now, *warnings* within a working day.
"""
CHECKS_INTRODUCTION = """# Health checks

`pgha check` runs these checks, and prints a hint for each one that does not pass. A check is
`skipped` if it does not apply, and fails if the hosts that it needs are down.
"""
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


PAGES = {ROOT / "docs" / "alerts.md": alerts_page, ROOT / "docs" / "checks.md": checks_page}

if __name__ == "__main__":
    for path, page in PAGES.items():
        path.write_text(page())
