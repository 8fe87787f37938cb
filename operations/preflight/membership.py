"""Compare the members of the running cluster with those of the inventory."""

from collections.abc import Iterable
from dataclasses import replace

from pgha.facts.etcd import EtcdMembers, EtcdVotes
from pgha.facts.membership import ConfiguredHosts
from pgha.facts.network import ConnectionErrors
from pgha.facts.patroni import PatroniCluster
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.membership import ListedHost, is_described, refuse_running
from pgha.model.hosts import Host
from pgha.model.inventory import removal
from pgha.model.safety import EtcdMember
from pgha.operations import run
from pgha.operations.util.reading import read, read_if_up

CONNECT_SECONDS = 2


def refuse_missing(node: Node) -> None:
    """Refuse an inventory that lacks a running member, also in a run without hosts of its group.

    A removal stops the members that it names before it deploys. It also takes every host out of
    etcd that stays in the inventory, but not in this group.
    """
    options = run.options()
    names, hosts = removal.names_in(options.leaving), [h.name for h in node.cluster.hosts]

    def leaves(member: ListedHost) -> bool:
        if names and member.group == "etcd" and member.name in hosts:
            return True
        is_whole = member.name not in hosts
        return member.name in names and (is_whole or options.leaving_group == member.group)

    refuse_running([member for member in undescribed(node) if not leaves(member)], node.cluster)


def undescribed(node: Node) -> list[ListedHost]:
    """Return the members that the inventory lacks, as far as the hosts that answer report them."""
    return [*_of_patroni(node.cluster), *_of_etcd(node.cluster), *_of_haproxy(node)]


def _of_patroni(cluster: Cluster) -> list[ListedHost]:
    for source in _active_first(cluster.postgres_members):
        if reported := read_if_up(PatroniCluster, source.name, url=cluster.rest_url(source)):
            # Patroni lists a stopped or lost member until the leader lock TTL has passed.
            members = [
                ListedHost("postgres", m.name, m.address, m.state != "stopped", m.is_leader)
                for m in reported
            ]
            return [member for member in members if not is_described(member, cluster)]
    return []


def etcd_members(cluster: Cluster, fresh: bool = False) -> tuple[str, list[EtcdMember]]:
    """Return the first etcd host that reports the member list, and that list; [] without one."""
    for source in _active_first(cluster.etcd_members):
        if members := read_if_up(EtcdMembers, source.name, fresh, endpoints=cluster.etcd_endpoints):
            return source.name, members
    return "", []


def healthy_etcd(cluster: Cluster, source: str, addresses: Iterable[str]) -> list[str]:
    """Return those addresses at which the host `source` finds a healthy etcd member."""
    urls = {address: f"https://{address}:{cluster.etcd.client_port}" for address in addresses}
    votes = read(EtcdVotes, source, fresh=True, endpoints=",".join(urls.values())) or {}
    return [address for address, url in urls.items() if votes.get(url)]


def _of_etcd(cluster: Cluster) -> list[ListedHost]:
    source, listed = etcd_members(cluster)
    members = [
        ListedHost("etcd", member.name or member.address, member.address) for member in listed
    ]
    missing = [member for member in members if not is_described(member, cluster)]
    healthy = healthy_etcd(cluster, source, [m.address for m in missing]) if missing else []
    return [replace(member, runs=member.address in healthy) for member in missing]


def _of_haproxy(node: Node) -> list[ListedHost]:
    for source in _active_first(node.cluster.postgres_members):
        configured = read_if_up(ConfiguredHosts, source.name) or []
        if proxies := [member for member in configured if member.group == "haproxy"]:
            return [
                replace(proxy, runs=_may_route(node, source, proxy))
                for proxy in proxies
                if not is_described(proxy, node.cluster)
            ]
    return []


def _may_route(node: Node, source: Host, proxy: ListedHost) -> bool:
    """Return whether HAProxy answers, or its host does while a firewall hides HAProxy's port."""
    writes, ssh = (f"{proxy.address}:{p}" for p in (node.cluster.haproxy.rw_port, node.ssh_port))
    errors = read(ConnectionErrors, source.name, targets=[writes, ssh], seconds=CONNECT_SECONDS)
    if errors is None or writes not in errors:
        return True
    return errors[writes] != "Connection refused" and ssh not in errors


def _active_first(hosts: Iterable[Host]) -> list[Host]:
    """Return the hosts of this run first: an excluded one may be down, which costs a timeout."""
    active = run.active_hosts()
    return sorted(hosts, key=lambda host: host.name not in active)
