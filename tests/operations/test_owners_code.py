"""What pg_upgrade and the scripts of extensions would run as the superuser, on real servers."""

import subprocess

import pytest

from pgha.facts.owners_code import CodeInExtension, CodeInUpgrade
from pgha.model.postgres.session import dbname
from pgha.operations.postgresql import databases
from pgha.operations.procedures.upgrade.major.scripts import PG_UPGRADE
from tests.support import harness, tripwires
from tests.support.local_postgres import Server, needs_postgres, temporary_home
from tests.support.rendered import text_of
from tests.support.upgrade_places import FUNCTIONS, NOT_RUN, RUN, SOMETIMES

pytestmark = [needs_postgres, pytest.mark.slow]
PATH = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


def ask(server, fact, **arguments):
    command = fact().command(f"{server.bin}/psql", server.port, **arguments).get_raw_value()
    output = subprocess.check_output(
        ["sh", "-c", command], env=server.environment | PATH, text=True
    )
    return fact().process(output.splitlines())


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


def link(server, without_scan=False):
    """Stop the server, and let pgha-pg-upgrade upgrade it to the same version."""
    server.run("pg_ctl", "stop", "-D", server.data)
    script = text_of("debian", "pgbackrest", PG_UPGRADE)
    for version in (18, 19):
        script = script.replace(f"/usr/lib/postgresql/{version}/bin", str(server.bin))
    if without_scan:
        script = script.replace("    refuse_owners_code\n", "\n")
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


def test_a_database_that_cannot_be_read_stops_the_upgrade(server):
    server.sql("CREATE DATABASE a; ALTER DATABASE a SET session_preload_libraries = missing")
    done = link(server)
    assert done.returncode != 0
    assert not (server.home / "pg_upgrade.out").exists()
    server.start()


def function(signature):
    return f"CREATE FUNCTION {signature} RETURNS int RETURN 1;"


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


@pytest.mark.parametrize(
    ("code", "options", "is_created"),
    [(["function f"], {}, False), (["function f"], {"anyway": "yes"}, True), (None, {}, False)],
)
def test_a_refused_extension_does_not_stop_other_changes(capsys, code, options, is_created):
    cluster = {
        "postgresql_roles": {"app": {}, "other": {"login": False}},
        "postgresql_databases": {"app": {"extensions": ["hypopg"]}},
    }
    facts = {"ServerObjects": "ready", "CodeInExtension": code}
    case = {"cluster": cluster, "facts": facts, "options": options, "executing": False}
    (command,) = harness.run(databases.apply, case).commands
    assert 'CREATE ROLE "other"' in harness.stdin(command)
    assert ("CREATE EXTENSION" in harness.stdin(command)) == is_created
    assert "the extension hypopg in app" in "".join(capsys.readouterr())
