"""The hosts of a cluster by group, its databases and its addresses."""

from dataclasses import dataclass
from typing import NamedTuple

from pgha.hosts import Host, cidrs, unique
from pgha.metrics import PORTS
from pgha.settings import Settings
from pgha.settings.databases import Database
from pgha.sizing import Hardware
from pgha.tls import CA_FILE, SITES_FILE


class App(NamedTuple):
    """A database, and the role that owns it."""

    role: str
    database: str


@dataclass(frozen=True, kw_only=True)
class Layout(Settings):
    """The hosts and settings of a cluster, and what follows from them directly.

    + hardware: of the smallest database host; None until preflight has read it
    + has_pgbouncer_exporter: in the hosts' release, which preflight reads
    + other, other_ca: the other site and the certificates of its CA, if there is one
    """

    hosts: tuple[Host, ...]
    hardware: Hardware | None = None
    has_pgbouncer_exporter: bool = True
    other: "Layout | None" = None
    other_ca: str = ""

    def host(self, name: str) -> Host:
        return next(host for host in self.hosts if host.name == name)

    def group(self, name: str) -> tuple[Host, ...]:
        """Return the hosts of a group in the order of the inventory; "" is all hosts."""
        return tuple(host for host in self.hosts if name in ("", *host.groups))

    @property
    def etcd_members(self) -> tuple[Host, ...]:
        return self.group("etcd")

    @property
    def postgres_members(self) -> tuple[Host, ...]:
        return self.group("postgres")

    @property
    def haproxy_hosts(self) -> tuple[Host, ...]:
        return self.group("haproxy")

    @property
    def repository(self) -> Host:
        return self.group("pgbackrest")[0]

    def backup_peers(self, host: Host) -> tuple[Host, ...]:
        """Return the hosts that pgBackRest on `host` connects to, and accepts connections from."""
        peers = self.postgres_members if host.is_repository else (self.repository,)
        return tuple(peer for peer in peers if peer != host)

    @property
    def has_gate(self) -> bool:
        """Return whether commits wait for replicas, so that a promotion must not lose any."""
        return self.general.durability != "async" and len(self.postgres_members) > 1

    @property
    def stanza(self) -> str:
        return self.general.name

    # --- the other site -----------------------------------------------------------------------

    def of_both_sites(self, group: str) -> tuple[Host, ...]:
        """Return the hosts of a group here, then those of the other site."""
        return (*self.group(group), *(self.other.group(group) if self.other else ()))

    def site_backup_peers(self, host: Host) -> tuple[Host, ...]:
        """Return the hosts of the other site whose pgBackRest connects to `host`."""
        return tuple(
            peer
            for peer in (self.other.hosts if self.other else ())
            if (peer.is_postgres and host.is_repository)
            or (peer.is_repository and host.is_postgres)
        )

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
        return tuple(name for name, role in roles if role.is_present and role.login)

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
    def app(self) -> App:
        """Return the first database. The health checks log in to it as its owner."""
        name, database = next(iter(self.databases.items()))
        return App(database.owner, name)

    # --- monitoring ---------------------------------------------------------------------------

    @property
    def monitors(self) -> tuple[str, ...]:
        """Return the networks that may read metrics. Without any, nothing exports them."""
        return unique(cidrs(self.group("monitoring")), tuple(map(str, self.monitoring.networks)))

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

    def rest_url(self, host: Host) -> str:
        return f"https://{host.address}:{self.patroni.rest_port}"

    @property
    def rest_urls(self) -> dict[str, str]:
        """Return the URL of each database host's Patroni, by name."""
        return {host.name: self.rest_url(host) for host in self.postgres_members}

    @property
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

    def vrrp_peers(self, host: Host) -> tuple[str, ...]:
        """Return the addresses of the hosts that `host` shares the virtual IP with."""
        if not (host.is_haproxy and self.haproxy.virtual_ip):
            return ()
        return tuple(proxy.address for proxy in self.haproxy_hosts if proxy != host)
