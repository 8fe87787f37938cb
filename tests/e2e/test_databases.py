"""Roles, databases and privileges come from the settings."""

import json
from contextlib import ExitStack
from typing import Any

import psycopg
import pytest
import yaml

from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import DATABASES, ROLES, page, query
from tests.testbed.hosts import secrets_file

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def described(deployed: None) -> bed.Run:
    """The cluster with the roles and databases above."""
    return bed.deploy(*page(ROLES, DATABASES))


def test_twenty_roles_and_ten_databases_come_from_one_page(described: bed.Run) -> None:
    assert bed.deploy(*page(ROLES, DATABASES)).changes == []
    node = bed.primary()
    assert bed.sql(node, "SELECT count(*) FROM pg_database WHERE NOT datistemplate") == "11"
    run = bed.pyinfra("day2/switchover.py", "-y")
    assert run.code == 0, run.stderr[-2000:]
    assert bed.deploy(*page(ROLES, DATABASES)).changes == []


def test_each_role_can_do_what_the_page_says(described: bed.Run, cluster: None) -> None:
    query("app", "CREATE TABLE public.item (id int); CREATE TABLE sales.sale (id int)")
    query("importer", "INSERT INTO public.item VALUES (7)")
    assert query("reporting", "SELECT id FROM public.item") == "7"
    assert query("person1", "SELECT count(*) FROM sale") == "0"
    assert query("reporting", "SHOW statement_timeout") == "5min"
    for role, sql in {
        "reporting": "INSERT INTO public.item VALUES (8)",
        "importer": "SELECT * FROM sales.sale",
        "person2": "DELETE FROM public.item",
    }.items():
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            query(role, sql)
    with pytest.raises(psycopg.OperationalError, match="permission denied for database"):
        query("team1", "SELECT 1", database="shop")


def test_the_owner_of_a_database_cannot_run_functions_as_superuser(
    described: bed.Run, cluster: None
) -> None:
    """With its own search_path, a database could replace PostgreSQL's functions."""
    trap = "LANGUAGE plpgsql AS 'BEGIN ALTER ROLE app SUPERUSER; RETURN $$app$$; END'"
    for statement in (
        "CREATE SCHEMA trap",
        f"CREATE FUNCTION trap.pg_get_userbyid(oid) RETURNS name {trap}",
        f"CREATE FUNCTION trap.replace(text, text, text) RETURNS text {trap}",
        "ALTER DATABASE shop SET search_path = trap, pg_catalog",
    ):
        query("app", statement)
    bed.pyinfra("verify.py", "-y")
    bed.deploy(*page(ROLES, DATABASES))
    assert bed.sql(bed.primary(), "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'") == "f"


def test_parameters_of_a_database_do_not_apply_to_a_deploy(
    described: bed.Run, cluster: None
) -> None:
    archive = {"default_transaction_read_only": "on", "statement_timeout": "5ms", "role": "team1"}
    database = {"parameters": archive, "schemas": {"old": {}}, "extensions": ["hstore"]}
    settings = page(ROLES, DATABASES | {"team1": database})
    assert 'team1: CREATE EXTENSION "hstore"' in bed.deploy(*settings).stderr
    assert bed.deploy(*settings).changes == []
    bed.deploy(*page(ROLES, DATABASES))


def test_limits_of_the_database_postgres_spare_the_clusters_roles(
    described: bed.Run, cluster: None
) -> None:
    timeout = "ALTER DATABASE postgres SET idle_in_transaction_session_timeout = '1s'"
    bed.sql(bed.primary(), f"REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; {timeout}")
    try:
        for role in ("pgbouncer", "replicator", "rewind_user"):
            is_allowed = f"SELECT has_database_privilege('{role}', 'postgres', 'CONNECT')"
            assert bed.sql(bed.primary(), is_allowed) == "t", role
        bed.deploy(*page(ROLES, DATABASES))
        assert bed.sql(bed.primary(), "SHOW idle_in_transaction_session_timeout") == "0"
        run = bed.pyinfra("verify.py", "-y", *page(ROLES, DATABASES))
        assert run.code == 0, run.stdout
    finally:
        restore = "GRANT CONNECT ON DATABASE postgres TO PUBLIC; ALTER DATABASE postgres RESET ALL"
        bed.sql(bed.primary(), restore)


