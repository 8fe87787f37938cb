"""A cluster shrinks from three hosts to one, and is destroyed.

Each test continues with the cluster that the one before has left.
"""

import re

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder, writing
from tests.e2e.support.lifecycle import (
    PROXIES,
    changes,
    deploy,
    etcd_members,
    is_stable,
    require_forgotten,
    require_settled,
    survey,
)
from tests.e2e.support.sampling import sample

pytestmark = [pytest.mark.lifecycle, pytest.mark.long]


@pytest.fixture(scope="module")
def bare() -> dict[str, set[str]]:
    """What each host has before the first deploy."""
    states.enter_bare()
    return {host: survey(host) for host in bed.HOSTS}


@pytest.fixture(scope="module")
def folder(bare: object, tmp_path_factory: pytest.TempPathFactory) -> Folder:
    """A cluster that was monitored once. Nothing of that may be left either."""
    cluster = Folder(tmp_path_factory.mktemp("clusters") / "pgha")
    cluster.create(f"haproxy_virtual_ip = '{bed.VIRTUAL_IP}'")
    cluster.describe(bed.NODES, **PROXIES, monitoring="pgbackrest")
    cluster.run("pgha deploy")
    cluster.describe(bed.NODES, **PROXIES)
    cluster.run("pgha deploy")
    cluster.sql("CREATE TABLE orders AS SELECT 7 AS id")
    return cluster


# --- shrinking --------------------------------------------------------------------------------


def test_an_haproxy_host_leaves_with_the_virtual_ip(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    (holder,) = (n for n in ("haproxy", "haproxy2") if bed.VIRTUAL_IP in bed.on(n, "ip address"))
    with writing(folder, bed.VIRTUAL_IP):
        assert "Its line in inventory.py is deleted" in folder.run(f"pgha remove {holder} -y")
    require_forgotten(folder, holder, "node1", "node2", "node3")
    assert changes(bare, holder) == []


def test_a_lost_primary_leaves_and_the_repository_host_joins_etcd(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    if folder.primary() != "node3":
        folder.run("pgha switchover node3")
    remove = printed("hosts", "pgha remove node3").strip()
    assert "`etcd = etcd + pgbackrest`" in folder.refused(remove)
    listed = f"{folder.inventory.read_text()}etcd = etcd + pgbackrest\n"
    folder.inventory.write_text(listed)
    with writing(folder, bed.VIRTUAL_IP):
        bed.docker("kill", bed.container("node3"))
        bed.wait_until("a failover", lambda: is_stable(["node1", "node2"]), deadlines.FAILOVER)
        assert "It was unreachable" in folder.run(f"{remove} -y")
    assert etcd_members("node1") == ["node1", "node2", "pgbackrest"]
    assert not bed.is_strict("node1")
    require_forgotten(folder, "node3", "node1", "node2", "pgbackrest")
    # It returns with its old disk.
    bed.docker("start", bed.container("node3"))
    bed.wait_until("SSH", lambda: bed.on("node3", "ss -Hlnt sport 22", check=False))
    require_settled(folder)
    folder.inventory.write_text(listed)
    folder.run(f"{remove} -y")
    assert changes(bare, "node3") == []


def test_the_primary_leaves_without_an_error_for_pooled_clients(folder: Folder) -> None:
    primary = folder.primary()
    other = "node1" if primary == "node2" else "node2"
    folder.inventory.write_text(folder.inventory.read_text().replace("etcd + pgbackrest", "etcd"))
    with writing(folder, bed.VIRTUAL_IP) as writes:
        output = folder.run(f"pgha remove {primary} -y")
    assert writes.errors == []
    assert "takes pgbackrest" in output
    assert etcd_members(other) == [other]
    assert "This cluster is not highly available" in output
    require_settled(folder)


# --- destroying -------------------------------------------------------------------------------

DESTRUCTION = (
    "Stop HAProxy, monitoring", "Stop PostgreSQL", "Set the backups aside", "Delete the data",
    "Remove the firewall rules", "Remove the files of the services", "Remove the packages",
    "Remove the users",
)  # fmt: skip


def test_destroy_leaves_only_the_backups_although_steps_are_killed(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    assert "was not confirmed" in folder.refused("pgha destroy")
    assert "was not confirmed" in folder.refused("pgha destroy --delete-backups --confirm pgha")
    assert "which is reachable" in folder.refused("pgha destroy --exclude pgbackrest")
    folder.sql("INSERT INTO orders VALUES (8)")
    for operation in sample(DESTRUCTION, always=["Set the backups aside", "Delete the data"]):
        folder.kill_at(operation, "day2/destroy.py", "confirm=pgha")
    assert "The backups stay in /data/pgbackrest/destroyed-" in folder.run(
        "pgha destroy --confirm pgha"
    )
    for host in bed.HOSTS:
        left = [line for line in changes(bare, host) if not line.startswith("/data")]
        assert left == (["group postgres", "user postgres"] if host == "pgbackrest" else []), host


def test_a_deploy_follows_a_destroy(folder: Folder) -> None:
    deploy(folder)
    assert folder.sql("SELECT count(*) FROM pg_tables WHERE tablename = 'orders'") == "0"
    folder.run("pgha destroy --confirm pgha")


def test_the_backups_of_a_destroyed_cluster_have_its_last_commit(folder: Folder) -> None:
    oldest = bed.on("pgbackrest", "cd /data/pgbackrest && ls -d destroyed-* | head -n 1")
    move = re.sub(r"destroyed-\w+", oldest, printed("leaving", "sudo -u postgres sh -c"))
    bed.on("pgbackrest", move)
    folder.run(printed("restore", "--new-hosts").strip() + " --confirm pgha")
    assert folder.sql("SELECT sum(id) FROM orders") == "15"


def test_destroy_deletes_the_backups_if_told_twice(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    folder.run('pgha destroy --delete-backups --confirm "pgha and its backups"')
    for host in bed.HOSTS:
        assert changes(bare, host) == [], host
