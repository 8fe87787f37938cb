"""What an adoption changes, as lines below headings."""

import re
from collections.abc import Iterable, Iterator, Mapping
from ipaddress import IPv4Network

from pgha.model.cluster import Cluster
from pgha.model.postgres import patroni_config
from pgha.model.procedures.adopt import OldHost, OldServer, Rule, clients
from pgha.model.procedures.adopt.settings import HEALTH, PASSWORD_METHODS, is_replaced, network

UNITS = {
    "kB": 1, "MB": 2**10, "GB": 2**20, "TB": 2**30,
    "ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000, "d": 86_400_000,
}  # fmt: skip
MOST_NAMES = 8


def difference(
    cluster: Cluster, hosts: Mapping[str, OldHost], primary: str, server: OldServer
) -> dict[str, list[str]]:
    """Return the lines by heading; no heading is without any."""
    sections = {
        "Hosts": _hosts(cluster, hosts, primary),
        "Clients that cannot connect afterwards": [
            *clients.ending(cluster, hosts),
            *_locked_out(cluster, server),
        ],
        "Logins": _logins(cluster, primary, server),
        "Replication and backups": [
            *_replication(cluster, hosts[primary], server),
            *_old_backups(cluster, hosts),
        ],
        "Parameters": _parameters(cluster, server),
    }
    return {heading: lines for heading, each in sections.items() if (lines := [*each])}


def _hosts(cluster: Cluster, hosts: Mapping[str, OldHost], primary: str) -> Iterator[str]:
    if hosts[primary]["patronictl"]:
        yield (
            "The old Patroni is paused after a trial of packages and settings. From then until the"
            " restart, there is no failover."
        )
    for host in cluster.hosts:
        old, changes = hosts[host.name], []
        if host.is_postgres and old["servers"]:
            role = "the primary" if host.name == primary else "a replica"
            changes.append(f"keeps its data, and restarts as {role} ({old['unit']} is disabled)")
        elif host.is_postgres:
            changes.append("becomes a new replica")
        if host.is_postgres and old["from_pip"]:
            changes.append("a package replaces its Patroni from pip")
        if replaced := [
            unit for unit in replaced_units(cluster, host.name) if unit in old["active"]
        ]:
            changes.append(f"the cluster replaces its {_names(replaced)}, with all that uses it")
        own = {rule.port for rule in cluster.firewall_rules(host)}
        closed = [
            f"{port} ({program})"
            for port, program in sorted(old["listeners"].items())
            if port in own
        ]
        if closed:
            changes.append(f"only the cluster and its clients can reach port {_names(closed)}")
        if changes:
            yield f"{host.name}: {'; '.join(changes)}."


def replaced_units(cluster: Cluster, name: str) -> list[str]:
    """Return the services besides Patroni that the cluster configures on a host."""
    host = cluster.host(name)
    proxies = ["haproxy", "pgbouncer", *(["keepalived"] if cluster.haproxy.virtual_ip else [])]
    return [*(["etcd"] if host.is_etcd else []), *(proxies if host.is_haproxy else [])]


def _locked_out(cluster: Cluster, server: OldServer) -> Iterator[str]:
    if roles := [role for role in server["md5_roles"] if role not in server["reserved_roles"]]:
        yield f"Roles with an MD5 password: {_names(roles)}. Set it again as scram-sha-256."
    if roles := [role for role in server["plain_clients"] if role not in server["reserved_roles"]]:
        yield f"Clients whose sslmode is disable. Connected without TLS now: {_names(roles)}."
    if server["reserved_roles"]:
        yield f"Clients that log in over the network as {_names(server['reserved_roles'])}."
    if server["running"]["ssl"] == "on":
        yield "Clients that verify the certificate, until they trust the cluster's CA."
    if rules := [_line(rule) for rule in server["rules"] if not _is_kept(cluster, rule)]:
        yield f"Clients that need these lines of pg_hba.conf: {_names(rules, '; ')}."


def _is_kept(cluster: Cluster, rule: Rule) -> bool:
    """Return whether the clients of a rule can still log in; replicas are listed elsewhere."""
    if rule["method"] == "reject" or rule["databases"] == ["replication"]:
        return True
    if rule["type"] == "local":
        return rule["roles"] == ["postgres"] or rule["method"] in PASSWORD_METHODS
    old, allowed = network(rule), map(IPv4Network, cluster.direct_client_networks)
    if old is None:  # the name localhost also has an IPv4 address
        return str(rule["address"]).startswith("::1/")
    return rule["method"] in PASSWORD_METHODS and any(map(old.subnet_of, allowed))


