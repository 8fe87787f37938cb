"""The writing site is lost or cut off, and the other one is promoted."""

import re
import time

import pytest

from tests.e2e.support import deadlines, outputs, sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import BOTH, OWN, SLOT, ready_roles, roles, without_loss

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]


def test_a_lost_site_is_replaced_with_the_announced_loss_and_follows_later() -> None:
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
    # Without the history that pg_rewind has copied, its backups would count as damaged.
    timeline = bed.sql(left.leader(), "SELECT left(pg_walfile_name(pg_switch_wal()), 8)")
    archive = f"pgbackrest --stanza={lost.name} repo-ls archive/{lost.name} --recurse"
    bed.wait_until(
        "the history in its own archive",
        lambda: f"{timeline}.history" in bed.on(lost.repository, archive, user="postgres"),
    )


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
