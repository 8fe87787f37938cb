"""The gate for promotions on a member, and the standbys that confirm its commits."""

from typing import NamedTuple

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.agents.early_failover.status import BLOCKED, FAILING, UNIT
from pgha.facts import Fact
from pgha.model.postgres import session

CONFIRMING = (
    "SELECT host(client_addr), application_name FROM pg_stat_replication"
    " WHERE sync_state IN ('sync', 'quorum')"
)


class Gate(NamedTuple):
    """The service on a member.

    + status: as in `systemctl status`
    + confirming: address and name of the standbys that this member's commits wait for
    """

    is_active: bool
    status: str
    confirming: list[list[str]]

    @property
    def obstacle(self) -> str:
        """Return why no member is promoted, or ""."""
        return self.status if self.is_active and self.status.startswith(BLOCKED) else ""

    @property
    def problem(self) -> str:
        """Return what is wrong with the service, or ""."""
        if not self.is_active:
            return "not running"
        return self.status if self.status.startswith(FAILING) else ""


class GateState(Fact[Gate | None]):
    """Return the state of the service. A server that is down has no standbys."""

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand(
            f"systemctl show -p ActiveState -p StatusText {UNIT}; cd / &&",
            session.psql(psql, port), "-F ' ' -d connect_timeout=2 -c",
            QuoteString(CONFIRMING), "2>/dev/null || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Gate:
        unit = dict(line.split("=", 1) for line in output[:2])
        confirming = [line.split(" ", 1) for line in output[2:]]
        return Gate(unit["ActiveState"] == "active", unit["StatusText"], confirming)
