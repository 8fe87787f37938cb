"""Each need of a failover is named when it breaks, everywhere, and a deploy repairs it."""

import time

import pytest

from tests.e2e.support import checks, deadlines, needs, prometheus, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.needs import lacking, roles, unmet
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("ready")]
BREAKS = needs.breaks()


@pytest.fixture(scope="module")
def state():
    return states.MONITORED


@pytest.fixture
def ready(cluster):
    bed.wait_until("readiness", lambda: not any(map(unmet, bed.NODES)), deadlines.SERVICE_BACK)


def test_a_healthy_cluster_is_ready_and_logs_nothing():
    _, replicas = roles()
    since = time.time()
    assert not any(map(unmet, bed.NODES))
    log = f"journalctl -qo cat -u patroni -u pgha-findings -u etcd --since @{since:.3f}"
    usual = "grep -Ev 'no action|(check|restart)point'"
    assert [bed.on(node, f"{log} | {usual}", check=False) for node in bed.NODES] == [""] * 3
    assert f"Failover: ready, {' or '.join(replicas)} would take over" in pgha("status")


@pytest.mark.parametrize("name", BREAKS)
def test_a_broken_need_is_named(name):
    each = BREAKS[name]
    with lacking(each) as member:
        if each.need in ("clients", "backup"):  # only other hosts can try these
            assert f"({each.need}): " in pgha("status")
        else:
            bed.wait_until("its name", lambda: each[:2] in unmet(member), deadlines.SERVICE_BACK)


def test_a_long_replay_is_named():
    primary, (replica, _) = roles()
    # Patroni would undo pg_wal_replay_pause().
    pause, resume = (f"pkill -{each} -f '^postgres:.* startup'" for each in ("STOP", "CONT"))
    with checks.broken(replica, pause, resume):
        bed.sql(primary, "SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal();" * 67)
        bed.wait_until("its name", lambda: ("replay", "take over") in unmet(replica), 60)


def test_a_repository_whose_disk_hangs_keeps_no_process_of_the_test():
    _, (replica, _) = roles()
    info = "/data/pgbackrest/archive/pgha/archive.info"
    # Opening the FIFO releases the processes that wait for it, such as that of the archiving.
    hang = f"mv {info} {info}.saved; mkfifo -m 666 {info}", f"mv {info}.saved {info} 3<>{info}"
    # The services begin new tests meanwhile, but each one is over after 20 s.
    oldest = (
        "ps -eo etimes,args | awk '/[e]xec-id=pgha-readiness/ { print $1 }' | sort -n | tail -1"
    )
    with checks.broken("pgbackrest", *hang):
        for _ in range(2):
            assert ("archive", "archive") in unmet(replica)
        assert [int(bed.on(host, oldest) or 0) < 30 for host in ("pgbackrest", replica)] == [
            True
        ] * 2


def test_status_check_and_alerts_agree_and_a_deploy_repairs_it():
    (primary, replicas), firing = roles(), 'ALERTS{alertname=~"Failover.*", alertstate="firing"}'
    with lacking(BREAKS["nofailover"]), lacking(BREAKS["revoke"]):
        began = time.monotonic()
        both = f"count(count by (alertname) ({firing})) == 2"
        bed.wait_until("both alerts", lambda: prometheus.query(both), deadlines.ALERT)
        print(f"the alerts fired after {time.monotonic() - began:.0f} s")
        for text in (pgha("status"), checks.described()["failover"]):
            assert "not ready, no member could take over" in text
            assert f"{' and '.join(replicas)} could not take over (tags): " in text
            assert "pg_ls_dir" in text
        bed.on(primary, "echo 'host all all all reject' >>/data/pgdata/pg_hba.conf")
        drift = pgha("drift", status=3)
        assert all(each in drift for each in ("Configure Patroni", "privileges", "pg_hba.conf"))
        bed.deploy()
        assert checks.described()["failover"].startswith("ok: ready")


def test_a_switchover_refuses_a_candidate_that_is_not_ready_and_chooses_the_other():
    primary, (unfit, fit) = roles()
    started = bed.sql(primary, "SELECT pg_postmaster_start_time()")
    with checks.broken(unfit, *BREAKS["hook"][2:4]):
        assert "could not take over (gate)" in pgha("switchover", unfit, "-y", status=1)
        assert bed.sql(primary, "SELECT pg_postmaster_start_time()") == started
        pgha("switchover", "-y")
    assert bed.primary() == fit


def test_the_services_follow_the_data_to_a_new_disk_and_see_it_fill():
    _, (moved, _) = roles()
    move = """systemctl stop patroni; cd /data; cp -a pgdata old; find pgdata -mindepth 1 -delete
        mount -t tmpfs -o size=2G tmpfs pgdata; cp -a old/. pgdata; rm -r old"""
    bed.on(moved, f"{move}; systemctl start patroni")
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    fill = "cd /data/pgdata; fallocate -l $(($(df -m --output=avail . | tail -n 1) - 50))M filler"
    with checks.broken(moved, fill, "rm /data/pgdata/filler"):
        assert ("space", "take over") in unmet(moved)
    pgha("switchover", moved, "-y")
    assert bed.primary() == moved
