"""The command line of this process, without the values that can contain a secret."""

import re
import shlex
from collections.abc import Collection

import click
from click.core import ParameterSource

from pgha.model.postgres.psql_command import PASSWORD
from pgha.model.settings.options import Options

HIDDEN = "..."
# The parameters of `pgha` and `pyinfra` whose values are names or times. All others are hidden.
SHOWN = {
    *Options.model_fields, "name", "names", "kind", "group", "at", "before", "limit", "exclude",
    "exclude_schema", "exclude_extension", "without", "inventory",
}  # fmt: skip


def describe(context: click.Context, program: str, options: Collection[str] = ()) -> str:
    """Return a command as it was typed, with the options in their long form.

    + options: the names in `--data` that are pgha's. The user's own steps may read any other one.
    """
    words = []
    for parameter in context.command.params:
        name = str(parameter.name)
        is_typed = context.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if not (is_typed and (value := context.params.get(name))):
            continue
        values = _shown(name, [*map(str, value if isinstance(value, tuple) else [value])], options)
        flag = max(parameter.opts, key=len)
        if not isinstance(parameter, click.Option):
            words += values
        elif parameter.is_flag or parameter.count:
            words.append(flag)
        else:
            words += [word for each in values for word in (flag, each)]
    return f"{program} {shlex.join(words)}".rstrip()


def _shown(name: str, values: list[str], options: Collection[str]) -> list[str]:
    if name in ("data", "settings"):
        pairs = (value.partition("=")[::2] for value in values)
        return [f"{key}={_value(given, key in options)}" for key, given in pairs]
    if name == "operations":  # scripts, or a function and its arguments
        return values if all(each.endswith(".py") for each in values) else [values[0], HIDDEN]
    if name == "arguments":  # the first one is a database, or a command of another program
        first = values[:1] if re.fullmatch(r"\w[\w-]*", values[0]) else []
        return values if values == first else [*first, HIDDEN]
    return [_value(value, name in SHOWN) for value in values]


def _value(text: str, is_harmless: bool) -> str:
    """Also hide a connection string that was typed in the place of a name."""
    return text if is_harmless and not PASSWORD.search(text) else HIDDEN
