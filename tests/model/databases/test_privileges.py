"""Which privileges are granted and revoked."""

from typing import Any

import pytest

from pgha.model.databases import undeclared
from pgha.model.databases.privileges import Grant
from tests.support.server_states import PUBLIC, database, page, role, server, sql


def test_readers_and_writers_get_present_and_future_tables() -> None:
    wanted = page(
        {"app": {}, "reader": {}, "writer": {}},
        {"app": {"schemas": {"public": {"read": ["reader"], "write": ["writer"]}}}},
    )
    connect = [
        Grant("postgres", "DATABASE", "app", name, "", "CONNECT") for name in ("reader", "writer")
    ]
    roles = {name: role() for name in wanted.roles}
    state = server(roles, {"app": database()}, connect, [("app", "TABLES", "public")])
    future = 'app: ALTER DEFAULT PRIVILEGES FOR ROLE "app" IN SCHEMA "public" GRANT'
    assert sql(wanted, state) == [
        'app: GRANT USAGE ON SCHEMA "public" TO "reader", "writer";',
        f'{future} SELECT ON SEQUENCES TO "reader";',
        f'{future} SELECT, USAGE ON SEQUENCES TO "writer";',
        'app: GRANT SELECT ON ALL TABLES IN SCHEMA "public" TO "reader";',
        f'{future} SELECT ON TABLES TO "reader";',
        'app: GRANT DELETE, INSERT, SELECT, UPDATE ON ALL TABLES IN SCHEMA "public" TO "writer";',
        f'{future} DELETE, INSERT, SELECT, UPDATE ON TABLES TO "writer";',
    ]


def test_only_privileges_that_the_settings_had_granted_are_revoked() -> None:
    applied = page({"app": {}, "alice": {"member_of": ["pg_monitor"]}}, {})
    wanted = page({"app": {}, "alice": {}}, {})
    by_hand = Grant("postgres", "ROLE", "pg_read_all_data", "alice", "", "")
    granted = Grant("postgres", "ROLE", "pg_monitor", "alice", "", "")
    state = server({"app": role(), "alice": role()}, {}, [by_hand, granted])
    assert sql(wanted, state, applied) == ['REVOKE "pg_monitor" FROM "alice" CASCADE;']
    without_alice = page({"app": {}}, {})
    assert sql(without_alice, state, applied) == []
    assert undeclared(without_alice, state) == ["role alice"]


@pytest.mark.parametrize("settings", [{}, {"schemas": {}}, {"schemas": {"public": {}}}])
def test_privileges_are_revoked_when_their_schema_leaves_the_settings(
    settings: dict[str, Any],
) -> None:
    roles: dict[str, Any] = {"app": {}, "alice": {}}
    applied = page(roles, {"app": {"schemas": {"public": {"read": ["alice"]}}}})
    granted = [
        Grant("postgres", "DATABASE", "app", "alice", "", "CONNECT"),
        Grant("app", "SCHEMA", "public", "alice", "", "USAGE"),
        Grant("app", "TABLES", "public", "alice", "app", "SELECT"),
    ]
    state = server({"app": role(), "alice": role()}, {"app": database()}, granted)
    assert sql(page(roles, {"app": settings}), state, applied) == [
        'app: REVOKE USAGE ON SCHEMA "public" FROM "alice";',
        'app: ALTER DEFAULT PRIVILEGES FOR ROLE "app" IN SCHEMA "public"'
        ' REVOKE SELECT ON TABLES FROM "alice";',
        'REVOKE CONNECT ON DATABASE "app" FROM "alice";',
    ]


def test_a_membership_ends_for_each_role_that_has_granted_it() -> None:
    roles: dict[str, Any] = {"team": {"login": False}, "alice": {"member_of": ["team"]}}
    granted = [Grant("postgres", "ROLE", "team", "alice", by, "") for by in ("", "admin")]
    state = server({"team": role(login=False), "alice": role()}, {}, granted)
    assert sql(page(roles, {}), state) == []
    assert sql(page(roles | {"alice": {}}, {}), state, page(roles, {})) == [
        'REVOKE "team" FROM "alice" CASCADE;',
        'REVOKE "team" FROM "alice" GRANTED BY "admin" CASCADE;',
    ]
    by_admin = server(state["roles"], {}, granted[1:])
    assert sql(page(roles, {}), by_admin) == ['GRANT "team" TO "alice";']


def test_a_privilege_on_some_tables_is_revoked() -> None:
    """A table was created since then, on which the role has no privilege."""
    schema = {"schemas": {"public": {"write": ["alice"]}}}
    applied = page({"app": {}, "alice": {}}, {"app": schema})
    wanted = page({"app": {}, "alice": {}}, {"app": {"schemas": {"public": {"read": ["alice"]}}}})
    written = Grant("app", "TABLES", "public", "alice", "", "DELETE")
    state = server({"app": role(), "alice": role()}, {"app": database()}, partial=[written])
    revoked = 'app: REVOKE DELETE ON ALL TABLES IN SCHEMA "public" FROM "alice";'
    assert revoked in sql(wanted, state, applied)


def test_a_former_owner_keeps_its_access() -> None:
    """PostgreSQL gives the privileges of the old owner to the new one."""
    schemas = {"public": {"write": ["app"]}, "sales": {"owner": "migrator", "read": ["app"]}}
    wanted = page({"app": {}, "migrator": {}}, {"app": {"owner": "migrator", "schemas": schemas}})
    state = server(
        {"app": role(), "migrator": role()},
        {"app": database(schemas={**PUBLIC, "sales": "app"})},
        [Grant("postgres", "DATABASE", "app", "app", "", "CONNECT"),
         Grant("app", "SCHEMA", "sales", "app", "", "USAGE")],
    )  # fmt: skip
    statements = sql(wanted, state)
    assert 'GRANT CONNECT ON DATABASE "app" TO "app";' in statements
    assert 'app: GRANT USAGE ON SCHEMA "sales" TO "app";' in statements


def test_a_role_keeps_the_privileges_on_its_own_tables() -> None:
    """REVOKE ... ON ALL TABLES would also revoke those."""
    public = {"schemas": {"public": {"read": ["reader"]}}}
    applied = page({"app": {}, "reader": {}}, {"app": public})
    wanted = page({"app": {}, "reader": {}}, {"app": {"schemas": {"public": {}}}})
    granted = [Grant("app", "TABLES", "public", "reader", "", "SELECT")]
    state = server({"app": role(), "reader": role()}, {"app": database()}, granted)
    revoked, restored = sql(wanted, state, applied)
    assert revoked == 'app: REVOKE SELECT ON ALL TABLES IN SCHEMA "public" FROM "reader";'
    assert "relowner = '\"reader\"'::regrole" in restored
    assert "GRANT ALL ON TABLE" in restored
    assert "BEGIN SET LOCAL search_path = pg_catalog;" in restored  # not the owner's functions


def test_a_new_owner_keeps_its_privileges_if_a_deploy_is_repeated() -> None:
    """The last deploy has changed the owner, but was killed before it recorded that."""
    schemas = {"public": {"read": ["b"]}}
    applied = page({"a": {}, "b": {}}, {"shop": {"owner": "a", "schemas": schemas}})
    wanted = page({"a": {}, "b": {}}, {"shop": {"owner": "b", "schemas": {"public": {}}}})
    state = server(
        {"a": role(), "b": role()},
        {"shop": database("b")},
        [Grant("postgres", "DATABASE", "shop", "b", "", "CONNECT"),
         Grant("shop", "SCHEMA", "public", "b", "", "USAGE")],
    )  # fmt: skip
    assert sql(wanted, state, applied) == []
