"""A cluster starts on one host, grows to five, and shrinks to three.

Each test continues with the cluster that the one before has left.
"""

import re
from collections.abc import Iterator

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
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
    states.enter_bare(PGHA_NODES="5")
    return {host: survey(host) for host in bed.HOSTS}


@pytest.fixture(scope="module")
def folder(bare: object, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Folder]:
    cluster = Folder(tmp_path_factory.mktemp("clusters") / "pgha")
    cluster.create(f"haproxy_virtual_ip = '{bed.VIRTUAL_IP}'")
    yield cluster
    print(cluster.inventory.read_text())


def refusal(folder: Folder) -> str:
    """Return the error with which both a deploy and its preview end."""
    preview, error = (folder.refused(f"pgha {c}").split("Error:")[1] for c in ("plan", "deploy"))
    assert preview.splitlines()[:2] == error.splitlines()[:2]
    return error


# --- one host ---------------------------------------------------------------------------------


def test_one_host_has_a_database_a_pooler_and_backups(folder: Folder) -> None:
    only = "_nodes[:1]"
    folder.describe(["node1"], haproxy=only, pgbackrest=only, monitoring=only)
    deploy(folder)
    status = folder.run("pgha status")
    assert "This cluster is not highly available" in status
    assert "if node1 is lost, so are all backups" in status
    assert "Last backup: full" in status
    with writing(folder, bed.VIRTUAL_IP) as writes:
        require_settled(folder)
    assert writes.errors == []
    assert "no replica can take over" in folder.refused("pgha switchover")
    assert "it is the repository host" in folder.refused("pgha remove node1 -y")


def test_one_host_says_that_it_hangs(folder: Folder) -> None:
    bed.on("node1", "pkill -STOP -o -x postgres")
    hangs = "node1 cannot work: its PostgreSQL answers no new connection"
    bed.wait_until(hangs, lambda: hangs in bed.on("node1", "journalctl -u pgha-early-failover"))
    assert hangs in folder.refused("pgha status")
    bed.on("node1", "pkill -CONT -x postgres")
    bed.wait_until("its recovery", lambda: folder.shell("pgha status").returncode == 0)


def test_one_host_is_restored(folder: Folder) -> None:
    folder.sql("CREATE TABLE orders AS SELECT 7 AS id")
    before = folder.sql("SELECT clock_timestamp()")
    folder.sql("DROP TABLE orders")
    folder.run(f'pgha restore "{before}" --confirm pgha')
    assert folder.sql("SELECT id FROM orders") == "7"


# --- growing ----------------------------------------------------------------------------------


def test_a_deploy_grows_one_host_to_three(folder: Folder) -> None:
    proxies = "_nodes[:1] + _nodes[1:2]"
    folder.describe(
        bed.NODES[:3], haproxy=proxies, pgbackrest="pgbackrest", monitoring="pgbackrest"
    )
    folder.run("pgha plan")
    broken = "/etc/systemd/system/etcd.service.d/broken.conf"
    bed.on("node2", f"install -D /dev/stdin {broken}", stdin="[Service]\nExecStartPre=false\n")
    with writing(folder, bed.VIRTUAL_IP) as writes:
        folder.kill_when(
            lambda: bed.on("node2", "systemctl show -P NRestarts etcd") not in ("", "0"), "deploy"
        )
        bed.on("node1", f"{bed.ETCDCTL} endpoint health")  # although the second member is down
        bed.on("node2", f"rm {broken} && systemctl daemon-reload && systemctl restart etcd")
        deploy(folder)
    assert writes.errors == []
    assert etcd_members("node1") == ["node1", "node2", "node3"]
    assert bed.is_strict("node1")
    timers = bed.on("node1", "systemctl list-timers --no-legend 'pgbackrest*' 'pgha*'")
    assert re.findall(r"\S+\.timer", timers) == ["pgha-verify-pages.timer"], "each member has it"
    bed.on("node1", "test -e /data/pgbackrest/backup/pgha/latest && rm -r /data/pgbackrest")
    assert "not highly available" not in folder.run("pgha status")
    require_settled(folder)


def test_haproxy_moves_to_hosts_of_its_own(folder: Folder) -> None:
    folder.describe(bed.NODES[:3], **PROXIES)
    command = "pgha remove node1,node2 --from haproxy"
    assert f"`{command}`" in refusal(folder)
    assert "cannot remove the last HAProxy host" in folder.refused(f"{command} -y")
    folder.inventory.write_text(f"{folder.inventory.read_text()}haproxy += _nodes[:2]\n")
    deploy(folder)
    with writing(folder, bed.VIRTUAL_IP):
        assert "Now delete it from that group" in folder.run(f"{command} -y")
    folder.describe(bed.NODES[:3], **PROXIES)
    assert bed.on("node1", "systemctl is-active haproxy patroni", check=False).split() == [
        "inactive", "active",
    ]  # fmt: skip


def test_a_deploy_grows_three_hosts_to_five(folder: Folder) -> None:
    folder.describe(bed.NODES, **PROXIES)
    with writing(folder, bed.VIRTUAL_IP) as writes:
        deploy(folder)
    assert writes.errors == []
    assert etcd_members("node1") == bed.NODES
    assert folder.sql("SHOW synchronous_standby_names").startswith("ANY 2")
    require_settled(folder)


# --- shrinking --------------------------------------------------------------------------------

SWITCHOVER = ("Switch over", bed.SWITCHING)
REMOVAL = (
    "Record the hosts that leave", *SWITCHOVER,
    "Stop HAProxy and PostgreSQL", "Drop the replication slots", "Remove etcd members",
    "Delete the data", "deploy.py | Configure the firewall", "deploy.py | Configure Patroni",
    "deploy.py | Configure HAProxy",
    "Remove the files of the services", "Remove the packages", "Remove the users",
)  # fmt: skip


def test_two_hosts_with_the_primary_leave_although_steps_are_killed(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    if folder.primary() != "node5":
        folder.run("pgha switchover node5")
    assert "etcd would have 4 members" in folder.refused("pgha remove node5 -y")
    assert "nothing was changed" in folder.refused("pgha remove node4 node5")
    folder.describe(bed.NODES[:3], **PROXIES)
    assert "`pgha remove node5,node4`" in refusal(folder)
    with writing(folder, bed.VIRTUAL_IP):
        for operation in sample(REMOVAL, always=["Remove etcd members", "Delete the data"]):
            bed.wait_until("a primary, and replicas on the rest", is_stable, deadlines.REJOIN)
            if operation not in SWITCHOVER or bed.primary() == "node5":
                folder.kill_at(operation, "day2/remove.py", "leaving=node4,node5")
        folder.run("pgha remove node4 node5 -y")
    assert etcd_members("node1") == bed.NODES[:3]
    for host in ("node4", "node5"):
        require_forgotten(folder, host, "node1", "node2", "node3", "haproxy", "pgbackrest")
        assert changes(bare, host) == []
    assert "30min" in folder.run("pgha patronictl show-config | grep ^member_slots_ttl")
    require_settled(folder)
