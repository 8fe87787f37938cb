"""All commands, in the order of `pgha --help`."""

from pgha_cli.command_line import pgha
from pgha_cli.commands import (
    deploying,
    looking,
    moving_in,
    operating,
    restoring,
    secrets,
    sites,
    upgrading,
)

# isort: split
from pgha_cli.commands import leaving

__all__ = [
    "deploying", "leaving", "looking", "moving_in", "operating", "pgha", "restoring", "secrets",
    "sites", "upgrading",
]  # fmt: skip
