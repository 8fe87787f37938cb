"""Tables, rows and databases return without their owner's code gaining any rights."""

import re
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from unittest.mock import Mock

import pytest

from pgha.model.errors import ClusterError
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.psql import Session, SessionError, Tools
from pgha.operations.sessions.put_back import database, owners, tables
from tests.support import tripwires
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]
# Neither role can log in. Only the temporary role needs a password here, as in a cluster.
ROLES = "CREATE ROLE app; CREATE ROLE guest; CREATE ROLE reader"
HBA = "local all postgres trust\nlocal all all scram-sha-256\n"
OPEN = "GRANT CREATE ON DATABASE live TO app; GRANT ALL ON SCHEMA public TO app, guest;"
CLOSE = "REVOKE ALL ON DATABASE live FROM PUBLIC, app"
CHECKED = "CREATE TABLE t (id int PRIMARY KEY CHECK (trip('t'))); INSERT INTO t VALUES (1), (2);"
PLAIN = "CREATE TABLE t (id serial PRIMARY KEY CHECK (id > 0)); INSERT INTO t VALUES (1), (2);"
# No dependency leads from this constraint to the domain, which it names by its OID.
HIDDEN = """CREATE DOMAIN d AS int CHECK (trip('hidden')); SELECT pg_catalog.format(
'CREATE TABLE s.t (id int PRIMARY KEY CHECK (array_in(''{1}'', %s, -1) IS NOT NULL))',
'd'::regtype::oid) \\gexec
INSERT INTO s.t VALUES (1), (2);"""
NEW_ID = "CREATE FUNCTION new_id() RETURNS int RETURN trip('default', 1);"
USERS = """CREATE TABLE users (id int PRIMARY KEY DEFAULT public.new_id());
INSERT INTO users VALUES (1), (2);"""
REFERS = "CREATE TABLE t (id int PRIMARY KEY REFERENCES users); INSERT INTO t VALUES (1), (2);"
UNDO = pytest.mark.parametrize("undo", ["put_back", "lost_rows"])


@pytest.fixture(scope="module", autouse=True)
def roles(scene):
    (scene.server.data / "pg_hba.conf").write_text(HBA)
    scene.server.sql(f"{ROLES}; SELECT pg_reload_conf()")


@pytest.fixture(autouse=True)
def nothing_fires_or_stays(scene):
    file = scene.server.home / "tripwires"
    file.unlink(missing_ok=True)
    yield
    assert not file.exists(), file.read_text()
    assert scene.server.sql("SELECT rolname FROM pg_roles WHERE rolname ~ '^pgha'") == ""


def wires(server):
    objects = tripwires.OBJECTS.replace(tripwires.FILE, str(server.home / "tripwires"))
    return f"SET SESSION AUTHORIZATION app; {objects}; RESET SESSION AUTHORIZATION;"


def happen(scene, setup, accident, later=""):
    """Let an accident happen in the database of tripwires. The scripts begin as its owner."""
    start = "SET SESSION AUTHORIZATION app;"
    scene.happen(
        f"{OPEN} {wires(scene.server)} {start} {setup}; RESET SESSION AUTHORIZATION",
        f"{start} {accident}",
        f"{start} {later}; RESET SESSION AUTHORIZATION; {CLOSE}",
    )
    (scene.server.home / "tripwires").unlink(missing_ok=True)  # the setup may be careless


def as_superuser(sql):
    return f"RESET SESSION AUTHORIZATION; {sql}"


def dump(server, name):
    lines = server.run("pg_dump", "-N", "replaced_*|pgha_lost_rows", name).splitlines()
    return Counter(line for line in lines if not re.search("restrict |setval", line))


