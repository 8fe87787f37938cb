"""The fence: a rule of nftables that keeps this member from streaming from other members."""

import os
from contextlib import suppress
from ipaddress import IPv4Address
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
    + others: the addresses of all other members, which replace those of a damaged file
    """

    def __init__(self, port: int, others: frozenset[str]) -> None:
        self._port, self._file = port, Path(FILE)
        self.addresses, self.is_sound = frozenset[str](), False
        if os.path.lexists(FILE):
            self.addresses = others
            with suppress(OSError, ValueError):
                addresses = (str(IPv4Address(word)) for word in self._file.read_text().split())
                self.addresses = frozenset(addresses) or others
            self._load()

    def set(self, addresses: frozenset[str]) -> None:
        """Replace the fence; without addresses, lift it. It is sound if that raises no error.

        The rule comes first, so that a full disk does not keep this member from a new primary.
        """
        self.addresses, self.is_sound = addresses, False
        self._load()
        if addresses:
            files.replace(self._file, " ".join(sorted(addresses)), is_durable=True)
        else:
            self._file.unlink(missing_ok=True)
        self.is_sound = True

    def is_missing(self) -> bool:
        """Return whether something has removed the rule."""
        return bool(self.addresses) and not nftables.has_rule(TABLE, "reject")

    def check_writable(self) -> None:
        """Raise OSError if the file of the next fence could not be written."""
        files.replace(self._file.with_name("test"), "test")

    def _load(self) -> None:
        addresses = nftables.address_set(self.addresses)
        rules = RULES.format(user=os.getuid(), addresses=addresses, port=self._port)
        nftables.load(TABLE, rules if self.addresses else "")
