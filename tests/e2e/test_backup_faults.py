"""Backups while hosts and disks fail: no WAL is lost, and the next backup succeeds."""

import time
from collections.abc import Callable, Iterator

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import (
    PGBACKREST,
    archive_wal,
    info,
    is_archived,
    switch_wal,
    wait_until_archived,
)
from tests.e2e.support.checks import broken, verify
from tests.e2e.support.restores import writing
from tests.e2e.support.upgrading import pgha, start_pgha

pytestmark = [pytest.mark.backup, pytest.mark.long]
FULL, DIFF = "pgbackrest-backup@full.service", "pgbackrest-backup@diff.service"
ARCHIVE_CHECK = "pgha-check@archive.service"
OUTAGE_SECONDS = 135.0  # longer than each timeout in pgBackRest's configuration
REPOSITORY = "/data/pgbackrest"
# Copying it takes half a minute on the smallest machine, long enough for a fault in between.
BIG = "CREATE TABLE big AS SELECT g, md5(g::text) || md5((g + 1)::text) AS x FROM generate_series"
# Writes 2 MB of WAL.
LOAD = "SELECT pg_logical_emit_message(true, 'load', repeat(md5(random()::text), 65536))"
CHECKS = ("archiving", "archive_backlog", "wal_gaps", "backup", "backup_verify")


@pytest.fixture(scope="module")
def big_table(deployed: None) -> None:
    """A table of about 400 MB, so that a backup takes some time."""
    create = f"DROP TABLE IF EXISTS big; {BIG}(1, 4000000) AS g"
    bed.sql(bed.primary(), create, timeout=deadlines.INSTALL)


@pytest.fixture
def intact_backups(cluster: None, big_table: None) -> Iterator[None]:
    """After the fault, the next backup succeeds and the repository is complete and intact."""
    yield
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    archive_wal()
    before = len(info()["backup"])
    checked = f"systemctl start {FULL} pgha-check@verify.service"
    bed.on("pgbackrest", checked, timeout=deadlines.INSTALL)
    assert len(info()["backup"]) == before + 1
    _, checks = verify()
    assert {name: checks[name] for name in CHECKS} == dict.fromkeys(CHECKS, "ok")


def during_a_backup(fault: Callable[[], None]) -> None:
    """Cause a fault in the middle of a full backup, and wait until the backup ends."""
    bed.on("pgbackrest", f"systemctl start --no-block {FULL}")
    copying = f"ls -d {REPOSITORY}/backup/pgha/*F/pg_data/base {REPOSITORY}/backup/pgha/*F/bundle"
    before = bed.on("pgbackrest", f"{copying} 2>/dev/null", check=False)

    def is_copying() -> bool:
        now = bed.on("pgbackrest", f"{copying} 2>/dev/null", check=False)
        return len(now.split()) > len(before.split())

    bed.wait_until("copying the first file", is_copying, deadlines.COMMAND)
    assert state() == "activating"
    fault()
    bed.wait_until("end of the backup", lambda: state() != "activating", deadlines.ARCHIVED)


def state(unit: str = FULL) -> str:
    return bed.on("pgbackrest", f"systemctl is-active {unit}", check=False)


def signal_backup(signal: str) -> None:
    bed.on("pgbackrest", f"systemctl kill --signal {signal} {FULL}")


def run_backup(unit: str) -> str:
    """Start a backup, or wait for the running one, and return its final state."""
    bed.on("pgbackrest", f"systemctl start --no-block {unit}")
    # The unit may be inactive for a moment before it starts, but it has a job until it ends.
    job = f"systemctl show --property Job --value {unit}"
    bed.wait_until(
        f"end of {unit}", lambda: bed.on("pgbackrest", job) in ("", "0"), deadlines.REJOIN
    )
    return state(unit)


def has_failed_over_from(lost: str) -> bool:
    """Say whether another member is the primary. It leaves recovery after it takes the lock."""
    now = bed.primary()
    return now not in ("", lost) and bed.sql(now, "SELECT pg_is_in_recovery()") == "f"