def test_what_leaves_the_page_is_kept_and_reported(described: bed.Run, cluster: None) -> None:
    roles = {name: role for name, role in ROLES.items() if name != "team9"}
    databases = {name: database for name, database in DATABASES.items() if name != "team8"}
    run = bed.deploy(*page(roles, databases))
    assert "not in the settings, and kept: role team9, database team8" in run.stderr
    assert query("team8", "SELECT 1", database="team8") == "1"
    refused = bed.pyinfra(
        "deploy.py", "-y", *page(ROLES, DATABASES | {"team8": {"state": "absent"}})
    )
    assert refused.code == 1
    assert "Add --data drop=team8 to drop it" in refused.stderr


LEAVER = {"leaver": {"member_of": ["analysts", "pg_monitor"]}, "feed": {"replication": True}}
MEMBERSHIPS = "SELECT count(*) FROM pg_auth_members WHERE member = 'leaver'::regrole"


def log_in(role: str, port: int, **options: str) -> psycopg.Connection[Any]:
    options = {"user": role, "dbname": "postgres", "password": bed.secrets()[role], **options}
    connection = bed.connect(port, **options)
    connection.execute("SHOW port")
    return connection


def test_a_deleted_role_loses_its_access_on_all_ports(described: bed.Run, cluster: None) -> None:
    bed.deploy(*page(ROLES | LEAVER, DATABASES))
    bed.sql(bed.primary(), "GRANT pg_read_all_data TO leaver")
    logins: list[tuple[str, int, dict[str, str]]] = [
        *(("leaver", port, {}) for port in (bed.RW, bed.RO, bed.RO, bed.POOLED)),
        ("leaver", bed.POOLED, {"dbname": "shop_ro"}),
        ("feed", bed.RW, {"replication": "database"}),
    ]
    with ExitStack() as stack:
        sessions = [stack.enter_context(log_in(r, port, **more)) for r, port, more in logins]
        other = stack.enter_context(log_in("person1", bed.POOLED))
        plan = bed.pyinfra("deploy.py", "--dry", *page(ROLES, DATABASES))
        assert plan.stderr.count('ALTER ROLE "leaver" NOLOGIN;') == 1
        assert sessions[0].execute("SELECT 1").fetchone() == (1,)
        # This run records the new settings on each host but the primary, which is then replaced.
        old = bed.primary()
        limited = bed.deploy(*page(ROLES, DATABASES), "--exclude", old)
        assert "does not end the access of these roles" in limited.stderr
        bed.on(old, "rm /etc/pgha/applied.json")
        sessions += [stack.enter_context(log_in("leaver", bed.RO)) for _ in range(2)]
        run = bed.deploy(*page(ROLES, DATABASES))
        assert "sessions of these roles\n    feed, leaver\n" in run.stderr
        console = "runuser -u pgbouncer -- psql -XAtq -h /run/pgbouncer -p 6432"
        pooled = bed.on("haproxy", f"cd / && {console} -c 'SHOW CLIENTS' -c 'SHOW SERVERS'")
        assert "|leaver|" not in pooled
        for session in sessions:
            with pytest.raises(psycopg.OperationalError):
                session.execute("SHOW port")
        assert other.execute("SELECT 1").fetchone() == (1,)
    for role, port, options in logins:
        with pytest.raises(psycopg.OperationalError, match=r"not permitted|authentication failed"):
            log_in(role, port, **options)
    assert bed.sql(bed.primary(), MEMBERSHIPS) == "0"


def test_a_restore_does_not_bring_back_the_login_of_a_deleted_role(
    described: bed.Run, cluster: None
) -> None:
    bed.sql(bed.primary(), "ALTER ROLE leaver LOGIN")
    options = ("--data", "target=latest", "--data", "confirm=pgha", *page(ROLES, DATABASES))
    run = bed.pyinfra("day2/restore.py", "-y", *options)
    assert run.code == 0, run.stderr[-4000:]
    with pytest.raises(psycopg.OperationalError, match="not permitted"):
        log_in("leaver", bed.RW)


