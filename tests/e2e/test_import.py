"""`pgha import` moves a database that is in use, from a server whose user is no superuser.

The tests follow one import, in their order. --megabytes is the size of the source.
"""

import ast
import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import psycopg
import pytest
import yaml

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import page
from tests.e2e.support.moving import APT, Client, kill_after, pgha, writing
from tests.e2e.support.settings import parameters
from tests.testbed.hosts import secrets_file, subnet

pytestmark = [pytest.mark.importing, pytest.mark.long, pytest.mark.usefixtures("source", "cluster")]

MEGABYTES = os.environ.get("PGHA_MEGABYTES", "50")
PASSWORD, SHOP_PASSWORD = "Source-Secret 'a\\b' @/:$x ü", "Known-to-the-shop-1"
SOURCE = f"postgresql://admin@{bed.OUTSIDER.address}/shop"
HOSTED = f"postgresql://provider:x@{bed.OUTSIDER.address}/hosted"
EXCLUDED = ("--exclude-schema", "_Private", "--exclude-extension", "seg")
START = f"""
{APT} postgresql locales >/dev/null
localedef -i en_US -f UTF-8 en_US.UTF-8
version=$(ls /usr/lib/postgresql)
pg_dropcluster --stop $version main
pg_createcluster -o wal_level=logical -o 'listen_addresses=*' -o log_statement=ddl $version main
echo 'hostssl all all {subnet(bed.NAME)} scram-sha-256' >>/etc/postgresql/$version/main/pg_hba.conf
: >/var/log/postgresql/postgresql-$version-main.log
systemctl start postgresql@$version-main
"""
ORDER = """
INSERT INTO orders (token, customer) VALUES ('{}', 1 + floor(random() * 100));
UPDATE customers SET visits = visits + 1 WHERE id = 1;
UPDATE bulk_1 SET amount = amount + 1 WHERE id = (SELECT 1 + floor(random() * 1000))::int
"""
# Independent of the comparison that is tested.
CHECKSUMS = r"""
SET timezone = UTC; SET datestyle = ISO; SET lc_monetary = 'C';
SELECT format('SELECT count(*), sum((''x'' || left(md5(t::text), 15))::bit(60)::bigint) FROM %s t',
              oid::regclass)
FROM pg_class WHERE relkind = 'r' AND relpersistence = 'p' AND relowner = 'shop'::regrole
ORDER BY relname \gexec
"""
TRACES = """
SELECT slot_name::text FROM pg_replication_slots WHERE slot_type = 'logical'
UNION ALL SELECT pubname FROM pg_publication UNION ALL SELECT subname FROM pg_subscription
UNION ALL SELECT roname FROM pg_replication_origin
UNION ALL SELECT nspname FROM pg_namespace WHERE nspname ~ 'pgha'
UNION ALL SELECT tgname FROM pg_trigger WHERE tgname ~ 'pgha'
UNION ALL SELECT rolname FROM pg_roles WHERE rolname ~ 'pgha'
"""


def at_source(sql: str, database: str = "shop") -> str:
    return bed.sql("outsider", f"\\connect {database}\n{sql}", deadlines.INSTALL)


def in_cluster(sql: str, database: str = "shop") -> str:
    return bed.sql(bed.primary(), f"\\connect {database}\n{sql}", deadlines.INSTALL)


def client(*addresses: str, statement: str = ORDER) -> Client:
    """Return an application with the addresses of the source and of the cluster, or one of them."""
    addresses = addresses or (bed.OUTSIDER.address, bed.VIRTUAL_IP)
    ports = ",".join("5432" if a == bed.OUTSIDER.address else str(bed.RW) for a in addresses)
    choice = "target_session_attrs=read-write" if len(addresses) > 1 else ""
    login = f"user=shop password={SHOP_PASSWORD} dbname=shop {choice}"
    return Client(f"host={','.join(addresses)} port={ports} {login}", statement)


def stubborn_client() -> Client:
    """Return an application that ignores default_transaction_read_only, and stays at the source."""
    return client(bed.OUTSIDER.address, statement=f"BEGIN READ WRITE; {ORDER}; COMMIT")


