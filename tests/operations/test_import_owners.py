"""An import runs no code with more rights than its owner has, on either side.

Both sides are servers on this machine, which also takes the place of the primary. An import needs
PostgreSQL 17: --postgres-bin names it. The oldest version that is installed is a source, too.
"""

import pytest

from pgha.model.errors import ClusterError
from pgha.model.sql import name_of
from pgha.operations.sessions.importing import (
    actions,
    address,
    comparison,
    remainder,
    replication,
    schema,
    subscription,
    switch,
)
from pgha.operations.util.wait import within
from tests.support import tripwires
from tests.support.local_import import log_of, sides, sql
from tests.support.local_postgres import needs_postgres
from tests.support.tripwires import OWNER, as_owner

__all__ = ["sides"]
pytestmark = [pytest.mark.slow, needs_postgres]
WRITES = """
SET search_path = public;
INSERT INTO orders DEFAULT VALUES; INSERT INTO events SELECT max(id) FROM orders;
UPDATE orders SET later = 5; UPDATE nested SET amounts = '{2}' WHERE id = 1;
INSERT INTO secrets SELECT max(id) FROM orders; DELETE FROM events WHERE id = 1;
TRUNCATE counted;
"""
FORCED = """
CREATE TABLE tenants AS SELECT 1 AS id; ALTER TABLE tenants ADD PRIMARY KEY (id),
    ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
"""
CHECKED = """
CREATE FUNCTION fine(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN true; END';
CREATE TABLE items (id int PRIMARY KEY CHECK (fine(id)));
"""
JOB = """
CREATE EXTENSION seg; CREATE SCHEMA cron; GRANT USAGE ON SCHEMA cron TO PUBLIC;
CREATE TABLE cron.job (jobid, username) AS VALUES (1, 'postgres'), (2, 'other');
ALTER EXTENSION seg ADD TABLE cron.job; GRANT SELECT ON cron.job TO PUBLIC;
UPDATE pg_extension SET extconfig = '{cron.job}'::regclass[], extcondition = '{""}'
WHERE extname = 'seg'
"""


def leftovers(server):
    return sql(server, "SELECT rolname FROM pg_roles WHERE rolname ~ 'pgha'")


def refusal(call):
    with pytest.raises(ClusterError, match="more rights than its owner") as error:
        call()
    assert "anyway" in error.value.hint
    return error.value.details


def test_a_preview_and_a_dump_run_no_code_as_the_superuser(sides):
    sides.plant('CREATE TABLE "new\nline \\ *" AS SELECT 1 AS id; CREATE TABLE bare AS SELECT;')
    assert sides.begin(is_dump=True, preview=True) == 0
    assert sides.begin(is_dump=True) == 0
    assert (sides.fired(), leftovers(sides.target)) == (set(), "")


@pytest.mark.parametrize("sides", [-1, 0], ids=["same", "oldest"], indirect=True)
@pytest.mark.parametrize("force", ["FORCE", "NO FORCE"])
def test_both_directions_run_no_code_as_the_superuser(sides, force):
    sides.plant(f"ALTER TABLE secrets {force} ROW LEVEL SECURITY;")
    assert sides.begin() == 0
    for writer, to_cluster in ((sides.source, True), (sides.target, False), (sides.source, True)):
        sql(writer, as_owner(OWNER, WRITES))
        sides.require_equal()
        sides.switch(to_cluster)
    assert actions.finish(sides.primary, None, keeps=True) == 0
    assert (sides.fired(), leftovers(sides.source), leftovers(sides.target)) == (set(), "", "")
    assert sql(sides.source, "SELECT setconfig FROM pg_db_role_setting WHERE setrole <> 0") == ""


def test_a_difference_and_a_cancel_run_no_code_as_the_superuser(sides):
    sides.plant()
    assert sides.begin() == 0
    sql(sides.source, as_owner(OWNER, "ALTER TABLE orders ALTER later SET DEFAULT 2"))
    assert actions.show(sides.primary, None) == actions.DIFFERENT
    assert actions.finish(sides.primary, None, keeps=False) == 0
    assert sides.fired() == set()
    assert sides.target.sql("SELECT rolname FROM pg_roles WHERE rolname ~ 'pgha'") == ""


def test_a_subscription_of_0_6_0_loses_the_rights_of_the_superuser(sides, monkeypatch):
    sides.plant()
    with monkeypatch.context() as patch:
        former = "ALTER SUBSCRIPTION {} SET (run_as_owner = true)"
        patch.setattr(replication, "confine", lambda _, s: s.session.run(former.format(s.name)))
        assert sides.begin() == 0
    assert sides.fired()
    assert actions.resume(sides.primary, None) == 0
    (sides.source.home / "tripwires").unlink()
    sql(sides.source, as_owner(OWNER, WRITES))
    sides.switch()
    assert actions.finish(sides.primary, None, keeps=True) == 0
    assert sides.fired() == set()


