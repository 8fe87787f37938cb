"""All commands, in the order of `pgha --help`."""

from pgha_cli.command_line import pgha
from pgha_cli.commands import deploying, looking, operating, restoring, secrets, upgrading

__all__ = ["deploying", "looking", "operating", "pgha", "restoring", "secrets", "upgrading"]
