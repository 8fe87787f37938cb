"""The second site follows the first, also when a host or the network fails."""

import time

import pytest

from pgha.chaos.catalogue import CUT_POWER
from tests.e2e.support import sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import BOTH, LYON, PARIS, ready_roles, roles

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]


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


def test_the_follower_catches_up_from_the_archive() -> None:
    writing, following = roles()
    with sites.held_wal(writing, following.leader()):
        writing.sql("CREATE TABLE archived AS SELECT 1; SELECT pg_switch_wal()")
        exists = "\\c app\nSELECT to_regclass('archived')"
        bed.wait_until("the table", lambda: bed.sql(following.leader(), exists))
        assert "does not stream" in following.refused("pgha site switch")
    roles()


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
