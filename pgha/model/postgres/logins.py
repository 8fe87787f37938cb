"""What the lines of pg_hba.conf mean for a login, so that a deploy's plan can report surprises."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from ipaddress import IPv4Address, IPv4Network
from itertools import product
from typing import NamedTuple

from pgha.model.cluster import Cluster
from pgha.model.hosts import cidrs
from pgha.model.postgres.access import ANYWHERE, SYSTEM_ROLES, client_lines, pg_hba, rule_line
from pgha.model.settings.access import ALL, AccessRule
from pgha.model.settings.databases import with_groups

SEE = 'See "Limit who can log in" in docs/databases.md.'
_LINE = re.compile(r"hostssl (\S+) (\S+) (\d+(?:\.\d+){3}/\d+) (\S+)")


class Login(NamedTuple):
    """A role that can connect to a database, with all its groups and its open sessions there."""

    role: str
    database: str
    groups: Collection[str] = ()
    sessions: int = 0


class Line(NamedTuple):
    number: int
    text: str
    network: IPv4Network
    method: str


class HbaFile:
    """The lines for TLS clients, indexed so that a lookup does not slow down with their number."""

    def __init__(self, lines: Iterable[str]) -> None:
        # By database and role, then by the network's mask, then by its first address.
        self._index: dict[tuple[str, str], dict[int, dict[int, Line]]] = {}
        for number, match in enumerate(filter(None, map(_LINE.match, lines))):
            database, roles, cidr, method = match.groups()
            network = IPv4Network(cidr, strict=False)
            line = Line(number, match.string, network, method)
            mask, start = int(network.netmask), int(network.network_address)
            for role in roles.split(","):
                masks = self._index.setdefault((database, role), {})
                masks.setdefault(mask, {}).setdefault(start, line)

    def first_line(self, login: Login, address: str) -> Line:
        """Return the line that PostgreSQL uses for a client."""
        names = (ALL, login.role, *(f"+{group}" for group in login.groups))
        client = int(IPv4Address(address))
        matching = (
            lines[client & mask]
            for key in product((ALL, login.database), names)
            for mask, lines in self._index.get(key, {}).items()
            if client & mask in lines
        )
        return min(matching, default=Line(-1, "", IPv4Network(ANYWHERE), "reject"))

    def admits(self, login: Login, address: str) -> bool:
        return self.first_line(login, address).method != "reject"

    def ever_uses(self, text: str, login: Login, network: IPv4Network) -> bool:
        """Return whether PostgreSQL uses a line for any address in its network."""
        address = network[0]
        while (line := self.first_line(login, str(address))).text != text:
            # The earlier line wins in all of its own network, so the search continues behind that.
            if line.network[-1] >= network[-1]:
                return False
            address = line.network[-1] + 1
        return True


def locked_out(cluster: Cluster, old: Sequence[str], logins: Iterable[Login]) -> Iterator[Login]:
    """Return the clients of HAProxy that the `old` lines admit, and the new ones reject."""
    clients = [login for login in logins if login.role not in SYSTEM_ROLES.split(",")]
    if not clients:
        return
    before, after = HbaFile(old), HbaFile(pg_hba(cluster))
    proxies = [p.address for p in cluster.of_both_sites("haproxy") if f" {p.address}/" in str(old)]
    for login in clients:
        if any(before.admits(login, proxy) and not after.admits(login, proxy) for proxy in proxies):
            yield login


def warnings(cluster: Cluster) -> Iterator[str]:
    """Return where the access rules do not have the effect that they seem to have."""
    hba, settings = HbaFile(pg_hba(cluster)), cluster.postgresql
    for number, rule in enumerate(settings.access_rules, 1):
        problem = f"rule {number} of postgresql_access_rules can never match"
        named = (settings.roles.get(rule.role), settings.databases.get(rule.database))
        if not all(item.is_present for item in named if item):
            yield f"{problem}: its role or database is absent."
        elif earlier := _hidden_by(cluster, hba, rule):
            yield f"{problem}, since `{earlier}` comes first in pg_hba.conf. {SEE}"
    proxies, rules = cluster.haproxy_hosts, [r for r in settings.access_rules if not r.networks]
    ruled = HbaFile(client_lines(cluster, dict.fromkeys(cidrs(proxies), rules)))
    for name, database in cluster.databases.items():
        owner = Login(database.owner, name, with_groups(cluster.postgresql.roles, database.owner))
        wanted = ruled.first_line(owner, proxies[0].address).method
        if wanted in ("cert", "ldap") and any(
            hba.first_line(owner, proxy.address).method != wanted for proxy in proxies
        ):
            yield f"{owner.role} logs in to {name} with its password, not with {wanted}. {SEE}"


def accepts_certificate(cluster: Cluster, role: str) -> bool:
    """Return whether a rule with the method cert is among those that decide for a role."""
    for names in ({role}, with_groups(cluster.postgresql.roles, role), {ALL}):
        if rules := [rule for rule in cluster.postgresql.access_rules if rule.role in names]:
            return any(rule.method == "cert" for rule in rules)
    return False


def _hidden_by(cluster: Cluster, hba: HbaFile, rule: AccessRule) -> str:
    """Return a line that comes before a rule which never matches, or "" if the rule can match."""
    # "all" stands for a role or database that no other rule names.
    login = Login(rule.role, rule.database, with_groups(cluster.postgresql.roles, rule.role))
    networks = rule.networks or [*map(IPv4Network, cidrs(cluster.haproxy_hosts))]
    if any(hba.ever_uses(rule_line(cluster, str(n), rule), login, n) for n in networks):
        return ""
    return hba.first_line(login, str(networks[0][0])).text