def test_an_interrupted_dump_is_closed_until_it_is_completed(sides, monkeypatch):
    sql(sides.source, f"{CHECKED} INSERT INTO items VALUES (1); ALTER TABLE items OWNER TO other")
    sides.target.sql("CREATE ROLE early; CREATE DATABASE shop; GRANT ALL ON DATABASE shop TO early")
    clients = (
        "SELECT count(*) FROM pg_roles WHERE rolname !~ '^(pg|postgres)'"
        " AND has_database_privilege(oid, 'shop', 'CONNECT')"
    )
    with monkeypatch.context() as patch:
        calls = iter([schema._pipe])
        patch.setattr(schema, "_pipe", lambda *words, **more: next(calls)(*words, **more))
        with pytest.raises(StopIteration):
            sides.begin(is_dump=True)
    assert sql(sides.target, f"TABLE items; {clients}").split() == ["1", "0"]
    owner = "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = 'shop'"
    assert sql(sides.target, owner) == "postgres"  # an owner could grant CONNECT
    assert actions.resume(sides.primary, None) == 0
    assert sql(sides.target, owner) == OWNER
    assert sql(sides.target, "TABLE items; SELECT FROM pg_namespace WHERE nspname ~ 'pgha'") == "1"
    assert sql(sides.target, clients) == "3"
    assert "early=CTc" in sql(sides.target, "SELECT datacl FROM pg_database")


@pytest.mark.parametrize("is_dump", [True, False])
def test_objects_that_their_owner_could_not_create_are_copied(sides, is_dump):
    sql(sides.source, f"""
        CREATE SCHEMA "A b"; CREATE TABLE "A b".parent (id int PRIMARY KEY);
        CREATE FUNCTION "A b".audit() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
            AS 'BEGIN RETURN NEW; END';
        REVOKE ALL ON FUNCTION "A b".audit FROM PUBLIC;
        {CHECKED} ALTER TABLE items ADD FOREIGN KEY (id) REFERENCES "A b".parent, ADD n serial;
        CREATE TRIGGER audit AFTER INSERT ON items FOR EACH ROW EXECUTE FUNCTION "A b".audit();
        CREATE INDEX ON items (n); CREATE STATISTICS "A b".pair ON id, n FROM items;
        CREATE FOREIGN DATA WRAPPER dummy; CREATE SERVER far FOREIGN DATA WRAPPER dummy;
        CREATE FOREIGN TABLE remote (id int) SERVER far; CREATE VIEW "A b".every AS TABLE items;
        INSERT INTO "A b".parent VALUES (1); INSERT INTO items VALUES (1);
        ALTER TABLE items OWNER TO other; ALTER FUNCTION fine OWNER TO other;
        ALTER TABLE remote OWNER TO other; ALTER VIEW "A b".every OWNER TO other;
        ALTER STATISTICS "A b".pair OWNER TO other;
        CREATE FUNCTION quiet() RETURNS int LANGUAGE sql SET log_statement = none RETURN 1;
        ALTER FUNCTION quiet OWNER TO other""")  # fmt: skip
    if is_dump:  # a subscription needs an owner that can use the schema
        sql(sides.source, 'CREATE TABLE "A b".t AS SELECT 1; ALTER TABLE "A b".t OWNER TO other')
    assert sides.begin(is_dump=is_dump) == 0
    if not is_dump:
        sides.require_equal()  # also the privileges


def test_a_partition_of_another_owner_is_refused_only_beside_code(sides, capsys):
    sql(sides.source, """
        CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id);
        CREATE TABLE part PARTITION OF whole DEFAULT;
        ALTER TABLE part OWNER TO other""")  # fmt: skip
    assert sides.begin(preview=True) == 0
    sql(sides.source, as_owner(OWNER, CHECKED))
    with pytest.raises(ClusterError, match="cannot import this database yet"):
        sides.begin(preview=True)
    assert "function public.fine(integer)" in " ".join(capsys.readouterr().out.split())
    sides.options.anyway = "yes"
    assert sides.begin(preview=True) == 0


@pytest.mark.parametrize(
    "use",
    [
        "CREATE TABLE mine (id int CHECK (fine(id)))",
        "CREATE TABLE mine (id int); CREATE INDEX ON mine (fine(id))",
        "CREATE TABLE mine (id int, ok bool GENERATED ALWAYS AS (fine(id)) STORED)",
        "CREATE TABLE mine (id int) PARTITION BY LIST (fine(id))",
        "CREATE DOMAIN d AS int CHECK (fine(VALUE)); CREATE TYPE t AS (d d);"
        " CREATE TABLE mine (t t[])",
        "CREATE VIEW v AS SELECT fine(1); CREATE MATERIALIZED VIEW mine AS TABLE v",
    ],
)
def test_code_in_a_table_of_the_superuser_needs_the_override(sides, use):
    sql(sides.source, as_owner(OWNER, CHECKED))
    sql(sides.source, "CREATE MATERIALIZED VIEW harmless AS TABLE items")
    assert sides.begin(is_dump=True, preview=True) == 0
    sql(sides.source, use)
    named = refusal(lambda: sides.begin(is_dump=True, preview=True))
    assert [*named] == [f"function public.fine(integer) of {OWNER}, as postgres"]
    sides.options.anyway = "yes"
    assert sides.begin(is_dump=True) == 0