@pytest.mark.parametrize(
    ("accident", "names"),
    [
        ("DROP TABLE orders, events, nested, secrets, moods, counted CASCADE", ["public.*"]),
        ("DROP TYPE priced, amount, span CASCADE; DROP TABLE orders, nested CASCADE", ["public.*"]),
        ("DELETE FROM nested", ["nested", "secrets", "moods", "counted", "events"]),
        ("TRUNCATE other_events", ["other_events"]),
        ("DROP TABLE other_events", ["other_events"]),
    ],
)
def test_tables_with_tripwires_return(scene, accident, names):
    happen(scene, "SELECT lo_create(7); UPDATE orders SET document = 7", accident)
    report = scene.put_back(*names)
    assert "could not" not in report
    assert scene.sql("COPY other_events TO STDOUT; COPY secrets TO STDOUT") == "1\n1"
    assert len(scene.sql("COPY nested (id) TO STDOUT").split()) == 500


@pytest.mark.parametrize("name", ["orders", "nested", "secrets", "counted", "events"])
def test_rows_with_tripwires_return(scene, name):
    happen(
        scene,
        "DROP TABLE events;"
        " CREATE TABLE events (id int PRIMARY KEY, o int REFERENCES orders ON DELETE CASCADE);"
        " INSERT INTO events VALUES (1, 1); SELECT lo_create(7); UPDATE orders SET document = 7",
        f"TRUNCATE {name} CASCADE",
    )
    assert {*scene.lost_rows(name).values()} == {"deleted: put back"}
    assert scene.sql("SELECT relforcerowsecurity FROM pg_class WHERE relname = 'secrets'") == "t"


@UNDO
def test_code_runs_as_its_owner_and_cannot_become_another_role(scene, undo):
    happen(
        scene,
        """CREATE FUNCTION who() RETURNS bool LANGUAGE plpgsql AS $$
        DECLARE command text;
        BEGIN
            IF session_user = 'app' THEN RETURN true; END IF;
            FOREACH command IN ARRAY ARRAY['SET ROLE postgres', 'SET ROLE guest',
                'SET SESSION AUTHORIZATION postgres', 'RESET ROLE; ALTER ROLE app CREATEROLE']
            LOOP
                BEGIN EXECUTE command; RETURN false;
                EXCEPTION WHEN insufficient_privilege THEN END;
            END LOOP;
            RETURN pg_has_role('app', 'usage');
        END$$; CREATE TABLE t (id int PRIMARY KEY CHECK (who())); INSERT INTO t VALUES (1);
        SET SESSION AUTHORIZATION guest; CREATE TABLE a AS SELECT 1 AS id""",
        "DELETE FROM t",
    )
    getattr(scene, undo)(*(["a", "t"] if undo == "put_back" else ["t"]))
    assert scene.sql("COPY t TO STDOUT") == "1"


def trap(command):
    """Return a table whose constraint runs a command while it is put back."""
    return f"""CREATE FUNCTION trap() RETURNS bool LANGUAGE plpgsql AS $f$ BEGIN
        IF session_user <> 'app' THEN {command}; END IF; RETURN true;
    END$f$; CREATE TABLE t (id int PRIMARY KEY CHECK (trap())); INSERT INTO t VALUES (1);"""


@pytest.mark.parametrize(
    "command",
    [
        "SET search_path = public, pg_catalog; SET standard_conforming_strings = off",
        "INSERT INTO public.orders (document) VALUES (NULL)",  # it has a deferred trigger
        "EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT public.note(''cursor'')'",
        "RESET ROLE; CREATE FUNCTION public.left_over() RETURNS bool SECURITY DEFINER RETURN true",
    ],
)
def test_what_code_leaves_in_the_session_gains_no_rights(scene, command):
    happen(scene, trap(command), "DROP TABLE t")
    assert scene.put_back("t") == ""
    owner = scene.sql("SELECT proowner::regrole FROM pg_proc WHERE proname = 'left_over'")
    assert owner in ("", "app")


def test_a_temporary_type_in_the_place_of_another_is_refused(scene):
    happen(scene, trap("CREATE DOMAIN pg_temp.text AS name"), "DROP TABLE t")
    scene.sql("GRANT TEMP ON DATABASE live TO app")
    with pytest.raises(ClusterError, match="code of app has created temporary objects"):
        scene.put_back("t")


