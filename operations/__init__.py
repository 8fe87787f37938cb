"""What is done to hosts: one module or package per component, each with a function `deploy`."""

from collections.abc import Callable, Generator
from functools import wraps
from inspect import signature
from typing import Any, ParamSpec

from pyinfra import api, host

from pgha.model.errors import ClusterError
from pgha.operations.util.arguments import of_pgha
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import forget

P = ParamSpec("P")

Commands = Generator[Any, None, None]
"""What an operation yields: pyinfra runs each command before it resumes the generator."""


def operation(title: str) -> Callable[[Callable[P, Commands | None]], Callable[P, None]]:
    """Make a function an operation of pyinfra, which shows it as `title`.

    The function yields commands, or returns None if it only looks at the host or waits. A
    ClusterError ends the run with its problem and hint.

    + title: can name arguments, as in "Export metrics: {exporter}"
    """

    def decorate(function: Callable[P, Commands | None]) -> Callable[P, None]:
        parameters = signature(function)

        @wraps(function)
        def commands(*arguments: P.args, **options: P.kwargs) -> Commands:
            with report_errors():
                for command in function(*arguments, **options) or ():
                    forget()
                    try:
                        yield from _with_errors(command)
                    finally:
                        forget()

        add: Callable[..., object] = api.operation()(commands)

        @wraps(add)
        def call(*arguments: P.args, **options: P.kwargs) -> None:
            names = parameters.bind(*arguments, **options).arguments
            with of_pgha(host) as fixed:
                add(*arguments, name=title.format_map(names), **options, **fixed)

        return call

    return decorate


def _with_errors(command: Any) -> Commands:
    """Raise a function's ClusterError afterwards: pyinfra would only say that it has failed."""
    errors = list[ClusterError]()
    if isinstance(command, api.FunctionCommand):
        function = command.function

        @wraps(function)
        def call(*arguments: object) -> None:
            try:
                function(*arguments)
            except ClusterError as error:
                errors.append(error)

        command.function = call
    yield command
    if errors:
        raise errors[0]
