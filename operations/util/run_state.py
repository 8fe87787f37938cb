"""Values that last as long as a run, and are the same for all its hosts."""

from collections.abc import Callable
from functools import wraps
from typing import ParamSpec, TypeVar

from gevent.lock import BoundedSemaphore

from pgha.operations.internals import runs

P = ParamSpec("P")
T = TypeVar("T")


def per_run(create: Callable[[], T]) -> Callable[[], T]:
    """Return a function that returns the same object during a run: what `create` returned first."""

    def get() -> T:
        values = runs.own_values()
        if get not in values:
            values[get] = create()
        value: T = values[get]
        return value

    return get


def once(function: Callable[P, T]) -> Callable[P, T]:
    """Call a function only for the first host; the others wait and get the same result.

    The arguments of later calls are ignored.
    """
    lock, results = BoundedSemaphore(), per_run(list[T])

    @wraps(function)
    def call(*arguments: P.args, **options: P.kwargs) -> T:
        with lock:
            if not results():
                results().append(function(*arguments, **options))
            return results()[0]

    return call
