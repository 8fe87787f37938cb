"""Failovers, new replicas and the steps of docs/etcd.md beside a replica that a person promoted."""

import pytest

from pgha.chaos import steps
from pgha.chaos.catalogue import CUT_POWER
from tests.e2e.support import deadlines, needs
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal, switch_wal
from tests.e2e.support.checks import broken
from tests.e2e.support.etcd_page import create_etcd, right_primary
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]
WAL = "/data/pgdata/pg_wal"


def mark(node, table):
    bed.sql(node, f"CREATE TABLE {table} AS SELECT 1")


def promote_by_hand(table):
    """Return the primary, the promoted replica and the other one. Only the second lacks a table."""
    primary, (promoted, other) = needs.roles()
    pgha("patronictl", "pause", "--wait")
    bed.sql(promoted, "SELECT pg_promote()")
    mark(primary, table)
    return primary, promoted, other


def stop(promoted):
    bed.on(promoted, "systemctl stop patroni")
    pg_ctl = f"{bed.platform().postgresql_bin}/pg_ctl"
    bed.on(promoted, f"{pg_ctl} stop -D /data/pgdata", user="postgres")


def put_back(promoted, other):
    stop(promoted)
    bed.on(other, "patronictl resume")
    bed.on(promoted, "systemctl start patroni")
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)


def archive_a_stray_timeline(table):
    """Return the primary, and the number of the timeline."""
    primary, promoted, other = promote_by_hand(table)
    bed.sql(promoted, "SET synchronous_commit = local; CREATE TABLE stray ()")
    segment = bed.sql(promoted, "SELECT pg_walfile_name(pg_switch_wal() - 1)")
    is_archived = f"SELECT last_archived_wal >= '{segment}' FROM pg_stat_archiver"
    bed.wait_until("its WAL", lambda: bed.sql(promoted, is_archived) == "t", deadlines.REJOIN)
    put_back(promoted, other)
    return primary, int(segment[:8], 16)


def test_a_replica_that_was_put_back_counts():
    pgha("switchover")  # from here on, the backup is of an earlier timeline
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    _, promoted, other = promote_by_hand("first")
    put_back(promoted, other)


def test_a_failover_follows():
    """The old primary later archives a whole segment that goes past the fork."""
    old = bed.primary()
    steps.isolate()(bed.TARGET, [old])
    bed.sql(old, "SET synchronous_commit = local; CREATE TABLE lost (); SELECT pg_switch_wal()")
    CUT_POWER(bed.TARGET, [old])
    new = bed.wait_until("a failover", lambda: bed.primary().removeprefix(old), deadlines.FAILOVER)
    steps.power("start")(bed.TARGET, [old])
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert bed.sql(new, "TABLE first") == "1"
    archive_wal()


@pytest.mark.parametrize("is_planned", [True, False])
def test_a_promotion_skips_the_number_of_a_stray_timeline(is_planned):
    old, stray = archive_a_stray_timeline(f"beside_{is_planned}")
    if is_planned:
        pgha("switchover")
    else:
        CUT_POWER(bed.TARGET, [old])
        bed.wait_until("a failover", lambda: bed.primary().removeprefix(old), deadlines.FAILOVER)
        steps.power("start")(bed.TARGET, [old])
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert int(archive_wal()[:8], 16) == stray + 1
    assert f"{old} is streaming." in pgha("reinit", old, "-y")
    assert bed.sql(old, f"SELECT to_regclass('stray') IS NULL FROM beside_{is_planned}") == "t"
    assert "restored in" in pgha("test-backup")


def test_a_replica_restarts_with_a_stray_history():
    _, (replica, _) = needs.roles()
    timeline = int(archive_wal()[:8], 16)
    history = f"{WAL}/{timeline + 1:08X}.history"
    plant = f"printf '{timeline}\\t0/10\\tx\\n' >{history}; touch -d '2 minutes ago' {history}"
    bed.on(replica, plant, user="postgres")
    pgha("restart", replica, "-y", "--anyway")
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    bed.on(replica, f"test ! -e {history}")


def test_the_manual_repairs_a_number_that_was_reused():
    _, stray = archive_a_stray_timeline("reused")
    _, (candidate, _) = needs.roles()
    script = "/usr/local/bin/pgha-timelines"
    with broken(candidate, f"chmod -x {script}", f"chmod +x {script}"):
        pgha("switchover", candidate)
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert int(switch_wal()[:8], 16) == stray
    pgha("switchover")
    pgha("backup", "full")
    for replica in needs.roles()[1]:
        assert f"{replica} is streaming." in pgha("reinit", replica, "-y")
        assert bed.sql(replica, "SELECT to_regclass('stray') IS NULL FROM reused") == "t"
    archive_wal()
    assert "restored in" in pgha("test-backup")


def test_a_replica_is_re_created_although_the_primary_lacks_a_history():
    """Version 0.5 has left such a primary after a promotion that skipped a timeline's number."""
    pgha("switchover")
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    primary, (replica, _) = needs.roles()
    archive_wal()
    bed.on(primary, f"ls {WAL}/*.history | tail -n 2 | head -n 1 | xargs rm")
    assert f"{replica} is streaming." in pgha("reinit", replica, "-y")


def test_a_replica_that_cannot_stream_fails_its_reinit_with_the_reason():
    _, (replica, healthy) = needs.roles()
    library = "/usr/lib/postgresql/*/lib/libpqwalreceiver.so"
    with broken(replica, f"chmod o-r {library}", f"chmod o+r {library}"):
        output = pgha("reinit", replica, "-y", status=1)
        evidence = " ".join(pgha("check", status=1).split())
    assert "neither streams nor catches up" in output
    assert "libpqwalreceiver" in output
    assert f"last error on {replica}: could not load library" in evidence
    assert f"last error on {healthy}" not in evidence
    assert f"{replica} is streaming." in pgha("reinit", replica, "-y")


def test_the_readiness_test_reports_a_segment_of_a_later_timeline():
    _, (replica, _) = needs.roles()
    segment = archive_wal()
    later = f"{WAL}/000000FF{segment[8:]}"
    bed.on(replica, f"cp {WAL}/{segment} {later}", user="postgres")
    try:
        assert ("data", "take over") in needs.unmet(replica)
    finally:
        bed.on(replica, f"rm {later}")
    assert ("data", "take over") not in needs.unmet(replica)


def test_no_primary_is_chosen_while_two_members_each_have_their_own_wal():
    primary, promoted, other = promote_by_hand("second")
    assert "both run as a primary" in pgha("positions", status=1)
    stop(promoted)
    output = pgha("positions", status=1)
    assert " and ".join(sorted([primary, promoted])) + " each have WAL that the other" in output
    # Clients write to the old primary, so the page says to choose it.
    bed.on(other, "patronictl resume")
    create_etcd(primary, bed.NODES)
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert right_primary()[0] == primary
    assert bed.sql(promoted, "TABLE second") == "1"
