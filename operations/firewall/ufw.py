"""ufw: one rule for each port and source. A comment distinguishes them from the host's own."""

from collections.abc import Sequence

from pyinfra.api import StringCommand

from pgha.facts.firewall import UfwRules
from pgha.model.cluster import Node
from pgha.model.hosts import FirewallRule
from pgha.operations import Commands
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read

PROGRAM, COMMENT = "/usr/sbin/ufw", "pgha"
# Linux limits the argument of `sh -c` to 128 KiB, which about 1,700 rules would fill.
RULES_PER_COMMAND = 100


def open_ports(node: Node, rules: Sequence[FirewallRule]) -> Commands:
    """Add the missing rules, then delete those that the cluster no longer needs."""
    # In the words of `ufw show added`.
    wanted = [
        f"allow {rule.port}/tcp"
        if source == "0.0.0.0/0"
        else f"allow from {source.removesuffix('/32')} to any port {rule.port} proto tcp"
        for rule in rules
        for source in rule.sources
    ]
    wanted += [f"allow from {peer} proto vrrp" for peer in node.cluster.vrrp_peers(node.host)]
    present = readable(read(UfwRules), "the rules of ufw")
    # Single hosts come first, because `ufw limit ssh` would break backups. Networks come last, so
    # that a client which the host denies stays denied.
    commands = [
        f"ufw {'' if '/' in rule else 'prepend '}{rule} comment {COMMENT}"
        for rule in wanted
        if rule not in present
    ]
    own = [rule for rule, comment in present.items() if comment == COMMENT]
    commands += [f"ufw delete {rule}" for rule in own if rule not in wanted]
    for start in range(0, len(commands), RULES_PER_COMMAND):
        yield StringCommand(" && ".join(commands[start : start + RULES_PER_COMMAND]))