def assert_nothing_is_lost(*clients: Client) -> None:
    """Both sides have the same rows, with every write that a client has seen succeed."""
    assert "tables are equal" in pgha("import", "--status")
    assert at_source(CHECKSUMS) == in_cluster(CHECKSUMS)
    tokens = {*in_cluster("SELECT token FROM orders").split()}
    for each in clients:
        assert each.acknowledged.keys() - tokens == set()


def can_write(address: str) -> bool:
    try:
        with psycopg.connect(client(address).conninfo, autocommit=True) as connection:
            connection.execute("BEGIN READ WRITE; DELETE FROM events_1 WHERE false; COMMIT")
    except psycopg.errors.ReadOnlySqlTransaction:
        return False
    return True


def lose_the_way_back(database: str) -> None:
    name = at_source("SELECT subname FROM pg_subscription")
    at_source(f"BEGIN READ WRITE; ALTER SUBSCRIPTION {name} DISABLE; COMMIT", database)
    drop = (
        "SELECT slot_name, pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
        f" WHERE slot_name = '{name}' AND NOT active"
    )
    bed.wait_until("the end of the slot", lambda: in_cluster(drop, database), deadlines.COMMAND)


@pytest.fixture(scope="module")
def source(deployed: None) -> Iterator[None]:
    """The source on the host outside the cluster."""
    bed.on("outsider", "bash -e", stdin=START, timeout=deadlines.INSTALL)
    password = PASSWORD.replace("\\", "\\\\").replace("'", "''")
    variables = f"\\set password '{password}'\n\\set shop_password {SHOP_PASSWORD}\n"
    schema = Path(__file__).with_name("source.sql").read_text()
    quiet = "SET log_statement = none;"
    bed.sql("outsider", f"{quiet}{variables}\\set megabytes {MEGABYTES}\n{schema}", 3600)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PGHA_CLUSTER", bed.command()[3])
        patch.setenv("PGPASSWORD", PASSWORD)
        yield


def test_what_cannot_be_copied_is_listed_before_anything_starts() -> None:
    extension = "echo default_version=1 >rare.control && touch rare--1.sql && chmod 644 rare*"
    bed.on("outsider", f"cd /usr/share/postgresql/*/extension && {extension}")
    at_source('CREATE EXTENSION rare; CREATE TABLE person (name text COLLATE "en_US.utf8")')
    output = pgha("import", SOURCE, "-y", status=1)
    for text in (
        "1 large object", "unlogged tables: public.cache", "without a key: public.keyless",
        "lacks the extension rare", "lacks the collations en_US.utf8", 'GRANT "postgres" TO',
        "sorts by en_US.UTF-8 of the C library at the source, and by en-US of ICU here",
    ):  # fmt: skip
        assert text in output
    assert at_source(TRACES) == ""
    assert bed.sql(bed.primary(), "SELECT rolname FROM pg_roles WHERE rolname = 'shop'") == ""
    at_source("DROP TABLE person; DROP EXTENSION rare")


def test_a_wrong_source_is_refused() -> None:
    assert "password authentication failed" in pgha("import", SOURCE, status=1, PGPASSWORD="no")
    assert "Give the copy another name" in pgha(
        "import", SOURCE, "--database", "postgres", status=1
    )
    in_cluster("CREATE TABLE mine ()", "app")
    assert "not empty" in pgha("import", SOURCE, "--database", "app", status=1)
    in_cluster("DROP TABLE mine", "app")
    assert "there is no import" in pgha("import", "--switch", status=1)


@pytest.mark.skipif(int(MEGABYTES) > 500, reason="--dump is for small databases")
def test_a_dump_copies_everything_and_notices_later_writes() -> None:
    url = SOURCE.replace("@", f":{quote(PASSWORD, safe='')}@")
    arguments = ("import", url, "--dump", "--database", "Kopie 'ä'", "-y")
    for step in ("create roles and database", "copy the database", "analyze"):
        kill_after(step, *arguments, PGPASSWORD="")
    assert "202 of 202 tables are equal" in pgha("import")
    assert at_source(CHECKSUMS) == in_cluster(CHECKSUMS, "\"Kopie 'ä'\"")
    others = "SELECT lo_get(oid), (TABLE cache) FROM pg_largeobject_metadata"
    assert at_source(others) == in_cluster(others, "\"Kopie 'ä'\"")
    bed.sql(bed.primary(), "DROP DATABASE \"Kopie 'ä'\"")
    with writing(client(bed.OUTSIDER.address)):
        output = pgha(*arguments, status=3)
    assert "the copy lacks these writes: public.customers, public.orders" in output
    bed.sql(bed.primary(), "DROP DATABASE \"Kopie 'ä'\"")


