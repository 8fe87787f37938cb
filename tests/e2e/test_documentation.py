"""The commands of the documentation's most used entries, run as printed.

Only what readers adapt is replaced: the inventory, the addresses, and the time of the accident.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psycopg
import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import ACCIDENT, EXAMPLES, adapted, printed, run
from tests.testbed.hosts import known_hosts, ssh_key

pytestmark = pytest.mark.long
LOGIN = f"-i {ssh_key(bed.NAME)} -o UserKnownHostsFile={known_hosts(bed.NAME)}"
PSQL = "import sys, psycopg; print(*psycopg.connect(sys.argv[1]).execute('SELECT 1').fetchone())"


@pytest.fixture(scope="module", autouse=True)
def programs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Let ssh log in to the testbed, and psql connect without being installed."""
    folder = tmp_path_factory.mktemp("bin")
    for name, command in {
        "ssh": f"/usr/bin/ssh {LOGIN}",
        "psql": f'{sys.executable} -c "{PSQL}"',
        "pgha": f"{sys.executable} -m pgha",
    }.items():
        (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / name).chmod(0o755)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{folder}:{os.environ['PATH']}")
        patch.setenv("PGHA_CLUSTER", f"{bed.ROOT}/{bed.command()[3]}")
        yield


def run_on(host: str, commands: str) -> str:
    """Run commands on a host, after a login as the user that deploys."""
    login = ["ssh", f"deploy@{bed.HOSTS[host].address}", "bash -eu"]
    process = subprocess.run(
        login, input=adapted(commands), capture_output=True, text=True, timeout=deadlines.COMMAND
    )
    assert process.returncode == 0, f"{commands}\n{process.stdout}{process.stderr}"
    return process.stdout


def test_connect(cluster: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    password = run(printed("connecting", "pgha password")).split()[-1]
    assert run(printed("connecting", "ssh "), tmp_path, PGPASSWORD=password) == "1\n"
    monkeypatch.chdir(tmp_path)  # which has the CA's certificate now
    example = adapted(printed("connecting", "psycopg.connect("))
    with eval(example, {"psycopg": psycopg, "password": password}) as connection:  # noqa: S307
        assert connection.execute("SELECT current_user").fetchone() == ("app",)


def test_look_at_the_cluster(cluster: None) -> None:
    output = run(printed("troubleshooting", "pgha check"))
    assert "Cluster pgha" in output


def test_change_a_setting(cluster: None) -> None:
    run(printed("maintenance", "pgha plan --diff"))
    assert "This deploy changed nothing." in run(printed("maintenance", "pgha deploy"))


def test_find_manual_changes(cluster: None) -> None:
    assert "matches its settings" in run(printed("maintenance", "pgha drift"))


def test_switch_over(cluster: None) -> None:
    if bed.primary() == "node2":
        run("pgha switchover")
    run(printed("failover", "switchover node2"))
    assert bed.primary() == "node2"


def test_take_a_backup(cluster: None) -> None:
    before = run(printed("backups", "pgha pgbackrest info")).count("diff backup")
    run(printed("backups", "pgha backup"))
    assert run(printed("backups", "pgha pgbackrest info")).count("diff backup") == before + 1


def test_rotate_passwords_and_certificates(cluster: None) -> None:
    old = bed.secrets()["app"]
    run(printed("secrets", "passwords app"))
    run(printed("secrets", "rotate certificates"))
    assert bed.secrets()["app"] != old
    with bed.connect(bed.RW) as connection:
        assert connection.execute("SELECT current_user").fetchone() == ("app",)


@pytest.fixture
def accident(cluster: None) -> Iterator[None]:
    """A table `orders` that has lost its rows, and the time before that happened."""
    with bed.connect(bed.RW) as connection:
        connection.execute("DROP TABLE IF EXISTS orders")
        connection.execute("CREATE TABLE orders AS SELECT generate_series(1, 10) AS id")
        now = connection.execute("SELECT clock_timestamp()").fetchone()
        connection.execute("DELETE FROM orders")
    assert now is not None
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(EXAMPLES, ACCIDENT, str(now[0]))
        yield
    with bed.connect(bed.RW) as connection:
        connection.execute("DROP TABLE orders")


def orders() -> int:
    with bed.connect(bed.RW) as connection:
        return len(connection.execute("SELECT * FROM orders").fetchall())


def test_restore_a_table(accident: None) -> None:
    output = run(printed("restore", "restore-table public.orders --at"))
    (schema,) = set(re.findall(r"replaced_\w+", output))
    with bed.connect(bed.RW) as connection:
        connection.execute(
            re.sub(r"replaced_\w+", schema, printed("restore", "DROP SCHEMA")).encode()
        )
    run("pgha restore-table orders --at latest")
    assert orders() == 10
    run_on("pgbackrest", printed("restore", "sudo rm -r /data/pgha-restore-test/dumps"))


def test_restore_the_cluster(accident: None) -> None:
    run(printed("restore", '+01:00" --preview'))
    restore = printed("restore", 'pgha restore "2026-03-01 14:29:00+01:00"\n').strip()
    run(f"{restore} --confirm pgha")
    assert orders() == 10
    for node in bed.NODES:
        run_on(node, printed("restore", "sudo rm -rf /data/pgdata.before-*").splitlines()[0])
