"""A restore returns exactly the rows that were committed at its target, and it can be undone."""

from collections.abc import Iterator
from functools import partial

import psycopg
import pytest

from tests.chaos import archive
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal
from tests.e2e.support.restores import (
    CONFIRM,
    OLD,
    RESTORE,
    TARGET_QUERIES,
    UNDO,
    current_target,
    fail_over,
    restore,
    rows,
    target_between_writes,
    union,
    writing,
)
from tests.e2e.support.sampling import sample

pytestmark = pytest.mark.backup

EXCHANGE = "Move the old data aside and start the restored database"
# The operations in which a restore is killed.
KILLED_AT = (
    "Write the restore plan",
    "Restore a backup beside the data and recover it to the target",
    "Save the current roles",
    "Stop the replicas",
    "Stop the primary",
    "Remove the old cluster state from etcd",
    "Promote the restored database",
    "Give the restored roles their current logins and passwords",
    EXCHANGE,
    "Take a full backup",
    "Re-create the replicas",
    "Wait until this member is healthy",
)


def timeline() -> int:
    return int(bed.members()[bed.primary()]["timeline"])


def undo(stamp: str) -> bed.Run:
    """Put back the old data with this time stamp, or cancel an unfinished restore."""
    return bed.pyinfra(UNDO, "-y", "--data", f"target={stamp}", *CONFIRM)


def newest_old_data() -> str:
    """Return the time stamp of the newest old data."""
    return bed.on(bed.primary(), f"ls -d {OLD}").splitlines()[-1].rpartition("-")[2]


@pytest.fixture
def old_data_removed(cluster: None) -> Iterator[None]:
    """Remove old data after the test."""
    yield
    for node in bed.NODES:
        bed.on(node, f"rm -rf {OLD}")


@pytest.mark.long
@pytest.mark.el
@pytest.mark.debian_smoke
def test_a_restore_to_a_time_before_a_failover_can_be_undone(old_data_removed: None) -> None:
    with writing() as writers:
        fail_over()
        bed.wait_until("writes", lambda: writers[0].acknowledged, deadlines.SERVICE_BACK)
        target, committed = current_target(writers)
        before, lost = timeline(), union(writer.unknown for writer in writers)
        for writer in writers:
            writer.stops_at_an_error = True
        bed.wait_until(
            "writes after the target",
            lambda: all(writer.acknowledged - committed for writer in writers),
            deadlines.SERVICE_BACK,
        )
        run = restore(target)
        assert run.code == 0, run.stderr[-6000:]
    restored, new_timeline = rows(), timeline()
    # An insert that the failover interrupted may or may not be committed.
    assert committed <= restored <= committed | lost
    assert new_timeline > before
    assert f"Restore of pgha to {target} is done" in run.stdout
    assert bed.healthy()
    version = str(bed.platform().postgresql_version)
    for node in bed.NODES:
        assert bed.on(node, f"cat {OLD}/PG_VERSION") == version, "the old data is kept"
    assert bed.deploy().changes == []
    run = undo(stamp := newest_old_data())
    assert run.code == 0, run.stderr[-6000:]
    assert timeline() > new_timeline
    assert union(writer.acknowledged for writer in writers) <= rows()
    assert f"no host has {OLD[:-1]}{stamp}" in undo(stamp).stderr, "an undo works once"
    assert bed.deploy().changes == []


@pytest.mark.long
@pytest.mark.parametrize("kind", sample([kind for kind in TARGET_QUERIES if kind != "time"]))
def test_a_restore_returns_exactly_the_rows_up_to_its_target(
    old_data_removed: None, kind: str
) -> None:
    """Later writes are on the target's timeline and on the one after a failover."""
    with writing() as writers:
        target, committed = target_between_writes(writers, kind)
        fail_over()
        before_failover = set(writers[0].acknowledged)
        bed.wait_until(
            "writes after the failover",
            lambda: writers[0].acknowledged - before_failover,
            deadlines.SERVICE_BACK,
        )
    everything, before = rows(), timeline()
    if kind == "lsn":  # a restore checks at its start whether the archive has this position
        archive_wal()
    run = restore(target)
    assert run.code == 0, run.stderr[-6000:]
    assert rows() == committed
    assert timeline() > before
    assert bed.healthy()
    assert archive.problems(bed.TARGET) == []
    assert undo(newest_old_data()).code == 0
    assert rows() == everything, "the undo brings back every row"
    assert archive.problems(bed.TARGET) == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("target", "message"),
    [
        ("2099-01-01 00:00:00Z", "is in the future"),
        ("2020-01-01 00:00:00Z", "before the end of the oldest backup"),
        ("FFFF/0", "the archive lacks"),
        ("20200101-010000F", "there is no backup"),
        ("name:unknown", "the target is not in the archive"),
        ("xid:4000000000", "the target is not in the archive"),
    ],
)
def test_an_unreachable_target_is_refused_while_the_cluster_runs(
    cluster: None, target: str, message: str
) -> None:
    primary, before = bed.primary(), timeline()
    try:
        run = restore(target)
        assert run.code != 0
        assert message in run.stderr
        assert (bed.primary(), timeline()) == (primary, before)
        assert bed.healthy()
    finally:
        undo("")  # refused if the restore has not begun


