"""What applications can do in postgres and template1 after a deploy, on a real PostgreSQL."""

from collections.abc import Iterator
from typing import Any

import psycopg
import pytest

from pgha.facts.databases import ServerObjects
from pgha.model.databases import changes
from pgha.operations.postgresql.databases import _script
from tests.support.local_facts import read
from tests.support.local_postgres import Server, needs_postgres, running_server
from tests.support.server_states import NOTHING, page

pytestmark = [pytest.mark.slow, needs_postgres]
# The schema public is as PostgreSQL 14 has created it. Each role has a large object already.
BEFORE = """
CREATE ROLE app LOGIN CREATEDB; CREATE ROLE shop LOGIN; CREATE ROLE monitoring LOGIN;
GRANT CREATE ON SCHEMA public TO PUBLIC; CREATE EXTENSION pg_stat_statements;
SET ROLE app; SELECT lo_create(1); SET ROLE shop; SELECT lo_create(2);
"""
OWN_OBJECT = "(SELECT min(oid) FROM pg_largeobject_metadata WHERE lomowner = user::regrole)"
STORES = {
    "CREATE TABLE public.t ()",
    "CREATE FUNCTION public.f() RETURNS int RETURN 1",
    "CREATE TEMPORARY TABLE t ()",
    "SELECT lo_creat(-1)",
    "SELECT lo_create(0)",
    "SELECT lo_from_bytea(0, 'data')",
    f"SELECT lo_put({OWN_OBJECT}, 0, 'data')",
    f"SELECT lowrite(lo_open({OWN_OBJECT}, 131072), 'data')",
    f"SELECT lo_truncate(lo_open({OWN_OBJECT}, 131072), 9)",
    f"SELECT lo_truncate64(lo_open({OWN_OBJECT}, 131072), 9)",
}


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    with running_server() as server:
        monkeypatch.setenv("PGHOST", str(server.home))
        server.sql(BEFORE)
        yield server


def deploy(server: Server, **databases: Any) -> list[str]:
    wanted = page({"app": {}, "shop": {}}, databases)
    state = read(ServerObjects(), psql=f"{server.bin}/psql", port=server.port, schemas={})
    statements = changes(wanted, NOTHING, state, {})
    server.sql("\n".join(["SET search_path = pg_catalog;", *_script(statements)]))
    return [statement.text for statement in statements]


def connect(server: Server, user: str, database: str = "postgres") -> psycopg.Connection[Any]:
    return psycopg.connect(port=server.port, user=user, dbname=database, autocommit=True)


def allowed(server: Server, user: str, database: str = "postgres") -> set[str]:
    """Return the ways to store something that work. None of them leaves anything behind."""
    working = set()
    with connect(server, user, database) as connection:
        for statement in STORES:
            try:
                with connection.transaction(force_rollback=True):
                    connection.execute(statement.encode())
            except psycopg.errors.InsufficientPrivilege:
                continue
            working.add(statement)
    return working


def test_applications_can_connect_to_postgres_but_store_nothing(server: Server) -> None:
    assert allowed(server, "app") == STORES
    server.sql("GRANT CREATE ON DATABASE postgres TO PUBLIC")
    deploy(server)
    assert allowed(server, "app") == set()
    with pytest.raises(AssertionError, match="permission denied for database"):
        server.sql("CREATE SCHEMA own", "app")
    assert server.sql("SELECT lo_unlink(1)", "app") == "1", "what it had stored is not lost"
    assert deploy(server) == []


@pytest.mark.parametrize(
    "change",
    [
        "CREATE TABLE orders (); ALTER TABLE orders OWNER TO shop",
        "CREATE TABLE orders (); GRANT INSERT ON orders TO shop",
        'CREATE ROLE "a ""team" ROLE shop; CREATE TABLE o (); GRANT ALL ON o TO "a ""team"',
        "ALTER DATABASE postgres OWNER TO shop",
    ],
)
def test_only_the_application_whose_database_is_postgres_keeps_it(
    server: Server, change: str
) -> None:
    server.sql(f"{change}; GRANT SELECT ON pg_stat_statements, pg_shadow TO app")
    server.sql("CREATE TABLE metrics (); GRANT SELECT ON metrics TO monitoring")
    with connect(server, "app") as connection:
        connection.execute("CREATE TEMPORARY TABLE kept ()")
        assert not any("monitoring" in statement for statement in deploy(server))
    assert allowed(server, "shop") == STORES
    assert allowed(server, "app") == set()
    assert deploy(server) == []


def test_template1_is_closed_and_can_still_be_copied(server: Server) -> None:
    with connect(server, "app", "template1") as connection:
        deploy(server)
        with pytest.raises(psycopg.OperationalError):
            connection.execute("SELECT pg_sleep(5)")
    with pytest.raises(psycopg.OperationalError, match="permission denied for database"):
        connect(server, "app", "template1")
    server.run("createdb", "-U", "app", "own")
    server.sql("SELECT lo_create(1)", "app", "own")
    assert allowed(server, "app", "own") == STORES


def test_a_new_database_gets_only_what_a_superuser_has_put_into_template1(server: Server) -> None:
    objects = "SELECT count(*) FROM pg_largeobject_metadata"
    server.sql(
        "CREATE ROLE admin SUPERUSER; SET ROLE admin; SELECT lo_create(1)", database="template1"
    )
    deploy(server, first={"owner": "shop"})
    assert server.sql(objects, database="first") == "1"
    server.sql("SET ROLE app; SELECT lo_create(2)", database="template1")
    deploy(server, second={"owner": "shop"})
    assert server.sql(objects, database="second") == "0"
    assert server.sql(objects, database="template1") == "2"


def test_a_copy_of_template0_has_the_encoding_of_template1(server: Server) -> None:
    server.sql(
        "ALTER DATABASE template1 IS_TEMPLATE false; DROP DATABASE template1;"
        " CREATE DATABASE template1 TEMPLATE template0 IS_TEMPLATE true"
        " ENCODING 'LATIN2' LOCALE 'C'"
    )
    server.sql("SET ROLE app; SELECT lo_create(2)", database="template1")
    deploy(server, second={"owner": "shop"})
    assert server.sql("SHOW server_encoding", database="second") == "LATIN2"
