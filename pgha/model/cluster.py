"""The cluster that the inventory describes: its hosts, addresses, ports and connections.

The connections between hosts are defined here once. Firewall rules, pg_hba.conf, HAProxy's servers
and the health checks are derived from them.
"""

from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple

from pgha.model.hosts import DELAYED, REPORTS, FirewallRule, Host, cidrs, unique
from pgha.model.metrics import PORTS, PROMETHEUS_PORT, PURPOSES
from pgha.model.settings import Settings
from pgha.model.settings.databases import Database
from pgha.model.systems.platforms import Platform
from pgha.model.systems.sizing import Hardware
from pgha.model.tls import CA_FILE, ETCD_PEER_NAME, SERVERS_FILE, SITES_FILE, ServiceIdentity

SSH_PORT = 22
SOCKET_DIR = "/run/postgresql"
ARCHIVE_GET = "/usr/local/bin/pgha-archive-get"
CREATE_REPLICA = "/usr/local/bin/pgha-create-replica"
WAL_DIRECTORY = "/usr/local/bin/pgha-wal-directory"
# `pgbackrest check` rejects an archive_command that does not contain "pgbackrest".
ARCHIVE_PUSH = "/usr/local/bin/pgha-pgbackrest-push"
MARK_RECEIVED = "/usr/local/bin/pgha-mark-received"
# For root: etcdctl with the host's certificate and etcd's root password.
ETCDCTL = "/usr/local/sbin/pgha-etcdctl"


class App(NamedTuple):
    """A database, and the role that owns it."""

    role: str
    database: str


class Verification(NamedTuple):
    """How libpq verifies a server. As text, this is part of a connection string."""

    mode: str
    ca_file: str

    def __str__(self) -> str:
        return f"sslmode={self.mode} sslrootcert={self.ca_file}"


