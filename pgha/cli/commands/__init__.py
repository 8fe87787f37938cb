"""All commands, in the order of `pgha --help`."""

from pgha.cli.command_line import pgha
from pgha.cli.commands import (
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
from pgha.cli.commands import leaving

__all__ = [
    "deploying", "leaving", "looking", "moving_in", "operating", "pgha", "restoring", "secrets",
    "sites", "upgrading",
]  # fmt: skip
