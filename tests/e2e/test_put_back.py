"""Tables, rows and databases return to the live cluster, and pg_dump shows no difference."""

import json
import re
from collections import Counter
from pathlib import Path

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import page
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.backup, pytest.mark.long]
SHOP = (Path(__file__).parent / "shop.sql").read_text()


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.SINGLE


def sql(script: str, database: str = "shop") -> str:
    return bed.sql(bed.primary(), f"\\c {database}\n{script}")


def dump(database: str = "shop") -> Counter[str]:
    """Return the lines of a dump. In the WAL, sequences are up to 32 values ahead."""
    text = bed.on(bed.primary(), f"pg_dump -N 'replaced_*' {database}", user="postgres")
    return Counter(line for line in text.splitlines() if not re.search("restrict |setval", line))


def accident(statements: str, database: str = "shop") -> str:
    """Run a transaction, and return the option for the moment before it."""
    sql(statements.replace(";", "\\;"), database)
    output = pgha("accidents", "--json", "--database=shop")
    assert "Warning" not in output
    listed = json.JSONDecoder().raw_decode(output, output.index("{"))[0]["accidents"]
    return f"--before={listed[0]['transaction']}"


def restore(*arguments: str, status: int = 0) -> str:
    return " ".join(pgha("restore-table", "--database=shop", *arguments, status=status).split())


@pytest.fixture
def before(cluster: None) -> Counter[str]:
    sql(f"DROP DATABASE IF EXISTS shop; CREATE DATABASE shop;\n\\c shop\n{SHOP}", "postgres")
    return dump()


@pytest.mark.parametrize(
    ("statements", "tables"),
    [
        ("DROP TABLE sales.bills CASCADE; SELECT lo_unlink(4711)", ["Bills"]),
        ("DROP TABLE sales.bills_old CASCADE", ["sales.bills_old"]),
        ("DROP SCHEMA sales, public CASCADE", ["sales.*", "public.*"]),
        ("TRUNCATE sales.bills CASCADE", ["sales.bills,customers", "tags"]),
    ],
)
def test_tables_return_whole(before: Counter[str], statements: str, tables: list[str]) -> None:
    output = restore(*tables, accident(statements), "--put-back")
    assert dump() == before
    assert ("sales.bills as replaced_" in output) == ("TRUNCATE" in statements)
    assert not re.search("could not|is missing|still uses", output)
    assert sql("SELECT *, bill_count() FROM total") == "5050|100"
    assert sql("INSERT INTO sales.bills DEFAULT VALUES RETURNING id > 100, number > 100") == "t|t"


def test_what_cannot_return_is_listed(before: Counter[str]) -> None:
    moment = accident("UPDATE customers SET mail = NULL")
    sql(
        "SELECT setval('customers_id_seq', 499); INSERT INTO customers DEFAULT VALUES;"
        " CREATE TABLE calls (customer int REFERENCES customers); INSERT INTO calls VALUES (500);"
        " CREATE MATERIALIZED VIEW mails AS SELECT mail FROM customers"
    )
    output = restore("customers", moment, "--put-back")
    assert "calls_customer_fkey on table public.calls is NOT VALID" in output
    assert "materialized view public.mails still uses the kept table" in output
    (kept,) = re.findall(r"replaced_\w+\.customers", output)
    assert sql(f"SELECT count(mail), (SELECT max(id) FROM {kept}) FROM customers") == "20|500"
    assert sql("INSERT INTO customers DEFAULT VALUES RETURNING id") == "501"


def test_a_failure_changes_nothing(before: Counter[str]) -> None:
    moment = accident("UPDATE sales.bills SET net = 1")
    sql("ALTER TABLE customers RENAME id TO number")  # a policy of the table needs it
    sql("ALTER TABLE customers RENAME TO clients")
    changed = dump()
    assert 'customers" does not exist' in restore("bills", moment, "--put-back", status=1)
    assert dump() == changed


