"""The fence: rules of nftables that keep this host from confirming WAL of one primary."""

import ctypes
import os
from collections.abc import Sequence
from ipaddress import IPv4Address
from pathlib import Path

TABLE = "inet pgha_fence"
# Holds the address while there is a fence, since a vote in etcd outlasts a reboot of this host.
FILE = "/var/lib/pgha-early-failover/fence"
# The service's own probes have this mark, and pass.
MARK = 0x70676861
REMOVE = f"add table {TABLE}\ndelete table {TABLE}\n"
# The last rule only saves time: Patroni would wait for answers of the lost host's Patroni and etcd.
# It expires, since an election may need that host when it has returned.
RULES = """
table {table} {{
    set election {{ type ipv4_addr; timeout 10s; elements = {{ {address} }}; }}
    chain output {{
        type filter hook output priority 0;
        meta mark {mark} accept
        ip daddr {address} tcp dport {port} reject with tcp reset
        ip daddr @election tcp dport {{ {others} }} reject with tcp reset
    }}
}}
"""


class Fence:
    """The fence of this host. Creating this object restores the one that was there before.

    + port: of PostgreSQL
    + other_ports: of Patroni and etcd
    """

    def __init__(self, port: int, other_ports: Sequence[int]) -> None:
        self._port, self._other_ports, self._file = port, other_ports, Path(FILE)
        self.address = self._file.read_text() if self._file.exists() else ""
        self._load()

    def set(self, address: str) -> None:
        staged = self._file.with_suffix(".new")
        staged.write_text(address)
        _sync(staged)
        staged.rename(self._file)
        _sync(self._file.parent)
        self.address = address
        self._load()

    def lift(self) -> None:
        self._file.unlink()
        self.address = ""
        self._load()

    def _load(self) -> None:
        """Load the rules. Without a fence, only test them, so that a deploy notices a failure."""
        rules = RULES.format(
            table=TABLE, mark=MARK, address=IPv4Address(self.address or 0),
            port=self._port, others=", ".join(map(str, self._other_ports)),
        )  # fmt: skip
        _nft(REMOVE + rules + ("" if self.address else REMOVE))


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def _nft(commands: str) -> None:
    """Run commands as one transaction. firewalld needs this library, but not the program nft."""
    library = ctypes.CDLL("libnftables.so.1")
    library.nft_ctx_new.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.nft_ctx_new(0))
    status = library.nft_run_cmd_from_buffer(context, commands.encode())
    library.nft_ctx_free(context)
    if status:
        raise SystemExit(f"could not change the table {TABLE} of nftables")
