"""Planned changes of the site that writes, also if they are interrupted."""

import time

import pytest

from tests.e2e.support import deadlines, drivers, sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample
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


@pytest.mark.parametrize("step", sample(["request", "granted", "stopped", "promoted"], ["stopped"]))
def test_a_change_continues_after_the_command_and_all_guards_are_killed(step: str) -> None:
    writing, following = ready_roles()
    old = writing.leader()
    reached = {
        "request": lambda: '"request"' in following.config(),
        "granted": lambda: '"granted"' in writing.config(),
        "stopped": lambda: bed.on(old, "ls /data/pgdata/standby.signal", check=False),
        "promoted": following.is_set_to_write,
    }[step]
    with without_loss(PARIS):
        following.kill_when(reached, "site", "switch")
        for node in (old, *following.nodes):
            bed.on(node, "systemctl kill -s KILL pgha-site")
        following.wait_writing()
        assert roles() == (following, writing)


def test_a_change_waits_for_a_promotion_if_the_old_primary_is_lost_in_it() -> None:
    writing, following = ready_roles()
    old = writing.leader()
    with sites.load(BOTH, following):
        following.kill_when(lambda: '"granted"' in writing.config(), "site", "switch")
        bed.docker("kill", bed.container(old))
        bed.wait_until("another leader", lambda: writing.leader() not in ("", old))
        assert "no site accepts writes" in following.shell("pgha check").stdout
        promote = ("site", "promote", "--confirm", following.name)
        following.kill_when(following.is_set_to_write, *promote)
        for node in following.nodes:
            bed.on(node, "systemctl kill -s KILL pgha-site")
        following.run(f"pgha {' '.join(promote)}")
        bed.docker("start", bed.container(old))
        assert roles(deadlines.FAR_REWIND) == (following, writing)
    following.sql("SELECT pg_switch_wal()")
    bed.wait_until("the WAL of pg_rewind", lambda: "no gap" in writing.shell("pgha check").stdout)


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
