"""What pg_upgrade and the scripts of extensions would run as the superuser, on real servers."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from pgha.facts.owners_code import CodeInExtension, CodeInUpgrade
from pgha.model.databases import installed_extensions
from pgha.model.postgres.session import dbname
from pgha.model.sql import Statement
from pgha.operations.postgresql import databases, extension_scripts
from pgha.operations.procedures.upgrade.major import members
from pgha.operations.procedures.upgrade.major.scripts import PG_UPGRADE
from tests.support import harness, tripwires
from tests.support.local_postgres import Server, needs_postgres, temporary_home
from tests.support.owners_code import PATH, ask
from tests.support.rendered import BARE, text_of
from tests.support.upgrade_places import FUNCTIONS, NOT_RUN, RUN, SOMETIMES

pytestmark = [needs_postgres, pytest.mark.slow]


def fill(server, places):
    functions = FUNCTIONS.replace(tripwires.FILE, str(server.home / "tripwires"))
    server.sql("CREATE ROLE app")
    for name, statements in places.items():
        server.sql(f'CREATE DATABASE "{name}" OWNER app')
        server.sql(tripwires.as_owner("app", functions + statements), database=dbname(name))
    fired(server)


def fired(server):
    """Return the databases whose code has run as the superuser since the last call."""
    file = server.home / "tripwires"
    places = tripwires.places(file.read_text()) if file.exists() else set()
    file.unlink(missing_ok=True)
    return places


@pytest.fixture
def server():
    """A server that a test may stop. Its data lies in a home without any other server."""
    with temporary_home() as home:
        server = Server(home)
        for data in (server.data, home / "new"):
            server.run("initdb", "-D", data, "-A", "trust", "--no-sync", "--no-locale", "-EUTF8")
        server.start()
        yield server
        for data in home.glob("*/postmaster.pid"):
            server.run("pg_ctl", "stop", "-D", data.parent, "-m", "immediate")


def link(server, without_scan=False, script=None):
    """Stop the server, and let pgha-pg-upgrade upgrade it to the same version."""
    server.run("pg_ctl", "stop", "-D", server.data)
    script = script or text_of("debian", "pgbackrest", PG_UPGRADE)
    for version in (18, 19):
        script = script.replace(f"/usr/lib/postgresql/{version}/bin", str(server.bin))
    if without_scan:
        script = script.replace("    check_again\n", "\n")
    arguments = ["link", server.data, server.home / "new", server.home]
    return subprocess.run(
        ["sh", "-c", script, "sh", *arguments], env={"HOME": str(server.home), **PATH}, cwd="/",
        user="postgres", group="postgres", capture_output=True, text=True,
    )  # fmt: skip


def analyze_new(server):
    server.data = server.home / "new"
    server.start()
    server.run("vacuumdb", "--all", "--analyze-only")


def test_the_scan_finds_what_an_upgrade_runs_and_runs_nothing(server):
    fill(server, RUN | SOMETIMES | NOT_RUN)
    found = {line.partition(":")[0] for line in ask(server, CodeInUpgrade)}
    assert found == {*RUN, *SOMETIMES}
    assert fired(server) == set()
    done = link(server, without_scan=True)
    assert done.returncode == 0, done.stderr
    analyze_new(server)
    assert fired(server) - {*SOMETIMES} == {*RUN}


def test_ordinary_databases_are_upgraded(server):
    fill(server, NOT_RUN)
    done = link(server)
    assert done.returncode == 0, done.stderr
    analyze_new(server)
    assert fired(server) == set()


def test_a_refusal_leaves_the_old_data_ready_to_start(server):
    fill(server, {"a=b": RUN["generated"]})
    done = link(server)
    assert done.returncode == 1
    assert "a=b: public.f(integer) in default value for column b of table public.t" in done.stderr
    assert fired(server) == set()
    server.start()


def test_anyway_keeps_the_last_scan_and_the_run_shows_its_result(server, capsys):
    fill(server, {"app": RUN["generated"]})
    bare = BARE | {"MajorProgress": {"plan": None}}
    case = {"arguments": {"role": "replicas"}, "facts": bare, "options": {"anyway": "yes"}}
    done = link(server, script=harness.run(members.start, case).files[PG_UPGRADE])
    assert done.returncode == 0, done.stderr
    facts = {"MajorProgress": {"state": "started", "code": [json.loads(done.stdout)]}}
    harness.run(members.require_started, {"arguments": {"role": "primary"}, "facts": facts})
    assert "app: public.f(integer) in default value" in "".join(capsys.readouterr())


def test_a_database_that_cannot_be_read_stops_the_upgrade(server):
    server.sql("CREATE DATABASE a; ALTER DATABASE a SET session_preload_libraries = missing")
    done = link(server)
    assert done.returncode != 0
    assert not (server.home / "pg_upgrade.out").exists()
    server.start()


def function(signature):
    return f"CREATE FUNCTION {signature} RETURNS int RETURN 1;"


def equals(left, right):
    return (
        f"CREATE FUNCTION equals({left}, {right}) RETURNS bool RETURN true;"
        f" CREATE OPERATOR = (FUNCTION = equals, LEFTARG = {left}, RIGHTARG = {right});"
    )


MOOD = "CREATE TYPE mood AS ENUM ('a');"
OLD = "CREATE EXTENSION pg_trgm VERSION '1.5';"
EXTENSIONS = {
    "ordinary": ("citext", NOT_RUN["ordinary partitions"] + function("round(float8, int)"), []),
    "own name": ("pg_trgm", function("similarity(int)"), ["function public.similarity(integer)"]),
    "other schema": ("pg_trgm", f"CREATE SCHEMA s; {function('s.similarity(int)')}", []),
    "required": ("earthdistance", function("cube_dim(int)"), ["function public.cube_dim(integer)"]),
    "builtin": ("earthdistance", function("radians(int)"), ["function public.radians(integer)"]),
    "operator": (
        "citext", "CREATE OPERATOR - (FUNCTION = f, RIGHTARG = int);",
        ["operator public.-(NONE,integer)"],
    ),
    "aggregate": (
        "citext",
        "CREATE FUNCTION larger(uuid, uuid) RETURNS uuid RETURN greatest($1, $2);"
        " CREATE AGGREGATE max(uuid) (SFUNC = larger, STYPE = uuid);", [],
    ),
    "enum": (
        "pg_trgm", MOOD + equals("mood", "text") + equals("text", "mood")
        + function("similarity(mood)"), [],
    ),
    "enum with a cast": (
        "citext",
        f"{MOOD} {equals('mood', 'text')} CREATE CAST (oid AS mood) WITH INOUT AS IMPLICIT;",
        ["operator public.=(public.mood,text)"],
    ),
    # PostgreSQL prefers this operator to its own for 'a' = 'pg_class'::regclass.
    "enum for a literal": (
        "citext", MOOD + equals("mood", "regclass"), ["operator public.=(public.mood,regclass)"],
    ),
    "update": (
        "pg_trgm", f"{OLD} {function('gtrgm_options(int)')} {function('similarity_op(int)')}", [],
    ),
    "schema of an update": (
        "pg_trgm",
        f"CREATE SCHEMA s; CREATE EXTENSION pg_trgm SCHEMA s VERSION '1.4';"
        f" {function('s.gtrgm_options(int)')} {function('gtrgm_options(int)')}",
        ["function s.gtrgm_options(integer)"],
    ),
}  # fmt: skip


def test_only_names_in_the_scripts_that_would_run_are_reported(server):
    fill(server, {name: statements for name, (_, statements, _) in EXTENSIONS.items()})
    for name, (extension, _, code) in EXTENSIONS.items():
        assert ask(server, CodeInExtension, database=name, extension=extension) == code, name
    assert ask(server, CodeInExtension, database="missing", extension="citext") is None
    assert fired(server) == set()


def create_trigrams(server, database):
    """Run a deploy's script, and return whether it has created the extension."""
    create = Statement(database, "CREATE EXTENSION pg_trgm;", "", "pg_trgm")
    exists = Statement(database, "SELECT EXISTS (SELECT FROM pg_extension WHERE oid >= 16384);")
    return server.sql("\n".join(databases._script([create, exists]))) == "t"


