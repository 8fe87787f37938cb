"""Start `pgha`, also as `python pgha_cli` in a checkout."""

import sys
from pathlib import Path

if not __package__:
    sys.path[0] = str(Path(__file__).resolve().parents[1])

import pyinfra_cli  # noqa: F401  # gevent has to patch Python's modules before others use them

from pgha_cli import PROJECT


def main() -> None:
    """Run the command line with this project's own modules."""
    sys.path.insert(0, str(PROJECT))
    from pgha import tasks

    tasks.has_own_commands = True  # before other modules write their hints
    from pgha_cli.commands import pgha

    pgha(prog_name="pgha")


if __name__ == "__main__":
    main()
