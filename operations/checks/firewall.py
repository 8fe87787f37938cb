"""The firewall lets through the connections that the cluster needs, and no others."""

from collections.abc import Collection, Mapping, Sequence
from ipaddress import IPv4Address, IPv4Network
from itertools import permutations
from typing import NamedTuple

from pgha.facts.firewall import CloudInit
from pgha.facts.network import ConnectionErrors
from pgha.model.cluster import Cluster, Node
from pgha.model.hosts import FirewallRule, Host
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.operations import run
from pgha.operations.checks.patroni import way_back_on
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.util.reading import read

Connections = Mapping[str, Mapping[str, bool]]
"""By source host: whether it could connect to each "address:port"."""


class Attempt(NamedTuple):
    """Whether one host could connect to a port of another."""

    source: Host
    target: Host
    rule: FirewallRule
    connected: bool


def collect(node: Node, _: Secrets) -> object:
    """Try to connect to every port that another host of this run opens to some hosts."""
    targets = ports_to_try(node.cluster, node.host, run.active_hosts())
    errors = read(ConnectionErrors, targets=targets, seconds=2) if targets else None
    if errors is None:
        return NOTHING
    stopped = _stopped_on_purpose(node, errors)
    return {target: target not in errors for target in targets if target not in stopped}


def _stopped_on_purpose(node: Node, errors: Collection[str]) -> list[str]:
    """Return the closed ports of a member that keeps the way back of a major upgrade."""
    ports = (node.cluster.postgresql.port, node.cluster.patroni.rest_port)
    return [
        _port(target, rule)
        for target in node.cluster.postgres_members
        for rule in node.cluster.firewall_rules(target)
        if rule.port in ports and _port(target, rule) in errors and _may_connect(node.host, rule)
        if way_back_on(node, target.name)
    ]


def ports_to_try(cluster: Cluster, source: Host, names: Sequence[str]) -> list[str]:
    """Return the ports of the other hosts in `names`, such as "192.0.2.11:2379"."""
    return [
        _port(target, rule)
        for target in cluster.hosts
        if target != source and target.name in names
        for rule in cluster.firewall_rules(target)
    ]


def evaluate(cluster: Cluster, connections: Connections) -> CheckResult:
    """Every port accepts the hosts that may connect, and rejects all other hosts of this run.

    It warns if no host can connect to a port, since its service may be down.
    Do: See "The firewall blocks a connection" in docs/troubleshooting.md.
    """
    attempts = [
        Attempt(source, target, rule, connections[source.name][_port(target, rule)])
        for source, target in permutations(cluster.hosts, 2)
        if {source.name, target.name} <= connections.keys()
        for rule in cluster.firewall_rules(target)
        if _port(target, rule) in connections[source.name]
    ]
    allowed = [attempt for attempt in attempts if _may_connect(attempt.source, attempt.rule)]
    forbidden = [attempt for attempt in attempts if not _may_connect(attempt.source, attempt.rule)]
    if not forbidden:
        evidence = "no connection between the hosts of this run is forbidden"
        return CheckResult("skipped", evidence)
    running = {(target, rule) for _, target, rule, connected in allowed if connected}
    problems = [
        f"{source.name} can connect to {_name(target, rule)} but must not"
        for source, target, rule, connected in forbidden
        if connected
    ]
    problems += [
        f"{source.name} cannot connect to {_name(target, rule)}"
        for source, target, rule, connected in allowed
        if not connected and (target, rule) in running
    ]
    testable = {(target, rule) for _, target, rule, _ in allowed}
    untested = [
        _name(target, rule)
        for _, target, rule, _ in attempts
        if (target, rule) in testable - running
    ]
    if untested and not problems:
        ports = ", ".join(dict.fromkeys(untested))
        evidence = f"no host can connect to {ports}: the port is closed or the service is down"
        hint = f"Start the service, then run {command('check')} again."
        return CheckResult("warning", evidence, hint)
    ports = ", ".join(str(port) for port in sorted({rule.port for _, _, rule, _ in forbidden}))
    evidence = f"{len(forbidden)} forbidden connections to ports {ports} rejected, "
    evidence += f"{len(allowed)} allowed ones accepted"
    hint = (
        f"{command('deploy')} restores the cluster's rules."
        ' See "The firewall blocks a connection" in docs/troubleshooting.md.'
    )
    return result(evidence, problems, hint)


def collect_cloud_init(node: Node, _: Secrets) -> object:
    return (node.platform.is_debian and read(CloudInit)) or NOTHING


def cloud_init(_: Cluster, found: Mapping[str, str]) -> CheckResult | None:
    """firewalld has not replaced cloud-init, and does not disturb it at boot.

    It only warns, and appears only if a host of Debian or Ubuntu is affected.
    Do: See "firewalld and cloud-init" in docs/troubleshooting.md.
    """
    texts = {
        "removed": "cloud-init was removed from {} when firewalld was installed",
        "conflicts": "{} may boot without firewall or network: firewalld and cloud-init conflict",
    }
    evidence = "; ".join(texts[state].format(name) for name, state in found.items())
    hint = 'Replace firewalld: see "firewalld and cloud-init" in docs/troubleshooting.md.'
    return CheckResult("warning", evidence, hint) if found else None


def _may_connect(source: Host, rule: FirewallRule) -> bool:
    return any(IPv4Address(source.address) in IPv4Network(network) for network in rule.sources)


def _port(target: Host, rule: FirewallRule) -> str:
    return f"{target.address}:{rule.port}"


def _name(target: Host, rule: FirewallRule) -> str:
    return f"{target.name}:{rule.port} ({rule.purpose})"
