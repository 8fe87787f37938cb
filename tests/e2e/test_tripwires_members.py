"""The tasks that need several members or two sites run against the tripwires, one after another."""

import pytest

from tests.e2e.support import deadlines, sites, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import Site
from tests.e2e.support.tripwires import CREATE_OWNER, SINCE_17, each_of, fill, fired_by, sql
from tests.support.tripwires import DATABASE, HOSTILE, MEMBER_STEPS, MILD, OWNER
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

FOLDER = STATE / bed.NAME / "tripwires"
PARIS = Site(FOLDER / "paris", ["node1", "node2", "node3"], "pgbackrest")
LYON = Site(FOLDER / "lyon", ["node3"], "haproxy2")  # after node3 has left the first site


@pytest.fixture(scope="module", autouse=True)
def filled():
    states.enter_installed()
    if PARIS.inventory.exists():  # with --keep
        return
    PARIS.write()
    PARIS.describe(PARIS.nodes, haproxy="haproxy", pgbackrest="pgbackrest")
    PARIS.run("pgha deploy")
    primary = PARIS.leader()
    sql(CREATE_OWNER, host=primary)
    fill("app", "app", MILD, primary)
    fill(DATABASE, OWNER, HOSTILE | SINCE_17, primary)


def do_all_confirm():
    """Query the primary: etcd still has the state from before a re-creation."""
    query = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'"
    return int(bed.sql(PARIS.leader(), query)) == len(PARIS.nodes) - 1


def leave_no_primary():
    """Stop a primary that has lost its voters, so that the gate refuses the replicas."""
    primary = PARIS.leader()
    replicas = [name for name in PARIS.nodes if name != primary]
    for name in replicas:
        bed.on(name, "systemctl stop patroni")
    bed.wait_without_voters(primary)
    bed.on(primary, "systemctl stop patroni")
    for name in replicas:
        bed.on(name, "systemctl start patroni")
    bed.wait_until("two replicas", lambda: PARIS.running_roles() == ["replica"] * 2)


def prepare(task):
    for name in PARIS.nodes if task == "remove" else ():
        bed.on(name, "systemctl start patroni")
    if task == "site switch":
        PARIS.nodes.remove("node3")
        LYON.write("cluster_standby_of = '../paris'")
        PARIS.set("cluster_standby = '../lyon'")
        PARIS.run("cd ..\n" + sites.commands("pgha -c paris deploy"))
        LYON.wait_following(deadlines.REJOIN)
    elif task == "site promote":
        PARIS.wait_following(deadlines.REJOIN)
        bed.on("node3", "systemctl stop patroni")
    else:
        PARIS.wait_writing()
        bed.wait_until("synchronous standbys", do_all_confirm, deadlines.REJOIN)
    if task == "failover":
        leave_no_primary()
    elif task == "remove":
        PARIS.inventory.write_text(f"{PARIS.inventory.read_text()}etcd = etcd + pgbackrest\n")


@each_of(MEMBER_STEPS)
def test_a_task_succeeds_and_runs_no_code_of_an_owner(task, command):
    prepare(task)
    assert fired_by(lambda: PARIS.run(command)) == set()
