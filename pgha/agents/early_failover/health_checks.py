"""Whether HAProxy's health checks reach this member. Otherwise, it gets no clients."""

import re
import time
from collections.abc import Callable

from . import nftables
from .settings import Settings

TABLE, SECONDS = "inet pgha_health_checks", 1
LONGEST_GAP = 5
# It only counts, after all rules that could drop a request. Data follows a handshake, so it shows
# that both directions work. Answers would not do: the kernel repeats a lost one for minutes.
RULES = """
    chain requests {{
        type filter hook input priority 300;
        ip saddr {proxies} tcp dport {port} tcp flags & psh == psh counter
    }}
"""


class HealthChecks:
    """A step counts for at most two, so a pause of this host adds little time.

    + missed: seconds since the last request
    + reached: seconds since the last gap
    """

    def __init__(self, settings: Callable[[], Settings]) -> None:
        self._settings, self._rules, self._packets = settings, "", 0
        self.missed = self.reached = self._last = 0.0

    def step(self) -> None:
        settings, now = self._settings(), time.monotonic()
        seconds, self._last = min(now - self._last, 2 * SECONDS), now
        proxies = {*settings.proxies} - {settings.address}
        rules = RULES.format(proxies=nftables.address_set(proxies), port=settings.api_port)
        counter = re.search(r"packets (\d+)", nftables.listing(TABLE))
        if not counter or rules != self._rules:
            self.missed = self.reached = self._packets = 0
            if proxies:
                nftables.load(TABLE, rules)
                self._rules = rules
            return
        self.missed = self.missed + seconds if int(counter[1]) == self._packets else 0
        self.reached = self.reached + seconds if self.missed < LONGEST_GAP else 0
        self._packets = int(counter[1])
