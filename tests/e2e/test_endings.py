"""The last ten lines after real failures. tests/day2/test_endings.py simulates all tasks."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import info
from tests.e2e.support.checks import broken
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]
CONFIG = "/data/pgdata/postgresql.auto.conf"
BACKUPS = "/data/pgbackrest/backup/pgha"


def ending(*arguments: str, status: int = 1) -> str:
    last = "\n".join(pgha(*arguments, status=status).splitlines()[-10:])
    assert re.search(r"(?ms)^Error: .*^    HINT: .*^State: ", last)
    return last


def replica() -> str:
    return next(name for name in bed.NODES if name != bed.primary())


def test_a_member_that_cannot_start_shows_the_reason_of_postgresql() -> None:
    name = replica()
    with broken(name, f"echo 'work_mem = much' >>{CONFIG}", f"sed -i /much/d {CONFIG}"):
        # pgha itself would not stop it.
        pgha("patronictl", "restart", "pgha", name, "--force")
        last = ending("restart", name, "-y")
    assert 'invalid value for parameter "work_mem": "much"' in last
    assert f"{bed.primary()} primary" in last
    assert "Authorized use only" not in last, "the banner of a login is no part of an error"


@pytest.mark.parametrize("command", ["restart", "reinit"])
def test_a_success_has_no_output_of_patronictl(command: str) -> None:
    output = pgha(command, replica(), "-y")
    assert re.fullmatch(r"(  .* \d+ s( …)?\n)+node\d is [\w ]+\.\nDone in [\w ]+\.\n", output)


def test_a_backup_names_itself() -> None:
    output = pgha("backup")
    assert f"Backup {info()['backup'][-1]['label']} of " in output
    assert "INFO:" not in output


def test_a_failed_backup_shows_the_error_of_pgbackrest() -> None:
    with broken("pgbackrest", f"chmod u-rwx {BACKUPS}", f"chmod u+rwx {BACKUPS}"):
        last = ending("backup")
    assert "Permission denied" in last
    assert "systemctl" not in last


def test_a_session_that_loses_its_host_says_so() -> None:
    query = "SELECT pg_sleep(600)"
    is_running = f"SELECT count(*) FROM pg_stat_activity WHERE query = '{query}'"

    def hosts() -> list[str]:
        return [name for name in bed.NODES if bed.sql(name, is_running) == "1"]

    with ThreadPoolExecutor() as pool:
        session = pool.submit(ending, "psql", "--replica", "-c", query, status=255)
        bed.wait_until("the query", hosts, deadlines.COMMAND)
        (name,) = hosts()
        bed.docker("kill", bed.container(name))
    bed.docker("start", bed.container(name))
    assert f"{name} does not answer: " in session.result()
    assert f"{name} down" in session.result()