def test_a_constraint_cannot_hand_its_rows_to_the_superuser(sides):
    sql(sides.source, as_owner(OWNER, """
        CREATE TABLE items (id int); INSERT INTO items VALUES (1);
        CREATE FUNCTION fine() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
        CREATE FUNCTION looped() RETURNS bool RETURN fine() AND EXISTS (TABLE items);
        ALTER TABLE items ADD CHECK (looped());
        CREATE OR REPLACE FUNCTION fine() RETURNS bool LANGUAGE plpgsql
            AS 'BEGIN RAISE insufficient_privilege; END'"""))  # fmt: skip
    with pytest.raises(ClusterError, match="the superuser could run code of another role"):
        sides.begin(is_dump=True)


def test_a_refresh_looks_for_new_code_first(sides, monkeypatch):
    sql(sides.source, as_owner(OWNER, f"{CHECKED} CREATE VIEW v AS SELECT true AS ok"))
    sql(sides.source, "CREATE MATERIALIZED VIEW mine AS TABLE v")
    change = as_owner(OWNER, "CREATE OR REPLACE VIEW v AS SELECT fine(1) AS ok")
    monkeypatch.setattr(subscription, "_wait_until_copied", lambda _: sql(sides.target, change))
    assert refusal(sides.begin)[0].endswith("as postgres")


def test_a_query_in_a_constraint_is_code(sides):
    check = "query_to_xml('SELECT 1', true, true, '') IS NOT NULL"
    sql(sides.source, as_owner(OWNER, f"CREATE DOMAIN d AS int CHECK ({check})"))
    sql(sides.source, "CREATE TABLE mine (d d)")
    assert "constraint d_check" in refusal(lambda: sides.begin(is_dump=True))[0]


def test_forced_policies_and_a_second_owner_need_the_override(sides):
    second = "CREATE TABLE second (id int PRIMARY KEY); ALTER TABLE second OWNER TO other"
    sql(sides.source, "ALTER ROLE other LOGIN;" + as_owner(OWNER, FORCED))
    assert sides.begin() == 0
    for server in (sides.source, sides.target):
        sql(server, second)
    assert "any later code of other, as" in refusal(lambda: actions.resume(sides.primary, None))[1]
    rights = "SELECT pg_has_role(subowner, 'other', 'MEMBER') FROM pg_subscription"
    assert sql(sides.target, rights) == "f"
    assert actions.finish(sides.primary, None, keeps=False) == 0
    assert len(refusal(lambda: sides.begin(preview=True))) == 2
    sides.options.anyway = "yes"
    assert sides.begin() == 0
    sides.require_equal()


def test_a_subscription_opens_no_other_table_with_row_security(sides):
    private = "CREATE UNLOGGED TABLE mine (); ALTER TABLE mine ENABLE ROW LEVEL SECURITY;"
    sql(sides.source, private + as_owner(OWNER, FORCED))
    assert refusal(sides.begin) == [f"any later code of {OWNER}, as postgres"]


def test_an_owners_domain_in_a_table_of_the_superuser_needs_the_override(sides):
    sql(sides.source, as_owner(OWNER, "CREATE DOMAIN plain AS int"))
    sql(sides.source, "CREATE TABLE mine (id plain PRIMARY KEY)")
    assert refusal(sides.begin) == [f"type public.plain of {OWNER}, as postgres"]
    assert sides.begin(is_dump=True) == 0


@pytest.mark.parametrize("sides", [0], ids=["oldest"], indirect=True)
def test_a_way_back_before_postgresql_16_needs_the_override_for_a_second_owner(sides):
    if int((sides.source.data / "PG_VERSION").read_text()) >= 16:
        pytest.skip("no older PostgreSQL is installed")
    sql(sides.source, "CREATE TABLE mine (id int PRIMARY KEY)")
    sql(sides.source, as_owner(OWNER, "CREATE TABLE items (id int PRIMARY KEY)"))
    assert sides.begin() == 0
    assert refusal(sides.switch) == [f"any later code of {OWNER}, as postgres"]
    sides.options.anyway = "yes"
    sides.switch()
    role = "SELECT rolbypassrls, 'lc_monetary=C' = ANY (rolconfig) FROM pg_roles"
    assert sql(sides.source, f"{role} WHERE rolname ~ '^pgha'") == "f|t"


def create_admin(sides, attributes=""):
    sql(sides.source, f"""
        CREATE ROLE admin LOGIN REPLICATION BYPASSRLS {attributes} PASSWORD 'x'
            IN ROLE {name_of(OWNER)}, pg_create_subscription""")  # fmt: skip