@pytest.mark.parametrize(
    ("before", "meanwhile", "is_created"),
    [
        ("", "CREATE TABLE t ();", True),
        ("", function("similarity(int)"), False),
        (
            f"CREATE SCHEMA s; {function('s.similarity(int)')}",
            "ALTER SCHEMA public RENAME TO former; ALTER SCHEMA s RENAME TO public;", False,
        ),
    ],
)  # fmt: skip
def test_the_script_waits_for_open_transactions_and_scans_again(
    server, before, meanwhile, is_created
):
    fill(server, {"app": before})
    with ThreadPoolExecutor() as pool:
        statements = f"SET ROLE app; BEGIN; {meanwhile} SELECT pg_sleep(3); COMMIT;"
        owner = pool.submit(server.sql, statements, database="app")
        while not server.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"):
            assert not owner.done()
        assert create_trigrams(server, "app") == is_created
        owner.result()


def test_a_transaction_that_stays_open_stops_only_the_extension(server, monkeypatch):
    freeze = extension_scripts.FREEZE.replace(f"'{extension_scripts.WAIT_SECONDS}s'", "'1s'")
    monkeypatch.setattr(extension_scripts, "FREEZE", freeze)
    server.run("pg_ctl", "stop", "-D", server.data)
    server.start("-c max_prepared_transactions=1")
    server.sql(f"BEGIN; {function('similarity(int)')} PREPARE TRANSACTION 'open';")
    assert not create_trigrams(server, "postgres")
    server.sql("ROLLBACK PREPARED 'open'")
    assert create_trigrams(server, "postgres")


