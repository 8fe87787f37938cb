"""Ports of this host that can be closed to clients, while members still connect."""

import os
import time
from collections.abc import Collection
from contextlib import suppress

from . import nftables

# A port opens by itself if this service stops or hangs.
CLOSED_SECONDS, RENEW_SECONDS = 3, 1
# HAProxy connects to the primary from these source ports when readers fall back to it. The kernel
# of an HAProxy host chooses only higher ones (templates/system/sysctl.conf.j2).
READER_PORTS = "1024-10239"
# HAProxy may run on the hosts of members. So there, the connections of other users than postgres
# get a time to live that no system uses. Each router subtracts one.
RULES = """
    set closed {{ type inet_service; timeout {seconds}s; }}
    chain output {{
        type filter hook output priority 0;
        ip daddr {members} tcp dport {port} tcp flags syn meta skuid != {user} ip ttl set 200
    }}
    chain input {{
        type filter hook input priority -10;
        ip saddr {members} ip ttl != 170-200 accept
        {readers}
        tcp dport @closed tcp flags & (syn | ack) == syn drop
    }}
"""


class Port:
    """A port with a table of nftables. Call `set` at least once a second, also while it is open."""

    def __init__(self, table: str) -> None:
        self._table, self._rules = table, ""
        self._checked = self._closed = 0.0

    def set(
        self, port: int, members: Collection[str], is_closed: bool, proxies: Collection[str] = ()
    ) -> bool:
        """Open or close the port, and return whether that has changed it.

        + proxies: the addresses of HAProxy hosts whose readers can always connect
        """
        now, was_closed = time.monotonic(), bool(self._closed)
        is_due = is_closed != was_closed or (is_closed and now - self._closed > RENEW_SECONDS)
        if not self._rules or now - self._checked > CLOSED_SECONDS or (is_due and was_closed):
            self._keep_rules(port, members, proxies)
        if is_due:
            element = f"add element {self._table} closed {{ {port} }}\n" if is_closed else ""
            with suppress(RuntimeError):  # the table is gone, and the next renewal restores it
                nftables.run(f"flush set {self._table} closed\n{element}")
            self._closed = now if is_closed else 0.0
        return is_closed != was_closed

    def _keep_rules(self, port: int, members: Collection[str], proxies: Collection[str]) -> None:
        """Load the rules if they have changed, or if something has removed them."""
        addresses, self._checked = nftables.address_set(members), time.monotonic()
        readers = f"ip saddr {nftables.address_set(proxies)} tcp sport {READER_PORTS} accept"
        rules = RULES.format(
            seconds=CLOSED_SECONDS, members=addresses, port=port, user=os.getuid(),
            readers=readers if proxies else "",
        )  # fmt: skip
        if rules != self._rules or not nftables.has_rule(self._table, "drop"):
            nftables.load(self._table, rules)
            self._rules = rules