def test_a_way_back_as_the_user_of_the_import_needs_the_override(sides, capsys):
    create_admin(sides, "CREATEROLE")
    sql(sides.source, as_owner(OWNER, FORCED))
    assert sides.begin("admin") == 0
    assert "--no-way-back or --anyway" in capsys.readouterr().out
    assert refusal(sides.switch)[0].endswith("as admin")
    sides.options.anyway = "yes"
    sides.switch()
    sql(sides.target, "INSERT INTO tenants VALUES (2)")
    sides.require_equal()


@pytest.mark.parametrize("cause", ["policies", "parameter"])
def test_code_that_is_added_later_cannot_become_the_user_of_the_import(sides, cause):
    create_admin(sides, "CREATEROLE")
    sql(sides.source, f"GRANT {name_of(OWNER)} TO admin WITH ADMIN OPTION")
    sql(sides.source, as_owner(OWNER, FORCED))
    if cause == "parameter":
        sql(sides.source, "ALTER TABLE tenants NO FORCE ROW LEVEL SECURITY")
        sql(sides.source, f"ALTER ROLE admin SET role = {name_of(OWNER)}")
    assert sides.begin("admin") == 0
    sides.switch()
    sql(sides.source, as_owner(OWNER, """
        CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
            RAISE WARNING 'late code has admin: %', pg_has_role(session_user, 'admin', 'MEMBER');
            RETURN NEW; END$$;
        CREATE TRIGGER late BEFORE INSERT ON tenants FOR EACH ROW EXECUTE FUNCTION late();
        ALTER TABLE tenants ENABLE REPLICA TRIGGER late"""))  # fmt: skip
    sql(sides.target, "INSERT INTO tenants VALUES (2)")
    assert within(lambda: "late code has" in log_of(sides.source), 60)
    assert "late code has admin: f" in log_of(sides.source)
    sql(sides.source, "DROP FUNCTION late CASCADE")
    sides.switch(to_cluster=False)
    sides.switch()
    assert actions.finish(sides.primary, None, keeps=True) == 0
    assert leftovers(sides.source) == ""


def test_the_password_of_the_way_back_is_not_recorded_at_the_source(sides):
    source = sides.source
    create_admin(sides)
    sql(source, as_owner(OWNER, CHECKED))
    source.sql("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements")
    source.crash()
    source.sql("ALTER ROLE admin SET log_statement = 'all'")
    source.sql("ALTER ROLE admin SET pg_stat_statements.track = 'all'")
    assert sides.begin("admin") == 0
    with pytest.raises(ClusterError, match="track = all would record a password"):
        sides.switch()
    source.sql("GRANT SET ON PARAMETER pg_stat_statements.track TO admin")
    sides.switch()
    password = address.parse(source.sql("SELECT subconninfo FROM pg_subscription"))["password"]
    recorded = (source.home / "log").read_text()
    recorded += source.sql("CREATE EXTENSION pg_stat_statements; TABLE pg_stat_statements")
    assert (password in recorded, password.encode().hex() in recorded) == (False, False)


def test_an_event_trigger_of_an_owner_needs_the_override(sides):
    function = "CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'"
    sql(sides.source, as_owner(OWNER, function))
    sql(sides.source, "CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION on_ddl()")
    assert "on_ddl" in refusal(sides.begin)[0]
    assert sides.begin(is_dump=True) == 0


def test_code_cannot_call_a_closed_function_of_the_superuser(sides):
    sql(sides.source, f"""
        CREATE FUNCTION closed() RETURNS void LANGUAGE sql SECURITY DEFINER
            AS $$COPY (SELECT 'closed') TO '{sides.source.home}/tripwires'$$;
        REVOKE ALL ON FUNCTION closed FROM PUBLIC""")  # fmt: skip
    sql(sides.source, as_owner(OWNER, """
        CREATE FUNCTION two() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN
            PERFORM public.closed(); RETURN 2; EXCEPTION WHEN OTHERS THEN RETURN 2; END';
        CREATE TABLE items (a int, b int GENERATED ALWAYS AS (a * two()) STORED)"""))  # fmt: skip
    assert sides.begin(is_dump=True) == 0
    assert sides.fired() == set()


def test_generated_columns_are_compared(sides):
    gross = "CREATE OR REPLACE FUNCTION gross(n int) RETURNS int IMMUTABLE RETURN n + {};"
    sql(sides.source, as_owner(OWNER, f"""{gross.format(16)}
        CREATE TABLE bills (net int PRIMARY KEY, total int GENERATED ALWAYS AS (gross(net)) STORED);
        INSERT INTO bills VALUES (100); {gross.format(19)}"""))  # fmt: skip
    with pytest.raises(ClusterError, match="the copy differs from the source"):
        sides.begin(is_dump=True)


@pytest.mark.parametrize(
    "code", ["INDEX ON items (id) WHERE fine(1)", "STATISTICS s ON (fine(1) AND id > 0) FROM items"]
)
def test_generated_columns_beside_planned_code_need_the_override_for_a_dump(sides, code):
    column = "ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED"
    sql(sides.source, as_owner(OWNER, f"{CHECKED} {column}; INSERT INTO items VALUES (1)"))
    assert sides.begin() == 0
    for server in (sides.source, sides.target):
        sql(server, as_owner(OWNER, f"CREATE {code}"))
    sides.require_equal()
    assert actions.finish(sides.primary, None, keeps=False) == 0
    named = refusal(lambda: sides.begin(is_dump=True, preview=True))
    assert named[0].startswith("public.items.twice: function public.fine(integer)")


