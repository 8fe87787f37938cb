"""Who can log in to PostgreSQL, as the access rules say it."""

from typing import Any

import pytest

from pgha.model.postgres.access import LOOPBACK, pg_hba
from tests.support.clusters import cluster_with
from tests.support.refusals import refusal

LDAP = {"ldapserver": "ldap.example.com"}


def lines(*rules: dict[str, Any], **settings: Any) -> list[str]:
    """Return the lines of pg_hba.conf that follow from access rules, for other hosts."""
    without = pg_hba(cluster_with(postgresql_access_rules=[], **settings))
    cluster = cluster_with(postgresql_access_rules=rules, **settings)
    return [line for line in pg_hba(cluster) if line not in without and LOOPBACK not in line]


@pytest.mark.parametrize(("value", "written"), [(True, 1), ("yes", 1), ("1", 1), ("off", 0)])
def test_ldap_uses_tls_however_the_settings_say_so(value: object, written: int) -> None:
    """PostgreSQL silently reads everything but "1" as no."""
    (line,) = lines({"method": "ldap"}, postgresql_ldap=LDAP | {"ldaptls": value})
    assert line.endswith(f'ldap ldapserver="ldap.example.com" ldaptls="{written}"')


def test_a_role_has_the_same_limits_when_the_server_connects_to_itself() -> None:
    cluster = cluster_with(postgresql_access_rules=[{}, {"role": "app", "database": "app"}])
    assert [line for line in pg_hba(cluster) if LOOPBACK in line] == [
        "hostssl all postgres,replicator,rewind_user,pgbouncer,monitoring 127.0.0.1/32 reject",
        "hostssl app app 127.0.0.1/32 scram-sha-256",
        "hostssl all app 127.0.0.1/32 reject",
        "hostssl all all 127.0.0.1/32 scram-sha-256",
    ]


def test_an_unknown_value_of_ldaptls_is_refused() -> None:
    error = refusal(postgresql_ldap=LDAP | {"ldaptls": "required"})
    assert error.problem == "postgresql_ldap.ldaptls cannot be 'required'"


def test_a_rule_for_a_group_applies_to_its_members() -> None:
    """No client can log in as the group itself."""
    roles = {"app": {}, "team": {"login": False}, "alice": {"member_of": ["team"]}}
    rules: list[dict[str, Any]] = [
        {}, {"role": "team", "database": "app", "method": "cert"}, {"role": "alice"},
    ]  # fmt: skip
    proxy = "10.0.0.31/32"
    assert lines(*rules, postgresql_roles=roles) == [
        f"hostssl all alice {proxy} scram-sha-256",
        f"hostssl all alice {proxy} reject",
        f"hostssl app +team {proxy} cert",
        f"hostssl all +team {proxy} reject",
        f"hostssl all all {proxy} scram-sha-256",
    ]


def test_names_with_special_characters_need_no_quotes() -> None:
    settings: dict[str, Any] = {
        "postgresql_roles": {"app": {}, "jane@corp.example": {}, "Team.x": {"login": False}},
        "postgresql_databases": {"app": {}, "my-shop": {"owner": "jane@corp.example"}},
    }
    assert lines({"role": "Team.x", "database": "my-shop"}, **settings) == [
        "hostssl my-shop +Team.x 10.0.0.31/32 scram-sha-256",
        "hostssl all +Team.x 10.0.0.31/32 reject",
    ]