@dataclass(frozen=True, kw_only=True)
class Cluster(Settings):
    """The hosts and settings of a cluster; `validation.build_cluster` creates and validates it.

    + hardware: of the smallest promotable member; None until preflight has read it
    + has_pgbouncer_exporter: in the hosts' release, which preflight reads
    + other, other_ca: the other site and the certificates of its CA, if there is one
    """

    hosts: tuple[Host, ...]
    hardware: Hardware | None = None
    has_pgbouncer_exporter: bool = True
    other: "Cluster | None" = None
    other_ca: str = ""

    def host(self, name: str) -> Host:
        return next(host for host in self.hosts if host.name == name)

    def group(self, name: str) -> tuple[Host, ...]:
        """Return the hosts of a group in the order of the inventory; "" is all hosts.

        Without a repository host, the members do the work of the group pgbackrest.
        """
        if name == "pgbackrest" and not self.has_repository_host:
            name = "postgres"
        return tuple(host for host in self.hosts if name in ("", *host.groups))

    @property
    def etcd_members(self) -> tuple[Host, ...]:
        return self.group("etcd")

    @property
    def postgres_members(self) -> tuple[Host, ...]:
        return self.group("postgres")

    @property
    def promotable_members(self) -> tuple[Host, ...]:
        """Return the members that confirm commits, and can be the primary."""
        return tuple(member for member in self.postgres_members if not member.is_dedicated)

    @property
    def preferred_members(self) -> tuple[Host, ...]:
        """Return the promotable members in `cluster_primary_zone`; none without that setting."""
        zone = self.general.primary_zone
        return tuple(member for member in self.promotable_members if zone and member.zone == zone)

    @property
    def haproxy_hosts(self) -> tuple[Host, ...]:
        return self.group("haproxy")

    @property
    def backup_hosts(self) -> tuple[Host, ...]:
        """Return the hosts that have the keys of the repositories, take backups and check them."""
        return self.group("pgbackrest")

    @property
    def has_repository_host(self) -> bool:
        return any(host.is_repository for host in self.hosts)

    @property
    def archives_on_replicas(self) -> bool:
        """Return whether replicas run the archive_command, too (archive_mode is "always").

        A site that follows has no primary, and archives WAL for its own backups. Without a
        repository host, replicas keep each segment until it is in the bucket.
        """
        return bool(self.other) or not self.has_repository_host

    def backup_peers(self, host: Host) -> tuple[Host, ...]:
        """Return the hosts that pgBackRest on `host` connects to, and accepts connections from."""
        return tuple(peer for peer in self._backup_peers_in(self, host) if peer != host)

    def _backup_peers_in(self, site: "Cluster", host: Host) -> tuple[Host, ...]:
        members = site.postgres_members if host in self.backup_hosts else ()
        takers = site.backup_hosts if host.is_postgres else ()
        return tuple(peer for peer in site.hosts if peer in (*members, *takers))

    @property
    def has_gate(self) -> bool:
        """Return whether commits wait for replicas, so that a promotion must not lose any."""
        return self.general.durability != "async" and len(self.promotable_members) > 1

    @property
    def is_strict_by_default(self) -> bool:
        """Return whether durability is strict, except while a command works without a replica."""
        return self.general.durability == "auto" and len(self.promotable_members) > 2

    @property
    def is_strict(self) -> bool:
        """Return whether commits wait while no replica streams."""
        return self.general.durability == "strict" or self.is_strict_by_default

    @property
    def confirmations(self) -> int:
        """Return how many replicas confirm each commit.

        With this number, one member has every acknowledged commit after the loss of a minority.
        """
        return max(1, (len(self.promotable_members) - 1) // 2) if self.has_gate else 0

    @property
    def wal_script(self) -> str:
        """Return the script that moves and removes WAL, or "" if that is in the data directory."""
        return WAL_DIRECTORY if self.postgresql.wal_dir else ""

    @property
    def stanza(self) -> str:
        return self.general.name

    # --- the other site -----------------------------------------------------------------------

    def of_both_sites(self, group: str) -> tuple[Host, ...]:
        """Return the hosts of a group here, then those of the other site."""
        return (*self.group(group), *(self.other.group(group) if self.other else ()))

    def site_backup_peers(self, host: Host) -> tuple[Host, ...]:
        """Return the hosts of the other site whose pgBackRest connects to `host`."""
        return self._backup_peers_in(self.other, host) if self.other else ()

    @property
    def site_backup_port(self) -> int:
        return self.pgbackrest.tls_port + 1

    @property
    def server_ca_file(self) -> str:
        """Return the file with the CAs of all servers that can be the primary."""
        return SITES_FILE if self.general.other_folder else CA_FILE

    # --- roles and databases ------------------------------------------------------------------

    @property
    def password_roles(self) -> tuple[str, ...]:
        """Return the roles that have a password in the secrets file."""
        roles = self.postgresql.roles.items()
        return tuple(name for name, role in roles if role.has_secret)

    @property
    def databases(self) -> dict[str, Database]:
        """Return the databases by name, except those that a deploy drops."""
        return {
            n: database for n, database in self.postgresql.databases.items() if database.is_present
        }

    @property
    def extensions(self) -> frozenset[str]:
        return frozenset(name for d in self.databases.values() for name in d.extensions)

    @property
    def has_logical_replication(self) -> bool:
        """Return whether PostgreSQL writes enough WAL for logical replication."""
        return self.postgresql.parameters.get("wal_level") == "logical"

    @property
    def has_failover_slots(self) -> bool:
        """Return whether replicas copy the logical slots, which PostgreSQL 17 added."""
        return self.has_logical_replication and self.postgresql.version >= 17

    @property
    def app(self) -> App:
        """Return the first database. The health checks log in to it as its owner."""
        name, database = next(iter(self.databases.items()))
        return App(database.owner, name)

    # --- monitoring ---------------------------------------------------------------------------

    @property
    def monitors(self) -> tuple[str, ...]:
        """Return the networks that may read metrics. Without any, nothing exports them."""
        return unique(cidrs(self.group("monitoring")), tuple(map(str, self.monitoring.networks)))

    @property
    def has_monitoring_role(self) -> bool:
        """A following site is read-only, so the writing one creates the role for both."""
        return bool(self.monitors or (self.other and self.other.monitors))

    def exporters(self, host: Host) -> dict[str, int]:
        """Return what exports metrics on a host at a port of its own, with this port."""
        runs = {
            "node": True,
            "postgres": host.is_postgres,
            "pgbouncer": host.is_haproxy and self.has_pgbouncer_exporter,
            "haproxy": host.is_haproxy,
            "etcd": host.is_etcd,
        }
        return {name: PORTS[name] for name, does_run in runs.items() if does_run and self.monitors}

    # --- addresses ----------------------------------------------------------------------------

    def etcd_client_url(self, host: Host) -> str:
        return f"https://{host.address}:{self.etcd.client_port}"

    def etcd_peer_url(self, host: Host) -> str:
        return f"https://{host.address}:{self.etcd.peer_port}"

    @property
    def etcd_endpoints(self) -> str:
        return ",".join(self.etcd_client_url(host) for host in self.etcd_members)

    @property
    def key_prefix(self) -> str:
        """Return what the cluster's keys in etcd begin with."""
        return f"{self.patroni.namespace}{self.general.name}/"

    def rest_url(self, host: Host) -> str:
        return f"https://{host.address}:{self.patroni.rest_port}"

    @property
    def rest_urls(self) -> dict[str, str]:
        """Return the URL of each database host's Patroni, by name."""
        return {host.name: self.rest_url(host) for host in self.postgres_members}

    @cached_property
    def direct_client_networks(self) -> tuple[str, ...]:
        """Return the networks whose clients may bypass HAProxy."""
        networks = {network for rule in self.postgresql.access_rules for network in rule.networks}
        # The smallest network comes first, since PostgreSQL uses the first rule that matches.
        return tuple(map(str, sorted(networks, key=lambda n: (-n.prefixlen, n))))

    @property
    def client_addresses(self) -> tuple[str, ...]:
        """Return the addresses that clients connect to: the HAProxy hosts' and the virtual IP."""
        virtual_ip = self.haproxy.virtual_ip
        addresses = tuple(proxy.address for proxy in self.haproxy_hosts)
        return (*addresses, virtual_ip) if virtual_ip else addresses

    @property
    def advertised_addresses(self) -> tuple[str, ...]:
        """Return what a URL names: a name in the company's certificate, or the fewest addresses."""
        names = [name for name in self.tls.client_names if "*" not in name]
        if self.tls.certificate_file and names:
            return (names[0],)
        return (self.haproxy.virtual_ip,) if self.haproxy.virtual_ip else self.client_addresses

    @property
    def dedicated_ports(self) -> dict[str, int]:
        """Return HAProxy's port for each purpose that a replica has."""
        ports = {REPORTS: self.haproxy.reports_port, DELAYED: self.haproxy.delayed_port}
        return {host.purpose: ports[host.purpose] for host in self.hosts if host.is_dedicated}

    def vrrp_peers(self, host: Host) -> tuple[str, ...]:
        """Return the addresses of the hosts that `host` shares the virtual IP with."""
        if not (host.is_haproxy and self.haproxy.virtual_ip):
            return ()
        return tuple(proxy.address for proxy in self.haproxy_hosts if proxy != host)

    # --- certificates -------------------------------------------------------------------------

    def identities(self, host: Host) -> tuple[ServiceIdentity, ...]:
        """Return the identities of the services on `host`; Patroni uses PostgreSQL's."""
        dns, addresses = (host.name, "localhost"), (host.address, "127.0.0.1")
        identities = []
        if self.monitors:  # of its exporters, and of Prometheus itself
            identities.append(ServiceIdentity("prometheus", host.name, dns, addresses))
        if host.is_etcd:
            identities.append(ServiceIdentity("etcd", host.name, (*dns, ETCD_PEER_NAME), addresses))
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

    @property
    def trusts_company(self) -> bool:
        """Return whether PostgreSQL presents the company's certificate at either site."""
        return any(site.tls.certificate_file for site in (self, self.other) if site)

    @property
    def server_verification(self) -> Verification:
        """Return how hosts verify PostgreSQL. The company's certificate lacks their addresses."""
        if self.trusts_company:
            return Verification("verify-ca", SERVERS_FILE)
        return Verification("verify-full", self.server_ca_file)

    def company_port(self, identity: ServiceIdentity) -> int | None:
        """Return the port on which a service presents the company's certificate, if it does."""
        ports = {"postgres": self.postgresql.port, "pgbouncer": self.pgbouncer.port}
        return ports.get(identity.service) if self.tls.certificate_file else None

    def presented_files(self, identity: ServiceIdentity) -> tuple[str, str]:
        """Return the certificate and the key of PostgreSQL or PgBouncer for their clients."""
        if self.company_port(identity):
            return identity.company_file, identity.company_file
        return identity.certificate, identity.key

    def tls_ports(self, identity: ServiceIdentity) -> dict[int, str]:
        """Return the ports that present the certificate of `identity` until a reload.

        The values are for `openssl s_client -starttls`, "" for plain TLS. etcd has none: it reads
        its certificate for each handshake.
        """
        ports: dict[int, str] = {
            "etcd": {},
            "postgres": {self.postgresql.port: "postgres", self.patroni.rest_port: ""},
            "pgbackrest": dict.fromkeys(self._backup_ports(self.host(identity.host)), ""),
            "pgbouncer": {self.pgbouncer.port: "postgres"},
            # The other exporters read it for each connection.
            "prometheus": {PORTS["haproxy"]: ""} if self.host(identity.host).is_haproxy else {},
        }[identity.service]
        return {port: ports[port] for port in ports if port != self.company_port(identity)}

    def _backup_ports(self, host: Host) -> list[int]:
        """Return the ports of pgBackRest's servers: for this cluster, and for the other site."""
        has_own = self.pgbackrest.transport == "tls" and bool(self.backup_peers(host))
        has_shared = bool(self.site_backup_peers(host))
        ports = [self.pgbackrest.tls_port] if has_own else []
        return [*ports, self.site_backup_port] if has_shared else ports

    # --- connections --------------------------------------------------------------------------

    def firewall_rules(self, host: Host) -> tuple[FirewallRule, ...]:
        """Return the ports of `host` that other hosts connect to, except for SSH."""
        members, etcd = cidrs(self.postgres_members), cidrs(self.etcd_members)
        monitors = self.monitors
        rules = []
        if host.is_etcd:
            rules += [
                FirewallRule(self.etcd.client_port, "etcd clients", unique(etcd, members)),
                FirewallRule(self.etcd.peer_port, "etcd peers", etcd),
            ]
        if host.is_postgres:
            rules += self._member_rules()
        if self.pgbackrest.transport == "tls" and (peers := cidrs(self.backup_peers(host))):
            rules.append(FirewallRule(self.pgbackrest.tls_port, "pgBackRest", peers))
        if peers := cidrs(self.site_backup_peers(host)):
            rules.append(FirewallRule(self.site_backup_port, "backups for the other site", peers))
        if host.is_haproxy:
            clients = tuple(str(network) for network in self.general.client_networks)
            twins = tuple(f"{address}/32" for address in self.vrrp_peers(host))
            rules += [
                FirewallRule(self.haproxy.rw_port, "writes", clients),
                FirewallRule(self.haproxy.ro_port, "reads", clients),
                FirewallRule(self.pgbouncer.port, "pooled writes", unique(clients, twins)),
            ]
            optional = {**self.dedicated_ports, "health checks": self.haproxy.health_port}
            rules += [FirewallRule(port, name, clients) for name, port in optional.items() if port]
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
        repository = cidrs(self.backup_hosts)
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
    + hardware: of a dedicated replica, whose parameters follow its own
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
    hardware: Hardware | None = None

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
    def takes_backups(self) -> bool:
        return self.host in self.cluster.backup_hosts

    @property
    def has_backup_peers(self) -> bool:
        return bool(self.cluster.backup_peers(self.host))

    @property
    def needs_watchdog(self) -> bool:
        """Whether this is a database host with a kernel of its own."""
        return self.is_postgres and not self.in_container

    @property
    def uses_pgbackrest(self) -> bool:
        return self.is_postgres or self.host.is_repository