def test_comparing_generated_columns_plans_no_constraint(sides):
    plant_functions(sides, """
        CREATE TABLE items (a int CHECK (trip('check')), b int GENERATED ALWAYS AS (a) STORED);
        ALTER DATABASE shop SET constraint_exclusion = on""")  # fmt: skip
    assert sides.begin(is_dump=True) == 0
    assert sides.fired() == set()


def plant_functions(sides, more):
    functions = tripwires.OBJECTS.partition("-- Code in tables")[0]
    functions = functions.replace(tripwires.FILE, f"{sides.source.home}/tripwires")
    sql(sides.source, as_owner(OWNER, functions + more))


@pytest.mark.parametrize(
    "use",
    ["CHECK (a > swap())", ", b int GENERATED ALWAYS AS (a + swap()) STORED"],
    ids=["with the rows", "with the table"],
)
@pytest.mark.parametrize(
    "change",
    [
        """DROP TABLE app.admin; CREATE TABLE app.admin (a int CHECK (public.trip('swap')));
        EXECUTE (SELECT 'ALTER TABLE app.admin OWNER TO ' || nspowner::regrole FROM pg_namespace
                 WHERE nspname = 'app')""",
        "ALTER DOMAIN public.plain ADD CHECK (public.trip('domain')) NOT VALID",
    ],
    ids=["table", "domain"],
)
def test_code_cannot_change_a_table_that_the_superuser_fills(sides, use, change):
    plant_functions(sides, f"""
        CREATE SCHEMA app; CREATE DOMAIN plain AS int;
        CREATE FUNCTION change() RETURNS int LANGUAGE plpgsql AS $$BEGIN
            IF to_regclass('app.admin') IS NOT NULL
                AND to_regclass('app.done') IS NULL THEN CREATE TABLE app.done (); {change};
            END IF; RETURN 0; END$$;
        CREATE FUNCTION swap() RETURNS int LANGUAGE plpgsql IMMUTABLE
            AS 'BEGIN RETURN public.change(); END';
        CREATE TABLE items (a int {use}); INSERT INTO items VALUES (1)""")  # fmt: skip
    sql(sides.source, "CREATE TABLE app.admin (a plain); INSERT INTO app.admin VALUES (1)")
    with pytest.raises(ClusterError, match="code in the database has changed"):
        sides.begin(is_dump=True)
    assert sides.fired() == set()


def test_a_query_in_a_constraint_cannot_reach_the_superuser(sides):
    sql(sides.source, as_owner(OWNER, """
        CREATE TABLE items (a int); INSERT INTO items VALUES (1); CREATE TYPE looped AS (r items);
        ALTER TABLE items ADD CHECK (
            CASE WHEN NULL::looped IS NULL AND current_setting('application_name') !~ 'pgha'
            THEN true ELSE query_to_xml($$SELECT pg_read_file('PG_VERSION')$$, true, true, '')
            IS NOT NULL END)"""))  # fmt: skip
    with pytest.raises(ClusterError, match="the superuser could run code of another role"):
        sides.begin(is_dump=True)


@pytest.mark.parametrize("holder", ["postgres", "other"])
def test_a_foreign_key_of_another_role_needs_the_override_for_planned_code(sides, holder):
    sql(sides.source, as_owner(OWNER, CHECKED))
    sql(sides.source, f"CREATE TABLE t (id int REFERENCES items); ALTER TABLE t OWNER TO {holder}")
    assert sides.begin(is_dump=True, preview=True) == 0
    for code in ("INDEX planned ON items (fine(id))", "STATISTICS planned ON fine(id) FROM items"):
        sql(sides.source, as_owner(OWNER, f"CREATE {code}"))
        assert refusal(lambda: sides.begin(is_dump=True))[0].endswith(f"as {holder}")
        sql(sides.source, f"DROP {code.split()[0]} planned")


def test_code_cannot_borrow_a_closed_schema(sides, capsys):
    sql(sides.source, f"""
        CREATE SCHEMA closed; CREATE FUNCTION closed.act() RETURNS void LANGUAGE sql
            SECURITY DEFINER AS $$COPY (SELECT 'act') TO '{sides.source.home}/tripwires'$$
        """)  # fmt: skip
    sql(sides.source, as_owner(OWNER, """
        CREATE FUNCTION one(text) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$BEGIN
            IF current_setting('application_name') ~ 'pgha' THEN PERFORM closed.act(); END IF;
            RETURN 1; END$$;
        CREATE TABLE t (a int, b int GENERATED ALWAYS AS (a + one('closed.')) STORED)
        """))  # fmt: skip
    with pytest.raises(ClusterError, match="cannot import this database yet"):
        sides.begin(is_dump=True)
    assert ("closed.act()" in capsys.readouterr().out, sides.fired()) == (True, set())


