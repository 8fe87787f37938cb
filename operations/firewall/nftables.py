"""nftables: the service that closes the cluster's ports to strangers. Its script explains how."""

from collections.abc import Sequence

from pgha.model.cluster import Node
from pgha.model.hosts import FirewallRule
from pgha.model.metrics import ALERTMANAGER_PORT, PROMETHEUS_PORT
from pgha.operations import Commands
from pgha.operations.firewall import firewalld
from pgha.operations.util import files
from pgha.operations.util.files import File

SCRIPT, UNIT = "/usr/local/sbin/pgha-firewall", "pgha-firewall.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"


def load(node: Node, rules: Sequence[FirewallRule], closes: bool) -> Commands:
    """Write and restart the service, which replaces its rules in one transaction."""
    ports = {rule.port for rule in node.cluster.firewall_rules(node.host)}
    # Prometheus and Alertmanager listen on all addresses until they are configured.
    if node.host.is_monitoring:
        ports |= {PROMETHEUS_PORT, ALERTMANAGER_PORT}
    script = files.render(
        "firewall/pgha-firewall.j2",
        rules=rules,
        vrrp_peers=node.cluster.vrrp_peers(node.host),
        closed_ports=sorted(ports) if closes else (),
        unit=UNIT,
        policy=firewalld.POLICY,
    )
    desired = [
        File(UNIT_FILE, files.render("firewall/pgha-firewall.service.j2", script=SCRIPT)),
        File(SCRIPT, script, mode="755", check="{} check"),
    ]
    current = files.read(desired, [UNIT])
    changed = files.differing(desired, current)
    if changed or not files.is_running(current, UNIT):
        restart = (
            f"systemctl -q enable {UNIT} && systemctl restart {UNIT}"  # `enable` reloads units
        )
        yield from files.write_and_run(changed, restart)
