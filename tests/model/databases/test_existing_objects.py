"""What existed before the settings named it is adopted as it is, or refused."""

import hashlib
from typing import Any

import pytest

from pgha.facts.databases import StatementError
from pgha.model.cluster import Node
from pgha.model.databases import existing_objects, reversible_changes
from pgha.model.databases.privileges import Grant
from pgha.model.databases.server_state import RoleState
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.secrets.scram import verifier
from pgha.model.settings.databases import Objects
from pgha.model.systems.logs import Cause
from pgha.operations.postgresql.databases import refuse_unsafe
from tests.support import fact_values, harness
from tests.support.clusters import SECRETS, cluster_with
from tests.support.refusals import in_form
from tests.support.server_states import NOTHING, database, page, role, server, sql

PASSWORD = "Known-to-Zabbix-1"


def stored(text: str) -> RoleState:
    """Return a role whose password PostgreSQL stores as this verifier."""
    scram = text.split("$")[1] if "$" in text else ""
    return role(scram=scram, sha256=hashlib.sha256(text.encode()).hexdigest())


def refusal(existing: RoleState, applied: Objects = NOTHING, **settings: Any) -> str:
    """Return why a deploy refuses to adopt the role zabbix, whose password is in the secrets."""
    wanted, state = page({"zabbix": settings}, {}), server({"zabbix": existing})
    try:
        existing_objects.check(wanted, applied, state, {"zabbix": PASSWORD})
    except ClusterError as error:
        return in_form(error).problem
    return ""


def test_the_password_of_an_existing_role_is_not_replaced() -> None:
    other = stored(verifier("another-password"))
    assert refusal(other).endswith("the one in the secrets is not its current password")
    assert refusal(stored(verifier(PASSWORD))) == ""
    md5 = hashlib.md5(f"{PASSWORD}zabbix".encode(), usedforsecurity=False).hexdigest()
    assert refusal(stored(f"md5{md5}")) == ""
    assert refusal(role()) == ""  # without a password, there is nothing to lose


def test_the_settings_own_a_role_after_its_first_deploy() -> None:
    other = stored(verifier("another-password"))
    assert refusal(other, applied=page({"zabbix": {}}, {})) == ""
    assert refusal(other, applied=page({"zabbix": {"login": False}}, {})) != ""


def test_a_role_can_keep_a_password_that_the_secrets_lack() -> None:
    other = stored(verifier("short"))
    assert refusal(other, keep_password=True) == ""
    assert refusal(other, applied=page({"zabbix": {"keep_password": True}}, {})) != ""
    with pytest.raises(ClusterError, match="health checks need the password of app"):
        cluster_with(postgresql_roles={"app": {"keep_password": True}})


def test_a_group_does_not_become_a_login_unnoticed() -> None:
    assert "zabbix exists and cannot log in" in refusal(role(login=False))
    assert refusal(role(login=False), login=True) == ""
    assert refusal(role(login=False), login=False) == ""


def test_an_existing_database_keeps_its_owner_and_users() -> None:
    everyone = Grant("postgres", "DATABASE", "shop", "public", "", "CONNECT")
    roles = {"shop": role(), "old": role(named_in=["shop"]), "zabbix": role(named_in=["shop"])}
    state = server(roles, {"shop": database("old", limit=50)}, [everyone])
    with pytest.raises(ClusterError) as caught:
        existing_objects.check(page({"shop": {}}, {"shop": {}}), NOTHING, state, {})
    error = in_form(caught.value)
    assert error.problem == "the database shop exists and belongs to old, not to shop"
    assert 'Add "owner": "old"' in error.hint
    wanted = page({"old": {}}, {"shop": {"owner": "old"}})
    existing_objects.check(wanted, NOTHING, state, {})
    closed = 'REVOKE CONNECT ON DATABASE "shop" FROM PUBLIC;'
    assert sql(wanted, state) == ['GRANT CONNECT ON DATABASE "shop" TO "zabbix";', closed]
    assert sql(wanted, state, applied=wanted) == [closed]


def test_an_existing_schema_keeps_its_owner() -> None:
    schemas = {"public": "pg_database_owner", "sales": "etl", "own": "app", "old": "postgres"}
    state = server({"app": role()}, {"app": database(schemas=schemas)})
    roles: dict[str, Any] = {"app": {}, "etl": {}}

    def settings(**schemas: Any) -> Objects:
        return page(roles, {"app": {"schemas": schemas}})

    with pytest.raises(ClusterError) as caught:
        existing_objects.check(settings(sales={"read": ["etl"]}), NOTHING, state, {})
    problem = "the schema sales in app exists and belongs to etl, not to app"
    assert in_form(caught.value).problem == problem
    existing_objects.check(settings(sales={"owner": "app"}), NOTHING, state, {})
    existing_objects.check(settings(public={}, own={}, old={}, new={}), NOTHING, state, {})
    existing_objects.check(settings(sales={}), settings(sales={"owner": "etl"}), state, {})


