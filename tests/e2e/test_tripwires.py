"""Each task runs against databases full of their owners' code, with odd names and parameters.

The steps are in tests/support/tripwires.py. Each continues where the one before ends.
PGHA_RELEASE runs them with an earlier commit.
"""

from typing import Any
from urllib.parse import quote

import pytest

from pgha.model.sql import name_of
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import SMALL_LOGIN, start_small_source
from tests.e2e.support.tripwires import (
    CREATE_OWNER,
    SINCE_17,
    each_of,
    fill,
    fired,
    fired_by,
    make_upgradable,
    sql,
)
from tests.support.tripwires import DATABASE, HOSTILE, MILD, OWNER, STEPS, as_owner
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

SOURCE_PORT = 5433
PARAMETERS = {"shared_buffers": "64MB", "max_wal_size": "256MB", "wal_level": "logical"}
# The first step applies these: it takes over a database, and drops a role with odd privileges.
SETTINGS: dict[str, Any] = {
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


def run(folder: Folder, command: str) -> str:
    pgha = control.program()
    source = f"postgresql://{SMALL_LOGIN}@{bed.HOSTS['pgbackrest'].address}:{SOURCE_PORT}"
    start = f'pgha() {{ {pgha} "$@"; }}; SOURCE={source}/{quote(DATABASE, safe="")}'
    return folder.run(f"{start}\n{command}")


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
    sql(f"{CREATE_OWNER}; CREATE ROLE former; CREATE DATABASE {name_of(DATABASE + ' too')}")
    sql("CREATE EXTENSION amcheck SCHEMA public", "app")
    fill("app", "app", MILD)
    for database in ("shop", DATABASE):
        fill(database, OWNER, HOSTILE | SINCE_17)
    sql(as_owner(OWNER, "GRANT SELECT ON public.orders TO former"), DATABASE)
    start_small_source("pgbackrest")
    sql(CREATE_OWNER, "postgres", "pgbackrest", SOURCE_PORT)
    fill(DATABASE, OWNER, HOSTILE, "pgbackrest", SOURCE_PORT)
    folder.configure(**SETTINGS)
    assert fired() == set()
    (folder.path / "filled").touch()
    return folder


def prepare(folder: Folder, task: str, command: str) -> None:
    if command == "pgha deploy -y":
        databases = SETTINGS["postgresql_databases"]
        shop = databases["shop"] | {"extensions": []}
        folder.configure(postgresql_databases=databases | {"shop": shop})
    elif task == "accidents":
        rows = "INSERT INTO public.orders (amount) SELECT generate_series(1, 9)"
        sql(as_owner(OWNER, f"{rows};\nDELETE FROM public.orders WHERE id > 1"), DATABASE)
    elif command == "pgha upgrade --major 18 --test":
        make_upgradable()
        run(folder, "pgha backup")


@each_of(STEPS)
def test_a_task_succeeds_and_runs_no_code_of_an_owner(
    folder: Folder, task: str, command: str
) -> None:
    prepare(folder, task, command)
    assert fired_by(lambda: run(folder, command)) == set()
