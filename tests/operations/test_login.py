"""`pgha psql` on a real server: whose session it is, what a host shows, and how psql behaves."""

import os
import pty
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from pgha.facts.databases import TemporaryRoles
from pgha.operations.util import files
from tests.support import tripwires
from tests.support.clusters import ROOT
from tests.support.local_postgres import Server, needs_postgres, running_server

pytestmark = [needs_postgres, pytest.mark.slow]

PASSWORD = "known-password"
ODD = 'odd "db\'s" \\ port=1'
SETUP = f"""
CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'; CREATE DATABASE app OWNER app;
CREATE ROLE team; CREATE DATABASE team OWNER team; REVOKE CONNECT ON DATABASE team FROM PUBLIC;
CREATE ROLE "odd ""role's" LOGIN; CREATE DATABASE "odd ""db's"" \\ port=1" OWNER "odd ""role's";
ALTER ROLE team SET search_path = own, public;
CREATE DATABASE hostile OWNER app;
\\connect team
CREATE SCHEMA own AUTHORIZATION team;
\\connect hostile
SET ROLE app;
CREATE FUNCTION public.pg_total_relation_size(oid) RETURNS text LANGUAGE sql RETURN 'planted';
ALTER DATABASE hostile SET role = app;
ALTER DATABASE hostile SET search_path = public, pg_catalog;
ALTER DATABASE hostile SET password_encryption = md5;
ALTER DATABASE hostile SET DateStyle = German;
ALTER DATABASE hostile SET statement_timeout = 1;
ALTER DATABASE hostile SET local_preload_libraries = missing;
"""
STAND_INS = "SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgha_psql_'"
WHO = "SELECT current_user, session_user"


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with running_server() as server:
        server.sql(SETUP)
        rules = "local all postgres peer\nlocal all all scram-sha-256\nlocal replication all peer\n"
        (server.data / "pg_hba.conf").write_text(rules)
        server.sql("SELECT pg_reload_conf()")
        yield server


def command(server: Server, *arguments: str) -> list[str]:
    return [sys.executable, "-m", "tests.support.local_login", str(server.home), *arguments]


def pgha(server: Server, *arguments: str, stdin: str = "") -> tuple[int, str, str]:
    done = subprocess.run(
        command(server, *arguments), input=stdin, cwd=ROOT, capture_output=True, text=True,
        timeout=120, start_new_session=True,
    )  # fmt: skip
    return done.returncode, done.stdout.strip(), done.stderr


def answer(server: Server, *arguments: str, stdin: str = "") -> str:
    status, output, errors = pgha(server, *arguments, "-Atq", stdin=stdin)
    assert (status, errors) == (0, "")
    return output


@pytest.mark.parametrize("database", [["app"], ["-d", "app"], ["postgresql:///%61pp"]])
def test_the_owner_logs_in_with_its_password(server: Server, database: list[str]) -> None:
    assert answer(server, *database, "-c", WHO) == "app|app"


@pytest.mark.parametrize(
    ("database", "owner"), [("team", "team|own"), (ODD, '"odd ""role\'s"|public')]
)
def test_tables_belong_to_an_owner_without_login_or_password(server, database, owner) -> None:
    made = "CREATE TABLE one (); SET ROLE NONE; CREATE TABLE public.two ()"
    rights = "RESET SESSION AUTHORIZATION; SET ROLE NONE; SHOW is_superuser"
    query = "SELECT relowner::regrole, relnamespace::regnamespace FROM pg_class WHERE relname = "
    assert (
        answer(server, database, "-c", made, "-c", rights, "-c", f"{query}'one'") == f"off\n{owner}"
    )
    assert server.sql(STAND_INS) == "0"
    assert answer(server, database, "-c", f"{query}'two'").startswith(owner.split("|")[0])


@pytest.mark.parametrize(
    "change", ["NOLOGIN", "PASSWORD 'other'", "VALID UNTIL '2001-01-01'", "CONNECTION LIMIT 0"]
)
def test_an_owner_whose_password_would_fail_gets_its_session(server: Server, change: str) -> None:
    server.sql(f"ALTER ROLE app {change}")
    try:
        assert answer(server, "app", "-c", WHO).startswith("app|pgha_psql_")
    finally:
        usual = f"LOGIN PASSWORD '{PASSWORD}' VALID UNTIL 'infinity' CONNECTION LIMIT -1"
        server.sql(f"ALTER ROLE app {usual}")


