"""firewalld: open each port to the hosts that need it, in a policy of its own.

The policy applies to traffic from any zone to this host, so the zones that you configured stay as
they are. A rule disappears when the file is written without it.
"""

from collections.abc import Sequence

from pyinfra.api import StringCommand

from pgha.model.cluster import Node
from pgha.model.hosts import FirewallRule
from pgha.model.metrics import PROMETHEUS_PORT
from pgha.operations import Commands
from pgha.operations.util import files
from pgha.operations.util.files import File

PROGRAM, UNIT = "/usr/sbin/firewalld", "firewalld.service"
POLICY = "/etc/firewalld/policies/pgha.xml"
BACKUP = f"{POLICY}.pgha-kept"
# If firewalld rejects the new policy, the previous one comes back: a reboot then still finds the
# ports open, and the next run tries again. A reload keeps established connections, such as the one
# this run uses.
LOAD = (
    f"if systemctl is-active -q {UNIT};"
    " then firewall-cmd --check-config >/dev/null && firewall-cmd --reload >/dev/null;"
    " else firewall-offline-cmd --check-config >/dev/null; fi"
    f" && rm -f {BACKUP} || {{ mv -f {BACKUP} {POLICY} 2>/dev/null || rm -f {POLICY}; exit 1; }}"
)


def open_ports(node: Node, rules: Sequence[FirewallRule], is_managed: bool = False) -> Commands:
    """Write and load the policy.

    + is_managed: deploys keep firewalld running, so the policy also has to open SSH to everyone
    """
    content = files.render(
        "firewall/firewalld-policy.xml.j2",
        cluster=node.cluster,
        ssh_port=node.ssh_port if is_managed else None,
        firewall_rules=rules,
        vrrp_peers=node.cluster.vrrp_peers(node.host),
        closed_port=PROMETHEUS_PORT if node.host.is_monitoring else None,
    )
    desired = [File(POLICY, content)]
    current = files.read(desired, [UNIT])
    changed = files.differing(desired, current)
    if changed and POLICY in current["paths"]:
        yield StringCommand(f"cp -p {POLICY} {BACKUP}")
    yield from files.write(changed, LOAD)
    if is_managed and not files.is_running(current, UNIT):
        yield StringCommand(f"systemctl enable --now {UNIT}")
