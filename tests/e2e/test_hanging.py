"""A part that hangs is replaced, one that is only busy is not, and people can always act.

test_faults.py has each part in each manner under load.
"""

import json
import time
from collections.abc import Iterator
from contextlib import ExitStack, chdir, contextmanager, suppress

import psycopg
import pytest

from pgha.agents.early_failover.votes import REPLACEMENTS
from pgha.chaos import disks, steps
from pgha.chaos.hanging import RESTART_WITHOUT_END
from pgha.model.cluster import ETCDCTL
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha

pytestmark = pytest.mark.long
# Longer than a primary may hang, also if the replicas have to test it themselves.
BEYOND_LIMIT = 22
WRITE = "SELECT pg_logical_emit_message(true, 'pgha', 'test')"


@pytest.fixture
def primary(cluster: None) -> str:
    disks.provide(bed.TARGET)
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)
    steps.forget_replacements(bed.TARGET, [])
    return bed.primary()


@contextmanager
def during(begin: steps.Step, end: steps.Step, *hosts: str) -> Iterator[None]:
    begin(bed.TARGET, hosts)
    try:
        yield
    finally:
        end(bed.TARGET, hosts)


def hanging_disk(*hosts: str):
    return during(disks.DATA.faults()["hangs"], disks.repair, *hosts)


def replica_of(primary: str) -> str:
    return next(node for node in bed.NODES if node != primary)


def wait_logged(node: str, since: float, text: str) -> None:
    journal = f"journalctl -q -o cat -u pgha-early-failover --since @{since:.3f}"
    bed.wait_until(text, lambda: text in bed.on(node, journal), deadlines.FAILOVER)


def can_write(port: int = bed.RW) -> bool:
    with suppress(psycopg.OperationalError), bed.connect(port, host=bed.VIRTUAL_IP) as session:
        return bool(session.execute(WRITE))
    return False


def test_people_can_move_a_primary_that_the_limit_keeps(primary: str, tmp_path) -> None:
    began, replica = time.time(), replica_of(primary)
    bed.on(replica, f"{ETCDCTL} put /service/pgha/{REPLACEMENTS} '{json.dumps([began, began])}'")
    with hanging_disk(primary), chdir(tmp_path):
        wait_logged(replica, began, "off: 2 primaries were replaced within 30 minutes")
        assert f"{primary} is down: its disk hangs" in pgha("status", status=1)
        assert f"{primary} cannot work: its disk hangs" in pgha("check", status=1)
        assert f"needs {primary}, but its disk hangs" in pgha("deploy", "-y", status=1)
        assert f"takes over without waiting for {primary}" in pgha("switchover", "-y")
        assert can_write()
        assert f"has replaced {primary} on request" in pgha("why")


def test_people_decide_about_a_primary_without_a_gate(primary: str) -> None:
    began, asynchronous = time.time(), ("--data", "cluster_durability=async")
    bed.deploy("--data", "phases=patroni", *asynchronous)
    with hanging_disk(primary):
        wait_logged(replica_of(primary), began, f"{primary} cannot work: its disk hangs")
        assert f"{primary} is down: its disk hangs" in pgha("status", status=1)
        switchover = bed.pyinfra("day2/switchover.py", "-y", *asynchronous)
        assert "Its last commits may be lost" in switchover.stderr
        assert can_write()
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    bed.deploy("--data", "phases=patroni")


def test_a_command_ends_if_a_disk_begins_to_hang_during_it(primary: str, tmp_path) -> None:
    replica, script = replica_of(primary), tmp_path / "hang.py"
    command = f"{disks.OWN} | grep -x /data && fsfreeze --freeze /data && touch /data/never"
    script.write_text(f"from pyinfra.operations import server\nserver.shell({command!r})")
    with during(steps.do_nothing, disks.repair, replica):
        run = bed.pyinfra("day2/status.py", str(script), "-y", "--limit", replica)
    assert f"stopped waiting for {replica}: its disk hangs" in run.stderr


def test_a_command_ends_if_a_disk_hangs_that_no_service_tests(cluster: None, tmp_path) -> None:
    repository, script = bed.TARGET.names("pgbackrest")[0], tmp_path / "hang.py"
    command = "fsfreeze --freeze /mnt && touch /mnt/never"
    script.write_text(f"from pyinfra.operations import server\nserver.shell({command!r})")
    disks.mount(bed.TARGET, repository, "/mnt")
    with during(steps.do_nothing, disks.repair, repository):
        run = bed.pyinfra("day2/status.py", str(script), "-y", "--limit", repository)
    assert "(touch) has waited for a disk for 120 s" in run.stderr


def test_a_primary_is_replaced_if_the_disk_of_a_tablespace_hangs(primary: str) -> None:
    for node in bed.NODES:
        disks.mount(bed.TARGET, node, "/srv")
        bed.on(node, "install -d -o postgres -m 700 /srv/space")
    # In a container, a new mount does not reach the services that run.
    restart = steps.shell("systemctl restart pgha-early-failover patroni")
    steps.one_by_one(restart)(bed.TARGET, bed.NODES)
    began, primary = time.time(), bed.primary()
    bed.sql(primary, "CREATE TABLESPACE space LOCATION '/srv/space'")
    with during(steps.shell("fsfreeze --freeze /srv"), disks.repair, primary):
        wait_logged(replica_of(primary), began, f"{primary} cannot work: its disk hangs")
        wait_logged(replica_of(primary), began, f"voted: {primary} hangs")
        bed.wait_until("another primary", lambda: bed.primary() != primary, deadlines.FAILOVER)
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)
    bed.sql(bed.primary(), "DROP TABLESPACE space")


