"""Which SQL makes roles, databases and privileges match the settings."""

import json

import pytest

from pgha.model.databases import (
    closed_databases,
    owned_objects,
    parse,
    slot_differences,
    undeclared,
)
from pgha.model.databases.installed_extensions import kept, postponed, require_packages
from pgha.model.databases.privileges import Grant
from pgha.model.deploy import record
from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Objects
from pgha.model.sql import Statement
from pgha.operations.postgresql.databases import _script
from tests.support.clusters import cluster_with
from tests.support.server_states import NOTHING, PUBLIC, database, page, role, server, sql


def test_a_database_is_only_open_to_the_roles_that_it_names() -> None:
    wanted = page({"app": {}, "reporting": {}}, {"app": {"connect": ["reporting"]}})
    closed = 'REVOKE CONNECT ON DATABASE "app" FROM PUBLIC;'
    granted = 'GRANT CONNECT ON DATABASE "app" TO "reporting";'
    assert sql(wanted, server({"app": role(), "reporting": role()})) == [
        'CREATE DATABASE "app" OWNER "app";', closed, granted,
    ]  # fmt: skip
    everyone = Grant("postgres", "DATABASE", "app", "public", "", "CONNECT")
    opened = server({"app": role(), "reporting": role()}, {"app": database()}, [everyone])
    assert sql(wanted, opened) == [closed, granted]


def test_parameters_are_compared_as_postgresql_stores_them() -> None:
    wanted = page(
        {"app": {"parameters": {"search_path": '"$user", sales', "TimeZone": "UTC", "jit": False}}},
        {},
    )
    stored = role(parameters=['search_path="$user", sales', "TimeZone=UTC", "jit=off"])
    assert sql(wanted, server({"app": stored})) == []
    assert sql(wanted, server({"app": role()})) == [
        "ALTER ROLE \"app\" SET search_path = '$user', 'sales';",
        "ALTER ROLE \"app\" SET timezone = 'UTC';",
        "ALTER ROLE \"app\" SET jit = 'off';",
    ]
    assert sql(page({"app": {}}, {}), server({"app": stored}), wanted) == [
        'ALTER ROLE "app" RESET jit;',
        'ALTER ROLE "app" RESET search_path;',
        'ALTER ROLE "app" RESET timezone;',
    ]


def test_what_differs_is_changed() -> None:
    wanted = page(
        {"app": {"connection_limit": 5}, "group": {"login": False}},
        {"app": {"owner": "group", "connection_limit": 50, "schemas": {"old": {"owner": "app"}}}},
    )
    state = server(
        {"app": role(), "group": role()},
        {"app": database(schemas={**PUBLIC, "old": "postgres"})},
        [Grant("postgres", "DATABASE", "app", "app", "", "CONNECT")],
    )
    assert sql(wanted, state) == [
        'ALTER ROLE "app" CONNECTION LIMIT 5;',
        'ALTER ROLE "group" NOLOGIN;',
        'app: ALTER … OWNER TO "group", for all that "app" owns',
        'ALTER DATABASE "app" OWNER TO "group";',
        'ALTER DATABASE "app" CONNECTION LIMIT 50;',
        'app: ALTER … OWNER TO "app", for all that "postgres" owns in schema "old"',
        'app: ALTER SCHEMA "old" OWNER TO "app";',
        'GRANT CONNECT ON DATABASE "app" TO "app";',  # the new owner has got the old one's
    ]


def test_only_absent_objects_are_dropped() -> None:
    absent = {"state": "absent"}
    wanted = page({"app": {}, "old": absent}, {"shop": absent, "app": {"schemas": {"s": absent}}})
    state = server(
        {"app": role(), "old": role(owner_in=["shop"], named_in=["shop", "app"])},
        {"app": database(schemas={**PUBLIC, "s": "app"}), "shop": database(), "kept": database()},
    )
    assert sql(wanted, state) == [
        'DROP DATABASE "shop" WITH (FORCE);',
        'app: DROP SCHEMA "s";',
        'app: REASSIGN OWNED BY "old" TO "app";',
        'app: DROP OWNED BY "old";',
        'DROP ROLE "old";',
    ]
    assert undeclared(wanted, state) == ["database kept"]
    assert owned_objects(wanted, state) == {}
    state["roles"]["old"]["owner_in"] = ["app", "shop"]
    assert owned_objects(wanted, state) == {"old": ["app"]}


def test_a_slot_that_leaves_the_settings_is_named() -> None:
    """It retains WAL. A slot that its subscriber has created is not ours."""
    own = database(slots=["cdc", "other"], parameters=["pgha.slots=cdc,lost"])
    state = server({"app": role()}, {"app": own})
    assert undeclared(page({"app": {}}, {"app": {}}), state) == ["replication slot cdc in app"]
    for slot in ({}, {"state": "absent"}):
        assert undeclared(page({"app": {}}, {"app": {"slots": {"cdc": slot}}}), state) == []


