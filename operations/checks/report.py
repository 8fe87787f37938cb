"""The results of all health checks on stdout: a table for people or JSON for programs."""

import json
import re
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import click
from pyinfra import host, state

from pgha.facts.services import LastError
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.text import wrapped
from pgha.operations import operation, run
from pgha.operations.checks.result import Check, CheckResult, Readings, result
from pgha.operations.util.failures import AGAIN, main_lines
from pgha.operations.util.reading import read

COLORS = {"ok": "green", "failed": "red", "warning": "yellow", "skipped": "blue"}
MARGIN, NAME, STATUS = "  ", 17, 9
MAX_WIDTH = 100
# Older errors may have another cause than a failed check.
LOGGED_SECONDS = 300
# The checks that log in as the application, and the errors there that another check explains.
CLIENTS = ("writes", "pooled_writes", "reads", "virtual_ip")
CAUSES = {
    "connections": "connection slots|too many|timeout expired|no error message",
    "logins": "authentication failed|no such user|not permitted|permission denied|too many"
    "|not currently accepting|does not exist",
    "pools": "timeout|no error message|is disabled|no more connections",
    "locks": "timeout|no error message",
}

Results = Sequence[tuple[str, CheckResult]]
"""The name of each check, and its result. Some checks have a result for every host."""


@operation("Print the report")
def print_report(node: Node, checks: Sequence[Check], readings: Readings) -> None:
    """Evaluate what the hosts collected, print the results once, and fail if a check failed."""
    cluster = node.cluster
    if state.is_executing and run.first_of(cluster.hosts):
        results = [("hosts", _hosts(cluster))]
        for check in checks:
            outcomes = evaluate(cluster, check, readings[check.name])
            results += [(check.name, explain(cluster, check, outcome)) for outcome in outcomes]
        results = with_causes(results)
        if run.task().name != "check":
            results = as_advice(results, checks)
        is_json = cluster.verify.format == "json"
        lines = [document(cluster.general.name, results)] if is_json else table(results)
        run.report("\n".join(lines))
        if failed := [(name, outcome) for name, outcome in results if outcome.status == "failed"]:
            name, first = failed[0]  # it may be far above the end of the table
            evidence = f"{name}: {first.evidence}".splitlines()
            raise ClusterError(summary(results), first.hint or AGAIN, main_lines(evidence))
    host.noop("health checks change nothing")


def _hosts(cluster: Cluster) -> CheckResult:
    included = [member.name for member in cluster.hosts if run.includes_host(member)]
    failed = {member.name for member in state.failed_hosts}
    return hosts(
        [name for name in included if name not in failed],
        [name for name in included if name in failed - run.unfit_hosts.keys()],
        [member.name for member in cluster.hosts if member.name not in included],
        [(each.problem, each.hint) for each in run.unfit_hosts.values()],
    )


def hosts(
    answering: Sequence[str],
    lost: Sequence[str],
    excluded: Sequence[str],
    unfit: Sequence[tuple[str, str]] = (),
) -> CheckResult:
    """Every host of this run answers until the last check.

    Each host must allow `sudo`, run a supported system, and have the address in the inventory.
    Do: Try `ssh` to the host as the deploying user. If it is lost, see "Replace a host, keeping its
    name" in docs/hosts.md.

    + unfit: problem and hint for each host that answers but cannot be checked
    """
    evidence = f"{len(answering)} hosts answer" if len(answering) != 1 else "1 host answers"
    if excluded:
        evidence += f"; not in this run: {', '.join(excluded)}"
    problems, hints = [], []
    if lost:
        problems.append(f"could not connect to {', '.join(lost)}, or the connection was lost")
        hints.append("Check that the host is up, and try ssh to it as the deploying user.")
    for problem, hint in unfit:
        problems.append(problem)
        hints.append(hint)
    return result(evidence, problems, " ".join(dict.fromkeys(hints)))


def evaluate(cluster: Cluster, check: Check, readings: Mapping[str, Any]) -> list[CheckResult]:
    """Return the results of a check, in the order of the inventory.

    + readings: what `check.collect` returned, by host name
    """
    ordered = {m.name: readings[m.name] for m in cluster.hosts if m.name in readings}
    if check.scope == "all":
        results = [check.evaluate(cluster, ordered)]
    else:
        results = []
        for name, arguments in ordered.items():
            outcome = check.evaluate(cluster, *arguments)
            if outcome and check.scope == "each":
                outcome = replace(outcome, faulty=[name])
            results.append(outcome)
    answers = [outcome for outcome in results if outcome is not None]
    if answers or check.is_optional:
        return answers
    is_included = any(run.includes_host(member) for member in cluster.group(check.group))
    return [not_checked(check, is_included)]


