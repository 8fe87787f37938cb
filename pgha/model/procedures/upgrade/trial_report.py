"""What an upgrade test has found (templates/upgrade/pgha-test-upgrade.j2), on one screen."""

import base64
import json
import textwrap
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

WIDTH, SHOWN = 100, 4
STUCK_HINT = (
    "  HINT: An extension that keeps its version does not stop the upgrade. If it stores no data,",
    "  like pgaudit, drop it and create it again afterwards. Otherwise, read its manual first.",
)


@dataclass(frozen=True)
class PlanChange:
    """A statement of pg_stat_statements, and its plans from their first difference on."""

    id: str
    database: str
    query: str
    before: str
    after: str


@dataclass(frozen=True)
class Report:
    """The result of an upgrade test.

    + old, new: releases, such as "18.6"
    + is_target_older: the new version's release was published before that of the old one
    + seconds: that pg_upgrade and the statistics took; None if one of them failed
    + missing: extensions that the new version does not have, with their databases
    + stuck: extensions that it has, but without an update from the installed version
    + removed: parameters of the cluster that the new version does not have
    + compared: the number of statements that the old version could explain
    + unexplained: the number of the others
    """

    old: str
    new: str
    is_target_older: bool
    backup: str
    finished: datetime
    seconds: float | None
    errors: Sequence[str]
    missing: Sequence[str]
    stuck: Sequence[str]
    removed: Sequence[str]
    compared: int
    changes: Sequence[PlanChange]
    unexplained: int = 0

    @property
    def passed(self) -> bool:
        return not (self.errors or self.missing or self.removed)

    def is_for(self, old: int, new: int) -> bool:
        return self.old.startswith(str(old)) and self.new.startswith(str(new))


def parse(lines: Sequence[str]) -> Report:
    values = defaultdict[str, list[Any]](list)
    for kind, _, text in (line.partition(" ") for line in lines):
        values[kind].append(text if kind == "error" else json.loads(text))
    (old, old_date), (new, new_date) = values["release"]
    ((backup, finished),) = values["finished"]
    available = dict(values["available"])
    unknown = [
        (database, name, version)
        for database, name, version in values["installed"]
        if available and version not in available.get(name, ())
    ]
    before = {(id_, db, query): plan for id_, db, query, plan in values["before"] if plan}
    after = {(id_, db, query): plan for id_, db, query, plan in values["after"]}
    changes = (_change(key, plan, after[key]) for key, plan in before.items() if key in after)
    return Report(
        old=old,
        new=new,
        is_target_older=new_date < old_date,
        backup=backup,
        finished=datetime.fromtimestamp(finished, UTC),
        seconds=sum(values["link"] + values["analyze"]) / 1000 if values["analyze"] else None,
        errors=values["error"][1:] or values["error"],
        missing=[f"{name} in {db}" for db, name, _ in unknown if name not in available],
        stuck=[f"{name} {version} in {db}" for db, name, version in unknown if name in available],
        removed=values["removed"],
        compared=len(before),
        changes=[change for change in changes if change],
        unexplained=sum(not plan for *_, plan in values["before"]),
    )


def _change(key: tuple[str, ...], before: Any, after: Any) -> PlanChange | None:
    old = [*_steps(before[0]["Plan"])]
    new = [*_steps(after[0]["Plan"])] if after else ["an error"]
    if old == new:
        return None
    query_id, *encoded = key
    database, query = (base64.b64decode(text).decode(errors="replace") for text in encoded)
    while old[1:] and new[1:] and old[0] == new[0]:  # a line shows only the first steps
        del old[0], new[0]
    return PlanChange(query_id, database, query, ", ".join(old), ", ".join(new))


def _steps(node: Mapping[str, Any]) -> Iterator[str]:
    """Return what a plan does. Its other details are printed differently by each version."""
    name = " ".join(node[key] for key in ("Strategy", "Node Type") if key in node)
    on = node.get("Index Name") or node.get("Relation Name")
    yield f"{name} on {on}" if on else name
    for child in node.get("Plans", ()):
        yield from _steps(child)


def lines(report: Report) -> list[str]:
    """Return the report, with at most `SHOWN` changed plans: those of the costliest statements."""
    took = "failed" if report.seconds is None else f"{report.seconds:.1f} s, with statistics"
    extensions = [f"{name} is missing" for name in report.missing]
    extensions += [f"{name} keeps its version: it has no update" for name in report.stuck]
    removed = [f"{name} does not exist" for name in report.removed]
    plans = f"{len(report.changes)} of {report.compared} statements have another plan"
    if not report.compared:
        plans = "not compared: no statement of pg_stat_statements could be read and explained"
    elif report.unexplained:
        plans += f"; {report.unexplained} more could not be explained"
    rows = {
        "copy": f"backup {report.backup}, recovered to the end of the archive",
        "pg_upgrade": took,
        "extensions": "; ".join(extensions) or "all have an upgrade path",
        "parameters": "; ".join(removed) or "all still exist",
        "plans": plans,
    }
    if report.old.startswith("15."):
        rows["plans"] = "not compared: that needs EXPLAIN (GENERIC_PLAN) of PostgreSQL 16"
    if report.errors:
        del rows["plans"]
    verdict = "passed" if report.passed else "failed"
    text = [f"Test of the upgrade from PostgreSQL {report.old} to {report.new}: {verdict}"]
    for name, value in rows.items():
        text += textwrap.wrap(
            value, WIDTH, initial_indent=f"  {name:<12}", subsequent_indent=" " * 14, max_lines=3
        )
    for change in report.changes[:SHOWN]:
        text.append(_line(f"    {change.database}, queryid {change.id}: ", change.query))
        text.append(_line("      before: ", change.before))
        text.append(_line("      after:  ", change.after))
    if others := report.changes[SHOWN:]:
        text.append(_line("    also: queryid ", ", ".join(change.id for change in others)))
    text += [_line("    ", error) for error in report.errors[-12:]]
    return [*text, *(STUCK_HINT if report.stuck else ())]


def _line(prefix: str, text: str) -> str:
    printable = "".join(c if c.isprintable() else " " for c in prefix + " ".join(text.split()))
    return printable if len(printable) <= WIDTH else f"{printable[: WIDTH - 1]}…"


def hint(report: Report) -> str:
    """Return what to do about a test that has failed."""
    if report.missing:
        return "Add the packages of these extensions to postgresql_packages, or drop them."
    if report.removed:
        return "Remove these parameters from postgresql_parameters, or reset them, and deploy."
    if report.is_target_older and any("ERROR:" in line for line in report.errors):
        return (
            f"PostgreSQL {report.new} was released before {report.old}, and may not know what that"
            " release stores. Test again with its next minor release."
        )
    return "The lines above say why. Correct that in the cluster, and test again."
