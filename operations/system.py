"""Each host's own services and kernel: synchronized time, parameters, and automatic updates."""

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.model.cluster import Node
from pgha.operations import Commands, operation, pgbouncer
from pgha.operations.packages import CLUSTER_SOFTWARE
from pgha.operations.util import files
from pgha.operations.util.files import File

SYSCTL = "/etc/sysctl.d/90-pgha.conf"
JOURNALD = "/etc/systemd/journald.conf.d/50-pgha.conf"
LOGIND = "/etc/systemd/logind.conf.d/50-pgha.conf"
TMPFILES = "/etc/tmpfiles.d/pgha.conf"
WATCHDOG = "/etc/udev/rules.d/90-pgha-watchdog.rules"
WATCHDOG_UNIT = "pgha-watchdog.service"
# Debian's and Ubuntu's tools that install updates, and restart what uses them.
UPDATE_TOOLS = {
    "/etc/apt/apt.conf.d/99pgha-unattended-upgrades": "system/unattended-upgrades.j2",
    "/etc/needrestart/conf.d/pgha.conf": "system/needrestart.conf.j2",
}


def deploy(node: Node) -> None:
    if not node.keeps_time:
        enable_chrony(node=node)
    configure(node=node)
    if node.needs_watchdog:
        provide_watchdog()
    if node.is_haproxy:
        pgbouncer.create_user()


@operation("Enable chrony")
def enable_chrony(node: Node) -> Commands:
    """Start chrony: certificates, backups and point-in-time recovery depend on the time."""
    unit = node.platform.chrony_unit
    if files.is_running(files.read([], [unit]), unit):
        host.noop("already running")
        return
    yield StringCommand(f"systemctl enable --now {unit}")


@operation("Configure the kernel, the journal and automatic updates")
def configure(node: Node) -> Commands:
    """Write the kernel parameters for this host's roles, and let Patroni's user open the watchdog.

    In a container, the parameters are written but not loaded, because the kernel is the machine's.
    The journal accepts more lines per second, and survives a reboot. Automatic updates leave the
    cluster's services alone, since they would restart them on all hosts at once.
    """
    journald = File(JOURNALD, files.render("system/journald.conf.j2"))
    commands = {journald: "systemctl restart systemd-journald && journalctl --flush"}
    if node.uses_pgbackrest and node.has_ordinary_postgres:
        logind = File(LOGIND, files.render("system/logind.conf.j2"))
        commands[logind] = "systemctl restart systemd-logind"  # sessions continue
    if node.uses_pgbackrest:
        locks = File(TMPFILES, files.render("system/tmpfiles.conf.j2"))
        commands[locks] = f"systemd-tmpfiles --create {TMPFILES}"
    if node.is_postgres or node.is_haproxy:
        parameters = File(SYSCTL, files.render("system/sysctl.conf.j2", host=node.host))
        commands[parameters] = "" if node.in_container else f"sysctl -q -p {SYSCTL}"
    if node.needs_watchdog:
        rules = File(WATCHDOG, files.render("patroni/watchdog.rules.j2"))
        commands[rules] = "udevadm control --reload && udevadm trigger --sysname-match=watchdog"
    if node.platform.is_debian:
        for path, template in UPDATE_TOOLS.items():
            commands[File(path, files.render(template, services=CLUSTER_SOFTWARE))] = ""
    changed = files.differing([*commands], files.read([*commands]))
    if not changed:
        host.noop("already set")
    for file, command in commands.items():
        if file in changed:
            yield from files.write([file], command)


@operation("Provide a watchdog")
def provide_watchdog() -> Commands:
    """Load the kernel's own watchdog now and at each boot, unless the host has a device."""
    unit = WATCHDOG_UNIT
    desired = [File(f"/etc/systemd/system/{unit}", files.render(f"patroni/{unit}.j2"))]
    current = files.read(desired, [unit])
    changed = files.differing(desired, current)
    if not changed and files.is_running(current, unit):
        host.noop("already provided")
        return
    yield from files.write_and_run(
        changed, f"systemctl -q enable {unit} && systemctl restart {unit}"
    )


def adds_watchdog(node: Node) -> bool:
    """Return whether `deploy` is going to provide a watchdog on this host."""
    unit = WATCHDOG_UNIT
    return node.needs_watchdog and not files.is_running(files.read([], [unit]), unit)
