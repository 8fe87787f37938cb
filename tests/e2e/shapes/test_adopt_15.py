"""A server with PostgreSQL 15 and its WAL elsewhere is adopted under load, and upgraded."""

import re
from collections.abc import Iterator

import pytest

from tests.e2e.support import adopting, deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.adopting import ADDRESS, NETWORK, STANDALONE, assert_nothing_is_lost, client
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import APT, pgha, writing
from tests.testbed.system import system_of

pytestmark = pytest.mark.long

# Otherwise, Debian 12's package brings its own, which conflict with those of Debian 13.
LIBRARIES = f"{APT} libgnutls30t64 libreadline8t64 >/dev/null"
PG_WAL = "/var/lib/postgresql/15/main/pg_wal"
MOVE_WAL = f"""
systemctl stop postgresql@15-main && mkdir -m 755 /wal && mv {PG_WAL} /wal
ln -s /wal/pg_wal {PG_WAL} && systemctl start postgresql@15-main
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Folder]:
    states.enter_bare(PGHA_BASE="debian13-pg15", PGHA_NODES="1", PGHA_SHARED="1")
    with pytest.MonkeyPatch.context() as patch:
        yield Folder(adopting.make_home(tmp_path_factory.mktemp("home"), patch) / "shop")


def test_the_adoption_keeps_all_writes(folder: Folder) -> None:
    adopting.install({"node1": f"{LIBRARIES}\nversion=15\n{STANDALONE}"})
    bed.sql("node1", f"ALTER SYSTEM SET wal_level = logical; {adopting.DATA}")
    bed.on("node1", MOVE_WAL)
    hosts = [f"--{option}={ADDRESS['node1']}" for option in ("from", "haproxy", "backup")]
    pgha("adopt", "shop", *hosts, "--clients", NETWORK, "--user=deploy", folder=folder.path.parent)
    folder.configure(packages_pgdg_apt_url=system_of(bed.NAME).pgdg_apt_url)
    direct = client("node1", 5432)
    with writing(direct):
        folder.run("pgha adopt --confirm shop")
        direct.wait_for_write()
    assert_nothing_is_lost("node1", direct)
    assert bed.on("node1", f"readlink {PG_WAL}") == "/wal/pg_wal"


def test_accidents_are_found_with_each_compression_and_put_back(folder: Folder) -> None:
    methods = ("pglz", "lz4", "zstd")
    create = "CREATE TABLE with_{0} AS SELECT 42 AS answer; CHECKPOINT;"
    drop = "SET wal_compression = {0}; DROP TABLE with_{0};"
    bed.sql("node1", "\\c shop\n" + "".join((create + drop).format(each) for each in methods))
    lines = re.findall(r"with_(\w+).* (\d+-\d+-[0-9A-F]{7,})", folder.run("pgha accidents"))
    assert {method for method, _ in lines} == {*methods}
    checks = "systemctl list-jobs --no-legend 'pgha-check@*'"
    bed.wait_until("the first restore test", lambda: not bed.on("node1", checks), deadlines.DEPLOY)
    before = f"--database shop --before {dict(lines)['lz4']}"
    folder.run(f"pgha restore-table public.with_lz4 {before} --put-back -y")
    assert bed.sql("node1", "\\c shop\nTABLE with_lz4") == "42"


def test_lost_rows_are_put_back(folder: Folder) -> None:
    fill = (
        "CREATE TABLE many (id int PRIMARY KEY); INSERT INTO many SELECT generate_series(1, 20000)"
    )
    bed.sql("node1", f"\\c shop\n{fill}; DELETE FROM many")
    advice = folder.run("pgha accidents many").splitlines()[-1]
    folder.run(f"{advice} --put-back -y")
    assert bed.sql("node1", "\\c shop\nSELECT count(*) FROM many") == "20000"


def test_a_logical_slot_is_reported_and_stops_the_upgrade(folder: Folder) -> None:
    bed.sql("node1", "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
    report = folder.run("pgha check")
    assert "cdc would be lost at a failover" in report
    assert "could not be checked" not in report
    assert "the slot cdc" in folder.refused("pgha upgrade --major 18 --confirm shop")
    bed.sql("node1", "SELECT pg_drop_replication_slot('cdc')")


def test_the_upgrade_keeps_all_writes(folder: Folder) -> None:
    assert ": passed" in folder.run("pgha upgrade --major 18 --test")
    pooled = client("node1", bed.POOLED)
    with writing(pooled):
        assert "checks passed" in folder.run("pgha upgrade --major 18 --confirm shop")
        pooled.wait_for_write()
    assert bed.sql("node1", "SHOW server_version_num").startswith("18")
    assert bed.sql("node1", "SELECT count(stats_since) > 0 FROM pg_stat_statements") == "t"
    assert_nothing_is_lost("node1", pooled)
    assert bed.on("node1", f"readlink {PG_WAL}").startswith("/wal/pgha-wal/")
