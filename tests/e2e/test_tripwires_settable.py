"""Each command that only looks runs against all that a role or an owner can set."""

import shlex

import pytest

from pgha.model.postgres.session import dbname
from pgha.model.tasks import TASKS
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import start_pgha
from tests.support import settable

pytestmark = pytest.mark.long

FOLDER = "/run/postgresql"
# By task. Their status may be 1 or 3: these databases have problems, and are not in the settings.
COMMANDS = {
    "status": ["status", "status --json"],
    "check": ["check"],
    "drift": ["drift", "plan"],
    "logs": ["logs node1"],
    "why": ["why"],
    "history": ["history"],
    "top": ["top", "top --queries"],
    "psql": ["psql -c 'SELECT 1'"],
    "patronictl": ["patronictl list"],
    "pgbackrest": ["pgbackrest info"],
    "accidents": ["accidents"],
    "import --status": ["import --status"],
    "upgrade": ["upgrade --preview --max-transaction-seconds 3600"],
    "restore": ["restore latest --preview"],
}
NOT_HERE = {
    "They open no session": {"live", "password", "positions"},
    "They open only a copy, in which even a superuser reaches nothing": {"psql --at", "try"},
}
FAILURES = ("Traceback", "could not be checked", "could not be tested", "could not query", "(host)")


@pytest.fixture(scope="module", autouse=True)
def baited(deployed: None) -> None:
    """Fill the databases, and keep a session with baits in its name and its query."""
    primary = bed.primary()
    for node in bed.NODES:
        bed.on(node, settable.files_script(FOLDER), user="postgres")
    name, *_ = settable.fill(lambda script: bed.sql(primary, script), FOLDER)
    query = "SET SESSION AUTHORIZATION :\"DBNAME\"; SELECT pg_sleep(900), :'DBNAME'"
    session = f"echo {shlex.quote(query)} | PGAPPNAME={shlex.quote(name)} psql {dbname(name)}"
    options = "PGOPTIONS='-c statement_timeout=0 -c local_preload_libraries= -c jit=off'"
    bed.on(primary, f"export {options}; ({session}) >/dev/null 2>&1 &", user="postgres")
    sleeping = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    bed.wait_until("the owner's session", lambda: bed.sql(primary, sleeping))


def test_each_task_that_answers_has_a_command_or_a_reason() -> None:
    answering = {name for name, task in TASKS.items() if task.answers}
    assert answering - {*COMMANDS} == set().union(*NOT_HERE.values())


@pytest.mark.parametrize("command", [each for own in COMMANDS.values() for each in own])
def test_a_command_answers_and_takes_no_bait(command: str) -> None:
    with start_pgha(*shlex.split(command)) as process:
        output, _ = process.communicate()
    print(output)
    assert [bed.on(node, settable.fired_script(FOLDER)) for node in bed.NODES] == [""] * 3
    assert [words for words in FAILURES if words in output] == []
    assert process.returncode == 0 or command in ("check", "drift", "import --status")