def test_a_canceled_import_leaves_nothing() -> None:
    at_source("ALTER TABLE keyless REPLICA IDENTITY FULL")
    assert "Nothing prevents this import" in pgha("import", SOURCE, "--preview")
    assert "Confirm with y" in pgha("import", SOURCE, status=1)
    kill_after("subscribe", "import", SOURCE, "-y")
    kill_after("clean up the source", "import", "--cancel", "-y")
    pgha("import", "--cancel", "-y")
    *_, begun, killed, canceled = json.loads(pgha("history", "--json"))["runs"]
    assert begun["command"].startswith("pgha import ... ")
    assert (killed["result"], canceled["result"]) == ("no end", "succeeded")
    assert at_source(TRACES) == ""
    assert bed.sql(bed.primary(), "SELECT FROM pg_database WHERE datname = 'shop'") == ""


def test_a_copy_continues_after_a_kill_and_follows_the_source() -> None:
    steps = ("create roles and database", "copy the schema", "subscribe", "copy the tables")
    application = client(bed.OUTSIDER.address)
    with writing(application):
        for step in steps:  # all of them: the fake hosts cannot run an import
            kill_after(step, "import", SOURCE, "-y")
        output = pgha("import")
        assert "200 of 200 tables are equal" in pgha("import", "--status")
    assert '"shop": {"owner": "shop", "extensions": ["citext"]}' in output
    assert "wal_level is not logical" in pgha("import", "--switch", "-y", status=1)

    secrets = yaml.safe_load(secrets_file(bed.NAME).read_text())
    secrets["roles"]["shop"] = SHOP_PASSWORD
    secrets_file(bed.NAME).write_text(json.dumps(secrets))
    settings = page({"app": {}, "shop": {}}, {"app": {}, "shop": {"owner": "shop"}})
    with writing(application):  # with restarts and a switchover
        bed.deploy(*settings, "--data", parameters(wal_level="logical"))
    assert_nothing_is_lost(application)
    assert not can_write(bed.VIRTUAL_IP)


def test_roles_and_parameters_arrive() -> None:
    for query in (
        "SELECT rolname, rolconnlimit, pg_has_role(oid, 'readers', 'USAGE') FROM pg_roles"
        " WHERE rolname ~ '^Jane'",
        "SELECT rolconfig FROM pg_roles WHERE rolname = 'shop'",
        "SHOW timezone",
        "SELECT has_table_privilege('readers', 'orders', 'SELECT'), (SELECT count FROM moods)",
        "SELECT string_agg(t, '' ORDER BY t) FROM unnest('{Z,a,Ä}'::text[]) t",
    ):
        assert at_source(query) == in_cluster(query) != ""


def test_differences_are_shown_and_prevent_the_switch() -> None:
    behind_its_back = "SET session_replication_role = replica;"
    in_cluster(f"{behind_its_back} UPDATE bulk_7 SET body = upper(body) WHERE id = 5")
    in_cluster(f"{behind_its_back} INSERT INTO keyless VALUES ('extra')")
    with writing(client(bed.OUTSIDER.address)):
        output = pgha("import", "--status", status=3)
        assert "198 of 200 tables are equal" in output
        assert "public.keyless: 0 rows in the source, 1 in the cluster" in output
        assert "public.bulk_7:" in output
        assert "tables differ" in pgha("import", "--switch", "-y", status=1)
    assert can_write(bed.OUTSIDER.address)
    in_cluster(f"{behind_its_back} UPDATE bulk_7 SET body = lower(body); DELETE FROM keyless")


def test_a_new_table_is_added_on_both_sides() -> None:
    create = "SET ROLE shop; CREATE TABLE later (id serial PRIMARY KEY);"
    at_source(f"{create} INSERT INTO later DEFAULT VALUES")
    assert "Only in the source: " in pgha("import", "--switch", "-y", status=1)
    in_cluster(create)
    assert "not replicated yet" in pgha("import", "--switch", "-y", status=1)
    pgha("import")
    assert in_cluster("TABLE later") == "1"


