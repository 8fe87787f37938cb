"""TLS: the certificates of all services, and the CA that they trust."""

from pyinfra import host

from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Cluster, Node
from pgha.model.hosts import Host
from pgha.model.secrets import Secrets
from pgha.operations import haproxy, run
from pgha.operations.patroni import members
from pgha.operations.tls import certificates, company
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once


def deploy(node: Node, secrets: Secrets) -> None:
    """Give every service of this host a valid certificate, and the CA that it trusts.

    A run that replaces all certificates changes one host at a time, the primary last. If the other
    hosts reject the new ones, it stops at the first replica, and writes continue.
    """
    options = run.options()
    if options.ca or options.renew:
        _update_in_turn(node, secrets, renew=options.renew is not None)
    else:
        _update(node, secrets)
    company.renew(node)
    if node.cluster.monitors:
        chain = company.chain()
        certificates.publish_expiry(node=node, company_end=chain.end if chain else None)


def _update_in_turn(node: Node, secrets: Secrets, renew: bool) -> None:
    hosts, healthy = _hosts_in_turn(node.cluster)
    for member in host.loop(hosts):
        run.barrier(f"certificates: {member.name}")
        if member.name == node.name:
            _update(node, secrets, renew)
            if node.name in healthy:
                members.wait_healthy(node=node)
        if member.name in healthy:
            run.barrier(f"certificates: {member.name}, checked by HAProxy")
            if node.is_haproxy:
                haproxy.wait_checks(node=node, member=member)


def _update(node: Node, secrets: Secrets, renew: bool = False) -> None:
    certificates.issue(node=node, secrets=secrets, renew=renew)
    company.prepare(node, secrets)
    if node.cluster.identities(node.host):
        certificates.reload_services(node=node)


@once
def _hosts_in_turn(cluster: Cluster) -> tuple[list[Host], list[str]]:
    """Return the hosts of this run, the primary last, and the members that are healthy now.

    Any other member must not keep the hosts after it from getting their certificates.
    """
    hosts = [member for member in cluster.hosts if member.name in run.active_hosts()]
    first = next((member.name for member in hosts if member.is_postgres), None)
    reported = (read(PatroniStatus, first, urls=cluster.rest_urls) if first else None) or []
    leaders = [each.name for each in reported if each.is_leader]
    healthy = [each.name for each in reported if each.is_healthy]
    return sorted(hosts, key=lambda member: member.name in leaders), healthy
