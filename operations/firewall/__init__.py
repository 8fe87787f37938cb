"""Open the cluster's ports in the firewall that a host has, and close them to strangers.

No firewall is installed or switched on. Another one, such as a cloud's security group, may still
block the ports, so a deploy tries them after each change.
"""

from collections.abc import Sequence

from pyinfra import host, state

from pgha.facts.firewall import OtherFirewall
from pgha.facts.network import ConnectionErrors
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import FirewallRule, cidrs, unique
from pgha.model.tls import CA_FILE
from pgha.operations import Commands, operation, run
from pgha.operations.firewall import firewalld, nftables, ufw
from pgha.operations.util import files
from pgha.operations.util.errors import ABOVE
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run

_untried = per_run(set[str])
"""The hosts whose rules have changed, or that have never completed a deploy."""


def deploy(node: Node) -> None:
    configure(node=node)
    try_ports(node=node)


@operation("Configure the firewall")
def configure(node: Node, closes: bool = True) -> Commands:
    """Write and load the rules of this host.

    An inactive firewalld or ufw gets them, too, so that its start does not break the cluster.

    + closes: False only opens ports, while an adopted server still has its old clients
    """
    programs = {firewalld.PROGRAM: firewalld, ufw.PROGRAM: ufw}
    paths = [*programs, firewalld.POLICY, nftables.SCRIPT, nftables.UNIT_FILE, CA_FILE]
    present = files.read([], [firewalld.UNIT, nftables.UNIT], also=paths)["paths"]
    rules = node.cluster.firewall_rules(node.host)
    if has_only_firewalld():
        commands = [*firewalld.open_ports(node, rules, is_managed=True)]
    else:
        rules = (*rules, _ssh_rule(node))
        commands = [*nftables.load(node, rules, closes)]  # first: see `has_only_firewalld`
        for program, firewall in programs.items():
            commands += firewall.open_ports(node, rules) if program in present else ()
    # A later phase writes the CA file. So without it, no run has got beyond `try_ports`.
    if commands or CA_FILE not in present:
        if node.name not in _untried() and (other := read(OtherFirewall)):
            run.report(_rules_to_add(node, rules, other))
        _untried().add(node.name)
    if not commands:
        host.noop("the rules are already loaded")
    yield from commands


def has_only_firewalld() -> bool:
    """Return whether this host keeps the firewalld that version 0.2 or older has set up.

    Its zones may open ports of the cluster on purpose, so it gets no table that would close them.
    That ends when an administrator stops and disables firewalld.
    """
    current = files.read([], [firewalld.UNIT], also=[firewalld.POLICY, nftables.SCRIPT])
    paths, unit = current["paths"], current["units"][firewalld.UNIT]
    is_used = unit["active"] == "active" or unit["enabled"] == "enabled"
    return is_used and firewalld.POLICY in paths and nftables.SCRIPT not in paths


def _ssh_rule(node: Node) -> FirewallRule:
    """Return who logs in here for backups and clones. SSH is never closed to others."""
    cluster = node.cluster
    has_logins = cluster.pgbackrest.transport == "ssh" and node.has_backup_peers
    peers = cidrs(cluster.backup_peers(node.host) if has_logins else ())
    readers = tuple(f"{each.address}/32" for each in cluster.clone.readers if node.takes_backups)
    return FirewallRule(node.ssh_port, "SSH for backups", unique(peers, readers))


def _rules_to_add(node: Node, rules: Sequence[FirewallRule], firewall: str) -> str:
    matches = [f"-p tcp --dport {r.port} -s {','.join(r.sources)}" for r in rules if r.sources]
    matches += [f"-p 112 -s {peer}" for peer in node.cluster.vrrp_peers(node.host)]
    heading = f"\nA deploy cannot open ports in {firewall}. Add and save these on {node.name}:"
    return "\n".join([heading, *(f"  iptables -I INPUT {match} -j ACCEPT" for match in matches)])


@operation("Try the connections between hosts")
def try_ports(node: Node) -> None:
    """Try the ports that this host needs on the others, unless no rule has changed."""
    active, (address,) = run.active_hosts(), cidrs([node.host])
    targets = {
        f"{other.address}:{rule.port}": f"port {rule.port} of {other.name} ({rule.purpose})"
        for other in node.cluster.hosts
        if other.name in active and other != node.host
        for rule in node.cluster.firewall_rules(other)
        if address in rule.sources
    }
    if not (_untried() and targets and state.is_executing):
        host.noop("the firewall has not changed")
        return
    errors = read(ConnectionErrors, targets=[*targets], seconds=5)
    if errors is None:
        raise ClusterError(f"could not try connections from {node.name}", ABOVE, hosts=[node.name])
    for target, error in errors.items():
        # The host was reached, but no service listens there yet. This also hides a firewall that
        # refuses connections in the same way.
        if error == "Connection refused":
            continue
        raise ClusterError(
            f"{node.name} could not connect to {targets[target]}: {error}",
            "Another firewall blocks it, such as a security group or one on these hosts."
            " docs/architecture.md lists the ports that the cluster needs.",
        )
