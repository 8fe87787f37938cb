"""The journey of `make test`, on the demo's system. Each test continues the one before."""

import subprocess
import sys

import psycopg
import pytest
import yaml

from pgha.chaos import steps
from pgha.chaos.catalogue import CUT_POWER
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import writing
from tests.e2e.support.sites import Site
from tests.testbed import engine
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.journey

SHOP = Site(STATE / bed.NAME / "shop", ["node1", "node2", "node3"], "pgbackrest")
DEPLOY = [sys.executable, "-m", "pyinfra", str(SHOP.inventory), "deploy.py", "-y"]
ORDERS = "SELECT count(*), sum(amount) FROM orders"


@pytest.fixture(scope="module", autouse=True)
def bare_hosts() -> None:
    states.enter_bare(is_hardened=False)
    SHOP.create("postgresql_min_free_mib = 256")
    SHOP.describe(SHOP.nodes, haproxy="haproxy", pgbackrest="pgbackrest")


def changes(*options: str) -> list[str]:
    """Deploy, and return the operations that have changed a host."""
    done = subprocess.run(
        [*DEPLOY, "--json", *options], cwd=bed.ROOT, capture_output=True, text=True,
        timeout=deadlines.DEPLOY,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr[-4000:]
    return bed.Run(done.returncode, done.stdout, done.stderr).changes


def test_pyinfra_deploys_a_cluster(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(bed.ROOT)
    with capsys.disabled():  # this takes minutes, so it shows its progress
        print()
        command = ["timeout", "--foreground", str(deadlines.DEPLOY), *DEPLOY]
        engine.run_visibly("deploy", command, progress="-->")
    roles = sorted(role for role, _ in SHOP.members().values())
    assert roles[0] == "leader"
    assert len(roles) == 3


def test_a_second_deploy_changes_nothing() -> None:
    assert changes() == []


def test_a_run_with_limit_changes_only_its_hosts() -> None:
    files = {"haproxy": "/etc/haproxy/haproxy.cfg", "node1": "/etc/sysctl.d/90-pgha.conf"}
    for host, file in files.items():
        bed.on(host, f"echo '# by hand' >>{file}")
    assert changes("--limit", "haproxy") == ["Configure HAProxy"]
    still_edited = [
        host for host, file in files.items() if "by hand" in bed.on(host, f"cat {file}")
    ]
    assert still_edited == ["node1"]
    bed.on("node1", f"sed -i '/# by hand/d' {files['node1']}")


def test_all_checks_pass() -> None:
    states.wait_for_first_checks()
    assert SHOP.run("pgha check").rstrip().endswith("checks passed, skipped: virtual_ip")


@pytest.mark.parametrize("port", [bed.RW, bed.POOLED])
def test_an_application_stores_nothing_in_postgres_or_template1(port: int) -> None:
    login = f"host={bed.HOSTS['haproxy'].address} port={port} user=app connect_timeout=10"
    password = yaml.safe_load((SHOP.path / "secrets.yml").read_text())["roles"]["app"]
    with pytest.raises(psycopg.OperationalError, match="permission denied for database"):
        psycopg.connect(login, dbname="template1", password=password)
    with psycopg.connect(login, dbname="postgres", password=password, autocommit=True) as session:
        for statement in (b"CREATE TABLE t ()", b"CREATE TEMP TABLE t ()", b"SELECT lo_create(0)"):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                session.execute(statement)


def test_psql_is_a_session_of_the_owner_and_leaves_no_statement_on_a_host() -> None:
    who = "-Atc \"SELECT 'unseen', current_user, session_user, pg_is_in_recovery()\""
    assert SHOP.run(f"pgha psql app {who}") == "unseen|app|app|f\n"
    assert SHOP.run(f"pgha psql --replica app {who}") == "unseen|app|app|t\n"
    assert SHOP.run(f"pgha psql --superuser app {who}") == "unseen|postgres|postgres|f\n"
    SHOP.run("pgha psql -c 'CREATE ROLE team' -c 'CREATE DATABASE team OWNER team'")
    assert SHOP.run(f"pgha psql --replica team {who}").startswith("unseen|team|pgha_psql_")
    SHOP.run("echo 7 | pgha psql team -c 'CREATE TABLE t (n int)' -c '\\copy t from stdin'")
    assert SHOP.run("pgha psql team -Atc 'TABLE t' -c '\\dt'") == "7\npublic|t|table|team\n"
    assert "division by zero" in SHOP.refused("pgha psql app -c 'SELECT 1/0'")
    SHOP.run("pgha psql -v ON_ERROR_STOP=1 -c 'DROP DATABASE team' -c 'DROP ROLE team'")
    assert "pgha_psql_" not in SHOP.run("pgha psql -c '\\du'")
    journals = "".join(bed.on(node, "journalctl") for node in SHOP.nodes)
    assert ("pgha-pipe-" in journals, "unseen" in journals) == (True, False)


def test_a_failover_under_load_loses_no_write() -> None:
    old = SHOP.leader()
    steps.wait_for_early_failover(bed.TARGET, [old])
    with writing(SHOP, bed.HOSTS["haproxy"].address) as writes:
        bed.wait_until("writes", lambda: len(writes.acknowledged) > 10, deadlines.SERVICE_BACK)
        CUT_POWER(bed.TARGET, [old])
        count = len(writes.acknowledged) + 10
        bed.wait_until("new writes", lambda: len(writes.acknowledged) > count, deadlines.FAILOVER)
        bed.docker("start", bed.container(old))
        SHOP.wait_writing()
    assert SHOP.leader() != old


def test_deleted_rows_are_found_and_put_back() -> None:
    SHOP.sql("CREATE TABLE orders (id int PRIMARY KEY, amount int)")
    SHOP.sql("INSERT INTO orders SELECT n, 2 FROM generate_series(1, 5000) n")
    SHOP.sql("DELETE FROM orders WHERE id > 1000")
    SHOP.sql("INSERT INTO orders VALUES (5001, 7)")
    SHOP.run(SHOP.run("pgha accidents").splitlines()[-1] + " --put-back")
    assert SHOP.sql(ORDERS) == "5001|10007"
