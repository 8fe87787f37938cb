"""A cluster of each released version: this one continues with it, and with its commands."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import psycopg
import pytest

from pgha.model.deploy import record
from tests.e2e.support import deadlines, scram, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import PART, PARTS
from tests.testbed import control
from tests.testbed.hosts import SUBNETS, known_hosts, ssh_key
from tests.testbed.system import system_of

pytestmark = pytest.mark.long
# By commit, a system on which that version was tested.
RELEASES = {
    "eb387fa": "forky",
    "f4a13fa9": "debian13-pg17",
    "c25e9d6c": "debian13-pg17",
    "ac796491": "debian13-pg17",
    "8942efbd": "debian13-pg17",
    "c710eaa6": "debian13-pg17",
}
HAPROXY = bed.HOSTS["haproxy"].address
STREAMS = "SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'"
SCRIPTS = (
    "verify", "day2/status", "day2/drift", "day2/switchover", "day2/rotate_passwords",
    "day2/rotate_certificates", "day2/restore_test", "day2/export_monitoring",
)  # fmt: skip


def run(folder: Path, *arguments: str) -> str:
    """Run pyinfra in a folder, and return what it has printed on stdout."""
    done = subprocess.run(
        [sys.executable, "-m", "pyinfra", *arguments], cwd=folder, stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=deadlines.DEPLOY,
    )  # fmt: skip
    assert done.returncode == 0, f"{arguments}\n{done.stdout}{done.stderr[-4000:]}"
    return done.stdout


@pytest.fixture(scope="module", params=[*RELEASES][PART - 1 :: PARTS])
def released(request: pytest.FixtureRequest) -> Path:
    """The files of a released version."""
    return control.release(request.param)


@pytest.fixture(scope="module")
def inventory(released: Path) -> Path:
    """The inventory of a cluster that the released version has deployed, with a table."""
    states.enter_bare(is_hardened=False, PGHA_BASE=RELEASES[released.name])
    folder = released / "clusters" / "shop"
    shutil.rmtree(folder, ignore_errors=True)
    if released.name == "eb387fa":
        subprocess.run(["make", "cluster", "NAME=shop"], cwd=released, check=True)
    else:
        new = [sys.executable, "pgha_cli", "new", "clusters/shop"]
        subprocess.run(new, cwd=released, stdin=subprocess.DEVNULL, check=True)
    login = {"ssh_key": ssh_key(bed.NAME), "ssh_known_hosts_file": known_hosts(bed.NAME)}
    options = "".join(f', "{name}": "{value}"' for name, value in login.items())
    text = (folder / "inventory.py").read_text().replace('"deploy"', f'"deploy"{options}')
    examples = r"10\.0\.0\.|192\.0\.2\."
    (folder / "inventory.py").write_text(re.sub(examples, f"{SUBNETS[bed.NAME]}.", text))
    settings, version = folder / "group_data" / "all.py", system_of(bed.NAME).postgresql_version
    settings.write_text(
        settings.read_text().replace("10.0.0.0/8", "172.30.0.0/16")
        + f"packages_source = 'distribution'\npostgresql_version = {version}\n"
        + "postgresql_min_free_mib = 256\n"
    )
    run(released, "clusters/shop/inventory.py", "deploy.py", "-y")
    query("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id", folder)
    return folder / "inventory.py"


def query(sql: str, folder: Path) -> list[tuple[object, ...]]:
    """Run a query as the application, with the password in the secrets file."""
    password = re.search(r"^  app: (\S+)$", (folder / "secrets.yml").read_text(), re.MULTILINE)
    assert password
    with psycopg.connect(
        host=HAPROXY, port=5000, user="app", dbname="app", password=password[1], sslmode="require"
    ) as connection:
        cursor = connection.execute(sql.encode())
        return cursor.fetchall() if cursor.description else []


def replica(folder: Path) -> str:
    """Return the name of a database host that is not the primary."""
    [(address,)] = query("SELECT host(inet_server_addr())", folder)
    return "shop-node2" if str(address).endswith(".11") else "shop-node1"


def test_this_version_continues_with_the_cluster(inventory: Path, released: Path) -> None:
    started = [bed.sql(node, "SELECT pg_postmaster_start_time()") for node in bed.NODES]
    output = run(bed.ROOT, str(inventory), "deploy.py", "-y")
    # The version is raised only for the next release.
    if f'\nversion = "{record.version()}"' not in (released / "pyproject.toml").read_text():
        assert "restarts services whose units differ" in output, "restarts are announced"
    assert [bed.sql(node, "SELECT pg_postmaster_start_time()") for node in bed.NODES] == started
    assert "pgha-pre-promote" in bed.on("node1", "cat /etc/patroni/config.yml")
    assert query("SELECT count(*) FROM orders", inventory.parent) == [(1000,)]
    assert not scram.is_accepted(HAPROXY, bed.POOLED, "postgres", "pgbouncer", "md5")
    assert "pgha-renew-pools" not in bed.on("haproxy", "ls /usr/local/bin; ps -eo args")
    again = json.loads(run(bed.ROOT, str(inventory), "deploy.py", "-y", "--json"))
    changes = [each["name"] for each in again["results"]["operations"] if each["success"]]
    assert changes == []
    name = replica(inventory.parent)
    bed.on("node1", f"patronictl restart --force shop {name}")
    node = name.removeprefix("shop-")
    bed.wait_until("a healthy cluster", lambda: bed.sql(node, STREAMS))
    recorded = "SELECT sum(calls) FROM pg_stat_statements WHERE query LIKE 'SELECT pid FROM pg_%'"
    assert int(bed.sql(node, recorded)) > 0


def test_the_scripts_work_on_the_cluster(inventory: Path) -> None:
    for script in SCRIPTS:
        run(bed.ROOT, str(inventory), f"{script}.py", "-y")
    shutil.rmtree(bed.ROOT / "prometheus")  # of day2/export_monitoring.py
    assert query("SELECT count(*) FROM orders", inventory.parent) == [(1000,)]


def test_the_new_commands_work_in_the_old_folder(inventory: Path) -> None:
    pgha = [sys.executable, "-m", "pgha"]
    for command in (["status"], ["check"], ["psql", "app", "-c", "TABLE orders"], ["drift"]):
        done = subprocess.run(
            [*pgha, *command], cwd=inventory.parent, stdin=subprocess.DEVNULL, capture_output=True,
            text=True, env=os.environ, timeout=deadlines.DEPLOY,
        )  # fmt: skip
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
