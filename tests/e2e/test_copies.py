"""`pgha psql --at` and `pgha try`: what the copy has, what it reaches, and when it goes."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.e2e.support import copies, deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.drivers import read_until
from tests.e2e.support.upgrading import pgha
from tests.testbed import control

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]
FOLDER = "/data/pgha-restore-test"
PYTHON = [sys.executable, "-c"]


def is_gone():
    return not bed.on("pgbackrest", f"ls -d {FOLDER}/data; pgrep -x postgres", check=False)


def without_psql(monkeypatch, folder):
    programs = {program.name for place in os.get_exec_path() for program in Path(place).glob("*")}
    for name in programs - {"psql"}:
        if program := shutil.which(name):
            (folder / name).symlink_to(program)
    monkeypatch.setenv("PATH", str(folder))


def test_rows_are_seen_at_exactly_their_times(tmp_path, monkeypatch):
    times = list[str]()
    with bed.connect(bed.RW) as session:
        session.execute("CREATE TABLE planted (id int)")
        for number in range(1, 5):
            session.execute("INSERT INTO planted VALUES (%s)", [number])
            times += session.execute("SELECT now()::text").fetchone() or ()
        session.execute("DROP TABLE planted")
    ids = "SELECT array_agg(id) FROM planted"
    assert pgha("psql", "--at", times[0], "app", "-Atc", ids).endswith("\n{1}\n")
    pgha("psql", "app", "--at", times[1], "-c", f"\\copy planted TO {tmp_path}/rows")
    assert (tmp_path / "rows").read_text() == "1\n2\n"
    offer = next(line for line in pgha("accidents").splitlines() if " psql --before" in line)
    output = pgha(*shlex.split(offer)[1:], "-c", ids, "-c", "DELETE FROM planted", status=1)
    assert "{1,2,3,4}" in output
    assert "in a read-only transaction" in output
    without_psql(monkeypatch, tmp_path)
    assert pgha("psql", "--at", times[2], "app", "-Atc", ids).endswith("\n{1,2,3}\n")
    assert is_gone()


def test_the_copy_reaches_nothing(tmp_path):
    copies.require_confinement(pgha, bed.primary(), tmp_path)


def test_a_command_reaches_only_the_copy_and_only_with_its_password(monkeypatch):
    monkeypatch.setenv("REAL", bed.secrets()["app"])
    monkeypatch.setenv("OWN_SETTINGS", f"host={bed.VIRTUAL_IP} port={bed.RW} sslmode=require")
    logins = """import os, psycopg
for login in (os.environ["OWN_SETTINGS"], "", "user=postgres"):
    try: psycopg.connect(login, password=os.environ["REAL"])
    except psycopg.Error as error: print(error)"""
    output = pgha("try", "--", *PYTHON, logins, status=1)
    assert output.count("Network is unreachable") == 1
    assert output.count("password authentication failed") == 2
    assert "the copy saw no session" in output


def test_without_namespaces_a_command_runs_only_unconfined(tmp_path):
    def without_privileges(*words):
        start = ["setpriv", "--bounding-set=-all", sys.executable, "-m", "pgha"]
        done = subprocess.run(
            [*start, "-c", control.INVENTORY, "try", *words, "--", "touch", tmp_path / "ran"],
            cwd=bed.ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 1
        return done.stderr

    for options in ([], ["-y"]):
        assert "cannot keep the command from production" in without_privileges(*options)
    assert not (tmp_path / "ran").exists()
    assert "another database may have been migrated" in without_privileges("--unconfined")
    assert (tmp_path / "ran").exists()


def test_a_command_that_names_the_cluster_is_refused():
    output = pgha("try", "-y", "--", "echo", f"postgres://app@{bed.VIRTUAL_IP}/app", status=1)
    assert f"names {bed.VIRTUAL_IP}, which is not the copy" in output


def test_a_file_shows_its_error_and_both_commands_name_an_unlogged_table(tmp_path):
    with bed.connect(bed.RW) as session:
        session.execute("CREATE UNLOGGED TABLE cache AS SELECT 1 AS id")
    assert "unlogged tables are empty on a copy: cache." in pgha("psql", "--at=latest", "app")
    file = tmp_path / "a.sql"
    file.write_text("ALTER TABLE cache ADD x int NOT NULL;\n\\c postgres postgres\nSELECT 1 / 0")
    output = pgha("try", str(file), status=1)
    assert "psql:<stdin>:3: ERROR:  division by zero" in output
    assert output.endswith("division by zero; unlogged tables are empty on the copy: cache\n")


@contextmanager
def open_session(idle_seconds=3600):
    start = (
        "from pgha.__main__ import main; from pgha.operations.sessions.copies import server;"
        f" server.IDLE_SECONDS = {idle_seconds}; main()"
    )
    with subprocess.Popen(
        [*PYTHON, start, "-c", control.INVENTORY, "psql", "--at=latest", "-At"], cwd=bed.ROOT,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True,
    ) as process:  # fmt: skip
        try:
            print("SELECT 'open';", file=process.stdin, flush=True)
            assert read_until("open", process.stdout)
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def test_a_kill_removes_the_copy_and_the_restore_test_has_waited_for_that():
    unit = "pgha-check@restore-test"
    with open_session() as process:
        bed.on("pgbackrest", f"systemctl start --no-block {unit}")
        log = f"journalctl -n 1 -u {unit}"
        bed.wait_until("its wait", lambda: "waiting until the copy" in bed.on("pgbackrest", log))
        process.kill()
        bed.on("pgbackrest", f"systemctl start {unit}", timeout=deadlines.REJOIN)
    assert is_gone()


def test_a_silent_control_machine_loses_its_copy():
    with open_session() as process:
        os.killpg(process.pid, signal.SIGSTOP)
        bed.wait_until("its removal", is_gone, deadlines.REJOIN)


def test_an_idle_session_loses_its_copy():
    with open_session(idle_seconds=10):
        bed.wait_until("its removal", is_gone, deadlines.COMMAND)


def test_a_migration_cannot_fill_the_disk(tmp_path):
    (tmp_path / "large.sql").write_text(
        "CREATE TABLE large AS SELECT repeat('x', 1000), generate_series(1, 1e8)"
    )
    mount = f"mount -t tmpfs -o size=1300M,mode=700,uid=$(id -u postgres) tmpfs {FOLDER}"
    bed.on("pgbackrest", mount)
    try:
        output = pgha("try", str(tmp_path / "large.sql"), status=1)
        assert "its disk was almost full" in output
        bed.wait_until("its removal", is_gone)
    finally:
        bed.on("pgbackrest", f"umount -l {FOLDER}")
