"""`pgha adopt`: what the hosts have before it, which settings keep that, and what changes."""

from typing import NamedTuple, TypedDict

from pgha.model.databases.excess import Right

# On each host: the script that takes it over and gives it back, and all that it has replaced.
DIRECTORY = "/var/lib/pgha-adopt"
SCRIPT = f"{DIRECTORY}/run"
# While this file exists, the database hosts are not the cluster's, and deploys are refused.
NOT_ADOPTED = f"{DIRECTORY}/not-adopted"
# The programs that lead clients to the primary. The last two follow keys in the old etcd.
ROUTERS = ("haproxy", "pgbouncer", "pgpool", "pgcat", "odyssey", "vip-manager", "confd")


class Connection(NamedTuple):
    """An open TCP connection to an address and a port of a host."""

    client: str
    address: str
    port: int


class Rule(TypedDict):
    """A line of pg_hba.conf; `address` is a network, a name, or None for the local socket."""

    type: str
    databases: list[str]
    roles: list[str]
    address: str | None
    method: str


class OldServer(TypedDict):
    """A running PostgreSQL.

    + configured: the parameters that its files or its command line set
    + running: the values of all parameters
    + secret_parameters: names of those that are left out of both, since they may be secret
    + locales: of the C library, that its databases and parameters use
    + reserved_roles: those of the cluster's own roles that exist already
    + plain_clients: the roles that are connected over the network without TLS
    + standbys: the addresses that stream WAL from it
    """

    version: int
    identifier: str
    in_recovery: bool
    configured: dict[str, str]
    running: dict[str, str]
    secret_parameters: list[str]
    rules: list[Rule]
    locales: list[str]
    rights: list[Right]
    md5_roles: list[str]
    reserved_roles: list[str]
    plain_clients: list[str]
    standbys: list[str]
    physical_slots: list[str]
    has_health_database: bool


class OldMember(TypedDict):
    """A member of the old Patroni cluster."""

    name: str
    address: str
    state: str


class OldHost(TypedDict):
    """A host before the adoption.

    + flags: the files in DIRECTORY, which say how far an adoption or its undo is
    + release: of the operating system
    + listeners: by port, the program that accepts connections from other hosts
    + routers: those of ROUTERS that run
    + has_pgdg: apt has PGDG's repository
    + from_pip: the directories of a Patroni that would hide the packaged one
    + stanzas: those that pgBackRest's configuration has, with the identifiers of their databases
    + archives: the stanzas in the directory for the cluster's backups
    + active: those of the units etcd, haproxy, pgbouncer, keepalived and firewalld that run
    + virtual_ips: of keepalived
    + packages: extensions of PostgreSQL
    + servers: how many PostgreSQL servers run. The fields below are about the first.
    + unit: that runs it, "" if it is no systemd service
    + wal: where its pg_wal links to; "" if that is no link, or one to a mount point
    + server: None if it does not let the user postgres log in
    + patronictl: with the arguments for the Patroni that runs it, or empty
    + members: None if patronictl fails
    """

    flags: list[str]
    release: str
    locales: list[str]
    listeners: dict[int, str]
    connections: list[Connection]
    routers: list[str]
    has_tar: bool
    has_pgdg: bool
    from_pip: list[str]
    stanzas: dict[str, list[str]]
    archives: list[str]
    active: list[str]
    virtual_ips: list[str]
    packages: list[str]
    servers: int
    unit: str
    bin: str
    socket: str
    wal: str
    server: OldServer | None
    patronictl: list[str]
    members: list[OldMember] | None
    is_paused: bool
