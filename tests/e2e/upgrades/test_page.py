"""docs/upgrades.md as printed, from PostgreSQL 18 to 19, with a subscriber. It has new hosts."""

import re

import pytest
import yaml

from tests.e2e.support import deadlines, outputs, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder, writing
from tests.e2e.support.subscriber import START, on_subscriber, received

pytestmark = pytest.mark.long
PROXY = bed.HOSTS["haproxy"].address
SETTINGS = """
cluster_name = "shop"
postgresql_version = 18
postgresql_parameters |= {"wal_level": "logical"}
postgresql_roles = {"app": {}, "cdc": {"replication": True}}
postgresql_databases = {"app": {"schemas": {"public": {"read": ["cdc"]}}, "slots": {"cdc": {}}}}
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Folder:
    states.enter_bare(PGHA_BASE="forky-pg19")
    cluster = Folder(tmp_path_factory.mktemp("clusters") / "shop")
    cluster.create(SETTINGS)
    cluster.describe(bed.NODES, haproxy="haproxy", pgbackrest="pgbackrest")
    cluster.run("pgha deploy")
    return cluster


def follow(folder: Folder, command: str, answer: str = "") -> str:
    """Run a command that is a block of the page, with the option that answers its question."""
    assert f"\n\n    {command}\n\n" in (bed.ROOT / "docs" / "upgrades.md").read_text()
    return folder.run(f"{command} {answer}")


def subscribe(folder: Folder) -> None:
    folder.sql("CREATE PUBLICATION cdc FOR TABLE written")
    password = yaml.safe_load((folder.path / "secrets.yml").read_text())["roles"]["cdc"]
    on_subscriber(f"PATH=/usr/lib/postgresql/18/bin:$PATH; {START}")
    received(
        "CREATE TABLE written (id int, at timestamptz);"
        f"CREATE SUBSCRIPTION cdc CONNECTION 'host={PROXY} port={bed.RW} dbname=app user=cdc"
        f" password={password} sslmode=require' PUBLICATION cdc"
        " WITH (slot_name = cdc, create_slot = false, failover = true)"
    )
    bed.wait_until("the first copy", received, deadlines.COMMAND)


def test_minor_releases_and_a_reboot(folder: Folder) -> None:
    with writing(folder, PROXY) as writes:
        follow(folder, "pgha upgrade --preview")
        follow(folder, "pgha upgrade", "-y")
        follow(folder, "pgha deploy")
        follow(folder, "pgha reboot node3", "-y")
    assert writes.errors == []


def test_a_subscriber_misses_nothing_in_a_major_upgrade(folder: Folder) -> None:
    subscribe(folder)
    output = outputs.follow(folder, "upgrades", "--major 19 --test")
    assert re.search(r"from PostgreSQL 18\.\d+ to 19.*: passed", output)
    with writing(folder, PROXY) as writes:
        output = outputs.follow(folder, "upgrades", "--major 19\n", "--confirm shop")
        assert "not in the settings" not in output
        assert re.search(r"firewall +ok", output)
        with (folder.path / "group_data" / "all.py").open("a") as settings:
            settings.write(printed("upgrades", "postgresql_version = 19"))
        outputs.follow(folder, "upgrades", "--keep", "-y")
        folder.run("pgha switchover")
    assert writes.errors == []
    assert folder.sql("SHOW server_version_num").startswith("19")
    rows = folder.sql("SELECT count(*), sum(id) FROM written")
    bed.wait_until(
        "the same rows at the subscriber",
        lambda: received("SELECT count(*), sum(id) FROM written") == [rows],
        deadlines.REJOIN,
    )
    # The former primary needs up to a minute to copy the slot.
    bed.wait_until(
        "all checks", lambda: not folder.shell("pgha check").returncode, deadlines.REJOIN
    )
    assert "This deploy changed nothing." in folder.run("pgha deploy")
