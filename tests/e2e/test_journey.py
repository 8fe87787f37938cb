"""One journey for each row of a small matrix: a deploy, a failover, a restore and its undo.

PGHA_BASE selects the row. Each one has another mix of system, version, layout and repository.
"""

import re
from typing import NamedTuple

import pytest

from pgha.chaos import steps
from pgha.chaos.catalogue import CUT_POWER
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import BucketCluster
from tests.e2e.support.folder import writing
from tests.e2e.support.stores import SEAWEEDFS

pytestmark = pytest.mark.long


class Row(NamedTuple):
    """The hosts of HAProxy and of the repository; without the latter, backups go to a bucket.

    + killed_at: operations of the first deploy
    """

    haproxy: str = "haproxy"
    repository: str = "pgbackrest"
    transport: str = "ssh"
    killed_at: tuple[str, ...] = ()


ROWS = {
    "debian13-pg17": Row("pgbackrest"),
    "forky-pg19": Row("_nodes[:2]", repository=""),
    "el8": Row(killed_at=bed.FIRST_DEPLOY),
    "el9": Row("_nodes[:2]", transport="tls"),
    "el10": Row(),
}
SHOP = BucketCluster("shop", ["node1", "node2", "node3"])


@pytest.fixture(scope="module", autouse=True)
def first_deploy():
    states.enter_bare()
    row = ROWS.get(states.base(), Row())
    if row.repository:
        SHOP.create(f"cluster_name = 'shop'\npgbackrest_transport = '{row.transport}'")
        SHOP.describe(SHOP.nodes, haproxy=row.haproxy, pgbackrest=row.repository)
    else:
        SEAWEEDFS.start()
        SHOP.create(f"cluster_name = 'shop'\npgbackrest_bucket = {SEAWEEDFS.settings}")
        SHOP.describe(SHOP.nodes, haproxy=row.haproxy)
        SHOP.add_keys("main", SEAWEEDFS.keys)
        SHOP.configure(pgbackrest_unprotected=["main"])
    SHOP.configure(haproxy_virtual_ip=bed.VIRTUAL_IP)
    for operation in row.killed_at:
        SHOP.kill_at(operation, "deploy.py")
    SHOP.run("pgha deploy -y")


def test_the_checks_pass_and_no_unit_has_failed():
    assert "Failover: ready" in SHOP.run("pgha check && pgha status")
    for host in bed.HOSTS:
        assert bed.on(host, "systemctl --failed --plain --no-legend") == ""


def test_probes_and_health_checks_do_not_flood_the_log_of_patroni():
    """Patroni 4.0 logs a traceback for each client that disconnects before the response."""
    for node in SHOP.nodes:
        assert bed.on(node, "journalctl -u patroni").count("Traceback") < 5


def test_the_replicas_replace_a_lost_primary_early():
    old, replicas = SHOP.leader(), SHOP.replicas()
    steps.wait_for_early_failover(bed.TARGET, [old])
    with writing(SHOP, bed.VIRTUAL_IP) as writes:
        bed.wait_until("a write", lambda: writes.acknowledged, deadlines.SERVICE_BACK)
        CUT_POWER(bed.TARGET, [old])
        count = len(writes.acknowledged) + 1
        bed.wait_until("writes", lambda: len(writes.acknowledged) > count, deadlines.FAILOVER)
        bed.docker("start", bed.container(old))
        SHOP.wait_writing()
    logs = "".join(bed.on(node, "journalctl -u pgha-early-failover") for node in replicas)
    assert f"released the leader lock of {old}" in logs


def test_a_restore_and_its_undo():
    SHOP.run("pgha backup")
    moment = SHOP.note("early")
    SHOP.note("late")
    (undo,) = re.findall(r"pgha restore --undo \w+", SHOP.restore(moment))
    assert SHOP.last_note() == "early"
    SHOP.run(f"{undo} --confirm shop")
    assert SHOP.last_note() == "late"


def test_another_deploy_changes_nothing():
    assert "This deploy changed nothing." in SHOP.run("pgha deploy")
