"""Databases of tripwires on the test hosts. tests/support/tripwires.py has the steps."""

from collections.abc import Callable, Sequence
from typing import Any

import pytest

from pgha.model.postgres import session
from pgha.model.sql import name_of
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import WITHOUT_ATTVER
from tests.support import tripwires
from tests.support.tripwires import BEFORE_UPGRADE, OBJECTS, OWNER, as_owner

CREATE_OWNER = f"CREATE ROLE {name_of(OWNER)} LOGIN"
SINCE_17 = {"transaction_timeout": "1", "idle_session_timeout": "1"}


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
    return tripwires.places("\n".join(bed.on(host, take) for host in bed.HOSTS).strip())


def make_upgradable(host: str = "node1") -> None:
    for database in sql(session.DATABASES, host=host).split():
        sql(f"\\connect -reuse-previous=on {database}\n{WITHOUT_ATTVER}{BEFORE_UPGRADE}", host=host)


def each_of(steps: Sequence[tuple[str, str]]) -> pytest.MarkDecorator:
    names = [f"{number:02}-{task}" for number, (task, _) in enumerate(steps)]
    return pytest.mark.parametrize(("task", "command"), steps, ids=names)


def fired_by(run: Callable[[], object]) -> set[str]:
    """Run a task, and return the places that it has run as a superuser."""
    try:
        run()
    finally:
        places = fired()
        print("ran as the superuser:", sorted(places))
    return places
