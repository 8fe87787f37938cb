"""A standalone server becomes a cluster, and then gets the next major version of PostgreSQL."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.support import adopting, backups, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.adopting import ADDRESS, STANDALONE, assert_nothing_is_lost, client
from tests.e2e.support.moving import pgha, writing
from tests.e2e.support.upgrading import WITHOUT_ATTVER
from tests.testbed import system

# For the role whose database is postgres, and for all others.
PRIVILEGES = """
SELECT has_database_privilege(role, 'template1', 'CONNECT'),
    has_database_privilege(role, 'postgres', 'TEMP'),
    has_function_privilege(role, 'lo_create(oid)', 'EXECUTE')
FROM unnest('{shop,public}'::name[]) role
"""


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Bare hosts that can install two versions of PostgreSQL."""
    has_pgdg = system.choose(system.DEFAULT_BASE).packages_source == "pgdg"
    states.enter_bare(PGHA_BASE=system.DEFAULT_BASE if has_pgdg else "forky-pg19")
    with pytest.MonkeyPatch.context() as patch:
        yield adopting.make_home(tmp_path_factory.mktemp("home"), patch)


def configure(folder: Path, **settings: object) -> None:
    with (folder / "group_data" / "all.py").open("a") as file:
        file.writelines(f"{name} = {value!r}\n" for name, value in settings.items())


def test_an_adoption_keeps_all_writes(home: Path) -> None:
    hosts = system.system_of(bed.NAME)
    adopting.install({"node1": f"version={hosts.postgresql_version - 1}\n{STANDALONE}"})
    bed.sql("node1", adopting.DATA)
    bed.sql("node1", "CREATE TABLE notes (); ALTER TABLE notes OWNER TO shop")
    replicas = f"{ADDRESS['node2']},{ADDRESS['node3']}"
    described = ("--from", ADDRESS["node1"], "--database", replicas, *adopting.OTHER_HOSTS)
    pgha("adopt", "shop", *described, folder=home)
    configure(
        home / "shop", packages_source=hosts.packages_source, postgresql_min_free_mib=256,
        packages_pgdg_apt_url=hosts.pgdg_apt_url,
    )  # fmt: skip
    direct = client("node1", 5432)
    with writing(direct):
        pgha(*adopting.ADOPT, folder=home / "shop")
        direct.wait_for_write()
    assert_nothing_is_lost("node1", direct)
    assert bed.sql("node2", "SHOW random_page_cost") == "1.5"
    assert bed.sql("node1", PRIVILEGES).split() == ["f|t|t", "f|f|f"]


def test_a_major_upgrade_keeps_all_writes(home: Path) -> None:
    folder, version = home / "shop", system.system_of(bed.NAME).postgresql_version
    databases = ("postgres", "template1", "shop")
    bed.sql("node1", "".join(f"\\c {name}\n{WITHOUT_ATTVER}" for name in databases))
    pgha("backup", folder=folder)
    assert ": passed" in pgha("upgrade", "--major", str(version), "--test", folder=folder)
    backups.fail_once("pgbackrest", "pgha-check@archive")
    pooled = client("haproxy", bed.POOLED)
    with writing(pooled):
        pgha("upgrade", "--major", str(version), "--confirm", "shop", folder=folder)
        pooled.wait_for_write()
    configure(folder, postgresql_version=version)
    checks = pgha("upgrade", "--keep", "-y", folder=folder)
    assert "checks passed" in checks
    assert "not updated: pg_stat_statements" not in checks
    for node in bed.NODES:
        assert bed.sql(node, "SHOW server_version_num").startswith(str(version))
        assert_nothing_is_lost(node, pooled)
        assert bed.sql(node, PRIVILEGES).split() == ["f|t|t", "f|f|f"]
    assert "matches its settings" in pgha("drift", folder=folder)
