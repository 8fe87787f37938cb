"""Each task runs against databases full of their owners' code, with odd names and parameters.

The steps are in tests/support/tripwires.py. Each continues where the one before ends.
PGHA_RELEASE runs them with an earlier commit.
"""

import shlex
import sys
from typing import Any
from urllib.parse import quote

import pytest

from pgha.postgres import session
from pgha.sql import name_of
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import start_small_source
from tests.e2e.support.upgrading import WITHOUT_ATTVER
from tests.support import tripwires
from tests.support.tripwires import DATABASE, HOSTILE, MILD, OBJECTS, OWNER, STEPS, as_owner
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

HOSTS, SOURCE_PORT = ("node1", "pgbackrest"), 5433
PARAMETERS = {"shared_buffers": "64MB", "max_wal_size": "256MB", "wal_level": "logical"}
SINCE_17 = {"transaction_timeout": "1", "idle_session_timeout": "1"}
# The first step applies these: it takes over a database, and drops a role with odd privileges.
SETTINGS = {
    "postgresql_roles": {"app": {}, "shop": {}, "reader": {}, "former": {"state": "absent"}},
    "postgresql_databases": {
        "app": {},
        "shop": {
            "owner": "shop",
            "extensions": ["citext"],
            "schemas": {"public": {"read": ["reader"]}},
        },
    },
    "pgbackrest_restore_test_query": "SELECT session_user, count(*) FROM recent",
    "pgbackrest_restore_test_expected": "app|3",
}
# Even the unsafe tasks call none of these.
SHADOWS = ("function", "operator", "catalog")


def sql(statements: str, database: str = "postgres", host: str = "node1", port: int = 5432) -> str:
    psql = f"{session.psql('psql', port, 17)} -v ON_ERROR_STOP=1 -d {session.dbname(database)}"
    return bed.on(host, f"cd / && {psql}", stdin=statements)


def fill(database: str, owner: str, values: dict[str, str], *server: Any) -> None:
    if database != "app":
        sql(f"CREATE DATABASE {name_of(database)} OWNER {name_of(owner)}", "postgres", *server)
    script = as_owner(owner, OBJECTS + tripwires.parameters(database, owner, values))
    sql(script, database, *server)


def fired() -> set[str]:
    """Return the places that have run as a superuser since the last call."""
    take = f"cat {tripwires.FILE}; rm -f {tripwires.FILE}"
    return tripwires.places("\n".join(bed.on(host, take) for host in HOSTS).strip())


def run(folder: Folder, command: str) -> str:
    pgha = shlex.join([sys.executable, str(control.product() / "pgha_cli")])
    source = f"postgresql://postgres@{bed.HOSTS['pgbackrest'].address}:{SOURCE_PORT}"
    start = f'pgha() {{ {pgha} "$@"; }}; SOURCE={source}/{quote(DATABASE, safe="")}'
    return " ".join(folder.run(f"{start}\n{command}").split())


@pytest.fixture(scope="module")
def folder() -> Folder:
    states.enter_bare(True, **states.ONE_NODE)
    folder = Folder(STATE / bed.NAME / "tripwires")
    if states.is_kept() and (folder.path / "filled").exists():
        return folder
    folder.create()
    folder.configure(postgresql_version=17, postgresql_parameters=PARAMETERS)
    folder.describe(["node1"], haproxy="_nodes", pgbackrest="pgbackrest")
    run(folder, "pgha deploy -y")
    role = f"CREATE ROLE {name_of(OWNER)} LOGIN"
    sql(f"{role}; CREATE ROLE former; CREATE DATABASE {name_of(DATABASE + ' too')}")
    sql("CREATE EXTENSION amcheck SCHEMA public", "app")
    fill("app", "app", MILD)
    for database in ("shop", DATABASE):
        fill(database, OWNER, HOSTILE | SINCE_17)
    sql(as_owner(OWNER, "GRANT SELECT ON public.orders TO former"), DATABASE)
    start_small_source("pgbackrest")
    sql(role, "postgres", "pgbackrest", SOURCE_PORT)
    fill(DATABASE, OWNER, HOSTILE, "pgbackrest", SOURCE_PORT)
    folder.configure(**SETTINGS)
    assert fired() == set()
    (folder.path / "filled").touch()
    return folder


def prepare(task: str) -> None:
    if task == "accidents":
        rows = "INSERT INTO public.orders (amount) SELECT generate_series(1, 9)"
        sql(as_owner(OWNER, f"{rows};\nDELETE FROM public.orders WHERE id > 1"), DATABASE)
    elif task == "upgrade --test":
        for database in sql(session.DATABASES).split():
            sql(f"\\connect -reuse-previous=on {database}\n{WITHOUT_ATTVER}")


@pytest.mark.parametrize(
    ("task", "command"), STEPS, ids=[f"{n:02}-{task}" for n, (task, _) in enumerate(STEPS)]
)
def test_a_task_succeeds_and_runs_no_code_of_an_owner_without_a_warning(
    folder: Folder, task: str, command: str
) -> None:
    prepare(task)
    try:
        output = run(folder, command)
    finally:
        places = fired()
        print("ran as the superuser:", sorted(places))
    if task in tripwires.UNSAFE:
        assert "can run code of a database's owner as the superuser" in output
        places = {place for place in places if place.startswith(SHADOWS)}
    assert places == set()