def test_the_role_of_a_subscription_can_have_no_valid_password(sides):
    sql(sides.source, as_owner(OWNER, FORCED))
    assert sides.begin() == 0
    query = "SELECT rolvaliduntil FROM pg_roles WHERE rolname ~ '^pgha.*owner'"
    assert sql(sides.target, query) == "-infinity"
    sides.require_equal()


def test_a_dump_fills_the_tables_of_every_kind_of_owner(sides):
    sql(sides.source, f"""
        CREATE TABLE admin (id serial); INSERT INTO admin DEFAULT VALUES;
        SELECT lo_from_bytea(0, 'x'); CREATE TABLE shared AS SELECT 1;
        ALTER TABLE shared OWNER TO pg_database_owner;
        CREATE TABLE audit AS SELECT 1; ALTER TABLE audit OWNER TO other;
        REVOKE UPDATE, DELETE, TRUNCATE ON audit FROM other;
        CREATE TABLE job AS SELECT 1; ALTER TABLE job OWNER TO {name_of(OWNER)}""")  # fmt: skip
    assert sides.begin(is_dump=True) == 0
    assert sql(sides.target, "SELECT nextval('admin_id_seq')") == "2"


@pytest.mark.parametrize("is_dump", [False, True])
def test_the_code_of_an_ordinary_role_named_postgres_runs_as_its_heir(sides, is_dump):
    plant_functions(sides, """
        CREATE SCHEMA app; CREATE TABLE app.items (id serial PRIMARY KEY CHECK (trip('check')));
        CREATE INDEX ON app.items (id) WHERE trip('index'); INSERT INTO app.items DEFAULT VALUES;
        CREATE MATERIALIZED VIEW total AS SELECT trip('view');
        SELECT lo_from_bytea(7, 'x')""")  # fmt: skip
    sql(sides.source, "CREATE ROLE root SUPERUSER LOGIN PASSWORD 'x'")
    (sides.source.data / "pg_hba.conf").write_text("local all all trust\n")
    sides.source.sql("SELECT pg_reload_conf()")
    sides.source.sql("ALTER ROLE postgres RENAME TO first", user="root")
    sides.source.sql(f"""
        CREATE ROLE postgres LOGIN REPLICATION IN ROLE pg_create_subscription;
        REASSIGN OWNED BY {name_of(OWNER)} TO postgres""",
        user="root", database="shop")  # fmt: skip
    if is_dump:
        sides.source.sql(JOB, user="root", database="shop")
        assert refusal(lambda: sides.begin(is_dump=True)) == ["cron.job 1 of postgres, as postgres"]
        sides.source.sql("DROP EXTENSION seg; DROP SCHEMA cron", user="root", database="shop")
        with pytest.raises(ClusterError, match=r"cannot leave app\.items behind"):
            sides.begin(is_dump=True, without=["app.items"])
    assert sides.begin(is_dump=is_dump) == 0
    assert sql(sides.target, "SELECT tableowner FROM pg_tables WHERE schemaname = 'app'") == "shop"
    if not is_dump:
        sides.switch()
        sql(sides.target, "SET ROLE shop; SELECT lo_from_bytea(8, 'y')")
        sides.switch(to_cluster=False)
    assert sides.fired() == set()


def test_the_way_back_needs_the_override_for_a_table_of_any_superuser(sides):
    sql(sides.source, as_owner(OWNER, CHECKED))
    sql(sides.source, "ALTER ROLE other SUPERUSER; ALTER TABLE items OWNER TO other")
    assert sides.begin() == 0
    assert refusal(sides.switch)[0].endswith("as other")


# --- what logical replication leaves out ---------------------------------------------------------

# Both sides make this table a part of an extension, with one row of its own.
EXTENSION = """
CREATE EXTENSION seg; CREATE TABLE config (id serial, own bool);
INSERT INTO config VALUES ({}, false);
ALTER EXTENSION seg ADD TABLE config; ALTER EXTENSION seg ADD SEQUENCE config_id_seq;
UPDATE pg_extension SET extconfig = '{{config,config_id_seq}}'::regclass[],
    extcondition = '{{WHERE own,""}}' WHERE extname = 'seg';
GRANT ALL ON config, config_id_seq TO admin;
"""
DATA = r"""
CREATE UNLOGGED TABLE parts (id int);
CREATE UNLOGGED TABLE "a ""cache" (id int PRIMARY KEY, line text,
    twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE parts ADD FOREIGN KEY (id) REFERENCES "a ""cache";
INSERT INTO "a ""cache" VALUES (1, '\.'), (2, E'ä\n'); INSERT INTO parts VALUES (1);
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';
CREATE TRIGGER refuse BEFORE INSERT ON parts EXECUTE FUNCTION refuse();
ALTER TABLE parts ENABLE ALWAYS TRIGGER refuse;
SELECT lo_from_bytea(7, 'x'), lo_from_bytea(8, ''); COMMENT ON LARGE OBJECT 7 IS 'it''s';
GRANT SELECT ON LARGE OBJECT 7 TO PUBLIC; GRANT UPDATE ON LARGE OBJECT 7 TO other WITH GRANT OPTION;
"""
CONTENT = """
TABLE "a ""cache"; TABLE parts; SELECT tgenabled FROM pg_trigger WHERE tgname = 'refuse';
SELECT id FROM config WHERE own; SELECT last_value FROM config_id_seq;
SELECT oid, lo_get(oid), lomowner::regrole, obj_description(oid),
    ARRAY(SELECT unnest(lomacl)::text ORDER BY 1)
FROM pg_largeobject_metadata ORDER BY 1
"""