def test_a_limit_that_was_set_by_hand_stays() -> None:
    state = server({"app": role(limit=5)}, {"app": database(limit=50)})
    wanted = page({"app": {}}, {"app": {}})
    assert sql(wanted, state, applied=wanted) == []
    limited = {"connection_limit": 9}
    assert sql(wanted, state, applied=page({"app": limited}, {"app": limited})) == [
        'ALTER ROLE "app" CONNECTION LIMIT -1;',
        'ALTER DATABASE "app" CONNECTION LIMIT -1;',
    ]


def test_a_former_owner_that_loses_its_access_is_named() -> None:
    roles: dict[str, Any] = {"old": {}, "new": {}}
    state = server({"old": role(), "new": role()}, {"shop": database("old")})
    assert existing_objects.locked_out_owners(page(roles, {"shop": {"owner": "new"}}), state) == [
        "old to shop"
    ]
    for settings in ({"owner": "new", "connect": ["old"]}, {"owner": "old"}):
        assert existing_objects.locked_out_owners(page(roles, {"shop": settings}), state) == []


def preflight(monkeypatch: pytest.MonkeyPatch, error: Cause, **settings: Any) -> None:
    """Check new settings on a running cluster; `error` is PostgreSQL's answer to the changes."""
    applied = {"node1": Record("node1", settings=record.settings(cluster_with()))}
    monkeypatch.setattr("pgha.operations.record.applied", applied)
    monkeypatch.delitem(fact_values.EXPAND, "ServerObjects", raising=False)
    cluster = cluster_with(**settings)
    node = Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"])
    here = harness.FakeHost("node1", {}, cluster, harness.Outcome())
    here.facts["ServerObjects"] = server({"zabbix": stored(verifier(PASSWORD))})
    here.facts["StatementError"] = error
    with harness._fake_pyinfra({}, cluster, here):
        refuse_unsafe(node, SECRETS)


def test_a_deploy_refuses_before_it_changes_anything(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ClusterError, match="zabbix"):
        preflight(monkeypatch, Cause(), postgresql_roles={"app": {}, "zabbix": {}})
    error = Cause('invalid value for parameter "TimeZone": "x"', "")
    with pytest.raises(ClusterError, match="refuses the new roles and databases: invalid value"):
        preflight(monkeypatch, error, postgresql_roles={"app": {"parameters": {"TimeZone": "x"}}})
    unknown = {"app": {"extensions": ["hypopg"]}}
    with pytest.raises(ClusterError, match="there is no extension hypopg"):
        preflight(monkeypatch, Cause(), postgresql_databases=unknown)
    packages = ["postgresql-18-hypopg"]
    preflight(monkeypatch, Cause(), postgresql_databases=unknown, postgresql_packages=packages)
    preflight(monkeypatch, Cause(), postgresql_databases={"app": {"extensions": ["vector"]}})


def test_reversible_changes_need_no_new_database() -> None:
    wanted = page(
        {"app": {}, "new": {"member_of": ["pg_monitor"]}, "old": {"state": "absent"}},
        {
            "app": {"connect": ["new"], "extensions": ["vector"]},
            "next": {"owner": "new", "parameters": {"jit": "off"}},
        },
    )
    state = server({"app": role(), "old": role()}, {"app": database()})
    assert [change.text for change in reversible_changes(wanted, NOTHING, state)] == [
        'CREATE ROLE "new" LOGIN;',
        'GRANT CONNECT ON DATABASE "app" TO "new";',
        'GRANT "pg_monitor" TO "new";',
        "ALTER DATABASE \"postgres\" SET jit = 'off';",
    ]


def test_the_error_of_a_statement_has_a_hint() -> None:
    output = [
        'ERROR:  invalid value for parameter "statement_timeout": "5 minutes"',
        'HINT:  Valid units for this parameter are "us", "ms", "s", "min", "h", and "d".',
    ]
    error = StatementError().process(output)
    assert error.problem.startswith("invalid value for parameter")
    assert error.hint.startswith("Valid units")
    assert not StatementError().process(["NOTICE:  nothing", "HINT:  Do nothing."])
