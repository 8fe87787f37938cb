"""Roles and databases that were created by hand can be added to the settings."""

from typing import Any

import psycopg
import pytest
import yaml

from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import page, query
from tests.testbed.hosts import secrets_file

pytestmark = pytest.mark.long

PASSWORD = "Known-to-Zabbix-1"
ABSENT = {"state": "absent"}
ROLES: dict[str, Any] = {
    "app": {},
    "zabbix": {},
    "jane.doe": {"member_of": ["team"]},
    "team": {"login": False},
}
DATABASES: dict[str, Any] = {
    "app": {"extensions": ["citext"]},
    "crm": {"owner": "app", "extensions": ["citext"], "schemas": {"public": {"read": ["team"]}}},
    "my-shop": {"owner": "jane.doe"},
}


def refusal(roles: dict[str, Any], databases: dict[str, Any]) -> str:
    """Return why a deploy refuses settings before it changes anything."""
    run = bed.pyinfra("deploy.py", "-y", *page(roles, databases))
    assert run.code == 1, run.stderr[-4000:]
    assert "Starting operation" not in run.stderr
    return run.stderr


@pytest.fixture(scope="module")
def adopted(deployed: None) -> bed.Run:
    """The cluster with the settings above, where zabbix and crm existed before."""
    bed.sql(
        bed.primary(),
        f"CREATE ROLE zabbix LOGIN PASSWORD '{PASSWORD}';"
        " CREATE DATABASE crm TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'"
        " IS_TEMPLATE true;\n"
        "\\connect crm\n"
        "CREATE TABLE customer AS SELECT 7 AS id; GRANT SELECT ON customer TO zabbix;"
        " CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';"
        " CREATE FUNCTION seven() RETURNS int RETURN 7",
    )
    error = refusal(ROLES, DATABASES)
    assert "the role zabbix exists, and the secrets do not contain its password" in error
    file = secrets_file(bed.NAME)
    secrets = yaml.safe_load(file.read_text())
    secrets["roles"]["zabbix"] = PASSWORD
    file.write_text(yaml.safe_dump(secrets))
    bed.sql(bed.primary(), "GRANT CONNECT ON DATABASE template1 TO app")
    with bed.connect(bed.POOLED, dbname="template1") as connection:  # PgBouncer keeps its session
        connection.execute("SELECT")
    return bed.deploy(*page(ROLES, DATABASES))


def test_a_role_and_a_database_are_adopted_with_their_users(
    adopted: bed.Run, cluster: None
) -> None:
    assert query("zabbix", "SELECT id FROM customer", "crm") == "7"
    assert query("app", "UPDATE customer SET id = 8 RETURNING id", "crm") == "8"
    assert query("jane.doe", "SELECT id FROM customer", "crm") == "8"
    assert bed.deploy(*page(ROLES, DATABASES)).changes == []


def test_the_function_of_an_event_trigger_stays_with_the_superuser(adopted: bed.Run) -> None:
    owner = "SELECT proowner::regrole::text FROM pg_proc WHERE proname = '{}'"
    owners = [query("app", owner.format(name), "crm") for name in ("seven", "on_ddl")]
    assert owners == ["app", "postgres"]


def test_text_is_sorted_as_the_documentation_says(adopted: bed.Run, cluster: None) -> None:
    values = "(VALUES ('Zebra'), ('apfel'), ('Äpfel')) AS words (word)"
    words = f"SELECT string_agg(word, ' ' ORDER BY word{{}}) FROM {values}"
    assert query("app", words.format(""), "app") == "Zebra apfel Äpfel"
    assert query("app", words.format(' COLLATE "de-x-icu"'), "app") == "apfel Äpfel Zebra"
    assert query("app", words.format(""), "crm") == "apfel Äpfel Zebra"


def test_a_switchover_pauses_a_database_with_a_dash(adopted: bed.Run, cluster: None) -> None:
    password = bed.secrets()["jane.doe"]
    options = {"user": "jane.doe", "dbname": "my-shop", "password": password}
    with bed.connect(bed.POOLED, **options) as connection:
        connection.execute("CREATE TABLE item (id int)")
        run = bed.pyinfra("day2/switchover.py", "-y", *page(ROLES, DATABASES))
        assert run.code == 0, run.stderr[-2000:]
        connection.execute("INSERT INTO item VALUES (1)")


def test_what_postgresql_refuses_is_refused_first(adopted: bed.Run, cluster: None) -> None:
    roles = ROLES | {"zabbix": {"parameters": {"TimeZone": "Europe/Nowhere"}}}
    error = refusal(roles, DATABASES)
    assert 'invalid value for parameter "TimeZone": "Europe/Nowhere"' in error
    error = refusal(ROLES, DATABASES | {"app": {"extensions": ["hypopg"]}})
    assert "there is no extension hypopg" in error


def test_what_leaves_the_settings_loses_its_access(adopted: bed.Run, cluster: None) -> None:
    """An extension without an update path does not keep a deploy from that."""
    old = "UPDATE pg_extension SET extversion = '0.1' WHERE extname = 'citext'"
    bed.sql(bed.primary(), f"\\connect app\n{old}")
    databases = DATABASES | {"crm": {"owner": "app", "extensions": ["citext"]}}
    run = bed.deploy(*page(ROLES, databases))
    assert "the package has no update path: citext 0.1 in app" in run.stderr
    with pytest.raises(psycopg.OperationalError, match="permission denied for database"):
        query("jane.doe", "SELECT id FROM customer", "crm")
    assert query("zabbix", "SELECT id FROM customer", "crm") == "8"


def test_what_was_adopted_can_be_dropped(adopted: bed.Run) -> None:
    bed.deploy(
        *page(dict.fromkeys(ROLES, ABSENT) | {"app": {}},
              dict.fromkeys(DATABASES, ABSENT) | {"app": {}}),
        "--data", "drop=crm,my-shop",
    )  # fmt: skip
    assert "crm" not in bed.sql(bed.primary(), "SELECT datname FROM pg_database").split()
