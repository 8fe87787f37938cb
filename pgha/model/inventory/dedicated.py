"""Validate the dedicated replicas of an inventory: those for reports, and delayed ones."""

import re
from collections.abc import Sequence

from pgha.model.errors import ClusterError
from pgha.model.hosts import DELAYED, REPORTS, Host
from pgha.model.inventory.names import InventoryHost

DELAY = re.compile(r"(\d+) *(m|min|minutes?|h|hours?|d|days?)")
UNIT_SECONDS = {"m": 60, "h": 3600, "d": 86400}
LONGEST_DAYS = 24  # the limit of recovery_min_apply_delay


def purpose_of(host: InventoryHost) -> tuple[str, int]:
    """Return a host's purpose and its delay in seconds; raises ClusterError for a mistake."""
    purpose, delay = host.data.get("replica_for"), host.data.get("replica_delay")
    if not (purpose or delay):
        return "", 0
    if "postgres" not in host.groups:
        raise ClusterError(
            f"{host.name} has {'replica_for' if purpose else 'replica_delay'}, but is not in the"
            " group postgres",
            "Set it in the inventory, for a single database host.",
        )
    if purpose and delay:
        raise ClusterError(
            f"{host.name} has both replica_for and replica_delay",
            "Remove one. A delayed replica needs only replica_delay.",
        )
    if delay:
        return DELAYED, _seconds(host.name, delay)
    if str(purpose).strip().lower() != REPORTS:
        raise ClusterError(
            f"replica_for of {host.name} cannot be {purpose!r}",
            'Use "reports". For a delayed replica, set "replica_delay": "4h" instead.',
        )
    return REPORTS, 0


def _seconds(name: str, delay: object) -> int:
    match = DELAY.fullmatch(str(delay).strip().lower())
    seconds = int(match[1]) * UNIT_SECONDS[match[2][0]] if match else 0
    if not 0 < seconds <= LONGEST_DAYS * UNIT_SECONDS["d"]:
        raise ClusterError(
            f"replica_delay of {name} cannot be {delay!r}",
            f'Use a whole number with a unit, from "1min" to "{LONGEST_DAYS}d", such as "4h".',
        )
    return seconds


def check(members: Sequence[Host], retention_days: int) -> None:
    """Raise ClusterError for database hosts whose purposes do not fit together."""
    if all(member.is_dedicated for member in members):
        raise ClusterError(
            "no database host can be the primary",
            "Remove replica_for and replica_delay from at least one host.",
        )
    delayed = [member for member in members if member.delay_seconds]
    for member in delayed:
        if member.delay_seconds != delayed[0].delay_seconds:
            raise ClusterError(
                f"{delayed[0].name} and {member.name} have different values of replica_delay",
                "Use the same one: clients reach all delayed replicas on one port.",
            )
        if member.delay_seconds >= retention_days * UNIT_SECONDS["d"]:
            raise ClusterError(
                f"replica_delay of {member.name} is not shorter than pgbackrest_retention_days"
                f" ({retention_days})",
                "Change one of them. A delayed replica reads its WAL from the archive.",
            )
