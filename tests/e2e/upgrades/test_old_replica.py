"""The steps of docs/etcd.md, beside the replica that keeps the old version after an upgrade."""

import pytest

from tests.e2e.support import deadlines, etcd_page, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import CONFIRM, MAJOR, change_settings, make_upgradable, pgha

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.PG17_OF_PGDG


@pytest.fixture(scope="module")
def members(deployed: None) -> tuple[str, str, str]:
    """The primary, its replica, and the old replica, which has the highest timeline."""
    pgha("switchover")
    make_upgradable()
    pgha(*MAJOR, "--test")
    pgha(*MAJOR, *CONFIRM)
    change_settings(postgresql_version=18)
    primary = bed.primary()
    bed.sql(primary, "CREATE TABLE upgraded AS SELECT 1")
    (replica,) = (name for name, each in bed.members().items() if each["state"] == "streaming")
    (old,) = {*bed.NODES} - {primary, replica}
    return primary, replica, old


def wait_for(replica: str) -> None:
    def streams() -> bool:
        return bed.members().get(replica, {}).get("state") == "streaming"

    bed.wait_until("the replica", streams, deadlines.REJOIN)
    assert bed.sql(replica, "TABLE upgraded") == "1"


def test_the_data_of_one_member_of_etcd_is_kept(members) -> None:
    primary, replica, old = members
    for node in (primary, replica):
        etcd_page.run_on(node, "sudo rm -rf /var/lib/etcd/pgha")
    assert etcd_page.right_primary() == (primary, etcd_page.recorded_timeline(old))
    etcd_page.run_on(old, "sudo systemctl restart etcd")
    pgha("deploy", "--phases", "etcd", "-y")
    wait_for(replica)


def test_an_empty_etcd_continues_with_the_new_version(members) -> None:
    primary, replica, _ = members
    etcd_page.start_with_an_empty_etcd(etcd_page.right_primary()[0], bed.NODES)
    bed.on(replica, "systemctl start patroni")
    wait_for(replica)
    assert bed.primary() == primary
    assert "checks passed" in pgha("upgrade", "--keep", "-y")
