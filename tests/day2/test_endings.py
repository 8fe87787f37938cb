"""The last ten lines of every task: when its main program fails, and when it loses its host.

The cases come from the table of tasks. test_matrix.py looks at the last line of each success.
"""

import re
import shlex
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from pgha.model.tasks import TASKS
from tests.support.matrix import USES, Condition, run_cell
from tests.support.programs import LOCAL, NO_ROUTE, PROGRAMS
from tests.support.scripts import Run, simulate_pgha

pytestmark = pytest.mark.slow

ON_HOSTS = [name for name, task in TASKS.items() if task.uses and name not in LOCAL]
# These exist to run another program, so its output and its exit status are theirs.
PASS_THROUGH = ("logs", "psql", "patronictl", "pgbackrest")
# After a lost connection, these exit with the status of ssh.
EXIT_AS_SSH = (*PASS_THROUGH, "restart", "reinit", "backup")


def fail(name: str, secrets: Path, folder: Path, loses_host: bool = False) -> Run:
    use = replace(USES[name], line=PROGRAMS[name].line or USES[name].line)
    fault = Condition(fields={"task": name, "loses_host": loses_host})
    return run_cell(use, fault, secrets, folder)[0]


def ending(run: Run) -> tuple[str, str, str]:
    """Return the error, the hint and the state. The last ten lines must have all three."""
    assert "Traceback" not in run.output
    last = "\n".join(run.stderr.splitlines()[-10:])
    parts = re.search(
        r"^Error: ((?s:.+))\n    HINT: (.+)\nState: (.+)(\nThe complete log: .+)?\Z", last, re.M
    )
    assert parts, run.stderr
    return parts[1], parts[2], parts[3]


def test_every_task_has_a_main_program() -> None:
    assert PROGRAMS.keys() == {*ON_HOSTS}
    assert LOCAL.keys() == {name for name, task in TASKS.items() if not task.uses}


@pytest.mark.parametrize("name", ON_HOSTS)
def test_its_main_program_fails(name: str, secrets_file: Path, tmp_path: Path) -> None:
    program, run = PROGRAMS[name], fail(name, secrets_file, tmp_path)
    if name in PASS_THROUGH:
        assert (run.code, run.stderr.splitlines()) == (program.status, program.output)
        return
    error, _, state = ending(run)
    assert run.code == 1
    assert program.cause in error
    assert not re.search(r" INFO: |\| Member|status=41|systemctl status backup", run.output)
    if "postgres" in TASKS[name].uses:
        assert "@fake/node2 " in state
    if program.stops:
        assert f"@fake/{program.stops} unreachable" in state


@pytest.mark.parametrize("name", ON_HOSTS)
def test_its_host_is_lost_halfway(name: str, secrets_file: Path, tmp_path: Path) -> None:
    run = fail(name, secrets_file, tmp_path, loses_host=True)
    error, hint, state = ending(run)
    assert run.code == (255 if name in EXIT_AS_SSH else 1)
    (lost,) = re.findall(rf"(\S+) does not answer: {NO_ROUTE}", error)
    assert hint.startswith(f"Bring {lost} back")
    assert f"{lost} down" in state


@pytest.mark.parametrize("name", LOCAL)
def test_a_task_without_hosts_fails(name: str, secrets_file: Path, tmp_path: Path) -> None:
    file, cause = LOCAL[name]
    shutil.copy(secrets_file, tmp_path / "secrets.yml")
    if file:
        (tmp_path / file).write_text("in the way")
    run = simulate_pgha(*shlex.split(USES[name].line), folder=tmp_path, settings={})
    assert run.code == 1
    error, hint = "\n".join(run.stderr.splitlines()[-10:]).split("\n    HINT: ")
    assert cause in error
    assert hint


def test_unfinished_work_is_named_with_its_commands(secrets_file: Path, tmp_path: Path) -> None:
    _, hint, state = ending(fail("restore", secrets_file, tmp_path))
    assert "; a restore to latest is unfinished" in state
    assert "`pgha restore latest`, or cancel it with `pgha restore --undo`" in hint


def test_a_long_report_comes_before_the_error(secrets_file: Path, tmp_path: Path) -> None:
    report, _, _ = fail("upgrade --test", secrets_file, tmp_path).stderr.partition("Error: ")
    assert all(line in report for line in PROGRAMS["upgrade --test"].output)


@pytest.mark.parametrize("name", ["restart", "backup"])
def test_the_log_has_all_output(name: str, secrets_file: Path, tmp_path: Path) -> None:
    last = fail(name, secrets_file, tmp_path).stderr.splitlines()[-1]
    log = Path(last.removeprefix("The complete log: ")).read_text()
    assert all(line in log for line in PROGRAMS[name].output)


def test_the_status_ends_with_the_host_that_is_down(secrets_file: Path, tmp_path: Path) -> None:
    run, _ = run_cell(USES["status"], Condition(fields={"down": ["node1"]}), secrets_file, tmp_path)
    error, _, _ = ending(run)
    assert error == f"1 host did not answer\n    @fake/node1 does not answer: {NO_ROUTE}"


def test_a_deploy_ends_with_a_first_backup_that_failed(secrets_file: Path, tmp_path: Path) -> None:
    fault = Condition(fields={"task": "test-backup", "pattern": "no-block pgbackrest-backup@full"})
    run, _ = run_cell(USES["deploy"], fault, secrets_file, tmp_path)
    assert "This deploy made" in run.stdout
    assert PROGRAMS["test-backup"].cause in ending(run)[0]