def test_a_user_without_the_secrets_gets_the_session(server: Server, monkeypatch) -> None:
    monkeypatch.setenv("NO_SECRETS", "1")
    assert answer(server, "app", "-c", WHO).startswith("app|pgha_psql_")


def test_the_role_of_a_killed_run_expires_and_is_dropped(server: Server) -> None:
    words = command(server, "team", "-Atc", "SELECT session_user", "-f", "-")
    pipe = subprocess.PIPE
    with subprocess.Popen(words, cwd=ROOT, stdin=pipe, stdout=pipe, text=True) as process:
        assert process.stdout
        role = process.stdout.readline().strip()
        process.kill()
    answer(server, "team", "-c", "")
    expires = f"SELECT rolvaliduntil <= now() + '1 day' FROM pg_roles WHERE rolname = '{role}'"
    assert server.sql(expires) == "t"  # it might have a session
    server.sql(f"ALTER ROLE {role} VALID UNTIL 'yesterday'")
    answer(server, "team", "-c", "")
    assert server.sql(STAND_INS) == "0"


@pytest.mark.parametrize(
    "script",
    ["GRANT ALL ON SCHEMA public TO SESSION_USER", "GRANT readers TO SESSION_USER",
     "\\c postgres\nDROP DATABASE brief"],
)  # fmt: skip
def test_the_role_is_dropped_whatever_the_session_did(server: Server, script: str) -> None:
    server.sql("CREATE DATABASE brief OWNER team; CREATE ROLE readers ADMIN team")
    try:
        answer(server, "brief", stdin=script)
        assert server.sql(STAND_INS) == "0"
    finally:
        server.sql("DROP DATABASE IF EXISTS brief; DROP ROLE readers")


def test_a_replica_has_the_same_logins(server: Server) -> None:
    replica = Server(server.home / "replica")
    server.run("pg_basebackup", "-RD", replica.home, "--checkpoint=fast", "--no-sync")
    replica.data = replica.home
    replica.start("-c recovery_min_apply_delay=2s")
    try:
        query = "SELECT current_user, pg_is_in_recovery()"
        assert answer(server, "--replica", "app", "-c", query) == "app|t"
        assert answer(server, "--replica", "team", "-c", query) == "team|t"
        assert answer(server, "--replica", "-c", query) == "postgres|t"
        assert server.sql(STAND_INS) == "0"
    finally:
        replica.run("pg_ctl", "stop", "-D", replica.data, "-m", "immediate")


@pytest.mark.parametrize("owner", ["app", "team"])
@pytest.mark.parametrize("target", ["postgres", "postgresql://{}:5999/postgres"])
def test_connect_keeps_the_owner(server: Server, owner: str, target: str) -> None:
    target = target.format(str(server.home).replace("/", "%2F"))
    script = f"\\c {target}\nSELECT current_user, current_database()"
    assert answer(server, owner, stdin=script) == f"{owner}|postgres"


def test_connect_cannot_name_the_superuser(server: Server) -> None:
    if int(server.sql("SHOW server_version_num")) < 160000:
        pytest.skip("libpq has require_auth from version 16 on")
    status, output, _ = pgha(server, "app", stdin=f"\\c - postgres\n{WHO}")
    assert (status, output) == (2, "")


@pytest.mark.parametrize(
    "arguments",
    [["--superuser", "hostile"], ["hostile", "--superuser"], ["hostile", "-U", "postgres"],
     ["dbname=hostile user=postgres"], ["-c", "\\c hostile"], ["postgres", "-c", "\\c hostile"]],
)  # fmt: skip
def test_the_superuser_gets_nothing_of_an_owner(server: Server, arguments: list[str]) -> None:
    query = (
        "SELECT current_user, pg_total_relation_size(0::oid), date '2001-02-03', pg_sleep(0.01),"
        " current_setting('password_encryption')"
    )
    assert answer(server, *arguments, "-c", query) == "postgres||2001-02-03||scram-sha-256"


