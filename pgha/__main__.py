"""Start `pgha`, also as `python -m pgha`."""

import gc
from functools import cache
from importlib import metadata

# Imports create many objects and no garbage. `main` turns the collector on again.
gc.disable()
# For each module that it patches, gevent would read the entry points of all packages again.
metadata.entry_points = cache(metadata.entry_points)  # type: ignore[assignment]

# gevent has to patch Python's modules before others use them.
import pyinfra_cli  # noqa: E402, F401


def main() -> None:
    """Run the command line."""
    from pgha.model import tasks

    tasks.has_own_commands = True  # before other modules write their hints
    from pgha.operations.internals import patches

    patches.remember_argument_types()  # the class of each fact needs them, too
    from pgha.cli.commands import pgha

    gc.freeze()
    gc.enable()
    pgha(prog_name="pgha")


if __name__ == "__main__":
    main()
