"""Do long work in a systemd unit, which continues if this run or its connection ends."""

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.facts.services import LastRun, UnitRun
from pgha.model.errors import ClusterError
from pgha.operations import Commands
from pgha.operations.util.reading import read
from pgha.operations.util.wait import wait_until

# The work itself may take days. This is how long the host may be unreachable meanwhile.
UNREACHABLE_SECONDS = 600.0


def run(unit: str, start: StringCommand | None = None, hint: str = "") -> Commands:
    """Start a unit, or join its current run, and wait until it ends.

    + start: the command that starts the unit, if `systemctl start` does not
    + hint: what to do if it fails, besides reading its journal
    """
    yield start or StringCommand(f"systemctl start --no-block {unit}")
    last: UnitRun | None = None

    def has_ended() -> bool:
        nonlocal last
        last = read(LastRun, unit=unit)
        return last is not None and not last["running"]

    wait_until(
        f"{unit} to finish",
        has_ended,
        UNREACHABLE_SECONDS,
        f"Its work continues on {host.name}. Run this again to wait for it.",
        busy=lambda: last is not None,
    )
    if state.is_executing and last and last["failed"]:
        raise ClusterError(
            f"{unit} failed on {host.name}",
            hint or f"Look at `journalctl -u {unit}` there, then run this again.",
            last["log"],
        )
