"""The rules of pg_hba.conf: who can log in to PostgreSQL, from where and how."""

from collections.abc import Iterator, Mapping, Sequence

from pgha.model.cluster import Cluster
from pgha.model.hosts import Host, cidrs
from pgha.model.settings.access import ALL, AccessRule
from pgha.model.tls import ServiceIdentity

IDENT_MAP, LOCAL_MAP = "pgha", "pgha-local"
# Ends the lines from which a deploy must not conclude that a host belongs to this cluster.
OTHER_SITE = " # other site"
LOOPBACK, ANYWHERE = "127.0.0.1/32", "0.0.0.0/0"
SYSTEM_ROLES = "postgres,replicator,rewind_user,pgbouncer,monitoring"
# Patroni parses each line in its main loop, so one line with ten roles is faster than ten lines.
# PostgreSQL limits only the length of each name, but a person has to read the line, too.
ROLES_PER_LINE = 10


def pg_hba(cluster: Cluster) -> tuple[str, ...]:
    """Return the lines of pg_hba.conf.

    The superuser logs in over the local socket only, and each system role only from the hosts
    where it is used.
    """
    rules = cluster.postgresql.access_rules
    lines = [
        "local all postgres peer",
        *([f"local postgres monitoring peer map={LOCAL_MAP}"] if cluster.monitors else []),
        "local all all scram-sha-256",
        # A replica's Patroni queries its own PostgreSQL like this. The role needs no password,
        # since a restored database still has its old passwords.
        f"local replication replicator peer map={LOCAL_MAP}",
    ]
    for network in cidrs(cluster.of_both_sites("postgres")):
        lines += [
            f"hostssl replication replicator {network} scram-sha-256",
            f"hostssl postgres rewind_user {network} scram-sha-256",
        ]
        if cluster.has_failover_slots:  # replicas copy the logical slots of the primary
            lines.append(f"hostssl postgres replicator {network} scram-sha-256")
    # day2/restore_table.py loads restored tables as the owner of their database.
    lines += [
        f"hostssl {name} {database.owner} {loader.address}/32 scram-sha-256"
        for loader in cluster.backup_hosts
        # For a member with HAProxy, such a line would override the rules for all its clients.
        if loader.is_repository or not loader.is_haproxy
        for name, database in cluster.databases.items()
    ]
    for proxy in cluster.of_both_sites("haproxy"):
        (network,), note = cidrs([proxy]), _note(cluster, proxy)
        lines += [
            # PgBouncer's auth_query logs in with a certificate and has no password.
            f"hostssl postgres pgbouncer {network} cert clientname=DN map={IDENT_MAP}{note}",
            # The health checks log in, whatever the rules say.
            f"hostssl {cluster.app.database} {cluster.app.role} {network} scram-sha-256",
            *client_lines(cluster, {network: [rule for rule in rules if not rule.networks]}),
            # Otherwise, a rule for a network with this host would admit all clients of HAProxy.
            f"hostssl all all {network} reject",
        ]
    return (*lines, *dict.fromkeys(client_lines(cluster, _direct_rules(cluster))))


def _direct_rules(cluster: Cluster) -> dict[str, list[AccessRule]]:
    """Return the rules for each network whose clients bypass HAProxy."""
    rules = cluster.postgresql.access_rules
    direct: dict[str, list[AccessRule]] = {each: [] for each in cluster.direct_client_networks}
    for rule in rules:
        for network in rule.networks:
            direct[str(network)].append(rule)
    # For postgres_fdw and dblink. These roles can log in over the local socket, too.
    direct.setdefault(LOOPBACK, [*rules])
    return direct


def _note(cluster: Cluster, host: Host) -> str:
    return "" if host in cluster.hosts else OTHER_SITE


def client_lines(cluster: Cluster, networks: Mapping[str, Sequence[AccessRule]]) -> Iterator[str]:
    """Return the lines for the clients in some networks, given the rules for each one.

    PostgreSQL uses the first line that matches. A role with rules of its own is not part of "all",
    and not of the rules for its groups. Members of a group are not part of "all" either. Networks
    can contain each other, so a role is rejected only after its rules for all of them.

    With several networks, roles are rejected from anywhere, since a reject for each network would
    grow with roles times networks. So no line that admits a client may follow these lines.
    """
    source = next(iter(networks)) if len(networks) == 1 else ANYWHERE
    yield f"hostssl all {SYSTEM_ROLES} {source} reject"
    named = {rule.role: _grantee(cluster, rule) for rule in cluster.postgresql.access_rules}
    named.pop(ALL, None)
    groups = {name for name, grantee in named.items() if grantee != name}
    for names in (named.keys() - groups, groups, {ALL}):
        for network, rules in networks.items():
            yield from (rule_line(cluster, network, rule) for rule in rules if rule.role in names)
        rejected = [grantee for name, grantee in named.items() if name in names]
        for start in range(0, len(rejected), ROLES_PER_LINE):
            roles = ",".join(rejected[start : start + ROLES_PER_LINE])
            yield f"hostssl all {roles} {source} reject"


def _grantee(cluster: Cluster, rule: AccessRule) -> str:
    """Return the role as pg_hba.conf names it: `+analysts` are the members of a group."""
    role = cluster.postgresql.roles.get(rule.role)
    return f"+{rule.role}" if role and not role.login else rule.role


def rule_line(cluster: Cluster, network: str, rule: AccessRule) -> str:
    ldap = " ".join(f'{name}="{value}"' for name, value in cluster.postgresql.ldap.items())
    method = {"scram": "scram-sha-256", "cert": "cert", "ldap": f"ldap {ldap}"}
    return f"hostssl {rule.database} {_grantee(cluster, rule)} {network} {method[rule.method]}"


def pg_ident(cluster: Cluster) -> tuple[str, ...]:
    """Return the lines of pg_ident.conf, for the roles that log in without a password."""
    pgbouncer = (
        f'{IDENT_MAP} "OU={ServiceIdentity("pgbouncer", proxy.name).name}" pgbouncer'
        + _note(cluster, proxy)
        for proxy in cluster.of_both_sites("haproxy")
    )
    exporter = [f"{LOCAL_MAP} prometheus monitoring"] if cluster.monitors else []
    return (f"{LOCAL_MAP} postgres replicator", *exporter, *pgbouncer)