def _line(rule: Rule) -> str:
    address = network(rule) or rule["address"]
    words = [rule["type"], ",".join(rule["databases"]), ",".join(rule["roles"]), address]
    return " ".join(map(str, [*filter(None, words), rule["method"]]))


def _logins(cluster: Cluster, primary: str, server: OldServer) -> Iterator[str]:
    if networks := cluster.direct_client_networks:
        yield (
            f"Clients in {_names(networks)} can still connect to {cluster.host(primary).address}."
            " Only those that use HAProxy follow a failover."
        )
    narrow = [
        _line(rule)
        for rule in server["rules"]
        if network(rule)
        and (rule["method"] == "reject" or not rule["roles"] == rule["databases"] == ["all"])
    ]
    if narrow:
        yield (
            "Each role with a password can log in to each database where it has CONNECT. These"
            f" limits end: {_names(narrow, '; ')}."
        )
    if HEALTH in cluster.databases and not server["has_health_database"]:
        yield f"The health checks get a role and a database {HEALTH}. Yours stay as they are."


def _replication(cluster: Cluster, primary: OldHost, server: OldServer) -> Iterator[str]:
    members = primary["members"] or []
    if others := {*server["standbys"]} - {member["address"] for member in members}:
        yield f"Streaming to {_names(sorted(others))} ends."
    own = {re.sub(r"\W", "_", member["name"].lower()) for member in members}
    if slots := sorted({*server["physical_slots"]} - own):
        yield f"Patroni drops the physical replication slots {_names(slots)}."
    if "archive_command" in server["secret_parameters"] or server["running"]["archive_library"]:
        archive = cluster.backup_hosts[0].name if cluster.has_repository_host else "the bucket"
        yield f"WAL goes to {archive}, and not to your archive. Stop your backups."
    is_synchronous = bool(server["running"]["synchronous_standby_names"])
    if is_synchronous == (cluster.general.durability == "async"):
        waits = "no longer wait" if is_synchronous else "wait"
        yield f"Commits {waits} for a replica (cluster_durability)."
    if server["running"]["data_checksums"] == "off":
        yield "The data has no checksums, so backups cannot detect damaged pages."


def _old_backups(cluster: Cluster, hosts: Mapping[str, OldHost]) -> Iterator[str]:
    for name in (each.name for each in cluster.backup_hosts if hosts[each.name]["stanzas"]):
        yield (
            f"The backups of {_names(hosts[name]['stanzas'])} stay, but {name} loses"
            f" their configuration. New ones go to {cluster.pgbackrest.location}."
        )
        if cluster.pgbackrest.transport == "ssh":
            yield "SSH logins of postgres from and to that host can only run pgBackRest."


def _parameters(cluster: Cluster, server: OldServer) -> Iterator[str]:
    new = patroni_config.parameters(cluster)
    running = {name.lower(): value for name, value in server["running"].items()}
    changed = [
        f"{name} {running.get(name) or 'unset'} -> {value}"
        for name, value in sorted(new.items())
        if not is_replaced(name) and _amount(value) != _amount(running.get(name, ""))
    ]
    if changed:
        yield ", ".join(changed)
    names = [*server["configured"], *server["secret_parameters"]]
    lost = [name for name in names if name.lower() not in new and not is_replaced(name)]
    if lost:
        yield f"Back to their defaults: {', '.join(sorted(lost))}."
    yield "PostgreSQL logs to the journal of patroni.service."


def _amount(value: object) -> object:
    """Return the same for 1GB and 1024MB, or for 1min and 60s."""
    text = {True: "on", False: "off"}[value] if isinstance(value, bool) else str(value)
    number = re.fullmatch(rf"(\d+)({'|'.join(UNITS)})", text)
    return int(number[1]) * UNITS[number[2]] if number else text


def _names(items: Iterable[str], separator: str = ", ") -> str:
    names = [*items]
    more = f" and {len(names) - MOST_NAMES} more" if len(names) > MOST_NAMES else ""
    return separator.join(names[:MOST_NAMES]) + more
