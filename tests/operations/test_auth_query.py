"""The function that PgBouncer calls as the superuser, on a real PostgreSQL."""

import json

import pytest

from pgha.facts.postgresql import PoolerAccess
from pgha.model.secrets.scram import OF_NO_PASSWORD
from pgha.operations.pgbouncer import ACCESS, is_granted
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = needs_postgres
GRANT = "\n".join(ACCESS)
AS_RELEASED = GRANT.replace(", pg_temp", "").replace("pg_catalog.pg_authid", "pg_authid")
# Each replaces a name in the function's body with a temporary object that runs the caller's code.
RECORDER = """
CREATE TEMP TABLE seen (name name);
CREATE FUNCTION pg_temp.record() RETURNS bool LANGUAGE sql
    AS 'INSERT INTO pg_temp.seen VALUES (current_user) RETURNING true';
"""
SHADOWS = {
    "catalog": "CREATE TEMP VIEW pg_authid AS SELECT * FROM pg_roles WHERE pg_temp.record();",
    "type": "CREATE DOMAIN pg_temp.text AS pg_catalog.text CHECK (pg_temp.record());",
}
CALL = "SELECT FROM pgbouncer.verifier('app'); SELECT DISTINCT name FROM pg_temp.seen;"


@pytest.fixture
def server():
    with running_server() as server:
        server.sql("CREATE ROLE app LOGIN PASSWORD 'secret'")
        yield server


def access(server):
    return json.loads(server.sql(PoolerAccess.query))


@pytest.mark.parametrize("shadow", SHADOWS)
def test_a_deploy_stops_temporary_objects_from_running_as_the_superuser(server, shadow):
    def users_that_ran_it():
        server.sql("GRANT TEMPORARY ON DATABASE postgres TO PUBLIC")
        return server.sql(RECORDER + SHADOWS[shadow] + CALL, "pgbouncer")

    server.sql(AS_RELEASED)
    assert users_that_ran_it() == "postgres"
    assert not is_granted(access(server))
    server.sql(GRANT)
    assert is_granted(access(server))
    assert users_that_ran_it() == ""
    assert server.sql("SELECT rolname FROM pgbouncer.verifier('app')", "pgbouncer") == "app"


def test_pgbouncer_gets_no_verifier_of_a_role_with_replication(server):
    query = "SELECT rolpassword FROM pgbouncer.verifier('app')"
    assert server.sql(GRANT + query) != OF_NO_PASSWORD
    assert server.sql(f"ALTER ROLE app REPLICATION; {query}") == OF_NO_PASSWORD


def test_default_privileges_and_views_do_not_stop_a_repair(server):
    server.sql(f"ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO app; {GRANT}")
    assert is_granted(access(server))
    server.sql(f"CREATE VIEW v AS SELECT * FROM pgbouncer.verifier('app'); {GRANT}")


@pytest.mark.parametrize("other", ["pg_read_all_data", "pg_write_all_data"])
def test_a_membership_does_not_hide_a_revoked_privilege(server, other):
    server.sql(f"{GRANT} REVOKE USAGE ON SCHEMA pgbouncer FROM pgbouncer")
    server.sql(f"GRANT {other} TO pgbouncer")
    assert not is_granted(access(server))


def test_a_former_owner_cannot_replace_the_body_during_a_repair(server):
    server.sql(f"{GRANT} ALTER FUNCTION pgbouncer.verifier OWNER TO app")
    change = "SET lock_timeout = 100; ALTER FUNCTION pgbouncer.verifier RESET search_path"
    psql = f"{server.bin}/psql -X -U app -d postgres -c '{change}'"
    server.sql("GRANT USAGE ON SCHEMA pgbouncer TO app")
    server.sql(GRANT.replace("\nALTER FUNCTION", f"\n\\! {psql}\nALTER FUNCTION"))
    assert is_granted(access(server))


def test_a_changed_search_path_is_noticed(server):
    server.sql(f"{GRANT} ALTER FUNCTION pgbouncer.verifier SET search_path = pg_catalog")
    assert not is_granted(access(server))
