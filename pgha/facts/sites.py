"""Both sites, as the service on a member sees them."""

import json
from typing import Any, NamedTuple

from typing_extensions import override

from pgha.agents.site_guard.lag import Lag
from pgha.agents.site_guard.protocol import Member, Site
from pgha.facts import Fact

PROGRAM = "/usr/local/bin/pgha-site"


class Sites(NamedTuple):
    own: Site
    other: Site
    lag: Lag


class BothSites(Fact[Sites | None]):
    """Return the roles of both sites and the lag; None if this host has no such service."""

    @override
    def command(self) -> str:
        return f"! test -x {PROGRAM} || runuser -u postgres -- {PROGRAM} status"

    @override
    def process(self, output: list[str]) -> Sites:
        own, other, lag = json.loads(output[-1])
        return Sites(_site(own), _site(other), Lag(**lag))


def _site(values: dict[str, Any]) -> Site:
    return Site(values["config"], tuple(Member(**member) for member in values["members"]))
