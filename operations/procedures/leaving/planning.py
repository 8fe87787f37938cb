"""What a removal does. All hosts follow the same plan, made before the first change."""

from dataclasses import dataclass, replace

from pgha.facts.membership import ConfiguredHosts
from pgha.facts.patroni import PatroniStatus, PatroniViews
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.membership import ListedHost, is_described
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.inventory import removal
from pgha.model.safety import EtcdMember, PatroniMember
from pgha.model.tasks import command
from pgha.operations import run
from pgha.operations.preflight import membership
from pgha.operations.procedures.leaving import connections
from pgha.operations.procedures.leaving.traces import PARTS
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once


@dataclass(frozen=True)
class Departure:
    """A host that leaves the cluster, or some of its groups.

    + host: with the groups that it leaves
    + is_whole: it stays in no group
    + is_reachable: it takes part in this run; otherwise, it is taken for lost
    + keeps_pgbackrest: it needs that afterwards, as the repository host or as a member
    """

    host: Host
    is_whole: bool
    is_reachable: bool
    keeps_pgbackrest: bool = False

    @property
    def parts(self) -> list[str]:
        """Return what is removed from this host: see traces.PARTS."""
        groups = {*self.host.groups} - {"pgbackrest"}
        if (self.host.is_postgres or self.host.is_repository) and not self.keeps_pgbackrest:
            groups.add("pgbackrest")
        return [part for part in PARTS if self.is_whole or part in groups]


@dataclass(frozen=True)
class Plan:
    """A removal.

    + cluster: what remains
    + members, proxies: the database and HAProxy hosts that stay, without those that are new
    + primary: the name of the primary if it leaves, otherwise ""
    + etcd_host: the name of the host that changes etcd's member list
    """

    cluster: Cluster
    departures: tuple[Departure, ...]
    members: tuple[Host, ...]
    proxies: tuple[Host, ...]
    primary: str = ""
    etcd_host: str = ""

    def departure(self, name: str) -> Departure | None:
        return next((each for each in self.departures if each.host.name == name), None)

    def leaving(self, group: str) -> list[Host]:
        return [each.host for each in self.departures if group in each.host.groups]

    def stays(self, name: str) -> bool:
        return any(host.name == name for host in self.cluster.hosts)

    def for_switchover(self, node: Node) -> Node:
        """Return a node of a cluster with the primary, its successors, and all pools that run."""
        members = [*self.members, *(h for h in self.leaving("postgres") if h.name == self.primary)]
        groups = {"postgres": members, "haproxy": [*self.proxies, *self.leaving("haproxy")]}
        names = {group: [host.name for host in hosts] for group, hosts in groups.items()}
        hosts = {
            host.name: replace(host, groups=frozenset(g for g in names if host.name in names[g]))
            for host in (*groups["postgres"], *groups["haproxy"], node.host)
        }
        cluster = replace(node.cluster, hosts=(*hosts.values(),))
        return replace(node, cluster=cluster, host=hosts[node.name])


@once
def make(node: Node) -> Plan:
    """Return the plan of this run; raises ClusterError if the hosts cannot leave safely."""
    cluster, active = node.cluster, run.active_hosts()
    departures = _departures(node)
    configured = {
        (member.group, member.name)
        for source in cluster.hosts
        for member in read(ConfiguredHosts, source.name)
    }
    views = _views(cluster)
    configured |= {("postgres", member.name) for member in views}
    members, proxies = (
        tuple(host for host in cluster.group(group) if (group, host.name) in configured)
        for group in ("postgres", "haproxy")
    )
    plan = Plan(cluster, departures, members, proxies)
    if any(host.name in active for host in plan.leaving("haproxy")) and not proxies:
        raise ClusterError(
            "cannot remove the last HAProxy host that serves clients",
            "Keep it in the inventory, and deploy the new HAProxy hosts first.",
        )
    reported = read_members(plan)
    primary = removal.primary_to_move(reported, [host.name for host in members])
    etcd_host, _ = etcd_to_remove(cluster)
    _refuse_out_of_reach(node, plan, reported)
    return replace(plan, primary=primary, etcd_host=etcd_host)


def _departures(node: Node) -> tuple[Departure, ...]:
    """Return the hosts that the options name, and those that the inventory takes out of etcd."""
    cluster, active, group = node.cluster, run.active_hosts(), run.options().leaving_group
    staying = {host.name: host for host in cluster.hosts}
    groups = {
        host.name: host.groups & {group} if host.name in staying else host.groups
        for host in connections.leaving()
    }
    hosts = {host.name: host for host in connections.leaving()}
    for member in membership.undescribed(node):
        if member.group == "etcd" and (member.name in staying or not member.runs):
            hosts.setdefault(member.name, Host(member.name, member.address, frozenset()))
            groups[member.name] = groups.get(member.name, frozenset()) | {"etcd"}
    if group:  # an interrupted run may have taken the host out of every list already
        groups |= {host.name: groups[host.name] | {group} for host in connections.leaving()}
    return tuple(
        Departure(
            replace(host, groups=groups[name]),
            name not in staying,
            name in active,
            staying.get(name) in (*cluster.backup_hosts, *cluster.postgres_members),
        )
        for name, host in hosts.items()
    )


def _views(cluster: Cluster) -> list[PatroniMember]:
    """Return the members that Patroni lists."""
    for source in (host.name for host in cluster.postgres_members):
        views = read(PatroniViews, source, fresh=True, urls=[*cluster.rest_urls.values()]) or {}
        if view := next(filter(None, views.values()), None):
            return view["members"]
    raise ClusterError(
        "cannot remove a host: Patroni answers on none of the database hosts that stay",
        f"Look at {command('check')}. If these hosts are new, deploy them first.",
    )


def read_members(plan: Plan) -> list[PatroniMember]:
    """Return the database hosts that stay and those that leave, as each one reports itself now."""
    urls = {h.name: plan.cluster.rest_url(h) for h in (*plan.members, *plan.leaving("postgres"))}
    return read(PatroniStatus, plan.members[0].name, fresh=True, urls=urls) or []


def etcd_to_remove(cluster: Cluster) -> tuple[str, list[EtcdMember]]:
    """Return a host that stays in etcd, and the members that it has to remove, in their order."""
    source, members = membership.etcd_members(cluster, fresh=True)
    if not members:
        raise ClusterError(
            "cannot remove a host: none of the etcd members that stay has a quorum",
            'Keep a running member in the group etcd, or see "etcd has lost its quorum" in'
            " docs/etcd.md.",
        )
    healthy = membership.healthy_etcd(cluster, source, [member.address for member in members])
    staying = [
        m.address for m in members if is_described(ListedHost("etcd", m.name, m.address), cluster)
    ]
    return source, removal.etcd_order(members, staying, healthy)


def _refuse_out_of_reach(node: Node, plan: Plan, reported: list[PatroniMember]) -> None:
    """Refuse a host whose services run, but cannot be stopped. It is not lost."""
    running = {m.name for m in membership.undescribed(node) if m.runs and m.group != "postgres"}
    running |= {member.name for member in reported if member.state != "unreachable"}
    for each in plan.departures:
        if not each.is_reachable and each.host.name in running:
            raise ClusterError(
                f"could not log in to {each.host.name} ({each.host.address}), where services of"
                " the cluster still run",
                "Make it reachable over SSH, with its own line in the inventory. Or shut it down.",
            )