@pytest.mark.parametrize(
    ("code", "options", "is_sent", "status"),
    [
        (["function f"], {}, False, [1]),
        (None, {}, False, [1]),
        ([], {}, True, [1]),  # the script has skipped it
        (["function f"], {"replaced_hosts": "node2"}, False, []),
        (["function f"], {"bootstrap": "empty"}, False, []),
    ],
)
def test_a_skipped_extension_fails_a_deploy_after_its_other_changes(
    monkeypatch, capsys, code, options, is_sent, status
):
    actual: list[int] = []
    monkeypatch.setattr("pgha.operations.run._exit_status", actual)
    monkeypatch.setattr(installed_extensions, "require_packages", lambda *_: None)
    script = apply(code, options=options)
    assert 'CREATE ROLE "other"' in script
    assert ("CREATE EXTENSION" in script) == is_sent
    assert "the extension hypopg in app" in "".join(capsys.readouterr())
    assert actual == status


def test_anyway_creates_the_extension_and_names_the_code(capsys):
    script = apply(["function f"], options={"anyway": "yes"}, executing=False)
    assert "CREATE EXTENSION" in script
    assert "is_safe" not in script
    assert "function f" in "".join(capsys.readouterr())


def apply(code, **case):
    cluster = {
        "postgresql_roles": {"app": {}, "other": {"login": False}},
        "postgresql_databases": {"app": {"extensions": ["hypopg"]}},
    }
    facts = {"ServerObjects": "ready", "CodeInExtension": code}
    outcome = harness.run(databases.apply, {"cluster": cluster, "facts": facts, **case})
    assert outcome.refusal is None
    return harness.stdin(outcome.commands[0])


def test_rows_that_come_after_the_last_check_of_the_run_stop_the_upgrade(server):
    server.sql("CREATE UNLOGGED TABLE empty (); CREATE UNLOGGED TABLE cache AS SELECT 7 AS id")
    done = link(server)
    assert done.returncode == 1
    assert done.stderr.endswith('would lose their rows:\n"public.cache in postgres"\n')
    server.start()
    assert server.sql("TABLE cache") == "7"
    bare = BARE | {"MajorProgress": {"plan": None}}
    options = {"lose_unlogged_rows": "yes"}
    case = {"arguments": {"role": "replicas"}, "facts": bare, "options": options}
    done = link(server, script=harness.run(members.start, case).files[PG_UPGRADE])
    assert done.returncode == 0, done.stderr