def explain(cluster: Cluster, check: Check, outcome: CheckResult) -> CheckResult:
    """Add the last errors that the faulty hosts of a failed check have logged."""
    if outcome.status != "failed" or not check.unit:
        return outcome
    evidence, hints = [outcome.evidence], []
    active = run.active_hosts()
    for member in cluster.group(check.group):
        if member.name in active and member.name in outcome.faulty:
            error = read(LastError, on=member.name, unit=check.unit, seconds=LOGGED_SECONDS)
            if error:
                evidence.append(f"last error on {member.name}: {error.problem}")
            if error.hint:
                hints.append(error.hint)
    return CheckResult(
        "failed", "; ".join(evidence), " ".join(dict.fromkeys([*hints, outcome.hint]))
    )


def with_causes(results: Results) -> list[tuple[str, CheckResult]]:
    """Refer to the check that explains a refused session, instead of to the logs of HAProxy."""
    failed = {name: outcome for name, outcome in results if outcome.status == "failed"}

    def with_cause(outcome: CheckResult) -> CheckResult:
        for cause, errors in CAUSES.items():
            if cause in failed and re.search(errors, outcome.evidence):
                return replace(outcome, hint=f'Fix the check "{cause}" first.')
        return outcome

    return [(name, with_cause(each) if name in CLIENTS else each) for name, each in results]


def as_advice(results: Results, checks: Sequence[Check]) -> list[tuple[str, CheckResult]]:
    """Turn the failures of advisory checks into warnings."""
    lowered = {(check.name, "failed") for check in checks if check.is_advisory}
    return [
        (name, replace(each, status="warning") if (name, each.status) in lowered else each)
        for name, each in results
    ]


def not_checked(check: Check, is_included: bool) -> CheckResult:
    """Return the result of a check that no host could answer.

    + is_included: this run includes a host of the check's group, so it was lost
    """
    hosts_ = f"host of the group {check.group}" if check.group else "host"
    if is_included:
        hint = 'Fix the other failed checks first, beginning with "hosts".'
        return CheckResult("failed", f"no {hosts_} could be checked", hint)
    return CheckResult("skipped", f"no {hosts_} is in this run")


def table(results: Results, width: int = 0) -> list[str]:
    """Return a line per check, with a hint below each that needs attention."""
    width = width or min(shutil.get_terminal_size((MAX_WIDTH, 24)).columns, MAX_WIDTH)
    lines = ["", f"{MARGIN}{'CHECK':<{NAME}}{'RESULT':<{STATUS}}EVIDENCE"]
    indent = " " * len(f"{MARGIN}{'':<{NAME}}{'':<{STATUS}}")
    for name, outcome in results:
        status = "FAILED" if outcome.status == "failed" else outcome.status
        colored = click.style(f"{status:<{STATUS}}", fg=COLORS[outcome.status])
        first, *more = [
            part
            for text in (outcome.evidence, f"HINT: {outcome.hint}" if outcome.hint else "")
            for part in wrapped(text, max(width - len(indent), 30))
        ]
        lines.append(f"{MARGIN}{name:<{NAME}}{colored}{first}")
        lines += [indent + line for line in more]
    return [*lines, "", MARGIN + summary(results)]


def summary(results: Results) -> str:
    if failed := [name for name, outcome in results if outcome.status == "failed"]:
        return f"{len(failed)} of {len(results)} checks failed: {', '.join(failed)}"
    passed = sum(outcome.status == "ok" for _, outcome in results)
    text = f"{passed} of {len(results)} checks passed"
    for status in ("warning", "skipped"):
        if names := [name for name, outcome in results if outcome.status == status]:
            text += f", {status}: {', '.join(names)}"
    return text


def document(cluster: str, results: Results) -> str:
    ok = all(outcome.status != "failed" for _, outcome in results)
    checks = [
        {"name": name, "status": each.status, "evidence": each.evidence, "hint": each.hint}
        for name, each in results
    ]
    return json.dumps({"cluster": cluster, "ok": ok, "checks": checks}, indent=2)