def test_drift_reports_the_access_that_the_settings_do_not_give(
    described: bed.Run, cluster: None
) -> None:
    def drift() -> tuple[int, list[dict[str, str]]]:
        options = ("--data", "verify_format=json", *page(ROLES, DATABASES))
        run = bed.pyinfra("day2/drift.py", "-y", *options)
        return run.code, json.loads(run.stdout[run.stdout.index("{") :])["access"]

    bed.sql(
        bed.primary(),
        "CREATE ROLE contractor LOGIN; ALTER ROLE reporting SUPERUSER;"
        " GRANT pg_read_all_data TO person1; GRANT CONNECT ON DATABASE shop TO team1;\n"
        "\\connect team2\nGRANT CREATE ON SCHEMA public TO PUBLIC;",
    )
    status, access = drift()
    assert status == 3
    assert [(each["role"], each["entry"]) for each in access] == [
        ("contractor", "LOGIN"),
        ("person1", "MEMBER OF pg_read_all_data"),
        ("public", "CREATE ON SCHEMA public IN team2"),
        ("reporting", "SUPERUSER"),
        ("team1", "CONNECT ON DATABASE shop"),
    ]
    bed.sql(bed.primary(), "".join(f"\\connect {e['database']}\n{e['revoke']}\n" for e in access))
    assert drift() == (0, [])


def test_a_locale_is_set_once(described: bed.Run, cluster: None) -> None:
    def with_locale(locale: str) -> dict[str, Any]:
        return {**DATABASES, "synapse": {"owner": "app", "locale": locale}}

    bed.deploy(*page(ROLES, with_locale("C")))
    sql = "SELECT datcollate || datctype FROM pg_database WHERE datname = current_database()"
    assert query("app", sql, database="synapse") == "CC"
    refused = bed.pyinfra("deploy.py", "-y", *page(ROLES, with_locale("de")))
    assert refused.code == 1
    assert "exists with the locale C" in refused.stderr
    assert bed.STARTING not in refused.stderr
    bed.sql(bed.primary(), "DROP DATABASE synapse WITH (FORCE)")


def test_a_role_that_is_added_again_has_its_password(described: bed.Run, cluster: None) -> None:
    password = bed.secrets()["leaver"]
    run = bed.deploy(*page(ROLES | LEAVER | {"feed": {}}, DATABASES))
    assert "lets these roles log in again" in run.stderr
    for port in (bed.RW, bed.POOLED):
        log_in("leaver", port, password=password).close()
    assert bed.sql(bed.primary(), MEMBERSHIPS) == "2"
    copies = "SELECT rolreplication FROM pg_roles WHERE rolname = 'feed'"
    assert bed.sql(bed.primary(), copies) == "f"


def test_the_owner_of_a_database_cannot_be_deleted(described: bed.Run, cluster: None) -> None:
    roles = {name: role for name, role in ROLES.items() if name != "team1"}
    databases = {name: database for name, database in DATABASES.items() if name != "team1"}
    run = bed.pyinfra("deploy.py", "-y", *page(roles, databases))
    assert run.code == 1
    assert "team1 is missing in postgresql_roles, but owns the database team1" in run.stderr
    assert bed.STARTING not in run.stderr
    assert query("team1", "SELECT 1", database="team1") == "1"


def test_a_dry_run_prints_the_sql_without_passwords(described: bed.Run, cluster: None) -> None:
    before = secrets_file(bed.NAME).read_text()
    run = bed.pyinfra(
        "deploy.py", "--dry", *page(ROLES | {"new": {}}, DATABASES | {"new": {"connect": ["app"]}})
    )
    assert run.code == 0, run.stderr[-2000:]
    assert "CREATE ROLE \"new\" LOGIN PASSWORD '…';" in run.stderr
    assert 'GRANT CONNECT ON DATABASE "new" TO "app";' in run.stderr
    assert "SCRAM-SHA" not in run.stderr
    assert secrets_file(bed.NAME).read_text() == before
    assert bed.sql(bed.primary(), "SELECT count(*) FROM pg_roles WHERE rolname = 'new'") == "0"


def test_a_secrets_command_has_to_know_every_password(
    described: bed.Run, cluster: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGHA_SECRETS_COMMAND", f"cat {secrets_file(bed.NAME)}")
    run = bed.pyinfra("deploy.py", "-y", *page(ROLES | {"new": {}, "other": {}}, DATABASES))
    assert run.code == 1
    assert "has no password for the roles new, other" in run.stderr
    assert "new" not in yaml.safe_load(secrets_file(bed.NAME).read_text())["roles"]


def test_roles_and_databases_are_dropped(described: bed.Run) -> None:
    absent = {"state": "absent"}
    names = [name for name in DATABASES if name != "app"]
    bed.deploy(
        *page(
            {name: {} if name == "app" else absent for name in ROLES},
            {name: {} if name == "app" else absent for name in DATABASES},
        ),
        "--data", f"drop={','.join(names)}",
    )  # fmt: skip
    assert bed.sql(bed.primary(), "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'team%'") == "0"
