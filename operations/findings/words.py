"""The findings of all members in a few lines, with what to do."""

from collections import defaultdict
from collections.abc import Callable, Mapping
from typing import NamedTuple

from pgha.agents.findings.model import LEVELS, Finding, Report
from pgha.model.postgres.session import dbname
from pgha.model.text import VERBATIM

SHOWN_PER_KIND = 3
# These statements can need the superuser, and run no function of an owner as the caller.
FOR_SUPERUSER = {"integrity", "job", "old_table"}


class Summary(NamedTuple):
    """The worst level of some findings, and a line for each problem and piece of advice."""

    level: str
    problems: list[str]
    hint: str


def summary(reports: Mapping[str, Report], selects: Callable[[Finding], bool]) -> Summary:
    """Describe some of the members' findings, the worst first."""
    members = defaultdict[Finding, list[str]](list)
    for name, report in reports.items():
        for finding in dict.fromkeys(filter(selects, report.findings)):
            members[finding].append(name)
    ordered = sorted(members, key=lambda finding: LEVELS.index(finding.level))
    kinds = defaultdict[tuple[str, str], list[Finding]](list)
    for finding in ordered:
        kinds[finding.kind, finding.advice].append(finding)
    problems, statements = [], defaultdict[str, list[str]](list)
    for findings in kinds.values():
        for each in findings[:SHOWN_PER_KIND]:
            names = ", ".join(members[each])
            problems.append(f"{names}{each.database and f', {each.database}'}: {each.problem}")
            is_primary = all(reports[name].is_primary for name in members[each])
            where = _session(each) if is_primary else f"with psql on {names}"
            advice = f"{each.advice}, {where}:" if each.statement else each.advice
            statements[advice].append(each.statement)
        if more := len(findings[SHOWN_PER_KIND:]):
            problems.append(f"and {more:,} more of this kind")
    hints = []
    for advice, texts in statements.items():
        lines = [VERBATIM + line for text in dict.fromkeys(texts) for line in text.splitlines()]
        hints += [advice, *lines] if advice else []
    level = ordered[0].level if ordered else "ok"
    return Summary(level, _escaped(problems), "\n".join(_escaped(hints)))


def _session(finding: Finding) -> str:
    """Return how to run the statement of a finding on the primary."""
    if not finding.database:
        return "with `pgha psql --superuser`"  # also in a database that the advice names
    if finding.kind in FOR_SUPERUSER:
        return f"with `pgha psql --superuser {dbname(finding.database)}`"
    psql = f"`pgha psql {dbname(finding.database)}`"
    return f"as the table's owner, not as a superuser ({psql} logs in as the database's owner)"


def _escaped(lines: list[str]) -> list[str]:
    """Names and queries in the lines must not control the terminal."""
    return ["".join(c if c.isprintable() else ascii(c)[1:-1] for c in line) for line in lines]
