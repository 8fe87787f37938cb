"""Nothing small holds up a change of the primary, or the return of a member."""

import time
from contextlib import suppress

import psycopg
import pytest

from pgha.agents.common.origin import REWINDING
from pgha.chaos import steps
from tests.defects import routine
from tests.e2e.support import deadlines, needs
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken
from tests.e2e.support.needs import roles
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]


def wait_for_write(old):
    began = time.monotonic()

    def is_written():
        write = "SELECT host(inet_server_addr()), pg_logical_emit_message(true, 'test', '')"
        with suppress(psycopg.Error), bed.connect(bed.RW, connect_timeout=2) as session:
            return session.execute(write).fetchall()[0][0] != bed.HOSTS[old].address

    bed.wait_until("a write on another primary", is_written, deadlines.FAILOVER)
    print(f"the first write came after {time.monotonic() - began:.0f} s")


def in_background(host, command):
    bed.docker("exec", "-d", "-u", "postgres", bed.container(host), "sh", "-c", command)


def wait_for_process(host, title):
    pgrep = f"pgrep -f '^postgres: .*{title}'"
    return bed.wait_until(title, lambda: bed.on(host, pgrep, check=False))


@pytest.mark.parametrize("is_planned", [True, False], ids=["switchover", "failover"])
def test_a_report_that_blocks_the_replay_is_ended(is_planned):
    primary, replicas = roles()
    bed.sql(primary, "CREATE TABLE IF NOT EXISTS reported AS SELECT 1 AS id")
    with (
        needs.lacking(needs.Break("", "", *needs.alter("max_standby_streaming_delay", "-1"))),
        needs.lacking(needs.Break("", "", *needs.alter("hot_standby_feedback", "off"))),
    ):
        feedback = "SELECT count(xmin) FROM pg_replication_slots"
        bed.wait_until("the end of the feedback", lambda: bed.sql(primary, feedback) == "0")
        for node in replicas:
            in_background(node, "psql -c 'SELECT pg_sleep(3600) FROM reported'")
            wait_for_process(node, "SELECT")
        # The first waits for a lock, and the second for a snapshot.
        vacuum = "UPDATE reported SET id = 2; VACUUM reported; UPDATE reported SET id = 3"
        bed.sql(primary, "ALTER TABLE reported ALTER id SET DEFAULT 1" if is_planned else vacuum)
        for node in replicas:
            wait_for_process(node, "startup .* waiting")
        if is_planned:
            pgha("switchover", "-y")
        else:
            bed.on(primary, f"kill -9 {steps.POSTMASTER}")
        wait_for_write(primary)
        bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)


def test_a_client_that_confirms_no_wal_does_not_keep_the_old_primary():
    primary, _ = roles()
    login = "PGOPTIONS='-c wal_sender_timeout=0' pg_receivewal -U replicator"
    in_background(primary, f"{login} -n -D $(mktemp -d)")
    wait_for_process(primary, "walsender replicator .local. (streaming|START)")
    with broken(primary, "pkill -STOP pg_receivewal", "pkill -KILL pg_receivewal"):
        pgha("switchover", "-y")


def test_a_query_that_outlives_its_postmaster_does_not_keep_the_old_primary():
    primary, _ = roles()
    in_background(primary, "psql -c 'DO $$BEGIN LOOP END LOOP; END$$'")
    wait_for_process(primary, "DO")
    bed.on(primary, f"kill -9 {steps.POSTMASTER}")
    wait_for_write(primary)
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)


def test_a_primary_whose_api_is_unreachable_is_replaced():
    primary, _ = roles()
    steps.wait_for_early_failover(bed.TARGET, [primary])
    command, repair = needs.reject("input", "tcp dport 8008")
    with broken(primary, command.replace("reject with tcp reset", "drop"), repair):
        wait_for_write(primary)


def test_a_primary_stays_if_haproxy_checks_no_member():
    (primary, _), (first, second) = roles(), bed.TARGET.names("haproxy")
    rule, pulse = needs.reject("output", "tcp dport 8008"), f"{bed.ETCDCTL} get /service/pgha/pulse"
    with broken(first, *rule), broken(second, *rule):
        bed.wait_until(
            "30 s without checks", lambda: int(bed.on(primary, pulse).split()[-1][:-1]) > 30
        )
    assert bed.primary() == primary


def test_a_switchover_ends_while_a_replica_and_the_repository_are_down():
    primary, (lost, other) = roles()
    stopped = [bed.container(lost), bed.container("pgbackrest")]
    bed.docker("kill", *stopped)
    try:
        bed.sql(primary, "SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal();" * 4)
        pgha("switchover", "-y")
        assert bed.primary() == other
    finally:
        bed.docker("start", *stopped)


def test_a_member_that_loses_power_during_a_rewind_returns():
    old, _ = roles()
    bed.on(old, f"{needs.DIVERGE}; pkill -KILL -x postgres")
    # Files that were not flushed are empty after a power failure.
    stop = f"until [ -e /data/pgdata/{REWINDING} ] && pkill -STOP -x pg_rewind; do sleep 0.02; done"
    bed.on(
        old, f"{stop}; truncate -s 0 /data/pgdata/global/pg_filenode.map /data/pgdata/backup_label"
    )
    bed.docker("restart", "-t", "0", bed.container(old))
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert "re-creating this replica" in bed.on(old, "journalctl -n 20 -u pgha-findings")
    assert bed.on(old, f"ls /data/pgdata | grep {REWINDING}", check=False) == ""


def test_a_canceled_rewind_leaves_nothing_that_replaces_good_data():
    old, _ = roles()
    routine.cancel_rewind(bed.TARGET, [old])
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert bed.on(old, f"pgrep pg_rewind; ls /data/pgdata | grep {REWINDING}", check=False) == ""


def test_a_host_finishes_its_boot_without_a_quorum_of_etcd():
    primary, (first, rebooted) = roles()
    etcd = "systemctl stop etcd", "systemctl start etcd"
    with broken(primary, *etcd), broken(first, *etcd):
        bed.docker("restart", "-t", "0", bed.container(rebooted))
        state = "systemctl is-system-running"
        bed.wait_until(
            "its boot", lambda: bed.on(rebooted, state, False) in ("running", "degraded")
        )
