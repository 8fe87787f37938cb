"""Planned changes of a leader, and of the site that writes."""

import time

import pytest

from tests.e2e.support import deadlines, drivers
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import BOTH, LYON, PARIS, SLOT, ready_roles, roles, without_loss

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]


def test_a_promotion_by_hand_is_taken_back() -> None:
    with without_loss(PARIS):
        began, edit = time.time(), "edit-config --force -s standby_cluster="
        LYON.run(f"pgha patronictl {edit}")
        log = f"journalctl -q -u pgha-site --since @{began:.0f}"
        bed.wait_until("the guard", lambda: any(bed.on(node, log) for node in LYON.nodes))
        assert roles() == BOTH


def test_each_site_changes_its_leader_alone() -> None:
    with without_loss(LYON):
        for site in (LYON, PARIS):
            ready_roles()
            site.run("pgha switchover")
        assert roles() == BOTH


@pytest.mark.parametrize("number", range(2))
def test_a_planned_change_loses_no_write(number: int) -> None:
    writing, following = ready_roles()
    with without_loss(PARIS):
        following.run("pgha site switch")
        assert roles() == (following, writing)
    assert bed.sql(following.leader(), SLOT) == "1"


def test_a_site_whose_gate_has_missed_a_timeline_can_write_again() -> None:
    """Both sites have written by now, so the one that follows has an old record."""
    writing, following = ready_roles()
    for node in following.nodes:
        bed.on(node, "systemctl stop pgha-early-failover")
    try:
        writing.run("pgha switchover")
        ready_roles()
        with without_loss(PARIS):
            following.run("pgha site switch")
            assert roles() == (following, writing)
    finally:
        for node in following.nodes:
            bed.on(node, "systemctl start pgha-early-failover")


def test_drivers_find_the_site_that_writes() -> None:
    writing, following = ready_roles()
    drivers.install(bed.on("node1", "cat /etc/pgha/sites.crt"))
    addresses, password = (
        f"{writing.addresses[0]},{following.addresses[0]}",
        PARIS.login()["password"],
    )
    running = {
        (driver, port): drivers.start(driver, port, addresses, password)
        for driver in drivers.COMMANDS
        for port in ("writes", "pooled writes")
    }
    output = {key: drivers.read_until("ready", each.stdout) for key, each in running.items()}
    following.run("pgha site switch")
    # Only node-postgres, which has the last address alone, would not notice this.
    bed.on(writing.nodes[0], "systemctl stop haproxy pgbouncer")
    for key, process in running.items():
        output[key] += process.communicate("\n", deadlines.COMMAND)[0]
    bed.on(writing.nodes[0], "systemctl start haproxy pgbouncer")
    assert {key: text for key, text in output.items() if not text.endswith("done\n")} == {}