def test_a_switch_that_cannot_stop_a_writer_opens_the_source_again() -> None:
    with psycopg.connect(client(bed.OUTSIDER.address).conninfo) as connection:
        at_source("ALTER ROLE shop SUPERUSER")  # only a superuser can end its sessions
        connection.execute("INSERT INTO later DEFAULT VALUES")
        output = pgha("import", "--switch", "-y", status=1)
        at_source("ALTER ROLE shop NOSUPERUSER")
    assert "could not lock public.later" in output  # a new table needs its trigger first
    kill_after("add triggers", "import", "--switch", "-y")
    with psycopg.connect(client(bed.OUTSIDER.address).conninfo) as connection:
        at_source("ALTER ROLE shop SUPERUSER")
        connection.execute("INSERT INTO later DEFAULT VALUES")
        output = pgha("import", "--switch", "-y", status=1)
        at_source("ALTER ROLE shop NOSUPERUSER")
    assert "could not stop the writes in the source" in output
    assert can_write(bed.OUTSIDER.address)
    assert not can_write(bed.VIRTUAL_IP)


def test_the_switch_and_the_way_back_lose_no_write() -> None:
    application, stubborn = client(), stubborn_client()
    with writing(application, stubborn):
        pgha("import", "--switch", "-y")
        application.wait_for_write()
        assert (can_write(bed.OUTSIDER.address), can_write(bed.VIRTUAL_IP)) == (False, True)
        print(f"the switch stopped writes for {application.longest_pause():.1f} s")
        assert "201 of 201 tables are equal" in pgha("import", "--status")
    assert in_cluster("SELECT nextval('unused')") == "500"
    others = "SELECT lo_get(oid), lomowner::regrole, (TABLE cache) FROM pg_largeobject_metadata"
    assert at_source(others) == in_cluster(others) != ""
    in_cluster("SET ROLE shop; SELECT lo_from_bytea(7, 'a later scan')")
    pgha("switchover")  # this empties the unlogged table
    in_cluster("INSERT INTO cache VALUES (2)")
    on_the_way_back = client()
    with writing(on_the_way_back):
        pgha("import", "--back", "-y")
        on_the_way_back.wait_for_write()
        print(f"the way back stopped writes for {on_the_way_back.longest_pause():.1f} s")
    assert (can_write(bed.OUTSIDER.address), can_write(bed.VIRTUAL_IP)) == (True, False)
    assert at_source(f"{others} ORDER BY oid") == in_cluster(f"{others} ORDER BY oid")
    assert at_source("TABLE cache") == "2"
    assert int(at_source("SELECT nextval('unused')")) > 500  # a new primary skips some values
    assert_nothing_is_lost(application, stubborn, on_the_way_back)


@pytest.mark.skipif(int(MEGABYTES) > 500, reason="each run compares all tables")
@pytest.mark.parametrize(("option", "old"), [("--switch", "source"), ("--back", "cluster")])
def test_a_switch_continues_after_each_step(option: str, old: str) -> None:
    application = client()
    steps = ("prepare the way back", f"stop writes in the {old}", "set the sequences", "open the")
    with writing(application):
        for step in steps:
            kill_after(step, "import", option, "-y")
            assert not (can_write(bed.OUTSIDER.address) and can_write(bed.VIRTUAL_IP))
            if step.startswith("stop"):
                assert "STOPPED on both sides" in pgha("import", "--status", status=3)
        assert "has the writes already" in pgha("import", option, "-y")
        application.wait_for_write()
    assert_nothing_is_lost(application)


def test_a_finished_import_leaves_nothing_and_no_password() -> None:
    assert "--switch" in pgha("import", "--finish", "-y", status=1)
    application = client()
    with writing(application):
        pgha("import", "--switch", "-y")
        assert "--back" in pgha("import", "--cancel", "-y", status=1)
        kill_after("clean up the source", "import", "--finish", "-y")
        pgha("import", "--finish", "-y")
        application.wait_for_write()
    assert at_source(TRACES) == in_cluster(TRACES) == ""
    assert at_source("SHOW default_transaction_read_only") == "on"
    assert bed.sql(bed.primary(), "TABLE pgha_import.imports") == ""
    logs = [bed.on(node, "journalctl --no-pager") for node in bed.NODES]
    logs.append(bed.on("outsider", "cat /var/log/postgresql/*.log"))
    for secret in ("Source-Secret", b"Source-Secret".hex(), "password=''"):
        assert [line for log in logs for line in log.splitlines() if secret in line] == []