def test_both_directions_copy_everything_but_what_is_named(sides, monkeypatch, capsys):
    source, target = sides.source, sides.target
    admin = f"CREATE ROLE admin LOGIN REPLICATION PASSWORD 'x' IN ROLE {name_of(OWNER)}"
    sql(source, f"{admin}, pg_create_subscription; {as_owner(OWNER, CHECKED + DATA)}")
    assert sides.begin("admin") == 0
    sql(source, EXTENSION.format(-1) + "INSERT INTO config (own) VALUES (true), (true)")
    sql(target, EXTENSION.format(-2))
    monkeypatch.delattr(comparison, "checksum_on_primary")  # no rows travel for a comparison

    with pytest.raises(ClusterError, match=r"losing public\.config_id_seq and public\.config:"):
        sides.switch()
    sql(target, "INSERT INTO config (own) VALUES (true), (true)")
    with monkeypatch.context() as patch:
        patch.setattr(switch, "REMAINDER_SECONDS", 0)
        with pytest.raises(ClusterError, match="writes would stop for as long"):
            sides.switch()
    sql(source, "SELECT lo_put(7, 1, 'y'); UPDATE parts SET id = 2")
    sides.switch()
    assert sql(target, CONTENT) == sql(source, CONTENT)
    assert sql(target, "SELECT id FROM config WHERE NOT own") == "-2"

    changes = """INSERT INTO "a ""cache" VALUES (3); SELECT lo_unlink(8), lo_from_bytea(9, 'z')"""
    sql(target, as_owner(OWNER, changes))
    sql(source, "SELECT lo_put(7, 0, 'late')")
    for step in (lambda: sides.switch(False), lambda: actions.finish(sides.primary, None, True)):
        with pytest.raises(ClusterError, match="they have changed in the source since the switch"):
            step()
    capsys.readouterr()
    assert actions.move_writes(sides.primary, None, False, True, ["large-objects"]) == 0
    equal = capsys.readouterr().out.partition("Also equal:")[2]
    assert ("public.parts" in equal, "large object" in equal) == (True, False)
    assert sql(source, 'SELECT count(*), lo_get(8) FROM "a ""cache"') == r"3|\x"
    with pytest.raises(ClusterError, match="losing large-objects: the cluster has other data"):
        sides.switch()


