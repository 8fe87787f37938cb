"""No pooled client gets what another one has left, and planned changes wait for them."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg
import pytest

from tests.e2e.support import checks, deadlines, leftovers, settings
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]


@pytest.fixture(scope="module")
def objects(deployed):
    with bed.connect(bed.RW) as direct:
        direct.execute(leftovers.OBJECTS)


@pytest.fixture
def clients(objects):
    """Two clients of a pool that has one new connection."""
    pgha("reconnect", "app")
    with bed.connect(bed.POOLED) as first, bed.connect(bed.POOLED) as second:
        yield first, second


def test_a_session_of_its_own_keeps_each_kind_of_state(objects):
    with bed.connect(bed.RW) as direct:
        pid = leftovers.leave(direct)
        assert leftovers.find(direct) == (pid, {*leftovers.SOURCES})


def test_the_next_client_of_a_connection_gets_no_state(clients):
    first, second = clients
    pid = leftovers.leave(first)
    assert leftovers.find(second) == (pid, set())


def test_a_client_that_is_lost_in_a_transaction_leaves_no_state(clients):
    """PgBouncer closes that connection, so the reset has no part in this."""
    first, second = clients
    first.execute("BEGIN")
    pid = leftovers.leave(first)
    first.pgconn.finish()
    next_pid, state = leftovers.find(second)
    assert (next_pid != pid, state) == (True, set())


def test_a_client_that_is_lost_in_a_pipeline_leaves_no_state(clients):
    """Without a Sync, PgBouncer closes that connection, too."""
    first, second = clients
    first.pgconn.enter_pipeline_mode()
    for statement in ("BEGIN", *leftovers.SOURCES, "COMMIT"):
        first.pgconn.send_query_params(statement.encode(), None)
    first.pgconn.send_flush_request()
    assert first.pgconn.get_result().command_status == b"BEGIN"
    first.pgconn.finish()
    assert leftovers.find(second)[1] == set()


@pytest.mark.parametrize("command", ["SET", "SET LOCAL"])
def test_a_tenant_lasts_for_its_transaction(clients, command):
    first, second = clients
    with first.transaction():
        first.execute(f"{command} app.tenant = 'a'")
        assert first.execute("SHOW app.tenant").fetchone() == ("a",)
    assert second.execute("SHOW app.tenant").fetchone() == ("",)


def test_the_timeout_of_a_client_does_not_end_the_reset(clients):
    first, second = clients
    with first.transaction():
        pid = leftovers.leave(first)
        first.execute(leftovers.SLOW_TO_RESET)
    assert leftovers.find(second) == (pid, set())


def test_a_serializable_reader_does_not_break_the_next_one():
    with bed.connect(bed.POOLED, dbname="app_ro") as reader:
        reader.execute("SET default_transaction_isolation = serializable")
    with bed.connect(bed.POOLED, dbname="app_ro") as reader:
        assert reader.execute("SHOW transaction_isolation").fetchone() == ("read committed",)


def test_a_prepared_statement_outlasts_resets_and_a_migration(clients):
    first, second = clients
    second.execute("CREATE TABLE migrated AS SELECT 1 AS a")
    assert first.execute("TABLE migrated", prepare=True).fetchall() == [(1,)]
    second.execute("ALTER TABLE migrated ADD b int DEFAULT 2")
    assert first.execute("TABLE migrated", prepare=True).fetchall() == [(1, 2)]


def test_a_reset_connection_for_reads_stays_read_only():
    with bed.connect(bed.POOLED, dbname="app_ro") as reader:
        for statement in ("SELECT", "SET default_transaction_read_only = off", "DISCARD ALL"):
            with bed.connect(bed.POOLED, dbname="app_ro") as other:
                other.execute(statement)
            assert reader.execute("SHOW default_transaction_read_only").fetchone() == ("on",)


@pytest.fixture
def without_reset():
    bed.deploy("--data", "pgbouncer_reset_connections=false", "--data", "phases=haproxy")
    yield
    bed.deploy("--data", "phases=haproxy")


def test_without_the_reset_state_stays_and_the_check_names_a_listener(without_reset, clients):
    first, second = clients
    with bed.connect(bed.RW) as sender:
        leftovers.leave(first)
        assert "SET app.tenant = 'a'" in leftovers.find(second)[1]
        sender.execute("NOTIFY news")
    assert "LISTEN" in checks.described()["sessions"]


def test_reconnect_waits_for_the_transaction(clients):
    client, backend = clients[0], "SELECT pg_backend_pid()"
    with client.transaction():
        pid = client.execute(backend).fetchone()
        assert "on haproxy and haproxy2" in pgha("reconnect", "app")
        assert client.execute(backend).fetchone() == pid
    assert client.execute(backend).fetchone() != pid
    assert "there is no pool for database App" in pgha("reconnect", "App", status=1)


HELD_LOGINS = """
CREATE FUNCTION hold() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN
    IF session_user = 'app' THEN PERFORM pg_advisory_xact_lock_shared(1); END IF;
