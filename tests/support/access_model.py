"""Generated access rules, and what "Limit who can log in" in docs/databases.md says about them."""

from ipaddress import IPv4Address
from itertools import product
from random import Random
from typing import Any

from pgha.model.cluster import Cluster
from pgha.model.settings.access import AccessRule
from tests.support.clusters import cluster_with

ROLES: dict[str, dict[str, Any]] = {
    "app": {},
    "staff": {"login": False},
    "team": {"login": False, "member_of": ["staff"]},
    "alice": {"member_of": ["team"]},
    "bob": {"member_of": ["staff"]},
}
DATABASES = {"app": {}, "hr": {"owner": "bob"}}
GROUPS = {
    "alice": ["team", "staff"],
    "bob": ["staff"],
    "carol": ["team", "staff"],
    "dan": ["staff"],
}
# The settings lack carol, dan, eve and the database postgres.
USERS = ("app", "alice", "bob", "carol", "dan", "eve", "postgres", "rewind_user")
# Two HAProxy hosts, of which one is a database host; another database host; the repository host.
PROXIES, MEMBERS, REPOSITORY = ("10.0.0.31", "10.0.0.11"), ("10.0.0.11", "10.0.0.12"), "10.0.0.41"
LOCAL = "127.0.0.1"
SOURCES = (*PROXIES, MEMBERS[1], REPOSITORY, LOCAL, "10.0.0.99", "10.1.2.3", "10.1.9.9", "10.9.9.9")
NETWORKS = ("10.0.0.0/12", "10.0.0.0/24", "10.0.0.31/32", "10.1.0.0/16", "10.1.2.0/24")
LOGINS = [*product(USERS, (*DATABASES, "postgres"), SOURCES)]


def generated_rules(seed: int) -> list[dict[str, Any]]:
    random = Random(seed)
    return [
        {
            "role": random.choice(["all", "all", "all", *ROLES]),
            "database": random.choice(["all", *DATABASES]),
            "networks": random.sample(NETWORKS, random.choice([0, 0, 1, 1, 2])),
            "method": random.choice(["scram", "cert", "ldap"]),
        }
        for _ in range(random.randint(1, 8))
    ]


def cluster_of(rules: object, ldap_port: int = 389) -> Cluster:
    return cluster_with(
        groups={"node1": ("etcd", "postgres", "haproxy")},
        postgresql_roles=ROLES,
        postgresql_databases=DATABASES,
        postgresql_access_rules=rules,
        postgresql_ldap={"ldapserver": LOCAL, "ldapport": ldap_port, "ldapprefix": "cn="},
    )


def deciding_rule(cluster: Cluster, role: str, database: str, source: str) -> AccessRule | None:
    """The model: return the rule that admits a login. Its exceptions are rules for passwords."""
    rules, address = cluster.postgresql.access_rules, IPv4Address(source)
    if role in ("postgres", "rewind_user"):
        is_rewind = (role, database) == ("rewind_user", "postgres") and source in MEMBERS
        return AccessRule(method="scram") if is_rewind else None
    owners = {REPOSITORY: [("app", "app"), ("bob", "hr")], **{p: [("app", "app")] for p in PROXIES}}
    if (role, database) in owners.get(source, ()):
        return AccessRule(method="scram")
    names = ([role], GROUPS.get(role, []), ["all"])
    own = next(filter(None, ([rule for rule in rules if rule.role in n] for n in names)), [])
    if source in (*PROXIES, LOCAL):
        fitting = [(0, rule) for rule in own if source == LOCAL or not rule.networks]
    else:
        fitting = [(n.num_addresses, r) for r in own for n in r.networks if address in n]
    fitting.sort(key=lambda each: each[0])
    return next((rule for _, rule in fitting if rule.database in ("all", database)), None)


def expected_methods(cluster: Cluster) -> dict[tuple[str, str, str], list[str]]:
    rules = {login: deciding_rule(cluster, *login) for login in LOGINS}
    return {login: [rule.method] if rule else [] for login, rule in rules.items()}
