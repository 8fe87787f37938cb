"""What clients leave on pooled connections goes away, and planned changes wait for them."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import psycopg
import pytest

from tests.e2e.support import checks, deadlines, settings
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]

# The rows "never" of PgBouncer's table of SQL features, and how to find each. Only a superuser can
# LOAD a library from outside of plugins/, and the pooled port admits none.
LEFTOVERS = {
    "SET lock_timeout = 7": "pg_settings WHERE name = 'lock_timeout' AND setting = '7'",
    "SET ROLE app": "current_setting('role') role WHERE role = 'app'",
    "LISTEN news": "pg_listening_channels()",
    "DECLARE held CURSOR WITH HOLD FOR SELECT": "pg_cursors WHERE is_holdable",
    "PREPARE own AS SELECT": "pg_prepared_statements WHERE from_sql",
    "CREATE TEMP TABLE kept ()": "pg_class WHERE relpersistence = 't'",
    "SELECT pg_advisory_lock(7)": "pg_locks WHERE locktype = 'advisory'",
}
FOUND = "SELECT " + ", ".join(f"EXISTS (SELECT FROM {each})" for each in LEFTOVERS.values())


def found(session):
    return {*session.execute(FOUND, prepare=False).fetchone()}


@pytest.fixture
def session():
    """A client of a pool whose only connection has all leftovers."""
    pgha("reconnect", "app")
    with bed.connect(bed.POOLED) as session:
        session.execute(";".join(LEFTOVERS))
        assert found(session) == {True}
        yield session


def wait_for_rest(database):
    servers = f"cd /; psql -At -h /run/pgbouncer -p {bed.POOLED} -c 'SHOW SERVERS'"
    bed.wait_until(
        "its rest",
        lambda: f"|{database}|none|used|" in bed.on("haproxy", servers, user="pgbouncer"),
    )


def test_an_idle_connection_is_reset(session):
    pid = session.execute("SELECT pg_backend_pid()").fetchone()
    wait_for_rest("app")
    assert found(session) == {False}
    assert session.execute("SELECT pg_backend_pid()").fetchone() == pid


def test_a_reset_connection_for_reads_stays_read_only():
    with bed.connect(bed.POOLED, dbname="app_ro") as reader:
        reader.execute("SELECT")
        wait_for_rest("app_ro")
        assert reader.execute("SHOW default_transaction_read_only").fetchone() == ("on",)


def test_a_busy_connection_is_replaced(session):
    end = time.monotonic() + deadlines.SERVICE_BACK
    while found(session) != {False}:
        assert time.monotonic() < end
        session.execute("SELECT pg_sleep(0.5)")


def test_reconnect_waits_for_the_transaction(session):
    with session.transaction():
        session.execute("SET lock_timeout = 7")
        assert "on haproxy and haproxy2" in pgha("reconnect", "app")
        assert True in found(session)
    assert session.execute("SHOW lock_timeout").fetchone() == ("0",)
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


def test_the_check_names_a_client_that_listens(session):
    with bed.connect(bed.RW) as sender:
        session.execute("LISTEN news")
        sender.execute("NOTIFY news")
    assert "LISTEN" in checks.described()["sessions"]


@pytest.mark.parametrize("database", ["app", "app_ro"])
def test_a_statement_from_before_a_migration_renews_its_pool(database):
    since, query = time.time(), f"TABLE of_{database}"
    renewals = f"journalctl -q -u pgha-unfreeze --since @{since:.0f}"
    with bed.connect(bed.RW) as direct, bed.connect(bed.POOLED, dbname=database) as pooled:

        def columns():
            with suppress(psycopg.errors.FeatureNotSupported, psycopg.errors.UndefinedTable):
                return len(pooled.execute(query, prepare=True).description or ())

        pgha("reconnect")
        direct.execute(f"CREATE {query} (a int)")
        bed.wait_until("the table", lambda: columns() == 1)
        direct.execute(f"ALTER {query} ADD b int")
        while columns() != 2:  # without a pause, which would reset the connection
            assert time.time() < since + deadlines.SERVICE_BACK
    bed.wait_until("its log", lambda: f"pools of {database} " in bed.on("haproxy", renewals))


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
