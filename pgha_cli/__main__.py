"""Start `pgha`, also as `python pgha_cli` in a checkout."""

import gc
import sys
from functools import cache
from importlib import metadata
from pathlib import Path

if not __package__:
    sys.path[0] = str(Path(__file__).resolve().parents[1])

# Imports create many objects and no garbage. `main` turns the collector on again.
gc.disable()
# For each module that it patches, gevent would read the entry points of all packages again.
metadata.entry_points = cache(metadata.entry_points)  # type: ignore[assignment]

# gevent has to patch Python's modules before others use them.
import pyinfra_cli  # noqa: E402, F401

from pgha_cli import PROJECT  # noqa: E402


def main() -> None:
    """Run the command line with this project's own modules."""
    sys.path.insert(0, str(PROJECT))
    from pgha import tasks

    tasks.has_own_commands = True  # before other modules write their hints
    from operations.internals import patches

    patches.remember_argument_types()  # the class of each fact needs them, too
    from pgha_cli.commands import pgha

    gc.freeze()
    gc.enable()
    pgha(prog_name="pgha")


if __name__ == "__main__":
    main()