def test_a_replica_returns_from_a_shutdown_that_hangs(primary: str) -> None:
    began, replica = time.time(), replica_of(primary)
    with during(RESTART_WITHOUT_END, steps.THAW, replica):
        wait_logged(replica, began, "its PostgreSQL does not complete a shutdown")
        bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert bed.primary() == primary


def test_a_forced_switchover_ends_one_that_waits_for_a_checkpoint(primary: str) -> None:
    replica = replica_of(primary)
    freeze = steps.shell("pkill -STOP -f '^postgres: .*checkpointer'")
    with during(freeze, steps.THAW, primary):
        request = f"patronictl switchover --leader {primary} --candidate {replica} --force"
        bed.on(replica, f"cd / && ! timeout 10 runuser -u postgres -- {request}")
        pgha("switchover", "--force", "-y", replica)
        assert bed.sql(replica, "SELECT pg_is_in_recovery()") == "f"


def test_replicas_replace_a_primary_that_cannot_report_its_hang(primary: str) -> None:
    began = time.time()
    with during(*steps.stop("pgha-early-failover"), primary), hanging_disk(primary):
        wait_logged(replica_of(primary), began, "it answers neither a login nor a commit")
        bed.wait_until("a write", can_write, deadlines.FAILOVER)


def test_a_locked_catalog_and_a_full_connection_limit_are_no_hang(primary: str) -> None:
    timeline = bed.TARGET.timeline()
    bed.sql(primary, f"BEGIN; LOCK pg_db_role_setting; SELECT pg_sleep({BEYOND_LIMIT})")
    with ExitStack() as sessions, during(*steps.stop("pgha-early-failover"), primary):
        first = sessions.enter_context(bed.connect(bed.RW))
        with pytest.raises(psycopg.OperationalError, match=r"connection slots|too many"):
            [sessions.enter_context(bed.connect(bed.RW)) for _ in range(1000)]
        first.execute(f"SELECT pg_sleep({BEYOND_LIMIT})")
    assert bed.TARGET.timeline() == timeline


def test_the_primary_stays_if_all_disks_hang(primary: str) -> None:
    began, timeline = time.time(), bed.TARGET.timeline()
    with hanging_disk(*bed.NODES):
        for node in {*bed.NODES} - {primary}:
            wait_logged(node, began, f"voted: {primary} hangs")
    bed.wait_until("a write", can_write)
    assert bed.TARGET.timeline() == timeline


def test_reads_avoid_a_replica_whose_disk_hangs(primary: str) -> None:
    replica = replica_of(primary)

    def state() -> str:
        return bed.server_state("haproxy", "ro_replicas", replica)

    with hanging_disk(replica):
        bed.wait_until("a failed check", lambda: state().startswith("DOWN"), deadlines.FAILOVER)
    bed.wait_until("a passed check", lambda: state().startswith("UP"))


def test_the_other_pgbouncer_serves_and_other_sessions_continue(cluster: None) -> None:
    proxy = bed.TARGET.active_haproxy()

    def pooler() -> str:
        with bed.connect(bed.POOLED, host=bed.VIRTUAL_IP) as session:
            return str(next(session.execute("SELECT inet_client_addr()"))[0])

    assert pooler() == bed.HOSTS[proxy].address
    with (
        bed.connect(bed.RW, host=bed.VIRTUAL_IP) as session,
        during(*steps.stop("pgbouncer"), proxy),
    ):
        bed.wait_until("a pooled write", lambda: can_write(bed.POOLED), deadlines.SERVICE_BACK)
        session.execute(WRITE)
        assert bed.TARGET.active_haproxy() == proxy
    bed.wait_until("its own PgBouncer again", lambda: pooler() == bed.HOSTS[proxy].address)


def test_a_replica_that_returns_last_replays_no_diverged_wal(primary: str) -> None:
    began, replica = time.time(), replica_of(primary)
    # The replica stops in the segment with the fork, and the old primary archives its own version.
    bed.sql(primary, "SELECT pg_switch_wal()")
    bed.wait_until("a write", can_write)
    bed.on(replica, "systemctl stop patroni")
    bed.on(primary, f"systemctl stop --no-block patroni; kill -KILL {steps.POSTMASTER}")
    bed.wait_until("another primary", lambda: bed.primary().replace(primary, ""))
    bed.on(primary, "systemctl start patroni")
    ended = f"journalctl -u patroni -S @{began:.0f} -g 'pg_rewind exit code=0' -q || true"
    bed.wait_until("the rewind", lambda: bed.on(primary, ended))
    bed.on(replica, "systemctl start patroni")
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)
    assert "pg_rewind" not in bed.on(replica, f"journalctl -u patroni -S @{began:.0f}")
