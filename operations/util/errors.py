"""Report this project's errors through pyinfra, which prints its own without a traceback."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeVar

from pyinfra import host, state
from pyinfra.api.exceptions import DeployError, OperationError

from pgha.model.errors import ClusterError

T = TypeVar("T")
ABOVE = "The host's own error is printed above. Nothing was changed there."


def refuse_or_skip(problem: str, hint: str) -> None:
    """Fail while the run executes. Before that, the host may have yet to be set up."""
    if state.is_executing:
        raise ClusterError(f"{host.name}: {problem}", hint, hosts=[host.name])
    host.noop(f"not ready yet: {problem}")


def readable(result: T | None, what: str) -> T:
    """Return what a fact has read of this host, or refuse to go on without it."""
    if result is None:
        raise ClusterError(f"could not read {what} on {host.name}", ABOVE, hosts=[host.name])
    return result


@contextmanager
def report_errors() -> Iterator[None]:
    """Turn a ClusterError into the error that pyinfra expects at this stage of the run.

    Operations do this themselves. What a script calls before them needs it, also as a decorator.
    """
    try:
        yield
    except ClusterError as error:
        kind = OperationError if state.is_executing else DeployError
        raise kind(str(error)).with_traceback(error.__traceback__) from error


def original(error: BaseException) -> ClusterError:
    """Return the ClusterError behind an error of pyinfra or click. Their own ones have no hint."""
    for each in (error, error.__cause__):
        if isinstance(each, ClusterError):
            return each
    return ClusterError(str(error), "")
