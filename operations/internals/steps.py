"""The operations that pyinfra has prepared, and their results. Each has a hash as identifier."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from pyinfra import state
from pyinfra.api import Host, StringCommand
from pyinfra.api.operation import OperationMeta


def in_order() -> list[str]:
    return list(state.get_op_order())


def names(identifier: str) -> list[str]:
    """Return the names that the hosts have given to an operation."""
    return sorted(state.get_op_meta(identifier).names)


def without_deploys(name: str, last: str) -> str:
    """Return a name without what pyinfra puts before it, up to a deploy that a pattern matches."""
    return re.split(rf"(?:{last}) \| ", name)[-1]


def results(identifier: str) -> dict[str, OperationMeta]:
    """Return by host name the results of an operation that has ended, also on failed hosts."""
    prepared = {
        host.name: state.ops[host][identifier].operation_meta
        for host in state.inventory
        if identifier in state.ops[host]
    }
    return {name: result for name, result in prepared.items() if result.is_complete()}


def has_any_changed() -> bool:
    prepared = (each.operation_meta for of_host in state.ops.values() for each in of_host.values())
    return any(result.is_complete() and result.did_change() for result in prepared)


def of_host(host: Host) -> list[str]:
    return list(state.ops[host])


def has_condition(host: Host, identifier: str) -> bool:
    return bool(state.ops[host][identifier].global_arguments["_if"])


def will_change(host: Host, identifier: str) -> bool:
    """Return whether an operation has a command for a host. The first call may read the host."""
    return state.ops[host][identifier].operation_meta.will_change


def last_added(host: Host) -> str:
    return host.op_hash_order[-1]


def running(host: Host) -> str | None:
    return host.executing_op_hash


def is_inside(host: Host) -> bool:
    """Return whether the caller is in the function of an operation."""
    return host.in_op


def skip(host: Host) -> None:
    """Execute none of a host's operations."""
    host.op_hash_order.clear()


def drop(host: Host) -> None:
    """Treat a host's operations as if no script had added them."""
    skip(host)
    state.ops[host].clear()


def arguments_of(command: StringCommand) -> dict[str, Any]:
    """Return the global arguments of one command, such as `_stdin`."""
    return dict(command.connector_arguments)


def arguments_in_force(host: Host) -> dict[str, Any]:
    """Return the global arguments of the deploy that a host is in."""
    return dict(host.current_deploy_kwargs or {})


@contextmanager
def ignoring_errors(host: Host) -> Iterator[None]:
    """In this block of an operation, a fact that fails returns its default."""
    in_force: Any = host.current_op_global_arguments or {}
    before = in_force.get("_ignore_errors", False)
    in_force["_ignore_errors"] = True
    try:
        yield
    finally:
        in_force["_ignore_errors"] = before