@pytest.mark.parametrize("what", ["FUNCTION {}f() RETURNS int RETURN 1", "TYPE {}e AS ENUM ()"])
def test_the_superuser_creates_only_in_a_named_schema(server: Server, what: str) -> None:
    status, _, errors = pgha(server, "--superuser", "app", "-c", f"CREATE {what.format('')}")
    assert (status, "no schema has been selected" in errors) == (1, True)
    answer(server, "--superuser", "app", "-c", f"CREATE {what.format('public.')}")


def test_the_superuser_gets_no_session_without_the_servers_parameters(server: Server) -> None:
    allow = "ALTER DATABASE postgres ALLOW_CONNECTIONS"
    server.sql(f"{allow} false", database="template1")
    try:
        status, output, errors = pgha(server, "--superuser", "hostile", "-c", WHO)
    finally:
        server.sql(f"{allow} true", database="template1")
    assert (status, output, "not currently accepting" in errors) == (2, "", True)


def test_an_owner_cannot_make_psql_read_quoted_text_as_a_command(server: Server) -> None:
    server.sql(
        "CREATE DATABASE quoting OWNER app; ALTER DATABASE quoting SET client_encoding = SJIS;"
        " ALTER DATABASE quoting SET standard_conforming_strings = off"
    )
    query = "SELECT 'a\\', ' \\echo ran', length('€')"
    assert answer(server, "quoting", "-c", query) == "a\\| \\echo ran|1"
    assert answer(server, "quoting", stdin=query) == "a\\| \\echo ran|1"
    # A function of the owner can do this.
    change = "SET standard_conforming_strings = off"
    assert pgha(server, "quoting", "-qc", change, "-c", query)[:2] == (1, "")


@pytest.mark.parametrize(
    "database",
    ["dbname=app password = hidden", "postgresql://app:hidden@/app",
     "postgresql:///app?password=hidden"],
)  # fmt: skip
def test_a_password_in_a_connection_string_is_refused(server: Server, database: str) -> None:
    status, output, errors = pgha(server, database, "-c", WHO)
    assert (status, output, "process list" in errors, "hidden" in errors) == (1, "", True, False)


def test_no_tripwire_fires_for_the_owner_or_for_the_manuals_query(server: Server) -> None:
    file = server.home / "tripwires"
    objects = tripwires.OBJECTS.replace(tripwires.FILE, str(file))
    server.sql("CREATE DATABASE wired OWNER team")
    script = objects + tripwires.parameters("wired", "team", tripwires.MILD)
    server.sql(tripwires.as_owner("team", script), database="wired")
    page = (ROOT / "docs/troubleshooting.md").read_text().replace("\\\n", "")
    (line,) = re.findall(r"pgha psql (.*pg_ls_tmpdir.*)", page)
    answer(server, *shlex.split(line.replace(" app ", " wired ")))
    answer(server, "wired", "-c", "SELECT trip('owner'), count(*) FROM orders")
    assert not file.exists()
    answer(server, "--superuser", "wired", "-c", "SELECT public.trip('on purpose')")
    assert tripwires.places(file.read_text()) == {"on purpose"}


def test_a_database_that_does_not_exist_opens_no_session(server: Server) -> None:
    status, output, errors = pgha(server, "missing", "-c", WHO)
    assert (status, output) == (2, "")
    assert 'database "missing" does not exist' in errors


def test_no_command_line_has_a_statement_or_a_password(server: Server) -> None:
    lines = answer(
        server, "app", "-Atc", "SELECT 'hidden1'", "--command=SELECT 'hidden2'", "-vone=hidden3",
        "--comm", "SELECT 'hidden4'", "--set", "two=hidden5", "-c", "\\echo :one :two",
        "-c", "\\! for p in $(pgrep -u postgres); do tr '\\0' ' ' </proc/$p/cmdline; done 2>&1",
    ).split("\n", 4)  # fmt: skip
    assert lines[:4] == ["hidden1", "hidden2", "hidden4", "hidden3 hidden5"]
    assert "-f /dev/fd/" in lines[4]
    assert not re.search(f"hidden|{PASSWORD}", lines[4] + (server.home / "commands").read_text())
    assert not [*server.home.glob("pgha-pipe-*")]


