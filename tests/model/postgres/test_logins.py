"""What the plan of a deploy says about access rules, compared with the model of the manual."""

import re

import pytest

from pgha.model.postgres import logins
from pgha.model.postgres.access import pg_hba
from tests.support import access_model as model
from tests.support.clusters import cluster_with

SEEDS = range(40)


def warnings(*rules):
    return [*logins.warnings(model.cluster_of([*rules]))]


def test_generated_rules_give_the_lines_that_the_manual_describes():
    for seed in SEEDS:
        cluster = model.cluster_of(model.generated_rules(seed))
        hba = logins.HbaFile(pg_hba(cluster))
        for (role, database, source), methods in model.expected_methods(cluster).items():
            login = logins.Login(role, database, model.GROUPS.get(role, ()))
            method = hba.first_line(login, source).method.removesuffix("-sha-256")
            assert [method] == (methods or ["reject"]), (seed, login, source)


def test_the_rules_that_never_match_are_reported_and_no_others():
    """A rule may repeat another one, or the exception for the owner. It then does what it says."""
    remote = [login for login in model.LOGINS if login[2] != model.LOCAL]
    for seed in SEEDS:
        cluster = model.cluster_of(model.generated_rules(seed))
        used = {id(model.deciding_rule(cluster, *login)) for login in remote}
        rules = cluster.postgresql.access_rules
        texts = [("app", "app", "scram"), *((r.role, r.database, r.method) for r in rules)]
        reported = re.findall(r"rule (\d+)", str([*logins.warnings(cluster)]))
        for number, rule in enumerate(rules, 1):
            if id(rule) in used:
                assert str(number) not in reported, seed
            else:
                assert str(number) in reported or texts.count(texts[number]) > 1, seed


def test_a_rule_after_a_wider_one_is_reported_with_the_line_that_wins():
    strict = {"database": "hr", "method": "cert"}
    (warning,) = warnings({}, strict)
    assert warning.startswith(
        "rule 2 of postgresql_access_rules can never match, since `hostssl all all 10.0.0.11/32"
        " scram-sha-256` comes first"
    )
    assert warnings(strict, {}) == []


def test_a_rule_is_reported_if_smaller_networks_cover_all_of_its_own():
    wide = {"networks": ["10.1.2.0/23"], "method": "cert"}
    assert warnings(wide, {"networks": ["10.1.2.0/24", "10.1.3.0/25"]}) == []
    (warning,) = warnings(wide, {"networks": ["10.1.2.0/24", "10.1.3.0/24"]})
    assert "since `hostssl all all 10.1.2.0/24 scram-sha-256` comes first" in warning


def test_a_rule_for_an_absent_role_is_reported():
    cluster = cluster_with(
        postgresql_roles={"app": {}, "old": {"state": "absent"}},
        postgresql_access_rules=[{}, {"role": "old"}],
    )
    assert "its role or database is absent" in next(logins.warnings(cluster))


@pytest.mark.parametrize("rule", [{"method": "cert"}, {"role": "app", "method": "ldap"}])
def test_a_method_that_the_owner_of_the_first_database_evades_is_reported(rule):
    (warning,) = warnings(rule)
    assert warning.startswith(f"app logs in to app with its password, not with {rule['method']}.")


def test_haproxy_on_the_repository_host_admits_the_password_of_each_owner():
    cluster = cluster_with(
        groups={"pgbackrest": ("pgbackrest", "haproxy")},
        postgresql_roles=model.ROLES,
        postgresql_databases=model.DATABASES,
        postgresql_access_rules=[{"database": "hr", "method": "cert"}, {}],
    )
    assert next(logins.warnings(cluster)).startswith("bob logs in to hr with its password")


def test_the_largest_network_is_no_reason_for_a_warning():
    assert warnings({}, {"networks": ["0.0.0.0/0"]}) == []


def test_a_new_haproxy_host_has_no_clients_yet():
    rules = [{"database": "app"}, {"networks": ["10.0.0.0/24"]}]
    old = ["hostssl all all 10.0.0.0/24 scram-sha-256"]
    assert [*logins.locked_out(model.cluster_of(rules), old, [logins.Login("bob", "hr")])] == []
