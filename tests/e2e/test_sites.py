"""A second site, as docs/sites.md describes it. The last test removes the first site."""

import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from chaos import invariants
from chaos.catalogue import CUT_POWER
from tests.e2e.support import deadlines, drivers, outputs, prometheus, sites, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample
from tests.e2e.support.sites import BOTH, LYON, PARIS, Site, roles

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]

OWN = {"-c lyon": "-c ../lyon"}
SLOT = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed' AND NOT temporary"


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.TWO_SITES


def ready_roles() -> tuple[Site, Site]:
    """Also wait for the copies of the logical slot, which need a subscriber."""
    writing, following = roles()

    def is_copied() -> bool:
        read = "SELECT count(*) FROM pg_logical_slot_get_changes('feed', NULL, NULL)"
        bed.sql(writing.leader(), f"\\c app\nSELECT pg_log_standby_snapshot(); {read}")
        replicas = [node for node in writing.nodes if node != writing.leader()]
        nodes = (following.leader(), *replicas)
        return all(bed.sql(node, f"{SLOT} AND synced") == "1" for node in nodes)

    bed.wait_until("copies of the slot", is_copied)
    lag = "grep -x 'pgha_site_lag_seconds 0' /var/lib/pgha-site/metrics.prom"
    bed.wait_until("no lag", lambda: bed.on(following.leader(), lag, check=False))
    return writing, following


@contextmanager
def without_loss(through: Site) -> Iterator[None]:
    began = time.time()
    with sites.load(BOTH, through) as result:
        yield
    assert invariants.lost_writes(result.writes, result.stored) == []
    assert not [site.name for site in BOTH if site.logged("replica has been created", began)]


def test_the_second_site_is_deployed_from_the_backup_of_the_first() -> None:
    assert LYON.logged("replica has been created using other_site", 0)
    assert LYON.sql("SELECT count(*) FROM visits") == "1"
    ready_roles()
    for site in BOTH:
        assert "paris accepts writes, lyon follows" in site.run("pgha check")
        assert "changed nothing" in site.run("pgha deploy")


def test_the_following_site_has_backups_of_its_own() -> None:
    LYON.run("pgha backup diff")
    bed.on(LYON.repository, "systemctl start pgha-check@{archive,restore-test}", timeout=600)
    # The other site's server is read-only.
    push = "pgbackrest --config=/etc/pgha/pgbackrest-site.conf --stanza=paris --no-archive-async"
    bed.on("node4", "echo x >/tmp/00000063.history", user="postgres")
    output = bed.on("node4", f"{push} archive-push /tmp/00000063.history 2>&1", check=False,
                    user="postgres")  # fmt: skip
    assert "Read-only file system" in output


def test_what_needs_the_writing_site_is_refused() -> None:
    assert "accepts no writes" in LYON.refused("pgha restore latest --confirm lyon")
    assert "Only the first site" in LYON.refused("pgha rotate passwords app")
    assert "Use `pgha site switch`" in LYON.refused("pgha site promote --confirm lyon")
    assert "could not follow" in PARIS.refused("pgha upgrade --major 19 --confirm paris")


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


def test_the_follower_catches_up_from_the_archive() -> None:
    writing, following = roles()
    with sites.held_wal(writing, following.leader()):
        writing.sql("CREATE TABLE archived AS SELECT 1; SELECT pg_switch_wal()")
        exists = "\\c app\nSELECT to_regclass('archived')"
        bed.wait_until("the table", lambda: bed.sql(following.leader(), exists))
        assert "does not stream" in following.refused("pgha site switch")
    roles()


def test_a_lost_site_is_replaced_with_the_announced_loss_and_follows_later() -> None:
    if ready_roles() != BOTH:
        PARIS.run("pgha site switch")
    lost, left = ready_roles()
    began = time.time()
    with sites.load(BOTH, left) as result:
        # Writes are forwarded, but no WAL arrives.
        bed.sql(lost.leader(), "SELECT pg_switch_wal()")
        with sites.cut(left, lost, ports=[8433]), sites.held_wal(lost, left.leader()):
            lag = "grep -E '^pgha_site_lag_seconds [0-9]{2}' /var/lib/pgha-site/metrics.prom"
            bed.wait_until("a lag", lambda: bed.on(left.leader(), lag, check=False))
            lost.power("kill")
        assert "was not confirmed" in left.refused("pgha site promote")
        commanded = time.time()
        output = outputs.follow(left, "sites", "site promote", "--confirm lyon", OWN)
        bed.wait_until("a write", lambda: result.has_write_since(commanded))
        print(f"writes are back {time.time() - commanded:.0f} s after the command, at the latest")
    gone = [
        w.ended for w in result.writes if w.outcome == "acknowledged" and w.id not in result.stored
    ]
    announced = re.search(r"Its last (\d+) s of writes are lost", output)
    print(f"lost: {len(gone)} writes in {max(gone) - min(gone):.1f} s")
    assert announced is not None
    assert abs(int(announced[1]) - (max(gone) - min(gone))) < 3  # it looks once a second

    with without_loss(left):
        with sites.cut(left, lost):  # the hosts return before the network does
            lost.power("start")
            bed.wait_until("a refusal", lambda: lost.logged("has not confirmed", commanded))
        assert roles(deadlines.FAR_REWIND) == (left, lost)
    assert lost.logged("running pg_rewind", began)
    assert lost.sql("SELECT count(*) FROM visits") == left.sql("SELECT count(*) FROM visits")


