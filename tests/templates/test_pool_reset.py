"""PgBouncer ignores an error of its reset. So that must succeed, or end the connection."""

import psycopg
import pytest

from tests.e2e.support import leftovers
from tests.support.local_postgres import needs_postgres, running_server
from tests.support.rendered import pgbouncer_ini

pytestmark = needs_postgres


@pytest.fixture
def server():
    with running_server() as server:
        server.sql("CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app")
        server.sql(leftovers.OBJECTS, user="app")
        yield server


def connect(server):
    login = {"host": str(server.home), "port": server.port, "user": "app", "dbname": "postgres"}
    return psycopg.connect(**login, autocommit=True, prepare_threshold=None)


def reset(session):
    session.execute(pgbouncer_ini()["pgbouncer"]["server_reset_query"])


def test_the_reset_removes_all_state_in_spite_of_the_clients_timeout(server):
    with connect(server) as session:
        pid = leftovers.leave(session)
        session.execute(leftovers.SLOW_TO_RESET)
        reset(session)
        assert leftovers.find(session) == (pid, set())
        assert session.execute("SHOW exit_on_error").fetchone() == ("off",)


def test_the_reset_works_after_a_serializable_client_of_a_replica(server):
    (server.data / "standby.signal").touch()
    server.crash()
    with connect(server) as session:
        session.execute("SET default_transaction_isolation = serializable")
        reset(session)
        assert session.execute("SELECT pg_is_in_recovery()").fetchone() == (True,)


def test_a_reset_that_fails_ends_the_connection(server):
    server.sql("REVOKE EXECUTE ON FUNCTION pg_advisory_unlock_all FROM PUBLIC")
    with connect(server) as session:
        with pytest.raises(psycopg.Error, match="permission denied"):
            reset(session)
        assert session.closed
