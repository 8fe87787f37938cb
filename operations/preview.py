"""The end of `pgha plan`: the operations that would change a host."""

from pyinfra import host, state

from operations import record, run
from operations.status import changes_table
from operations.util.run_state import per_run
from operations.util.screen import operation_name

_pending = per_run(dict[str, list[str]])


def pending_operations() -> list[str]:
    """Return the prepared operations that have a command for this host."""
    prepared = state.ops[host].items()
    return [operation_name(each) for each, data in prepared if data.operation_meta.will_change]


def report() -> None:
    """Collect this host's operations if this run is a plan. The last host prints those of all."""
    if not (run.is_preview() and run.task().name == "deploy"):
        return
    is_new = not record.applied[host.name].version
    _pending()[host.name] = ["Set up the host"] if is_new else pending_operations()
    if _pending().keys() < {*run.active_hosts()}:
        return
    changes: dict[str, list[str]] = {}
    for name, operations in sorted(_pending().items()):
        for title in dict.fromkeys(operations):
            changes.setdefault(title, []).append(name)
    changes.pop(record.NAME, None)
    run.report("\n".join(changes_table(changes, is_preview=True)))