def test_the_preview_tries_the_schema_of_a_provider_and_leaves_nothing() -> None:
    bed.sql("outsider", Path(__file__).with_name("provider.sql").read_text())
    at_source("ALTER ROLE provider PASSWORD 'x'", "hosted")
    assert "has no schema _private" in pgha("import", HOSTED, "--exclude-schema=_private", status=1)
    output = pgha("import", HOSTED, *EXCLUDED, "--preview", status=1)
    assert "The cluster refuses the view authors in public" in output
    printed = re.findall(r"ALTER (?:TABLE|FUNCTION) .*?;", output)
    assert len(printed) == 2
    at_source("".join(["DROP VIEW authors;", *printed]), "hosted")
    output = pgha("import", HOSTED, *EXCLUDED, "--preview")
    for text in (
        "extension ltree", "event trigger watch", "pg_stat_statements_reset", "notes_author_fkey",
        "pg_replication_origin_session_reset", "Nothing prevents this import",
    ):  # fmt: skip
        assert text in output
    left = (
        "SELECT to_regrole('web'), count(*) FROM pg_database WHERE datname ~ 'hosted|pgha_import'"
    )
    assert in_cluster(left, "postgres") == "|0"


def test_the_settings_that_are_printed_for_a_provider_are_deployed() -> None:
    output = pgha("import", HOSTED, *EXCLUDED, "-y")
    roles, databases, grants, _ = map(ast.literal_eval, re.findall(r"= (\{ .*?, })", output))
    password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'web'"
    roles |= {"app": {}, "shop": {}}  # they own the other databases; --data replaces the setting
    settings = (
        *page(roles, databases), "--data", parameters(wal_level="logical"),
        "--data", f"postgresql_manual_grants={json.dumps(grants)}",
    )  # fmt: skip
    bed.deploy(*settings)
    assert in_cluster(password, "hosted") == at_source(password, "hosted")
    assert "1 of 1 table" in pgha("import", "--status")
    drift = bed.pyinfra("day2/drift.py", "-y", *settings)
    assert drift.code == 0, drift.stdout


def test_other_definitions_and_privileges_of_a_provider_prevent_the_switch() -> None:
    migration = """
        ALTER TABLE notes ALTER state SET NOT NULL, ALTER stars SET DEFAULT 3, ADD tag varchar
            CHECK (tag IN ('a', 'b'));
        CREATE OR REPLACE VIEW best AS SELECT id FROM notes WHERE stars > 4;
        REVOKE SELECT ON notes FROM web; GRANT UPDATE (stars) ON notes TO staff;
        REVOKE staff FROM web;"""
    at_source(f"{migration} UPDATE notes SET tag = 'a'", "hosted")
    output = pgha("import", "--switch", "-y", status=1)
    for text in (
        "DEFAULT 3", "stars > 4", "Only in the cluster: SELECT on table public.notes for web",
        "Only in the source: UPDATE (stars)", "the role web is a member of staff",
    ):  # fmt: skip
        assert text in output
    assert "hosted is open and does not replicate" in pgha("status")
    in_cluster(migration, "hosted")
    pgha("import", "--switch", "-y")
    lose_the_way_back("hosted")
    assert "slot in the cluster is lost" in pgha("import", "--back", "-y", status=1)
    pgha("import", "--finish", "-y")


def test_the_owner_takes_the_place_of_postgres_at_a_provider() -> None:
    migration = """
        SET ROLE hosted; DROP STATISTICS together;
        CREATE TABLE later AS SELECT addons.uuid_generate_v4();
        CREATE FUNCTION hidden() RETURNS int RETURN 1;
        SELECT has_table_privilege('web', 'later', 'SELECT'),
            has_function_privilege('web', 'hidden()', 'EXECUTE'), rolconfig, (TABLE ranks)
        FROM pg_roles WHERE rolname = 'hosted'"""
    assert in_cluster(migration, "hosted") == 't|f|{"search_path=public, addons"}|1'