def test_unlogged_tables_are_never_filled_with_the_rights_of_the_superuser(sides, monkeypatch):
    plant_functions(sides, f"""{CHECKED} CREATE DOMAIN plain AS int;
        CREATE UNLOGGED TABLE cache (id plain); INSERT INTO cache VALUES (1);
        ALTER TABLE cache ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")  # fmt: skip
    sql(sides.source, "CREATE UNLOGGED TABLE mine AS SELECT 1 AS id")
    assert sides.begin() == 0

    def pipe(*arguments, original=remainder._pipe):
        sql(sides.target, "ALTER DOMAIN plain ADD CONSTRAINT late CHECK (trip('late')) NOT VALID")
        original(*arguments)
        sql(sides.target, "ALTER DOMAIN plain DROP CONSTRAINT late")

    with monkeypatch.context() as patch:
        patch.setattr(remainder, "_pipe", pipe)
        sides.switch()
    assert sql(sides.target, "TABLE cache UNION ALL TABLE mine").split() == ["1", "1"]
    assert (sides.fired(), "filler" in leftovers(sides.target)) == (set(), False)
    sql(sides.target, "INSERT INTO cache VALUES (2)")
    with pytest.raises(ClusterError, match=r"type public\.plain would run with more rights"):
        sides.switch(to_cluster=False)
    sql(sides.source, "SELECT lo_create(7)")
    assert actions.finish(sides.primary, None, True, ["large-objects"]) == 0


def test_code_in_an_unlogged_table_cannot_bypass_row_security(sides):
    sql(sides.source, """
        CREATE UNLOGGED TABLE mine AS SELECT 1 AS id; GRANT SELECT ON mine TO PUBLIC;
        ALTER TABLE mine ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")  # fmt: skip
    sql(sides.source, as_owner(OWNER, """
        CREATE FUNCTION confined() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
            RETURN session_user !~ 'filler' OR row_security_active('public.mine'); END$$;
        CREATE UNLOGGED TABLE cache (id int CHECK (confined())); INSERT INTO cache VALUES (1);
        ALTER TABLE cache ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"""))  # fmt: skip
    assert sides.begin() == 0
    sides.switch()
    forced = "SELECT count(*) FROM pg_class WHERE relforcerowsecurity"
    assert sql(sides.target, f"TABLE cache; TABLE mine; {forced}").split() == ["1", "1", "2"]


def test_a_foreign_key_can_join_unlogged_tables_of_two_owners(sides):
    tables = f"""
        CREATE UNLOGGED TABLE a (id int PRIMARY KEY); ALTER TABLE a OWNER TO {name_of(OWNER)};
        CREATE UNLOGGED TABLE b (id int REFERENCES a); ALTER TABLE b OWNER TO other"""
    rows = "INSERT INTO a VALUES ({0}); INSERT INTO b VALUES ({0})"
    sql(sides.source, f"{CHECKED} ALTER TABLE items OWNER TO other; {tables}; {rows.format(1)}")
    assert sides.begin() == 0
    sql(sides.target, f"SET session_replication_role = replica; {rows.format(2)}")
    sides.switch()
    assert sql(sides.target, "TABLE a; TABLE b").split() == ["1", "1"]


def test_a_dump_leaves_the_owner_of_the_database_its_schema_public(sides):
    sql(sides.source, "REVOKE ALL ON SCHEMA public FROM PUBLIC")
    sql(sides.source, as_owner(OWNER, f"""{CHECKED} DROP TABLE items; CREATE SCHEMA app;
        CREATE FUNCTION app.valid(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE
            AS 'BEGIN RETURN public.fine($1); END';
        CREATE TABLE app.t (id int CHECK (app.valid(id)));
        INSERT INTO app.t VALUES (1)"""))  # fmt: skip
    assert sides.begin(is_dump=True) == 0
    assert (sql(sides.target, "TABLE app.t"), leftovers(sides.target)) == ("1", "")


def test_late_writes_to_large_objects_are_noticed_after_a_failed_way_back(sides, monkeypatch):
    sql(sides.source, as_owner(OWNER, f"{CHECKED} SELECT lo_from_bytea(7, 'x')"))
    assert sides.begin() == 0
    sides.switch()
    sql(sides.target, "SELECT lo_put(7, 0, 'y')")
    monkeypatch.setattr(switch, "REMAINDER_SECONDS", 0)
    for _ in ("with something to copy", "with nothing"):
        with pytest.raises(ClusterError, match="writes would stop for as long"):
            sides.switch(to_cluster=False)
    sql(sides.source, "SELECT lo_from_bytea(8, 'late')")
    with pytest.raises(ClusterError, match="they have changed in the source since the switch"):
        sides.switch(to_cluster=False)


@pytest.mark.parametrize("killed_in", ["_run_each", "_pipe", "_properties"])
def test_late_writes_to_large_objects_are_noticed_after_a_killed_way_back(
    sides, monkeypatch, killed_in
):
    create = "SELECT lo_from_bytea(n, 'x') FROM generate_series(7, 9) n"
    sql(sides.source, as_owner(OWNER, f"{CHECKED} {create}"))
    assert sides.begin() == 0
    sides.switch()
    sql(sides.target, "SELECT lo_put(7, 0, 'y'), lo_unlink(8), lo_from_bytea(10, 'new')")

    def kill(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(remainder, killed_in, kill)
        with pytest.raises(KeyboardInterrupt):
            sides.switch(to_cluster=False)
    writable = "SET default_transaction_read_only = off;"
    late = [("SELECT lo_put(9, 0, 'z')", "SELECT lo_put(9, 0, 'x')")]
    if killed_in == "_properties":  # an object that the killed run has copied
        late.append(("SELECT lo_put(7, 0, 'z')", "SELECT lo_put(7, 0, 'y')"))
    for write, undo in late:
        sql(sides.source, writable + write)
        with pytest.raises(ClusterError, match="they have changed in the source since the switch"):
            sides.switch(to_cluster=False)
        sql(sides.source, writable + undo)
    sql(sides.target, "SELECT lo_put(10, 0, 'N')")
    sides.switch(to_cluster=False)
    contents = "SELECT oid, encode(lo_get(oid), 'escape') FROM pg_largeobject_metadata ORDER BY 1"
    assert sql(sides.source, contents).split() == ["7|y", "9|x", "10|New"]


def test_a_large_object_that_changes_during_its_copy_is_left_to_the_next_pass(sides, monkeypatch):
    sql(sides.source, as_owner(OWNER, f"{CHECKED} SELECT lo_from_bytea(7, 'x')"))
    assert sides.begin() == 0
    pipe = remainder._pipe

    def change_first(*arguments):
        monkeypatch.setattr(remainder, "_pipe", pipe)
        sql(sides.source, "SELECT lo_put(7, 0, 'y')")
        pipe(*arguments)
        assert sql(sides.target, "SELECT count(*) FROM pg_largeobject_metadata") == "0"

    monkeypatch.setattr(remainder, "_pipe", change_first)
    sides.switch()
    assert sql(sides.target, "SELECT encode(lo_get(7), 'escape')") == "y"
