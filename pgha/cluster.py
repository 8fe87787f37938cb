"""The cluster that the inventory describes: its hosts, addresses, ports and connections.

The connections between hosts are defined here once. Firewall rules, pg_hba.conf, HAProxy's servers
and the health checks are derived from them.
"""

from dataclasses import dataclass
from typing import Any

from pgha.hosts import FirewallRule, Host, cidrs, unique
from pgha.layout import Layout
from pgha.metrics import PORTS, PROMETHEUS_PORT, PURPOSES
from pgha.platforms import Platform
from pgha.tls import ServiceIdentity

REQUIRED_GROUPS = ("etcd", "postgres", "haproxy", "pgbackrest")
GROUPS = (*REQUIRED_GROUPS, "monitoring")
SSH_PORT = 22
SOCKET_DIR = "/run/postgresql"
ARCHIVE_GET = "/usr/local/bin/pgha-archive-get"
CREATE_REPLICA = "/usr/local/bin/pgha-create-replica"
# `pgbackrest check` rejects an archive_command that does not contain "pgbackrest".
ARCHIVE_PUSH = "/usr/local/bin/pgha-pgbackrest-push"
# For root: etcdctl with the host's certificate and etcd's root password.
ETCDCTL = "/usr/local/sbin/pgha-etcdctl"


@dataclass(frozen=True, kw_only=True)
class Cluster(Layout):
    """A cluster and its connections; `validation.build_cluster` creates and validates it."""

    # --- certificates -------------------------------------------------------------------------

    def identities(self, host: Host) -> tuple[ServiceIdentity, ...]:
        """Return the identities of the services on `host`; Patroni uses PostgreSQL's."""
        dns, addresses = (host.name, "localhost"), (host.address, "127.0.0.1")
        identities = []
        if self.monitors:  # of its exporters, and of Prometheus itself
            identities.append(ServiceIdentity("prometheus", host.name, dns, addresses))
        if host.is_etcd:
            identities.append(ServiceIdentity("etcd", host.name, dns, addresses))
        if host.is_postgres:
            # HAProxy passes TLS through, so its clients verify PostgreSQL's certificate.
            sites = (self, self.other) if self.other else (self,)
            proxies = tuple(proxy.name for proxy in self.of_both_sites("haproxy"))
            names = unique(dns, proxies, *(site.tls.client_names for site in sites))
            reached_at = unique(addresses, *(site.client_addresses for site in sites))
            identities.append(ServiceIdentity("postgres", host.name, names, reached_at))
        if self._backup_ports(host):
            identities.append(ServiceIdentity("pgbackrest", host.name, dns, addresses))
        if host.is_haproxy:
            virtual_ip = (self.haproxy.virtual_ip,) if self.haproxy.virtual_ip else ()
            reached_at = (*addresses, *virtual_ip)
            names = unique(dns, self.tls.client_names)
            identities.append(ServiceIdentity("pgbouncer", host.name, names, reached_at))
        return tuple(identities)

    def tls_ports(self, identity: ServiceIdentity) -> dict[int, str]:
        """Return the ports that present the certificate of `identity` until a reload.

        The values are for `openssl s_client -starttls`, "" for plain TLS. etcd has none: it reads
        its certificate for each handshake.
        """
        return {
            "etcd": {},
            "postgres": {self.postgresql.port: "postgres", self.patroni.rest_port: ""},
            "pgbackrest": dict.fromkeys(self._backup_ports(self.host(identity.host)), ""),
            "pgbouncer": {self.pgbouncer.port: "postgres"},
            # The other exporters read it for each connection.
            "prometheus": {PORTS["haproxy"]: ""} if self.host(identity.host).is_haproxy else {},
        }[identity.service]

    def _backup_ports(self, host: Host) -> list[int]:
        """Return the ports of pgBackRest's servers: for this cluster, and for the other site."""
        has_own = self.pgbackrest.transport == "tls" and host.has_backup_peers
        has_shared = bool(self.site_backup_peers(host))
        return [self.pgbackrest.tls_port] * has_own + [self.site_backup_port] * has_shared

    # --- connections --------------------------------------------------------------------------

    def firewall_rules(self, host: Host) -> tuple[FirewallRule, ...]:
        """Return the ports of `host` that other hosts connect to, except for SSH."""
        members, etcd = cidrs(self.postgres_members), cidrs(self.etcd_members)
        monitors = self.monitors
        rules = []
        if host.is_etcd:
            # A Prometheus of the users' own may still read the metrics here.
            others = tuple(map(str, self.monitoring.networks))
            rules += [
                FirewallRule(self.etcd.client_port, "etcd clients", unique(etcd, members, others)),
                FirewallRule(self.etcd.peer_port, "etcd peers", etcd),
            ]
        if host.is_postgres:
            rules += self._member_rules()
        if self.pgbackrest.transport == "tls" and host.has_backup_peers:
            peers = cidrs(self.backup_peers(host))
            rules.append(FirewallRule(self.pgbackrest.tls_port, "pgBackRest", peers))
        if peers := cidrs(self.site_backup_peers(host)):
            rules.append(FirewallRule(self.site_backup_port, "backups for the other site", peers))
        if host.is_haproxy:
            clients = tuple(str(network) for network in self.general.client_networks)
            rules += [
                FirewallRule(self.haproxy.rw_port, "writes", clients),
                FirewallRule(self.haproxy.ro_port, "reads", clients),
                FirewallRule(self.pgbouncer.port, "pooled writes", clients),
            ]
        rules += [
            FirewallRule(port, PURPOSES[name], monitors)
            for name, port in self.exporters(host).items()
        ]
        if host.is_monitoring and self.monitoring.page_networks:
            viewers = tuple(map(str, self.monitoring.page_networks))
            rules.append(FirewallRule(PROMETHEUS_PORT, "the live page", viewers))
        return tuple(rules)

    def _member_rules(self) -> list[FirewallRule]:
        users = cidrs((*self.of_both_sites("postgres"), *self.of_both_sites("haproxy")))
        repository = cidrs([self.repository])
        # With two sites, the repository host needs to know which one has the primary.
        readers = unique(users, self.monitors, repository if self.other else ())
        clients = unique(users, repository, self.direct_client_networks)
        return [
            FirewallRule(self.patroni.rest_port, "Patroni REST", readers),
            FirewallRule(self.postgresql.port, "PostgreSQL", clients),
        ]