@UNDO
@pytest.mark.parametrize(
    "setup",
    [
        PLAIN + as_superuser("ALTER TABLE t OWNER TO reader"),  # which has no CREATE
        PLAIN + "REVOKE ALL ON t FROM app",
        PLAIN
        + as_superuser("ALTER TABLE t OWNER TO reader; REVOKE ALL ON SCHEMA public FROM PUBLIC"),
        PLAIN + as_superuser("ALTER TABLE t OWNER TO pg_database_owner"),
        CHECKED + as_superuser("ALTER TABLE t OWNER TO reader"),
        CHECKED + as_superuser("CREATE VIEW v AS TABLE t"),
        CHECKED + "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO guest",
        CHECKED + "GRANT ALL ON t TO guest WITH GRANT OPTION; SET SESSION AUTHORIZATION guest;"
        " GRANT SELECT ON t TO reader",
        CHECKED + "CREATE TABLE u (id int PRIMARY KEY REFERENCES t ON DELETE CASCADE);"
        " INSERT INTO u VALUES (1);"
        " ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"
        " ALTER TABLE u ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        PLAIN + "CREATE TABLE u (id int PRIMARY KEY REFERENCES t ON DELETE CASCADE);"
        " CREATE TRIGGER x BEFORE INSERT ON u FOR EACH ROW EXECUTE FUNCTION tripping('u');"
        " INSERT INTO u VALUES (1);" + as_superuser("ALTER TABLE u OWNER TO guest"),
        NEW_ID + USERS + "GRANT REFERENCES ON users TO guest; SET SESSION AUTHORIZATION guest;"
        + REFERS,
        NEW_ID + USERS + as_superuser(REFERS),
        NEW_ID + PLAIN + "ALTER TABLE t ALTER id SET DEFAULT new_id();" + as_superuser(
            "CREATE TABLE v (id int REFERENCES t); CREATE STATISTICS x ON (id + 1) FROM t"),
        as_superuser(
            f"CREATE TABLE users AS SELECT 1 id UNION SELECT 2; ALTER TABLE users ADD UNIQUE (id);"
            f" {REFERS.replace('users', 'users (id)')} ALTER TABLE t OWNER TO app;"
            " CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';"
            " REVOKE ALL ON FUNCTION audit FROM PUBLIC;"
            " CREATE TRIGGER x BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION audit()"),
    ],
    ids=[
        "no CREATE", "no INSERT", "no USAGE", "of the database's owner", "code and no CREATE",
        "superuser's view", "default privileges", "another grantor", "forced", "two owners",
        "default of another owner", "superuser's key", "superuser's additions", "no REFERENCES",
    ],
)  # fmt: skip
def test_unusual_rights_are_not_refused(scene, undo, setup):
    happen(scene, setup, as_superuser("DELETE FROM t"))
    names = ["t", "u"] if "TABLE u " in setup else ["t"]
    getattr(scene, undo)(*names)
    assert dump(scene.server, "live") == dump(scene.server, "before")


@UNDO
@pytest.mark.parametrize(
    ("setup", "later", "code"),
    [
        (CHECKED + as_superuser("ALTER TABLE t OWNER TO postgres"), "", "function public.trip"),
        (
            "CREATE DOMAIN d AS int;" + as_superuser(PLAIN + "ALTER TABLE t ADD n d"),
            "ALTER DOMAIN d ADD CONSTRAINT query CHECK (query_to_xml("
            "'SELECT public.trip(''d'')', true, true, '') IS NOT NULL) NOT VALID",
            "constraint query, of app",
        ),
        ("CREATE DOMAIN d AS int;" + as_superuser(PLAIN + "ALTER TABLE t ADD n d"), "", "public.d"),
    ],
    ids=["superuser's table", "later domain", "domain without code"],
)
def test_code_that_would_gain_rights_is_refused(scene, undo, setup, later, code, monkeypatch):
    happen(scene, setup, as_superuser("DELETE FROM t"), later)
    changed = dump(scene.server, "live")
    with pytest.raises(ClusterError, match=f"(?s)code of another role.*{code}.*anyway"):
        getattr(scene, undo)("t")
    file = scene.server.home / "tripwires"
    assert (dump(scene.server, "live"), file.exists()) == (changed, False)
    monkeypatch.setattr(scene.options, "anyway", "yes")
    scene.sql("DROP SCHEMA IF EXISTS pgha_lost_rows CASCADE", "before")
    getattr(scene, undo)("t")
    assert scene.sql("COPY t (id) TO STDOUT") == "1\n2"
    file.unlink(missing_ok=True)