def test_the_primary_host_is_killed_during_a_backup(intact_backups: None) -> None:
    lost = bed.primary()
    container = bed.HOSTS[lost].container
    try:
        during_a_backup(lambda: bed.docker("kill", "-s", "KILL", container))
        assert state() == "failed"
        assert FULL in bed.on("pgbackrest", "systemctl --failed --plain --no-legend")
        bed.wait_until("a failover", lambda: has_failed_over_from(lost), deadlines.FAILOVER)
        # A backup of the new primary works while the old primary is down.
        bed.on("pgbackrest", f"systemctl start {FULL}")
    finally:
        bed.docker("start", container)


def test_a_backup_that_a_switchover_ends_starts_again(cluster: None, big_table: None) -> None:
    count = len(info()["backup"])

    def switch_over() -> None:
        signal_backup("STOP")
        report = pgha("switchover", "--yes")
        signal_backup("CONT")
        assert "A backup is running on pgbackrest" in report

    during_a_backup(switch_over)
    assert state() == "failed"
    bed.wait_until("its repetition", lambda: len(info()["backup"]) > count, deadlines.DEPLOY)
    bed.wait_until("its end", lambda: state() == "inactive", deadlines.COMMAND)


def test_an_upgrade_waits_for_a_backup(cluster: None, big_table: None) -> None:
    count = len(info()["backup"])

    def upgrade() -> None:
        signal_backup("STOP")
        with start_pgha("upgrade", "--yes") as process:
            assert process.stdout
            waits = any("waits for its end" in line for line in process.stdout)
            signal_backup("CONT")
            rest = process.stdout.read()
        assert (waits, process.returncode, len(info()["backup"])) == (True, 0, count + 1), rest

    during_a_backup(upgrade)


@pytest.mark.parametrize("is_repository_down", [False, True])
def test_the_primary_host_is_killed_before_it_has_archived_all_wal(
    cluster: None, is_repository_down: bool
) -> None:
    """Neither a restartpoint before the promotion nor a checkpoint after it removes the backlog."""
    lost, repository = bed.primary(), bed.container("pgbackrest")
    archive_wal()
    bed.on(lost, "pkill -STOP -u postgres -f '^postgres: .*archiver'")
    backlog = [switch_wal() for _ in range(20)]
    bed.sql(lost, "CHECKPOINT; SELECT pg_logical_emit_message(true, 'test', 'replicated')")
    for node in bed.NODES:
        bed.sql(node, "CHECKPOINT")
    assert not is_archived(backlog[0])
    down = [bed.container(lost), *([repository] if is_repository_down else [])]
    bed.docker("kill", "-s", "KILL", *down)
    try:
        bed.wait_until("a failover", lambda: has_failed_over_from(lost), deadlines.FAILOVER)
        later = [switch_wal() for _ in range(20)]  # wal_keep_size no longer covers the backlog
        bed.sql(bed.primary(), "CHECKPOINT")
        bed.docker("start", repository)
        wait_until_archived(later[-1:])
        wait_until_archived(backlog)
    finally:
        bed.docker("start", *down)
    # pgBackRest's check fails while a member is down.
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    bed.on("pgbackrest", f"systemctl start {ARCHIVE_CHECK}")


def test_a_switchover_does_not_push_archived_wal_again(cluster: None) -> None:
    for _ in range(5):
        switch_wal()
    archive_wal()
    pgha("switchover", "--yes")
    archive_wal()
    marked = bed.on(bed.primary(), "cat /run/postgresql/pgha-received").split()
    log = bed.on(bed.primary(), "cat /var/log/pgbackrest/pgha-archive-push-async.log")
    # The old primary may have been ended before it had archived the last two.
    assert marked[1:-2]
    assert not [segment for segment in marked[1:-2] if f"'{segment}' already exists" in log]


