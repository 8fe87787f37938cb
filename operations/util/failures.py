"""Why the operations of a run have failed."""

import re

from pyinfra import logger, state

from facts.services import RecentLog
from operations.util.reading import read_if_up
from operations.util.screen import hosts_of, operation_name
from pgha.systems.logs import excerpt, of_start


def failures() -> list[str]:
    """Return what failed on which host, with the first error and the last lines of the command."""
    found = []
    for identifier in state.get_op_order() if state.initialised else ():
        for member in hosts_of(identifier):
            meta = state.ops[member][identifier].operation_meta
            if meta.is_complete() and not meta.did_succeed():
                output = _cause(member.name, [*meta.stdout_lines, *meta.stderr_lines])
                lines = [f"{member.name}: {operation_name(identifier)} failed", *output]
                found.append("\n    ".join(lines))
    return found


def _cause(name: str, output: list[str]) -> list[str]:
    """Add the journal of a service that did not start, since systemctl does not say why."""
    job = re.search(r"^Job for (\S+) failed.*", "\n".join(output), re.MULTILINE)
    journal = read_if_up(RecentLog, name, unit=job[1]) if job else None
    if not (job and journal):
        return excerpt(output)
    for line in journal:
        logger.error("%s: %s", name, line)
    return [*excerpt(of_start(journal)), job[0]]