def test_deleted_rows_return_with_those_of_a_cascade(before: Counter[str]) -> None:
    moment = accident("DELETE FROM customers; SELECT lo_unlink(4711)")
    output = restore("customers", moment, "--lost-rows", "--put-back")
    assert "sales.bills 100 deleted: put back" in output
    assert dump() == before


def test_no_later_change_is_overwritten(before: Counter[str]) -> None:
    sql("ALTER TABLE customers DROP last_bill")
    moment = accident("UPDATE customers SET mail = NULL; DELETE FROM customers WHERE id > 17")
    sql("""
        UPDATE customers SET mail = '4@example.com' WHERE id = 1;
        UPDATE customers SET mail = NULL WHERE id = 2;
        DELETE FROM customers WHERE id = 3;
        INSERT INTO customers VALUES (20, 'again'), (21, 'new');
        ALTER TABLE customers RENAME mail TO address;
        ALTER TABLE customers ADD age int DEFAULT 7;
        ALTER TABLE customers RENAME TO clients;
        VACUUM (FULL, FREEZE) clients
    """)
    changed, output = dump(), restore("customers", moment, "--lost-rows")
    assert dump() == changed
    assert "public.clients 2 changed again later: stays (1) (2)" in output
    keys = Path(re.findall(r"All keys: (\S+)", output)[0]).read_text()
    assert "public.clients,changed,(17)" in keys
    output = restore("clients", moment, "--lost-rows", "--put-back")
    assert "1 changed: a constraint refuses the old row (4)" in output
    expected = ["1|4@example.com", "2|", "4|", *(f"{n}|{n}@example.com" for n in range(5, 20))]
    assert sql("SELECT id, address FROM clients ORDER BY 1").split() == [
        *expected,
        "20|again",
        "21|new",
    ]


def test_code_of_an_owner_gains_no_rights(before: Counter[str]) -> None:
    sql("""
        SET ROLE app;
        CREATE FUNCTION who() RETURNS bool LANGUAGE plpgsql AS 'BEGIN
            IF current_user <> ''app'' THEN CREATE TABLE public.gained (); END IF; RETURN true;
        END';
        CREATE TABLE t (id int CHECK (public.who())); INSERT INTO t VALUES (1)
    """)
    restore("t", accident("DROP TABLE t"), "--put-back")
    state = "TABLE t; SELECT count(*) FROM pg_class WHERE relname = 'gained'"
    assert sql(state).split() == ["1", "0"]
    sql("ALTER TABLE t OWNER TO postgres")
    moment = accident("DROP TABLE t")
    output = restore("t", moment, "--put-back", status=1)
    assert "function public.who(), of app" in output
    assert "add --anyway" in output
    restore("t", moment, "--put-back", "--anyway")
    assert sql(state).split() == ["1", "1"]
    assert sql("SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgha_put_back'") == "0"


def test_a_dropped_database_returns(before: Counter[str]) -> None:
    sql("ALTER DATABASE shop CONNECTION LIMIT 9; ALTER DATABASE shop SET work_mem = '7MB'")
    moment = accident("DROP DATABASE shop", "postgres")
    restore(moment, "--put-back")
    assert dump() == before
    limit = "SELECT datconnlimit FROM pg_database WHERE datname = 'shop'"
    assert sql(f"SHOW work_mem; {limit}").split() == ["7MB", "9"]
    assert "it exists" in restore(moment, "--put-back", status=1)
    assert dump(re.findall(r"loaded as (\w+)", restore(moment, "--load"))[0]) == before


def test_a_database_with_pg_cron_is_loaded_without_it(cluster: None) -> None:
    bed.deploy(*page({"app": {}}, {"app": {"extensions": ["pg_cron"]}}))
    sql("CREATE TABLE mails AS SELECT 7; CREATE VIEW jobs AS TABLE cron.job", "app")
    output = restore("--database=app", "--at=latest", "--load")
    assert "Left out: - pg_cron and its jobs" in output
    assert "view public.jobs, which needs pg_cron" in output
    assert sql("TABLE mails", re.findall(r"loaded as (\w+)", output)[0]) == "7"