TEMP = ["-c", "CREATE TEMP TABLE t (a text)"]
SAME = {
    "an error": (["-c", "SELECT 1/0"], ""),
    "an error before the last": (["-c", "SELECT 1/0", "-c", "SELECT 2"], ""),
    "ON_ERROR_STOP": (["-v", "ON_ERROR_STOP=1", "-c", "SELECT 1/0", "-c", "SELECT 2"], ""),
    "a wrong switch": (["-v", "ON_ERROR_STOP=2", "-c", "SELECT 2"], ""),
    "one request": ([*TEMP, "-c", "INSERT INTO t VALUES (1); SELECT 1/0", "-c", "TABLE t"], ""),
    "-1": (["-1", *TEMP, "-c", "SELECT 1/0", "-c", "TABLE t"], ""),
    "a rollback": (["-c", "BEGIN", "-c", "SELECT 1/0", "-c", "ROLLBACK", "-c", "SELECT 1"], ""),
    "no transaction": (["-c", "VACUUM pg_am;"], ""),
    "quotes": (["-v", "a=1", "-c", """SELECT ';:a\\', E'\\';:', $x$;$$:a$x$, $$'$$, 1 AS "';:",
        2 a$b$, (ARRAY[1, 2])[1:a], date'2001-02-03'::text -- it's;
        FROM (SELECT 2 a) s /* /* ; */ ' */; SELECT 'é

        ;'"""], ""),
    "nothing": (["-c", "", "-c", "-- ;"], "SELECT 1"),
    "a lost connection": (["-c", "SELECT pg_terminate_backend(pg_backend_pid())"], ""),
    "a wrong command": (["-c", "\\nothing"], ""),
    "COPY": ([*TEMP, "-c", "COPY t\nFROM stdin -- a\n(FORMAT csv);", "-c", "TABLE t"], '"a"\nb\n'),
    "copy": ([*TEMP, "-c", "\\copy t from stdin", "-c", "TABLE t"], "a\n\\.\nSELECT 1;\n"),
    "COPY after a comment": (
        [*TEMP, "-c", "-- to t\n/* b */ COPY t /* c */ FROM STDIN (NULL '\\N')", "-c", "TABLE t"],
        "a\n",
    ),
    "a command in SQL": (["-c", "SELECT 1 \\echo ran"], ""),
    "a command after a space": (["-c", " \\echo ran"], ""),
    "a command in COPY": ([*TEMP, "-c", "COPY t FROM STDIN\n\\echo ran"], ""),
    "one request with a backslash": (
        [*TEMP, "-c", "INSERT INTO t VALUES ('\\'); SELECT 1/0", "-c", "TABLE t"], "",
    ),
    "a backslash in COPY TO": (["-c", "COPY (SELECT 'é', 2) TO STDOUT (DELIMITER E'\\t')"], ""),
    "a failed COPY": (["-c", "COPY missing FROM STDIN"], "SELECT 1;\n"),
    "copy in lines": (["-c", "\\copy (SELECT 'copy from stdin',\n2) TO STDOUT"], ""),
    "-f": (["-c", "SELECT 1", "-f", "-", "-c", "SELECT 3"], "SELECT 1/0; SELECT 2"),
    "-f stops": (["-v", "ON_ERROR_STOP=1", "-f", "-"], "SELECT 1/0; SELECT 2"),
    "an included file": (["-c", "\\i -"], "SELECT 1/0; SELECT 2"),
    "stdin": (["-v", "a=it's \\n\n`id` :b", "-F", "", "--csv"], "SELECT 1/0; SELECT :'a'"),
    "-X": (["-Xv", "a=1=2"], "SELECT :'a'"),
    "a long text": (["-c", f"SELECT length('{'x' * 100_000}')"], ""),
}  # fmt: skip


