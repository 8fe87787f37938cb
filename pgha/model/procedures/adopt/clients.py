"""How clients reach the old servers, and which of these ways an adoption would end."""

from collections.abc import Iterator, Mapping
from ipaddress import ip_address, ip_network

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.procedures.adopt import OldHost
from pgha.model.text import some

SEE = 'See "How clients reach the cluster" in docs/adopt.md.'
PROXIES = ("haproxy", "pgbouncer")
FOLLOW_ETCD = {
    "vip-manager": "would give up its address when the old etcd stops",
    "confd": "would overwrite the cluster's configuration of HAProxy",
}


def refuse_routers(host: Host, old: OldHost, has_patroni: bool) -> None:
    """Refuse (ClusterError) a program that would lose the primary during the adoption."""
    if not has_patroni:
        return
    for name in old["routers"]:
        if name in FOLLOW_ETCD:
            raise ClusterError(
                f"{name} on {host.name} {FOLLOW_ETCD[name]}",
                f"When no client depends on it, run `sudo systemctl disable --now {name}` on its"
                f" hosts. {SEE}",
            )
        if name in PROXIES and not host.is_haproxy:
            raise ClusterError(
                f"{name} runs on {host.name}, and would not work with the new cluster",
                f"Add {host.name} to the group haproxy, which replaces it, or stop it. {SEE}",
            )


def ending(cluster: Cluster, hosts: Mapping[str, OldHost]) -> Iterator[str]:
    """Return the ways to PostgreSQL that the cluster does not have."""
    for host in cluster.hosts:
        old = hosts[host.name]
        if host.is_haproxy:
            yield from _of_proxy(cluster, host, old)
        if host.is_postgres:
            yield from _of_server(cluster, host, old)
        if others := [name for name in old["routers"] if not (host.is_haproxy and name in PROXIES)]:
            yield (
                f"Clients of {some(others)} on {host.name}, unless it logs in with TLS and SCRAM."
                " The cluster does not configure it."
            )
    if any(old["patronictl"] for old in hosts.values()):
        yield "Clients of a load balancer outside the inventory: it cannot check the new Patroni."


def _of_proxy(cluster: Cluster, host: Host, old: OldHost) -> Iterator[str]:
    new = (cluster.haproxy.rw_port, cluster.haproxy.ro_port, cluster.pgbouncer.port)
    ports = {port: name for port, name in sorted(old["listeners"].items()) if name in PROXIES}
    if closed := [f"{port} ({name})" for port, name in ports.items() if port not in new]:
        yield (
            f"Clients of port {some(closed, len(closed))} on {host.name}. To keep a port, set"
            " haproxy_rw_port, haproxy_ro_port or pgbouncer_port."
        )
    if clients := _outside(cluster, host, old, [port for port in ports if port in new]):
        yield f"Connected to {host.name} now, and not in cluster_client_networks: {some(clients)}."


def _of_server(cluster: Cluster, host: Host, old: OldHost) -> Iterator[str]:
    port = cluster.postgresql.port
    used = {each.address for each in old["connections"] if each.port == port}
    if others := sorted(used - {host.address, "127.0.0.1", "::1"}):
        yield f"Clients that use {some(others)}: on {host.name}, only {host.address} stays open."
    if clients := _outside(cluster, host, old, [port]):
        yield f"Connected to {host.name} now, and not in postgresql_access_rules: {some(clients)}."


def _outside(cluster: Cluster, host: Host, old: OldHost, ports: list[int]) -> list[str]:
    """Return the present clients of some ports that the cluster's firewall would reject."""

    def is_allowed(client: str, port: int) -> bool:
        rules = (rule for rule in cluster.firewall_rules(host) if rule.port == port)
        sources = [host.address, "127.0.0.0/8", "::1", *(s for rule in rules for s in rule.sources)]
        return any(ip_address(client) in ip_network(source) for source in sources)

    present = ((each.client, each.port) for each in old["connections"] if each.port in ports)
    return sorted({client for client, port in present if not is_allowed(client, port)})