def test_a_site_that_was_only_cut_off_stops_writing_when_it_is_back() -> None:
    old, new = ready_roles()
    primary, login, leader = old.leader(), old.login(), new.leader()
    with sites.cut(new, old):
        new.run(f"pgha site promote --confirm {new.name}")
        assert sites.accepts_writes(login, primary)
    back = time.time()
    bed.wait_until("the end of its writes", lambda: not sites.accepts_writes(login, primary))
    print(f"it accepted connections for writes for {time.time() - back:.1f} s more")
    assert roles(deadlines.FAR_REWIND) == (new, old)
    # It was the lost site of the last test, and Patroni must not remember the refusal.
    assert (new.leader(), bed.sql(leader, SLOT)) == (leader, "1")


def test_the_follower_finds_the_next_primary_when_a_host_is_lost() -> None:
    writing, following = ready_roles()
    old = writing.leader()
    CUT_POWER(bed.TARGET, [old])
    began, streams = time.time(), "SELECT sender_host FROM pg_stat_wal_receiver"
    others = {bed.HOSTS[node].address for node in writing.nodes if node != old}
    bed.wait_until("streaming", lambda: bed.sql(following.leader(), streams) in others, 100)
    print(f"it streams again after {time.time() - began:.0f} s")
    bed.docker("start", bed.container(old))
    assert roles() == (writing, following)


def test_the_writing_site_fails_over_while_the_other_one_is_down() -> None:
    writing, following = ready_roles()
    old = writing.leader()
    with sites.cut(following, writing):
        bed.on(old, "systemctl stop patroni")
        others = [node for node in writing.nodes if node != old]
        login = writing.login()
        bed.wait_until("a primary", lambda: any(sites.accepts_writes(login, n) for n in others))
        bed.on(old, "systemctl start patroni")
    assert roles() == (writing, following)


def test_the_following_site_is_monitored() -> None:
    if ready_roles() != BOTH:
        PARIS.run("pgha site switch")
    ready_roles()
    with LYON.inventory.open("a") as inventory:
        inventory.write("monitoring = pgbackrest\n")
    PARIS.run("pgha deploy -y && pgha -c ../lyon deploy -y")

    def values(expression: str) -> list[float]:
        return [value for _, value in prometheus.query(expression, LYON.repository)]

    def alerts() -> set[str]:
        return {labels["alertname"] for labels, _ in prometheus.query("ALERTS", LYON.repository)}

    all_well = "pg_up or pgha_site_follows * pgha_site_other_up * pgha_site_writers"
    bed.wait_until("all metrics", lambda: values(all_well) == [1] * 2 * len(LYON.nodes))
    bed.wait_until("no alert, not even a pending one", lambda: not alerts(), deadlines.REJOIN)
    with sites.cut(LYON, PARIS, ports=[8433]), sites.held_wal(PARIS, LYON.leader()):
        PARIS.sql("CREATE TABLE lagging AS SELECT 1")
        bed.wait_until("an alert for the lag", lambda: "SiteLags" in alerts(), deadlines.REJOIN)
        assert min(values("pgha_site_lag_bytes")) > 0
    with sites.cut(LYON, PARIS):
        bed.wait_until("an alert", lambda: "OtherSiteDown" in alerts(), deadlines.REJOIN)


def test_passwords_and_the_ca_are_rotated() -> None:
    assert ready_roles() == BOTH
    PARIS.run("pgha rotate passwords && pgha -c ../lyon deploy")
    LYON.run("pgha rotate ca prepare")
    assert "trusts the next CA" in LYON.refused("pgha rotate ca replace")
    LYON.run("pgha -c ../paris deploy && pgha rotate ca replace && pgha -c ../paris deploy")
    ready_roles()
    outputs.follow(LYON, "sites", "lyon site switch", own=OWN)
    ready_roles()
    for site in BOTH:
        assert "lyon accepts writes, paris follows" in site.run("pgha check")


def test_the_first_site_is_removed() -> None:
    settings = LYON.path / "group_data" / "all.py"
    PARIS.run("pgha destroy --confirm paris")
    settings.write_text(re.sub(".*cluster_standby_of.*", "", settings.read_text()))
    shutil.rmtree(PARIS.path)
    LYON.run("pgha deploy -y && pgha check")
    assert (
        bed.on("node4", "ls /usr/local/*/pgha-site* /etc/systemd/system/pgha-site*", check=False)
        == ""
    )