@pytest.fixture
def backup_with_a_tablespace(cluster: None) -> Iterator[None]:
    """The newest backup has a tablespace; the cluster no longer has one."""
    for node in bed.NODES:
        bed.on(node, "install -d -o postgres -g postgres /srv/far")
    try:
        bed.sql(bed.primary(), "CREATE TABLESPACE far LOCATION '/srv/far'")
        bed.on("pgbackrest", "systemctl start pgbackrest-backup@incr.service")
        bed.sql(bed.primary(), "DROP TABLESPACE far")
        yield
    finally:
        bed.on("pgbackrest", "systemctl start pgbackrest-backup@full.service")
        for node in bed.NODES:
            bed.on(node, "rm -r /srv/far")


@pytest.mark.long
def test_a_restore_refuses_a_backup_with_tablespaces(backup_with_a_tablespace: None) -> None:
    run = restore("latest")
    assert run.code != 0
    assert "would overwrite their directories: far at /srv/far" in run.stderr
    assert bed.healthy()


@pytest.mark.long
def test_a_killed_restore_can_be_continued(old_data_removed: None) -> None:
    with bed.connect(bed.RW) as connection:
        connection.execute("DROP TABLE IF EXISTS written")
        connection.execute("CREATE TABLE written (id int PRIMARY KEY)")
        connection.execute("INSERT INTO written VALUES (1)")
    target, _ = current_target([])
    with bed.connect(bed.RW) as connection:
        connection.execute("INSERT INTO written VALUES (2)")
    for operation in sample(KILLED_AT, always=[EXCHANGE]):
        bed.kill_at(operation, bed.command(RESTORE, "-y", "--data", f"target={target}", *CONFIRM))
        if operation == KILLED_AT[0]:
            continue  # it may not have written its plan yet
        refusal = bed.pyinfra("deploy.py", "-y")
        assert refusal.code != 0, operation
        assert "is unfinished (begun " in refusal.stderr, operation
    another = restore("latest")
    assert "is unfinished (begun " in another.stderr
    run = restore(target)
    assert run.code == 0, run.stderr[-6000:]
    assert rows() == {1}
    assert bed.healthy()
    assert bed.deploy().changes == []


@pytest.mark.long
def test_a_restore_and_its_undo_open_no_door(old_data_removed: None) -> None:
    def sql(statements: str) -> str:
        return bed.sql(bed.primary(), statements)

    def logs_in(role: str, password: str, port: int = bed.RW) -> bool:
        try:
            bed.connect(port, user=role, password=password, dbname="postgres").close()
        except psycopg.OperationalError:
            return False
        return True

    current = bed.secrets()["app"]
    sql("CREATE ROLE bob LOGIN PASSWORD 'old' IN ROLE pg_monitor; ALTER ROLE app PASSWORD 'old'")
    sql("CREATE ROLE eve LOGIN PASSWORD 'old'")
    target, _ = current_target([], "name")
    sql(f"DROP ROLE bob; ALTER ROLE eve PASSWORD 'new'; ALTER ROLE app PASSWORD '{current}'")
    sql("CREATE ROLE carol LOGIN PASSWORD 'new'")
    try:
        line = bed.command(RESTORE, "-y", "--data", f"target={target}", *CONFIRM)
        for operation in ("Promote the restored database", "Take a full backup"):
            bed.kill_at(operation, line)
        for port in (bed.RW, bed.POOLED):
            bed.wait_until("a login", partial(logs_in, "app", current, port), deadlines.REJOIN)
            assert logs_in("eve", "new", port)
            assert not any(logs_in(role, "old", port) for role in ("app", "bob", "eve"))
        run = restore(target)
        assert run.code == 0, run.stderr[-6000:]
        assert "role bob: LOGIN, member of pg_monitor" in run.stdout
        sql("ALTER ROLE bob LOGIN; DROP ROLE eve")
        assert not logs_in("bob", "old")
        assert undo(newest_old_data()).code == 0
        assert (logs_in("carol", "new"), logs_in("eve", "new")) == (True, False)
        for node in {*bed.NODES} - {bed.primary()}:
            label = bed.on(node, "cat /data/pgdata/backup_label.old")
            assert f"START TIMELINE: {timeline()}" in label, "it never ran with the old passwords"
    finally:
        sql("DROP ROLE IF EXISTS bob, carol, eve")


def test_a_dry_run_of_a_restore_changes_nothing(cluster: None) -> None:
    run = bed.pyinfra(RESTORE, "--dry", "--data", "target=latest")
    assert run.code == 0, run.stderr[-4000:]
    assert "Restore of pgha to latest" in run.stderr
    for node in bed.NODES:
        assert bed.on(node, "ls -d /data/pgdata.*", check=False) == ""
    assert bed.deploy().changes == []