def test_a_backup_starts_by_itself_after_a_gap(cluster: None) -> None:
    segment, count = archive_wal(), len(info()["backup"])
    archive_wal()
    path = bed.on("pgbackrest", f"ls {REPOSITORY}/archive/pgha/*/*/{segment}-*")
    with broken("pgbackrest", f"mv {path} /root/segment", f"mv /root/segment {path}"):
        bed.on("pgbackrest", f"! systemctl start {ARCHIVE_CHECK}")
        bed.wait_until("a backup", lambda: len(info()["backup"]) > count, deadlines.INSTALL)
        bed.wait_until("its end", lambda: state(DIFF) == "inactive", deadlines.COMMAND)
        bed.on("pgbackrest", f"systemctl start {ARCHIVE_CHECK}")
        assert state(DIFF) == "inactive"


def test_a_push_that_never_ends_gives_up_the_lock_of_the_archive(cluster: None) -> None:
    """A host that is lost during a push closes no connection. Here, the push waits for a pipe."""
    replica = next(node for node in bed.NODES if node != bed.primary())
    pipe, stuck = "/run/000000FF.history", "pgha-test-push"
    push = f"{PGBACKREST} --no-archive-async archive-push {pipe}"
    start = f"systemd-run --collect --unit {stuck} --property Restart=on-failure {push}"
    bed.on(replica, f"mkfifo -m 644 {pipe} && {start}")

    def is_locked() -> bool:
        return bool(bed.on("pgbackrest", "ls /tmp/pgbackrest/*-archive*.lock", check=False))

    try:
        waits = f"grep -s wait_for_partner /proc/$(pgrep -nf '[-]push {pipe}')/wchan"
        bed.wait_until("the push to wait", lambda: bed.on(replica, waits, check=False))
        assert is_locked()
        bed.wait_until("the end of the lock", lambda: not is_locked(), deadlines.REJOIN)
        archive_wal()
    finally:
        bed.on(replica, f"systemctl stop {stuck}; rm {pipe}")


def test_the_replica_that_a_backup_reads_is_killed(intact_backups: None) -> None:
    killed: list[str] = []

    def fault() -> None:
        # pgBackRest reads from the first replica that it can connect to.
        for name in bed.NODES:
            if bed.on(name, "pgrep -f 'pgbackrest.*backup:remote'", check=False) and (
                name != bed.primary()
            ):
                killed.append(name)
                bed.docker("kill", "-s", "KILL", bed.HOSTS[name].container)
                return

    during_a_backup(fault)
    assert killed, "the backup read from no replica"
    for name in killed:
        bed.docker("start", bed.HOSTS[name].container)


def test_the_repository_host_is_killed_during_a_backup(intact_backups: None) -> None:
    container = bed.HOSTS["pgbackrest"].container
    segments: list[str] = []

    def fault() -> None:
        bed.docker("kill", "-s", "KILL", container)
        segments.extend(switch_wal() for _ in range(3))
        bed.docker("start", container)
        bed.wait_until(
            "start of the repository host",
            lambda: (
                "running" in bed.on("pgbackrest", "systemctl is-system-running", check=False)
                or "degraded" in bed.on("pgbackrest", "systemctl is-system-running", check=False)
            ),
            deadlines.SERVICE_BACK,
        )

    during_a_backup(fault)
    wait_until_archived(segments)


