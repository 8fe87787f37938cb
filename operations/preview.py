"""The end of `pgha plan`: the operations that would change a host."""

from pyinfra import host, inventory
from pyinfra.api import Host

from pgha.operations import record, run
from pgha.operations.internals import steps
from pgha.operations.status import changes_table
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import is_own_step, operation_name

_prepared = per_run(set[str])


def pending_operations(member: Host, only_own: bool = False) -> list[str]:
    """Return the prepared operations that have a command for a host.

    An own step with `_if` is left out: it would seem to be due each time.
    """
    names = []
    for identifier in steps.of_host(member):
        is_own = is_own_step(identifier)
        counts = not steps.has_condition(member, identifier) if is_own else not only_own
        if counts and steps.will_change(member, identifier):
            names.append(operation_name(identifier))
    return names


def report() -> None:
    """Print the operations of all hosts at the end of this run, if it is a plan."""
    if not (run.is_preview() and run.task().name == "deploy"):
        return
    _pending(host)  # now, while the host is connected. pyinfra remembers the results.
    _prepared().add(host.name)
    if _prepared() >= {*run.active_hosts()}:  # so this follows the announcement of the deploy
        run.report_at_end(_text)


def _pending(member: Host) -> list[str]:
    applied = record.applied.get(member.name)
    if applied and not applied.version:
        return ["Set up the host", *pending_operations(member, only_own=True)]
    return pending_operations(member)


def _text() -> str:
    if not run.has_completed():
        return ""
    changes: dict[str, list[str]] = {}
    for member in sorted(inventory.get_active_hosts(), key=lambda each: each.name):
        for title in dict.fromkeys(_pending(member)):
            changes.setdefault(title, []).append(member.name)
    changes.pop(record.NAME, None)
    return "\n".join(changes_table(changes, is_preview=True))