@UNDO
def test_a_missing_privilege_does_not_call_the_superuser(scene, undo):
    happen(scene, f"CREATE SCHEMA s; {HIDDEN} REVOKE ALL ON SCHEMA s FROM app", as_superuser(
        "DELETE FROM s.t"))  # fmt: skip
    getattr(scene, undo)("s.t")
    assert dump(scene.server, "live") == dump(scene.server, "before")


def test_a_view_in_a_closed_schema_uses_the_new_table(scene):
    view = "CREATE SCHEMA s; CREATE VIEW s.v AS TABLE t; REVOKE ALL ON SCHEMA s FROM app"
    happen(scene, PLAIN + view, "DELETE FROM t")
    assert scene.put_back("t") == ""
    assert dump(scene.server, "live") == dump(scene.server, "before")


def test_a_step_that_only_the_superuser_can_do_is_refused(scene, monkeypatch):
    child = f"CREATE TABLE p (); {PLAIN} ALTER TABLE t INHERIT p, OWNER TO app"
    happen(scene, as_superuser(child), "DROP TABLE t")
    with pytest.raises(ClusterError, match=r"(?s)rights of app: must be owner.*anyway"):
        scene.put_back("t")
    monkeypatch.setattr(scene.options, "anyway", "yes")
    assert scene.put_back("t") == ""


@pytest.mark.parametrize(
    ("setup", "report"),
    [
        ("ALTER TABLE t ALTER id SET DEFAULT new_id()", "^$"),
        ("CREATE INDEX ON t ((id + trip('index', 1)))", "view public.m could not.*public.trip"),
        (
            "SELECT pg_catalog.format('ALTER TABLE t ADD CONSTRAINT c"
            " CHECK (array_in(''{1}'', %s, -1) IS NOT NULL)', 'amount'::regtype::oid) \\gexec\n",
            "view public.m could not.*constraint c on.*anyway",
        ),
    ],
    ids=["default", "index", "stable function"],
)
def test_a_refused_optional_step_is_reported(scene, setup, report):
    view = as_superuser("CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM v")
    setup = f"{NEW_ID} {PLAIN} {setup}; CREATE VIEW v AS TABLE t; {view}"
    happen(scene, setup, "DROP TABLE t CASCADE")
    assert re.search(report, scene.put_back("t"))
    assert scene.sql("COPY t TO STDOUT") == "1\n2"


def test_a_key_to_a_table_with_code_of_another_owner(scene):
    happen(
        scene,
        PLAIN + "CREATE INDEX ON t ((id + trip('index', 1))); GRANT ALL ON t TO guest;"
        " SET SESSION AUTHORIZATION guest;"
        " CREATE TABLE u (id int PRIMARY KEY REFERENCES t ON DELETE CASCADE);"
        " INSERT INTO u VALUES (1)",
        "DELETE FROM t",
    )
    with pytest.raises(ClusterError, match=r"(?s)code of another role.*public.trip.*anyway"):
        scene.lost_rows("t")
    scene.sql("ALTER TABLE u DROP CONSTRAINT u_id_fkey")
    assert re.search("u_id_fkey.*as guest.*public.trip.*It was: ALTER", scene.put_back("t"))