def test_a_template_is_a_database_like_others() -> None:
    wanted = page({"app": {}}, {"app": {"extensions": ["vector"]}})
    state = server({"app": role()}, {"app": database(template=True), "template1": database()})
    assert sql(wanted, state) == ['app: CREATE EXTENSION "vector" CASCADE;']
    assert undeclared(wanted, state) == []
    dropped = page({"app": {}}, {"app": {"state": "absent"}})
    assert sql(dropped, state) == [
        'ALTER DATABASE "app" IS_TEMPLATE false;',
        'DROP DATABASE "app" WITH (FORCE);',
    ]


def test_a_role_with_privileges_in_template1_is_dropped() -> None:
    databases = {"template1": database("postgres")}
    state = server({"old": role(named_in=["template1"])}, databases)
    assert sql(page({"old": {"state": "absent"}}, {}), state) == [
        'template1: REASSIGN OWNED BY "old" TO "postgres";',
        'template1: DROP OWNED BY "old";',
        'DROP ROLE "old";',
    ]


def test_nothing_changes_inside_a_database_without_connections() -> None:
    inside = {"extensions": ["vector"], "schemas": {"sales": {}}, "slots": {"cdc": {}}}
    wanted = page({"app": {}}, {"app": {"connection_limit": 5, **inside}})
    state = server({"app": role()}, {"app": database("old", open=False)}, wal_level="logical")
    assert sql(wanted, state) == ['ALTER DATABASE "app" CONNECTION LIMIT 5;']
    assert closed_databases(wanted, state) == ["app"]
    assert slot_differences(wanted, state) == ([], [], [])


def test_extensions_are_created_and_updated() -> None:
    wanted = page({"app": {}}, {"app": {"extensions": ["vector", "postgis", "pgaudit"]}})
    old = database(extensions={"vector": ("0.7", "0.8", True), "plpgsql": ("1.0", "1.0", False)})
    create = 'app: CREATE EXTENSION "postgis" CASCADE;'
    update = 'app: ALTER EXTENSION "vector" UPDATE;'
    assert sql(wanted, server({"app": role()}, {"app": old})) == [update, create]
    assert postponed(wanted.databases["app"], "") == ["pgaudit"]
    loaded = server({"app": role()}, {"app": old}, libraries="pg_stat_statements, pgaudit")
    assert sql(wanted, loaded) == [update, create, 'app: CREATE EXTENSION "pgaudit" CASCADE;']


def test_an_extension_without_an_update_path_is_kept() -> None:
    """Its package is older on this member, or misses the script."""
    wanted = page({"app": {}}, {"app": {"extensions": ["hypopg", "vector", "citext"]}})
    installed = {
        "hypopg": ("1.0.0", "1.4.1", False),
        "vector": ("0.8", "0.8", False),
        "citext": ("1.6", None, False),  # the package has been removed
    }
    state = server({"app": role()}, {"app": database(extensions=installed)})
    assert sql(wanted, state) == []
    assert kept(wanted, state) == ["hypopg 1.0.0 in app (the package has 1.4.1)"]


def test_an_unknown_extension_is_refused() -> None:
    wanted = page({"app": {}}, {"app": {"extensions": ["pgvector"]}})
    state = server({"app": role()}, {"app": database()})
    with pytest.raises(ClusterError, match="there is no extension pgvector"):
        require_packages(wanted, state)
    require_packages(wanted, state, coming=["pgvector"])
    state["available"] = ["pgvector"]
    require_packages(wanted, state)


def test_an_extension_is_updated_first_in_a_session() -> None:
    """TimescaleDB refuses to be updated after a statement that has loaded it."""
    update = Statement("app", 'ALTER EXTENSION "timescaledb" UPDATE;', "", "timescaledb")
    lines = _script([Statement("app", "SELECT 1;"), update, Statement("app", "SELECT 2;")])
    connect = "\\connect -reuse-previous=on app"
    start = lines.index("SET timescaledb.disable_load = on;")
    assert lines[start - 1] == connect
    assert lines[lines.index(update.sql) - 1] == "RESET timescaledb.disable_load;"
    after = lines[lines.index(r"\endif") + 1 :]
    assert (after[0], after[-1]) == (connect, "SELECT 2;")


def test_a_restore_drops_nothing() -> None:
    absent = {"state": "absent"}
    wanted = page({"app": {}, "old": absent}, {"shop": absent, "app": {"schemas": {"s": absent}}})
    kept = wanted.without_absent()
    state = server(
        {"app": role(), "old": role()},
        {"app": database(schemas={**PUBLIC, "s": "app"}), "shop": database()},
    )
    assert sql(kept, state) == []


def test_a_recorded_page_is_read_back() -> None:
    """Otherwise a deploy would forget what the last one wanted, and neither revoke nor refuse."""
    schemas = {"public": {"read": ["team"]}, "sales": {}}
    cluster = cluster_with(
        postgresql_roles={"app": {}, "team": {"login": False}},
        postgresql_databases={"app": {"schemas": schemas, "extensions": ["pgaudit"]}},
    )
    recorded = json.loads(json.dumps(record.settings(cluster)))
    assert parse(recorded) == Objects(cluster.postgresql.roles, cluster.postgresql.databases)


def test_settings_of_another_version_are_ignored() -> None:
    assert parse({"postgresql_roles": {"app": {"unknown": True}}}) == NOTHING