@pytest.fixture
def small_disk(intact_backups: None) -> Iterator[None]:
    """The repository on a small, nearly full disk; its content is copied back at the end."""
    small = "/mnt/small"

    def while_stopped(commands: str) -> None:  # WAL that arrives now would miss one of the copies
        bed.on("pgbackrest", f"{PGBACKREST} stop --force")
        bed.on("pgbackrest", "systemctl stop pgha-seals.timer pgha-seals.service")
        bed.on("pgbackrest", f"{commands} && systemctl start pgha-seals.timer")
        bed.on("pgbackrest", f"{PGBACKREST} start")

    while_stopped(
        f"mkdir {small} && size=$(($(du -sm {REPOSITORY} | cut -f 1) + 200))"
        f" && mount -t tmpfs -o size=${{size}}m,mode=750 tmpfs {small}"
        f" && cp -a {REPOSITORY}/. {small}/ && mount --bind {small} {REPOSITORY}"
    )
    yield
    while_stopped(
        # A pgBackRest process may still use it for a moment.
        f"timeout 30 sh -c 'until umount {REPOSITORY}; do sleep 0.2; done'"
        # A failed test leaves its filler, which would falsify the free space of the next one.
        f" && rm -f {small}/filler"
        f" && find {REPOSITORY} -mindepth 1 -delete"
        f" && cp -a {small}/. {REPOSITORY}/ && umount {small} && rmdir {small}"
    )


def test_a_backup_leaves_the_rest_of_the_disk_to_wal(small_disk: None) -> None:
    before = bed.on("pgbackrest", f"ls {REPOSITORY}/backup/pgha")
    # Leave 20 MiB above the reserve, which is too little for the big table.
    size = f"$(($(pgha-keep-reserve {REPOSITORY}) - 20))"
    bed.on("pgbackrest", f"head -c {size}M /dev/zero >{REPOSITORY}/filler")
    assert run_backup(FULL) == "failed"
    log = bed.on("pgbackrest", f"journalctl -u {FULL} -n 60")
    assert f"the disk of {REPOSITORY} is almost full, and the rest is for WAL" in log
    assert bed.on("pgbackrest", f"ls {REPOSITORY}/backup/pgha") == before
    wait_until_archived([switch_wal()])
    bed.on("pgbackrest", f"rm {REPOSITORY}/filler")


def test_the_repository_disk_is_full(small_disk: None) -> None:
    filler = f"{REPOSITORY}/filler"
    for size in ("1M", "4k"):  # fill the last block, too: a segment with few changes is small
        bed.on("pgbackrest", f"dd if=/dev/zero bs={size} >>{filler} 2>/dev/null", check=False)
    segments = [switch_wal() for _ in range(3)]
    assert run_backup(FULL) == "failed"
    assert FULL in bed.on("pgbackrest", "systemctl --failed --plain --no-legend")
    # The repository may have a partial file, but PostgreSQL does not count the segment as archived.
    bed.on(bed.primary(), f"ls /data/pgdata/pg_wal/archive_status/{segments[-1]}.ready")
    with bed.connect(bed.RW) as connection:  # clients can still write
        connection.execute("CREATE TABLE IF NOT EXISTS meanwhile (x int)")
        connection.execute("DROP TABLE meanwhile")
    bed.on("pgbackrest", f"rm {filler}")
    wait_until_archived(segments)


def test_the_repository_host_hangs_for_minutes_under_load(intact_backups: None) -> None:
    """Connections to a frozen host time out, which is worse than one that is down."""
    primary, repository = bed.primary(), bed.container("pgbackrest")
    ready = "ls /data/pgdata/pg_wal/archive_status | grep -c ready || true"
    with writing() as writers, bed.connect(bed.RW) as load:
        bed.docker("pause", repository)
        try:
            end = time.monotonic() + OUTAGE_SECONDS
            while time.monotonic() < end:
                load.execute(LOAD)
                time.sleep(1)
            assert int(bed.on(primary, ready)) > 1, "WAL should be waiting for the repository"
        finally:
            bed.docker("unpause", repository)
        # A backup that was due during the outage starts long before all WAL has arrived.
        assert run_backup(DIFF) == "inactive"
        assert bed.primary() == primary
    assert not any(writer.unknown for writer in writers)
    assert all(len(writer.acknowledged) > OUTAGE_SECONDS for writer in writers)
    bed.wait_until("archiving of all WAL", lambda: bed.on(primary, ready) == "0", deadlines.REJOIN)