@pytest.mark.parametrize(
    ("user", "later", "name"),
    [
        (REFERS, "", "users"),
        (REFERS, "", "t"),
        (REFERS, "ALTER TABLE t RENAME CONSTRAINT t_id_fkey TO renamed", "t"),
        ("CREATE VIEW v AS SELECT id, 1::amount FROM users", "", "users"),
        ("CREATE TABLE t (); CREATE POLICY p ON t USING (1::amount IN (TABLE users))", "", "users"),
    ],
    ids=["key of another table", "own key", "renamed key", "view", "policy"],
)
def test_a_refusal_takes_nothing_from_the_live_database(scene, user, later, name, monkeypatch):
    indexed = f"{NEW_ID} {USERS} CREATE INDEX ON users ((id + trip('index', 1)));"
    happen(scene, indexed + as_superuser(user), "SELECT", as_superuser(later))
    unchanged = dump(scene.server, "live")
    with pytest.raises(ClusterError, match=r"(?s)code of another role.*anyway"):
        scene.put_back(name)
    assert dump(scene.server, "live") == unchanged
    file = scene.server.home / "tripwires"
    assert not file.exists()
    monkeypatch.setattr(scene.options, "anyway", "yes")
    assert scene.put_back(name) == ""
    assert dump(scene.server, "live") == dump(scene.server, "before")
    file.unlink(missing_ok=True)


@pytest.mark.parametrize(
    ("setup", "code"),
    [
        (
            "CREATE DOMAIN d AS int; CREATE TABLE t (id d PRIMARY KEY); INSERT INTO t VALUES (1);"
            " REVOKE INSERT ON t FROM app",
            "ALTER DOMAIN public.d ADD CHECK (public.trip('late')) NOT VALID",
        ),
        (
            "CREATE TABLE users (id int PRIMARY KEY); INSERT INTO users VALUES (1), (2);"
            + as_superuser(REFERS),
            "CREATE INDEX ON public.users ((id + public.trip('late', 1)))",
        ),
    ],
    ids=["domain", "index"],
)
def test_code_that_is_added_during_the_wait_for_a_lock_gains_no_rights(scene, setup, code):
    happen(scene, setup, as_superuser("DELETE FROM t"))
    table = "users" if "users" in setup else "t"
    with scene.database("live") as owner, ThreadPoolExecutor() as threads:
        owner.session.run(f"SET SESSION AUTHORIZATION app; BEGIN; LOCK public.{table}")
        result = threads.submit(scene.lost_rows, "t")
        while not result.done() and not scene.sql("SELECT 1 FROM pg_locks WHERE NOT granted"):
            time.sleep(0.1)
        owner.session.run(f"{code}; COMMIT")
        assert bool(result.exception()) == (table == "users")


def test_a_failed_cleanup_is_no_failure(scene, monkeypatch):
    happen(scene, PLAIN, "DROP TABLE t")
    with monkeypatch.context() as patches:
        patches.setattr(owners, "DROP_ROLES", "SELECT 1 / 0")
        patches.setattr(owners, "tell", scene.warnings.append)
        assert scene.put_back("t") == ""
    assert "could not drop the role" in scene.warnings[-1]
    expires = "SELECT rolvaliduntil < now() + '1 h' FROM pg_roles WHERE rolname ~ '^pgha'"
    assert scene.sql(expires) == "t"
    scene.server.sql(owners.DROP_ROLES)


def test_a_closed_database_stays_closed(scene, monkeypatch):
    happen(scene, PLAIN, "DROP TABLE t")
    scene.sql("ALTER DATABASE live CONNECTION LIMIT 0")
    if int(scene.sql("SHOW server_version_num")) < 170000:
        with pytest.raises(ClusterError, match=r"(?s)CONNECTION LIMIT 0.*anyway"):
            scene.put_back("t")
        monkeypatch.setattr(scene.options, "anyway", "yes")
    assert scene.put_back("t") == ""
    assert scene.sql("SELECT datconnlimit FROM pg_database WHERE datname = 'live'") == "0"


