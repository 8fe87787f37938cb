"""Restart the services of one host, or reboot it, while all other hosts are healthy."""

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.facts.files import FilesAndUnits
from pgha.facts.services import OutdatedServices
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade.minor import HostStep
from pgha.model.safety import leader
from pgha.operations import Commands, operation, pgbouncer, run
from pgha.operations.patroni import next_start
from pgha.operations.procedures.upgrade.readiness import expect_healthy, read_members
from pgha.operations.util import files
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read
from pgha.operations.util.wait import wait_until

# /run is empty after a reboot. The ID of the boot would not do: containers share their machine's.
REBOOTING = "/run/pgha-rebooting"
# Servers with much memory need many minutes for their self-test.
REBOOT_SECONDS = 1800.0
BOOTED = "multi-user.target"


@operation("Restart services")
def restart(node: Node, step: HostStep) -> Commands:
    """Restart those services of a step that run replaced files."""
    outdated = readable(read(OutdatedServices, fresh=True), "the running services")
    services = [service for service in step.services if service in outdated]
    if not services:
        host.noop("no service runs replaced files")
    if "patroni" in services:
        _require_stoppable(node)
    for service in services:
        yield StringCommand(_command(node, service))


def _command(node: Node, service: str) -> str:
    # A reload starts the new HAProxy, while the old process finishes its sessions.
    if service == "haproxy":
        return f"systemctl reload haproxy && cd / && {pgbouncer.reconnect(node)}"
    if service == "etcd":  # `systemctl restart` would wait forever if it does not come back
        return "systemctl stop etcd && systemctl start --no-block etcd"
    return f"systemctl restart {service}"


@operation("Reboot")
def reboot(node: Node) -> Commands:
    """Reboot this host, and wait until it has started its services."""
    if node.is_postgres:
        _require_stoppable(node)
    # A timer, so that this command ends before its connection does.
    yield StringCommand(
        f"touch {REBOOTING} && systemd-run --quiet --collect --on-active=1"
        " --timer-property=AccuracySec=100ms systemctl reboot"
    )

    def is_back() -> bool:
        current = read(FilesAndUnits, fresh=True, paths=[REBOOTING], units=[BOOTED])
        if current is None or REBOOTING in current["paths"]:
            return False
        return files.is_active(current, BOOTED)

    wait_until(
        "this host to start again", is_back, REBOOT_SECONDS,
        "Look at its console. When it is back, run this again to continue.",
    )  # fmt: skip
    if state.is_executing:
        expect_healthy(node.name)


def _require_stoppable(node: Node) -> None:
    """Require that this member starts with its new packages, and that another is the primary."""
    if not state.is_executing:
        return
    if node.name not in run.absent:
        next_start.require(node.name)
    if node.cluster.promotable_members == (node.host,):
        return
    primary = leader(read_members(node.cluster))
    if primary is None or primary.name == node.name:
        raise ClusterError(
            f"did not stop {node.name}, because the primary has changed during this run",
            "Run this again to continue.",
        )