@dataclass(frozen=True)
class Node:
    """One host as this run found it, with its cluster.

    + clock_ahead: how many seconds its clock is ahead of this machine's
    + keeps_time: whether its clock is synchronized without chrony
    + has_ordinary_postgres: the user postgres existed, and its uid is not that of a system user
    + ssh_port: the port of sshd there. This machine may connect to another one that is forwarded.
    """

    cluster: Cluster
    host: Host
    platform: Platform
    cores: int = 1
    in_container: bool = False
    clock_ahead: float = 0
    keeps_time: bool = False
    has_ordinary_postgres: bool = False
    ssh_port: int = SSH_PORT

    @property
    def name(self) -> str:
        return self.host.name

    @property
    def server(self) -> dict[str, Any]:
        """Return the arguments of facts that query the PostgreSQL of a database host."""
        return {"psql": self.platform.psql, "port": self.cluster.postgresql.port}

    @property
    def is_postgres(self) -> bool:
        return self.host.is_postgres

    @property
    def is_etcd(self) -> bool:
        return self.host.is_etcd

    @property
    def is_haproxy(self) -> bool:
        return self.host.is_haproxy

    @property
    def is_repository(self) -> bool:
        return self.host.is_repository

    @property
    def uses_pgbackrest(self) -> bool:
        return self.is_postgres or self.is_repository
