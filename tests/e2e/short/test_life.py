"""The life of one cluster, as its user sees it. Each test continues where the one before ends."""

import re

import pytest

from pgha.chaos import invariants, steps
from pgha.chaos.catalogue import CUT_POWER
from tests.e2e.support import deadlines, sites, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import writing
from tests.e2e.support.moving import start_small_source
from tests.e2e.support.sites import Site
from tests.testbed import system
from tests.testbed.hosts import STATE

FOLDER = STATE / bed.NAME / "short"
PARIS = Site(FOLDER / "paris", ["node1", "node2", "node3"], "pgbackrest")
LYON = Site(FOLDER / "lyon", ["node3"], "haproxy2")  # after node3 has left the first site
LOGICAL = 'postgresql_parameters |= {"wal_level": "logical"}'
SHOP = """postgresql_roles = {"app": {}, "shop": {}}
postgresql_databases = {"app": {}, "shop": {"owner": "shop"}}"""


@pytest.fixture(scope="module", autouse=True)
def first_deploy() -> None:
    # Debian 13's own Patroni cannot have a second site.
    has_pgdg = system.choose(states.base()).packages_source == "pgdg"
    states.enter_bare(PGHA_BASE=states.base() if has_pgdg else "forky")
    PARIS.write(f"{LOGICAL}\nhaproxy_virtual_ip = '{bed.VIRTUAL_IP}'")
    PARIS.describe(PARIS.nodes, haproxy="haproxy", pgbackrest="pgbackrest")
    PARIS.run("pgha deploy")


def test_all_checks_pass_and_a_second_deploy_changes_nothing() -> None:
    assert re.search(r"(\d+) of \1 checks passed", PARIS.run("pgha check"))
    assert PARIS.sql("SHOW shared_preload_libraries") == "pg_stat_statements"
    assert "This deploy changed nothing." in PARIS.run("pgha deploy")


def test_a_failover_finds_the_replica_that_has_the_last_commit() -> None:
    old = PARIS.leader()
    behind, ahead = (node for node in PARIS.nodes if node != old)
    steps.wait_for_early_failover(bed.TARGET, [old])
    bed.on(behind, "patronictl switchover --force --scheduled $(date -Iseconds -d tomorrow)"
           f" --leader {old} --candidate {behind}")  # fmt: skip
    with writing(PARIS, bed.VIRTUAL_IP):
        steps.isolate_from_primary(bed.TARGET, [behind])
        PARIS.sql("CREATE TABLE orders AS SELECT 7 AS id")
        CUT_POWER(bed.TARGET, [old])
        steps.RECONNECT(bed.TARGET, [behind])
        bed.wait_until("a failover", lambda: "f" in bed.sql(ahead, "SELECT pg_is_in_recovery()"))
        bed.docker("start", bed.container(old))
        PARIS.wait_writing()
    assert PARIS.sql("SELECT id FROM orders") == "7"
    report = " ".join(PARIS.run("pgha why").split())
    assert f"The primary changed from {old} to {ahead}" in report
    assert "No acknowledged commit is lost" in report


def test_an_accident_is_found_and_undone() -> None:
    PARIS.sql("DROP TABLE orders")
    PARIS.run(PARIS.run("pgha accidents").splitlines()[-1])
    assert PARIS.sql("SELECT id FROM orders") == "7"


def test_a_restore_brings_a_table_back() -> None:
    before = PARIS.sql("SELECT clock_timestamp()")
    PARIS.sql("DROP TABLE orders")
    PARIS.run(f'pgha restore "{before}" --confirm paris')
    assert PARIS.sql("SELECT id FROM orders") == "7"


def test_an_import_brings_all_rows_and_the_writes() -> None:
    def at_source(query: str) -> str:
        return bed.on("pgbackrest", f'psql -XAtqp 5433 -U shop shop -c "{query}" 2>&1', check=False)

    PARIS.run(f"pgha import {start_small_source('pgbackrest')} -y")
    at_source(
        "INSERT INTO items (name) VALUES ('while it follows'); DELETE FROM items WHERE id = 1"
    )
    PARIS.set(SHOP)
    PARIS.run("pgha deploy -y && pgha import --switch -y")
    assert "read-only" in at_source("BEGIN READ WRITE; DELETE FROM items; COMMIT")
    PARIS.run("pgha import --finish -y")
    rows = "SELECT count(*), md5(string_agg(name, '' ORDER BY id)) FROM items"
    assert bed.sql(PARIS.leader(), f"\\c shop\n{rows}") == at_source(rows)
    next_id = "INSERT INTO items (name) VALUES ('new') RETURNING id"
    assert int(bed.sql(PARIS.leader(), f"\\c shop\n{next_id}")) > 1001


def test_a_host_leaves_the_cluster() -> None:
    PARIS.inventory.write_text(f"{PARIS.inventory.read_text()}etcd = etcd + pgbackrest\n")
    steps.place_etcd_leader(on_host=True)(bed.TARGET, ["node3"])  # its removal causes an election
    with writing(PARIS, bed.VIRTUAL_IP) as writes:
        PARIS.run("pgha remove node3 -y")
    assert writes.errors == []
    PARIS.nodes.remove("node3")
    assert sorted(PARIS.members()) == PARIS.nodes
    assert "node3" not in bed.on("node1", f"{bed.ETCDCTL} member list")
    assert bed.on("node3", "ls /data/pgdata /etc/pgha; pgrep postgres", check=False) == ""


def test_a_second_site_takes_over_without_a_loss() -> None:
    LYON.write(f"{LOGICAL}\n{SHOP}\ncluster_standby_of = '../paris'")
    PARIS.set("cluster_standby = '../lyon'")
    PARIS.run("cd ..\n" + sites.commands("pgha -c paris deploy"))
    LYON.wait_following(deadlines.REJOIN)
    with sites.load((PARIS, LYON), LYON) as result:
        LYON.run("pgha site switch")
        PARIS.wait_following(deadlines.REJOIN)
    assert invariants.lost_writes(result.writes, result.stored) == []
    assert (LYON.is_in_role("leader"), LYON.sql("SELECT id FROM orders")) == (True, "7")
