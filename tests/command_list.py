"""Print the lists of docs/commands.md from the help texts, for `make reference`."""

from collections.abc import Iterator

import click
import pyinfra_cli  # noqa: F401  # gevent has to patch Python's modules before others use them

from pgha.cli.command_line import Command
from pgha.cli.commands import pgha


def lists() -> str:
    """Return a list for each heading of `pgha --help`."""
    headings: dict[str, list[str]] = {}
    for command in pgha.commands.values():
        headings.setdefault(getattr(command, "heading", ""), []).extend(_commands("pgha", command))
    return "".join(f"\n## {heading}\n\n{''.join(items)}" for heading, items in headings.items())


def _commands(parent: str, command: click.Command) -> Iterator[str]:
    """Yield the usage, summary and own options of a command, or of each of its subcommands."""
    name = f"{parent} {command.name}"
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            yield from _commands(name, subcommand)
        return
    usage = " ".join([name, *command.collect_usage_pieces(click.Context(command))[1:]])
    common = {option.name for option in Command("").params}
    flags = ", ".join(
        f"`{option.opts[-1]}`"
        for option in command.params
        if isinstance(option, click.Option) and not option.hidden and option.name not in common
    )
    yield f"- **`{usage}`**: {command.get_short_help_str(100)}{flags and f'<br>{flags}'}\n"


if __name__ == "__main__":
    print(lists())
