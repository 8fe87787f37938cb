"""Why a run has failed, in the words of the program that has failed."""

import re
from collections.abc import Iterable, Iterator, Sequence

from pyinfra import logger, state
from pyinfra.api.operation import OperationMeta

from pgha.facts.services import LastError, RecentLog
from pgha.model.errors import ClusterError
from pgha.model.systems.logs import excerpt, of_start
from pgha.model.text import listed, printable
from pgha.operations import run
from pgha.operations.internals import steps
from pgha.operations.internals.log import last_errors
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import operation_name

AGAIN = "Remove the cause, and run the same command again."
MOST_LINES = 5  # of a program's output, in an error
# PostgreSQL logs these shortly before a fatal error that says only which step has failed.
REASON = re.compile(r"\bLOG: +(could not|invalid (?!record|magic)|unrecognized|syntax error).*")
PROGRESS = re.compile(r" *[\d-]+ [\d:.]+ P\d+ +(INFO|DETAIL): ")  # of pgBackRest

postponed = per_run(list[ClusterError])
"""The errors after which this run has continued."""


class ProgramError(ClusterError):
    """A program on a host has failed. `pgha` exits with its status."""

    def __init__(
        self,
        problem: str,
        output: Sequence[str],
        hint: str,
        status: int = 1,
        hosts: Sequence[str] = (),
    ) -> None:
        self.status = status
        for line in output:  # the message has only some of them
            logger.info("%s", line)
        super().__init__(problem, hint, main_lines(output), hosts)


def fail_at_the_end(error: ClusterError) -> None:
    """Let this run continue, and end with this error."""
    run.report(f"\nERROR: {error}")
    run.exit_with(1)
    postponed().append(error)


def without_progress(output: Iterable[str]) -> list[str]:
    return [line for line in output if not PROGRESS.match(line)]


def main_lines(output: Sequence[str]) -> list[str]:
    """Return the first error and the last lines of a program."""
    lines = excerpt([line.strip() for line in without_progress(output)])
    if len(lines) > MOST_LINES:
        lines = [*lines[:2], "…", *lines[-2:]]
    return lines


def explained(error: ClusterError | None) -> ClusterError | None:
    """Return why this run has ended, with the output of what has failed.

    That is the same object if there is nothing to add. pyinfra's own errors, which have no hint,
    only count the hosts.

    + error: None if the run has reached its end, but without some of its hosts or work
    """
    failed = {
        name: (f"{name}: {title} failed", [*meta.stdout_lines, *meta.stderr_lines])
        for name, title, meta in _completed()
        if not meta.did_succeed()
    }
    if error and error.hint and not failed:
        output = [line for name in error.hosts for line in last_errors.get(name, [])]
        if output and not error.details:
            return ProgramError(error.problem, output, error.hint, hosts=error.hosts)
        return error
    left = {member.name for member in state.failed_hosts & state.activated_hosts}
    for name in sorted(left - run.unfit_hosts.keys()):
        failed.setdefault(name, (f"could not read the state of {name}", []))
    if not failed:
        earlier = [*postponed(), *run.unfit_hosts.values()]
        return error or next(iter(earlier), None)
    name, *others = failed
    problem, output = failed[name]
    if others:
        problem += f" (also failed: {listed(others)})"
    output = _with_journal(name, output or last_errors.get(name, []))
    return ProgramError(problem, output, AGAIN, hosts=[name])


def _completed() -> Iterator[tuple[str, str, OperationMeta]]:
    """Yield the host, the title and the result of each operation that has ended."""
    for identifier in steps.in_order():
        for name, result in steps.results(identifier).items():
            yield name, operation_name(identifier), result


def of_requests() -> list[str]:
    """Return the errors of requests whose result only a later step judges, such as a switchover."""
    return [
        f"{name}: {line}"
        for name, _, meta in _completed()
        for line in meta.stderr_lines
        if meta.did_succeed() and line.startswith("curl: (")
    ]


def _with_journal(name: str, output: list[str]) -> list[str]:
    """Add the journal of a service that did not start, since systemctl does not say why."""
    job = re.search(r"^Job for (\S+) failed.*", "\n".join(output), re.MULTILINE)
    journal = read_if_up(RecentLog, name, unit=job[1], _ignore_errors=True) if job else None
    if not (job and journal):
        return output
    for line in journal:
        logger.error("%s: %s", name, line)
    return [*of_start(journal), job[0]]


def logged_by(name: str, unit: str, shown: Sequence[str] = ()) -> list[str]:
    """Return the last error of a service in the last minute, with the lines that explain it.

    + shown: texts that the user gets anyway. What they quote is left out.
    """
    cause = read_if_up(LastError, name, fresh=True, unit=unit, seconds=60, _ignore_errors=True)
    if not cause:
        return []
    journal = read_if_up(RecentLog, name, fresh=True, unit=unit, _ignore_errors=True) or []
    before, _, after = "\n".join(journal).rpartition(cause.problem)
    reasons = [reason[0] for reason in map(REASON.search, before.splitlines()[-4:]) if reason]
    detail = re.match(r"\n.*\b(DETAIL: .*)", after)
    lines = [*reasons[-1:], cause.problem, *(detail.groups() if detail else ())]
    lines = [printable(line.removeprefix("LOG:").strip()) for line in lines]
    news = [line for line in lines if not any(line in each for each in shown)]
    return [f"{name} has logged: {line}" for line in news]
