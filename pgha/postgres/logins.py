"""What the lines of pg_hba.conf mean for a login, so that a deploy's plan can report surprises."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import NamedTuple

from pgha.cluster import Cluster
from pgha.hosts import cidrs
from pgha.postgres.access import SYSTEM_ROLES, client_lines, pg_hba, rule_line
from pgha.settings.access import ALL, AccessRule

SEE = 'See "Limit who can log in" in docs/databases.md.'
_LINE = re.compile(r"hostssl (\S+) (\S+) (\d+(?:\.\d+){3}/\d+) (\S+)")


class Login(NamedTuple):
    """A role that can connect to a database, with all its groups and its open sessions there."""

    role: str
    database: str
    groups: Collection[str] = ()
    sessions: int = 0


class Line(NamedTuple):
    text: str
    method: str


def first_line(lines: Iterable[str], login: Login, address: str) -> Line:
    """Return the line that PostgreSQL uses for a client."""
    names = {ALL, login.role, *(f"+{group}" for group in login.groups)}
    for line in filter(None, map(_LINE.match, lines)):
        database, roles, network, method = line.groups()
        is_named = database in (ALL, login.database) and names.intersection(roles.split(","))
        if is_named and IPv4Address(address) in IPv4Network(network, strict=False):
            return Line(line.string, method)
    return Line("", "reject")


def locked_out(cluster: Cluster, old: Sequence[str], logins: Iterable[Login]) -> Iterator[Login]:
    """Return the clients of HAProxy that the `old` lines admit, and the new ones reject."""
    new = pg_hba(cluster)
    proxies = [p.address for p in cluster.of_both_sites("haproxy") if f" {p.address}/" in str(old)]
    for login in logins:
        if login.role not in SYSTEM_ROLES.split(",") and any(
            first_line(old, login, proxy).method != "reject"
            and first_line(new, login, proxy).method == "reject"
            for proxy in proxies
        ):
            yield login


def warnings(cluster: Cluster) -> Iterator[str]:
    """Return where the access rules do not have the effect that they seem to have."""
    lines, settings = pg_hba(cluster), cluster.postgresql
    for number, rule in enumerate(settings.access_rules, 1):
        problem = f"rule {number} of postgresql_access_rules can never match"
        # "all" stands for a role or database that no other rule names.
        login = Login(rule.role, rule.database, _groups(cluster, rule.role))
        pairs = [
            (first_line(lines, login, address).text, rule_line(cluster, network, rule))
            for network, address in _clients(cluster, rule)
        ]
        named = (settings.roles.get(rule.role), settings.databases.get(rule.database))
        if not all(item.is_present for item in named if item):
            yield f"{problem}: its role or database is absent."
        elif all(first != own for first, own in pairs):
            yield f"{problem}, since `{pairs[0][0]}` comes first in pg_hba.conf. {SEE}"
    proxies, rules = cluster.haproxy_hosts, [r for r in settings.access_rules if not r.networks]
    ruled = [*client_lines(cluster, dict.fromkeys(cidrs(proxies), rules))]
    for name, database in cluster.databases.items():
        owner = Login(database.owner, name, _groups(cluster, database.owner))
        wanted = first_line(ruled, owner, proxies[0].address).method
        if wanted in ("cert", "ldap") and any(
            first_line(lines, owner, proxy.address).method != wanted for proxy in proxies
        ):
            yield f"{owner.role} logs in to {name} with its password, not with {wanted}. {SEE}"


def _groups(cluster: Cluster, name: str) -> set[str]:
    roles, groups = cluster.postgresql.roles, {name}
    for _ in roles:
        groups |= {group for each in groups & roles.keys() for group in roles[each].member_of}
    return groups


def _clients(cluster: Cluster, rule: AccessRule) -> list[tuple[str, str]]:
    """Return the networks of a rule, with an address in each part that has other lines."""
    if not rule.networks:
        return [(f"{proxy.address}/32", proxy.address) for proxy in cluster.haproxy_hosts]
    others = map(IPv4Network, (*cluster.direct_client_networks, *cidrs(cluster.of_both_sites(""))))
    edges = sorted({edge for n in others for edge in (int(n[0]), int(n[-1]) + 1)} - {2**32})
    addresses = [*map(IPv4Address, edges)]
    return [(str(n), str(address)) for n in rule.networks for address in addresses if address in n]