@pytest.mark.parametrize(("arguments", "stdin"), SAME.values(), ids=SAME)
def test_status_and_output_are_those_of_psql(server: Server, arguments, stdin: str) -> None:
    plain = subprocess.run(
        [server.bin / "psql", "-U", "app", *arguments], input=stdin, capture_output=True, text=True,
        env=server.environment | {"PGPASSWORD": PASSWORD},
    )  # fmt: skip
    status, output, errors = pgha(server, "app", *arguments, stdin=stdin)
    assert (status, output) == (plain.returncode, plain.stdout.strip()), errors
    assert re.findall("ERROR: .*", errors) == re.findall("ERROR: .*", plain.stderr)


def test_rows_for_a_later_statement_are_refused_and_not_lost(server: Server) -> None:
    status, _, errors = pgha(server, "app", "-c", "TRUNCATE t; COPY t FROM STDIN", stdin="a\n")
    assert (status, "a -c of its own" in errors) == (1, True)


@pytest.mark.parametrize(
    "text", ["COPY t FROM '{}' WHERE a IS DISTINCT FROM stdin", "COPY (SELECT FROM stdin) TO '{}'"]
)
def test_copy_in_sql_opens_no_file_through_psql(server: Server, text: str) -> None:
    file = server.home / "copied"
    status, _, errors = pgha(server, "app", "-c", text.format(file))
    assert (status, "a -c of its own" in errors, file.exists()) == (1, True, False)


def test_a_terminal_gets_a_prompt_and_can_cancel_a_query(server: Server) -> None:
    terminal, other_end = pty.openpty()
    words = ["setsid", "-wc", *command(server, "team", "-v", "a=seven", "-P", "pager=off")]
    screen = ""

    def wait_for(text: str) -> None:
        nonlocal screen
        while text not in screen:
            screen += os.read(terminal, 4096).decode()
        screen = screen.partition(text)[2]

    with subprocess.Popen(words, cwd=ROOT, stdin=other_end, stdout=other_end) as process:
        os.close(other_end)
        wait_for("team=> ")
        os.write(terminal, b"SELECT pg_sleep(60);\n")
        while not server.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"):
            time.sleep(0.05)
        os.write(terminal, b"\x03")
        wait_for("team=> ")
        os.write(terminal, b"SELECT upper(:'a');\n")
        wait_for("SEVEN")
        os.write(terminal, b"\\q\n")
    os.close(terminal)
    assert (process.returncode, server.sql(STAND_INS)) == (0, "0")
    assert not Path(server.home, ".psql_history").exists()


def test_a_policy_does_not_silently_hide_rows(server: Server) -> None:
    hide = "ALTER TABLE hidden ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"
    answer(server, "app", "-c", f"CREATE TABLE hidden AS SELECT 1; {hide}")
    status, _, errors = pgha(server, "app", "-c", "DELETE FROM hidden")
    assert (status, "row-level security" in errors) == (1, True)


def test_neither_the_check_nor_drift_reports_a_temporary_role(server: Server) -> None:
    words = command(server, "team", "-Atc", "SELECT session_user", "-f", "-")
    script = f"\\set declared {{}}\n{files.render('findings/logins.sql.j2')}"
    pipe = subprocess.PIPE
    with subprocess.Popen(words, cwd=ROOT, stdin=pipe, stdout=pipe, text=True) as process:
        assert process.stdout
        role = process.stdout.readline().strip()
        findings = server.run("psql", "-XAt", "-v", "ON_ERROR_STOP=1", "postgres", stdin=script)
        exempt = server.sql(TemporaryRoles.marked)
    assert role not in findings
    assert exempt == role


@pytest.mark.parametrize("name", ["pgha_psql_aa", "pgha_put_back_aa"])
def test_only_a_superuser_can_exempt_a_login_from_drift(server: Server, name: str) -> None:
    tomorrow = server.sql("SELECT now() + '23 hours'")
    server.sql(
        "CREATE ROLE manager CREATEROLE; SET ROLE manager;"
        f" CREATE ROLE {name} LOGIN VALID UNTIL '{tomorrow}'"
    )
    try:
        assert name not in server.sql(TemporaryRoles.marked)
        with pytest.raises(AssertionError, match="permission denied to set parameter"):
            server.sql(f"SET ROLE manager; ALTER ROLE {name} SET pgha.temporary = on")
    finally:
        server.sql(f"DROP ROLE {name}, manager")