@pytest.mark.parametrize(
    "grants",
    [
        "",
        "GRANT CONNECT ON DATABASE shut TO guest WITH GRANT OPTION;"
        " SET ROLE guest; GRANT CONNECT ON DATABASE shut TO reader",
    ],
    ids=["default", "another grantor"],
)
def test_no_client_enters_a_database_until_it_is_complete(scene, monkeypatch, grants):
    scene.server.sql("DROP DATABASE IF EXISTS shut; ALTER ROLE app LOGIN PASSWORD 'x'")
    entered = []

    def can_enter():
        address = f"{live.conninfo} user=app options=''"
        with closing(Session(live.tools, "client", address, "x")) as client:
            with suppress(SessionError):
                return client.value("true")
            return False

    def run_after_a_client(session, sql):
        if not sql:  # the login
            entered.append(can_enter())
        return Session.run(session, sql)

    def load():
        with running_server() as server, closing(live.session):
            server.sql(f"{ROLES}; CREATE DATABASE shut OWNER app; {grants}")
            server.sql(f"SET ROLE app; {PLAIN}", database="shut")
            copy = Database(live.tools, "copy", str(server.home), server.port, "shut")
            privileges = server.sql(acl)
            database.make_room(live)
            with closing(copy.session):
                database.load(copy, live)
            return privileges

    acl = """SELECT unnest(coalesce(datacl, acldefault('d', datdba)))::text FROM pg_database
        WHERE datname = 'shut' ORDER BY 1"""
    monkeypatch.setattr(owners.OwnerSession, "run", run_after_a_client)
    with scene.database("shut") as live:
        with monkeypatch.context() as patches:
            patches.setattr(tables, "become_owner", Mock(side_effect=KeyError))
            with pytest.raises(KeyError):
                load()
        entered.append(can_enter())
        assert load() == scene.server.sql(acl)
        assert ({*entered}, can_enter()) == ({False}, True)
        with pytest.raises(ClusterError, match="it exists"):
            database.make_room(live)
    scene.server.sql("ALTER ROLE app NOLOGIN PASSWORD NULL")


def test_an_extension_returns_unless_its_script_could_call_code(scene):
    happen(
        scene,
        "CREATE SCHEMA s; CREATE EXTENSION ltree SCHEMA s; CREATE TABLE s.t (path s.ltree)",
        "DROP EXTENSION ltree CASCADE",
        "CREATE FUNCTION s.nlevel(int) RETURNS int RETURN 1",
    )
    with pytest.raises(ClusterError, match=r"(?s)extension ltree.*function s.nlevel\(integer\)"):
        scene.put_back("s.t")
    scene.sql("ALTER FUNCTION s.nlevel(int) RENAME TO depth")
    assert scene.put_back("s.t") == ""


def test_the_role_of_a_killed_run_is_dropped(scene):
    happen(scene, PLAIN, "DROP TABLE t")
    scene.sql(f"CREATE ROLE pgha_put_back_{'0' * 16} SUPERUSER IN ROLE app")
    scene.put_back("t")
    assert scene.sql("SELECT rolname FROM pg_roles WHERE rolname ~ '^pgha_put_back'") == ""


def test_a_database_with_tripwires_returns(scene, monkeypatch):
    logins = Mock(wraps=owners.logged_in)
    monkeypatch.setattr(owners, "logged_in", logins)
    with running_server() as server:
        objects = wires(scene.server) + (
            "GRANT CREATE ON SCHEMA public TO guest; CREATE EXTENSION ltree;"
            " SELECT lo_from_bytea(7, 'x'); GRANT SELECT ON LARGE OBJECT 7 TO reader;"
            f" {PLAIN} ALTER TABLE t OWNER TO reader; SET SESSION AUTHORIZATION guest;"
            " CREATE TABLE u AS SELECT 1; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app;"
            " RESET SESSION AUTHORIZATION; COMMENT ON DATABASE shop IS 'mine';"
            " REVOKE ALL ON DATABASE shop FROM PUBLIC; ALTER DATABASE shop CONNECTION LIMIT 9;"
        )
        server.sql(f"{ROLES}; CREATE DATABASE shop OWNER app")
        server.sql(objects + tripwires.parameters("shop", "app", tripwires.MILD), database="shop")
        options = "dbname=shop options='-c role=none'"
        before = server.run("pg_dump", "--create", options)
        copy = Database(Tools("here", str(server.bin)), "copy", str(server.home), 5999, "shop")
        with scene.database("shop") as live, closing(copy.session):
            database.load(copy, live)
    assert logins.call_count == 3  # before, for and after the rows
    after = scene.server.run("pg_dump", "--create", options)
    assert re.sub(r"restrict \w+", "", after) == re.sub(r"restrict \w+", "", before)
