"""The fence: a rule of nftables that keeps this member from streaming from other members."""

import os
from pathlib import Path

from ..common import files
from . import nftables

TABLE = "inet pgha_fence"
# Holds the addresses while there is a fence, since a report in etcd outlasts a reboot of this host.
FILE = "/var/lib/pgha-early-failover/fence"
# Only for the user postgres: HAProxy on this host keeps its sessions. The kernel may still send the
# data of a process that has ended, but that confirms only WAL that is on the disk already.
RULES = """
    chain output {{
        type filter hook output priority 0;
        meta skuid {user} ip daddr {addresses} tcp dport {port} reject with tcp reset
    }}
"""


class Fence:
    """The fence of this host. Creating this object restores the one that was there before.

    + port: of PostgreSQL
    """

    def __init__(self, port: int) -> None:
        self._port, self._file = port, Path(FILE)
        self.addresses = frozenset(self._file.read_text().split() if self._file.exists() else ())
        self._load()

    def set(self, addresses: frozenset[str]) -> None:
        """Replace the fence; without addresses, lift it. Raises OSError if the disk is full."""
        if addresses:
            files.replace(self._file, " ".join(sorted(addresses)), is_durable=True)
        else:
            self._file.unlink(missing_ok=True)
        self.addresses = addresses
        self._load()

    def repair(self) -> bool:
        """Load the rule again if something has removed it, and return whether it had."""
        is_missing = bool(self.addresses) and not nftables.has_rule(TABLE, "reject")
        if is_missing:
            self._load()
        return is_missing

    def _load(self) -> None:
        addresses = nftables.address_set(self.addresses)
        rules = RULES.format(user=os.getuid(), addresses=addresses, port=self._port)
        nftables.load(TABLE, rules if self.addresses else "")
