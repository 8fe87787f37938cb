"""pg_hba.conf grows linearly with the rules, and admits the same logins as a reject per network."""

from collections.abc import Iterator
from functools import cache
from ipaddress import IPv4Address, IPv4Network
from itertools import product
from random import Random

import pytest

from pgha.model.cluster import Cluster
from pgha.model.postgres import access, logins
from pgha.model.postgres.access import LOOPBACK, ROLES_PER_LINE, SYSTEM_ROLES, pg_hba
from pgha.model.settings.databases import with_groups
from tests.support import access_model as model
from tests.support import many_rules
from tests.support.clusters import cluster_with

SEEDS = range(30)
NETWORKS = (*model.NETWORKS, "0.0.0.0/0", "127.0.0.0/8", LOOPBACK, "10.1.3.0/24", "10.1.2.0/23")
SOURCES = (*model.SOURCES, "10.1.3.0", "127.0.0.2", "192.0.2.1")
# More of each kind than one line can reject.
USERS = [f"user{number}" for number in range(2 * ROLES_PER_LINE + 1)]
GROUPS = [f"group{number}" for number in range(ROLES_PER_LINE + 3)]
network_of = cache(IPv4Network)


def generated_cluster(seed: int) -> Cluster:
    random = Random(seed)
    roles: dict[str, dict[str, object]] = {"app": {}, "bob": {}}
    for number, name in enumerate(GROUPS):
        parents = random.sample(GROUPS[:number], min(number, random.randint(0, 1)))
        roles[name] = {"login": False, "member_of": parents}
    roles |= {name: {"member_of": random.sample(GROUPS, random.randint(0, 2))} for name in USERS}
    networks = random.sample(NETWORKS, random.randint(0, len(NETWORKS)))
    rules = [
        {
            "role": random.choice([*["all"] * 6, *roles]),
            "database": random.choice(["all", *model.DATABASES]),
            "networks": random.sample(networks, random.randint(0, min(len(networks), 3))),
            "method": random.choice(["scram", "cert", "ldap"]),
        }
        for _ in range(random.choice([3, 20, 80]))
    ]
    return cluster_with(
        groups={"node1": ("etcd", "postgres", "haproxy")},
        postgresql_roles=roles,
        postgresql_databases=model.DATABASES,
        postgresql_access_rules=rules,
        postgresql_ldap={"ldapserver": "ldap.example.com"},
    )


def lines_per_network(cluster, networks) -> Iterator[str]:
    """The reference: `client_lines` as it was, with a reject for each role in each network."""
    yield from (f"hostssl all {SYSTEM_ROLES} {network} reject" for network in networks)
    roles = cluster.postgresql.roles
    named = {rule.role for rule in cluster.postgresql.access_rules} - {"all"}
    groups = {name for name in named if not roles[name].login}
    for names, prefix in ((named - groups, ""), (groups, "+"), ({"all"}, "")):
        for network, rules in networks.items():
            yield from (access.rule_line(cluster, network, r) for r in rules if r.role in names)
        for network, name in product(networks, names & named):
            yield f"hostssl all {prefix}{name} {network} reject"


def rules_per_network(cluster):
    rules = cluster.postgresql.access_rules
    direct = {
        network: [rule for rule in rules if network_of(network) in rule.networks]
        for network in cluster.direct_client_networks
    }
    direct.setdefault(LOOPBACK, [*rules])
    return direct


def methods(lines, clients, source):
    """Return the method for each login from one address. As in PostgreSQL, read line by line."""
    address = IPv4Address(source)
    rows = [line.split()[1:5] for line in lines if line.startswith("hostssl")]
    rows = [(d, {*roles.split(",")}, m) for d, roles, net, m in rows if address in network_of(net)]

    def method(login):
        names = {"all", login.role, *(f"+{group}" for group in login.groups)}
        fitting = (m for d, roles, m in rows if d in ("all", login.database) and roles & names)
        return next(fitting, "reject")

    return {login: method(login) for login in clients}


@pytest.mark.parametrize("seed", SEEDS)
def test_each_login_has_the_same_method_as_with_a_reject_for_each_network(seed, monkeypatch):
    cluster = generated_cluster(seed)
    new = pg_hba(cluster)
    monkeypatch.setattr(access, "client_lines", lines_per_network)
    monkeypatch.setattr(access, "_direct_rules", rules_per_network)
    old = pg_hba(cluster)
    # A role outside the settings can be a member of any group.
    members = [
        (name, frozenset(with_groups(cluster.postgresql.roles, name))) for name in ("app", *USERS)
    ]
    members += [
        ("stranger", frozenset(with_groups(cluster.postgresql.roles, name))) for name in GROUPS
    ]
    members += [(name, frozenset()) for name in ("stranger", *SYSTEM_ROLES.split(","))]
    clients = [
        logins.Login(role, database, groups)
        for (role, groups), database in product(members, (*model.DATABASES, "postgres"))
    ]
    indexed = logins.HbaFile(new)
    for source in SOURCES:
        expected = methods(old, clients, source)
        assert methods(new, clients, source) == expected, source
        assert {login: indexed.first_line(login, source).method for login in clients} == expected


@pytest.mark.parametrize("shape", many_rules.SHAPES)
def test_ten_times_the_rules_take_at_most_ten_times_the_lines_and_bytes(shape):
    small, large = (pg_hba(cluster_with(**many_rules.settings(shape, n))) for n in (100, 1000))
    assert len(large) <= 10 * len(small)
    assert len("".join(large)) <= 10 * len("".join(small))
    assert max(map(len, large)) == max(map(len, small))


@pytest.mark.parametrize("shape", many_rules.SHAPES)
def test_the_plan_looks_up_each_rule_once(shape, monkeypatch):
    lookups = []
    first_line = logins.HbaFile.first_line

    def counted(*arguments):
        lookups.append(arguments)
        return first_line(*arguments)

    monkeypatch.setattr(logins.HbaFile, "first_line", counted)
    assert [*logins.warnings(cluster_with(**many_rules.settings(shape, 1000)))] == []
    assert len(lookups) < 1010