END$$;
CREATE EVENT TRIGGER hold ON login EXECUTE FUNCTION hold()"""
IN_LOGIN = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"
WAITS_FOR_LOGINS = "until pgrep -f 'psql -XAq[R]'; do sleep 0.05; done"


def pause():
    bed.on("haproxy", "systemctl start pgha-pause-pools && systemctl stop pgha-pause-pools")


@contextmanager
def held_logins():
    """Let the logins of app wait for an advisory lock."""
    bed.on(bed.primary(), "psql -v ON_ERROR_STOP=1 app", user="postgres", stdin=HELD_LOGINS)
    try:
        yield
    finally:
        bed.on(bed.primary(), "psql -c 'DROP FUNCTION hold CASCADE' app", user="postgres")


@pytest.mark.parametrize("change", [lambda: pgha("reconnect"), pause], ids=["reconnect", "pause"])
def test_a_planned_change_ends_no_login_of_pgbouncer(change):
    """PgBouncer would count it as failed, and disconnect the clients of that pool."""
    with bed.connect(bed.POOLED) as client, bed.connect(bed.RW) as direct, held_logins():
        pgha("reconnect")
        with ThreadPoolExecutor() as threads, direct.transaction():
            direct.execute("SELECT pg_advisory_xact_lock(1)")
            query = threads.submit(client.execute, "SELECT pg_backend_pid()")
            bed.wait_until("a login", lambda: direct.execute(IN_LOGIN).fetchone())
            login = direct.execute(IN_LOGIN).fetchone()
            changed = threads.submit(change)
            bed.on("haproxy", f'timeout 30 sh -c "{WAITS_FOR_LOGINS}"', check=False)
        changed.result()
        assert query.result().fetchone() == login


@contextmanager
def transactions(*databases):
    """Keep transactions open nearly all the time, and fail if one of them is ended."""
    errors, done = [], threading.Event()

    def work(database):
        try:
            with bed.connect(bed.POOLED, host=bed.VIRTUAL_IP, dbname=database) as client:
                while not done.is_set():
                    with client.transaction():
                        client.execute("SELECT pg_sleep(0.3)")
        except psycopg.Error as error:
            errors.append(f"{database}: {error}")

    threads = [threading.Thread(target=work, args=[name]) for name in databases * 3]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()
    assert errors == []


def test_restarts_end_no_transaction():
    bed.sql(bed.primary(), 'CREATE DATABASE "by hand" OWNER app')
    with transactions("app", "app_ro", "by hand"):
        bed.deploy("--data", settings.parameters(shared_buffers="144MB"))
        for node in bed.NODES:
            bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
            pgha("restart", node, "-y")
    assert settings.values("shared_buffers") == {"144MB"}


def test_a_long_transaction_ends_the_deploy_and_the_next_one_completes_it():
    options = ("--data", settings.parameters(shared_buffers="136MB"), "--data", "phases=patroni")
    with bed.connect(bed.POOLED) as client, client.transaction():
        ((pid,),) = client.execute("SELECT pg_backend_pid()")
        run = bed.pyinfra("deploy.py", "-y", *options)
        assert (run.code, f"pg_terminate_backend({pid})" in run.stderr) == (1, True), run.stderr
    bed.deploy(*options)
    assert settings.values("shared_buffers") == {"136MB"}
