"""Restore tests pass for intact backups and fail for damaged ones."""

import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal, info
from tests.e2e.support.checks import broken, verify
from tests.e2e.support.restores import REPOSITORY, WORK

pytestmark = pytest.mark.backup

UNIT = "pgha-check@restore-test.service"
METRICS = "/var/lib/pgha/metrics/pgha_check_restore-test.prom"
# Too large for a bundle of pgBackRest, and hard to compress.
TABLE = """
DROP TABLE IF EXISTS restore_tested;
CREATE TABLE restore_tested AS SELECT md5(random()::text) AS x FROM generate_series(1, 200000);
CREATE INDEX ON restore_tested (x);
"""


@pytest.fixture
def backup(cluster: None) -> str:
    """The label of a new full backup, followed by more WAL."""
    bed.sql(bed.primary(), TABLE)
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@full.service")
    archive_wal()
    return str(info()["backup"][-1]["label"])


def run_restore_test() -> bool:
    """Run a restore test and say whether it passes. It must leave nothing in its directory."""
    output = bed.on("pgbackrest", f"systemctl start {UNIT} >&- 2>&- && echo passed", check=False)
    assert bed.on("pgbackrest", f"ls -A {WORK}") == ""
    return output == "passed"


def log() -> str:
    """Return the log of the last restore tests."""
    return bed.on("pgbackrest", f"journalctl -q -o cat -n 60 -u {UNIT}")


def files(pattern: str) -> list[str]:
    """Return the files of the repository that match a pattern, the largest first."""
    path = shlex.quote(f"{REPOSITORY}/{pattern}")
    listing = bed.on("pgbackrest", f"find {REPOSITORY} -type f -path {path} -printf '%s %p\\n'")
    return [line.partition(" ")[2] for line in sorted(listing.splitlines(), key=_size)]


def _size(line: str) -> int:
    return -int(line.partition(" ")[0])


@contextmanager
def damaged(path: str) -> Iterator[None]:
    """Overwrite eight bytes in the middle of a file until the block ends."""
    quoted = shlex.quote(path)
    middle = int(bed.on("pgbackrest", f"stat -c %s {quoted}")) // 2
    save = f"cp -p {quoted} /root/kept"
    damage = f"printf 'damaged!' | dd of={quoted} bs=1 seek={middle} conv=notrunc status=none"
    restore = f"cp -p /root/kept {quoted} && rm /root/kept"
    with broken("pgbackrest", f"{save} && {damage}", restore):
        yield


def test_the_first_deploy_starts_the_checks_of_its_backup(cluster: None) -> None:
    """This test is the first one in this file, so no other has started a check yet."""
    bed.wait_until(
        "the first scheduled checks",
        lambda: {verify()[1][name] for name in ("backup_verify", "restore_test")} == {"ok"},
        deadlines.SERVICE_BACK,
    )


def test_a_restore_test_passes_and_writes_metrics(backup: str) -> None:
    run = bed.pyinfra("day2/restore_test.py", "-y", "--limit", "pgbackrest")
    assert run.code == 0, run.stderr
    assert f"{backup} restored in" in run.stdout
    metrics = bed.on("pgbackrest", f"runuser -u nobody -- cat {METRICS}")
    assert 'pgha_check_success{stanza="pgha",check="restore-test"} 1' in metrics
    assert f'backup="{backup}"' in metrics
    assert verify()[1]["restore_test"] == "ok"


@pytest.mark.long
def test_a_run_survives_a_connection_that_no_longer_answers(backup: str) -> None:
    run = subprocess.Popen(
        bed.command("day2/restore_test.py", "-y", "--limit", "pgbackrest"),
        cwd=bed.ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )  # fmt: skip
    is_active = f"systemctl is-active {UNIT}"
    bed.wait_until(
        "the restore test to start",
        lambda: bed.on("pgbackrest", is_active, check=False) == "activating",
        deadlines.SERVICE_BACK,
    )
    bed.on("pgbackrest", "pkill -STOP -f 'sshd.*deploy'")
    output, _ = run.communicate(timeout=deadlines.DEPLOY)
    assert run.returncode == 0, output
    assert f"{backup} restored in" in output


@pytest.mark.long
def test_a_restore_test_does_not_affect_the_cluster(backup: str) -> None:
    primary, wal = bed.primary(), info()["archive"][-1]["max"]
    archiver = "SELECT failed_count FROM pg_stat_archiver"
    before = bed.sql(primary, archiver)
    bed.on("pgbackrest", f"systemctl start --no-block {UNIT}")
    sockets: set[str] = set()

    def is_done() -> bool:
        sockets.update(bed.on("pgbackrest", "ss -Hltn").splitlines())
        return is_stopped()

    bed.wait_until("end of the restore test", is_done, deadlines.DEPLOY)
    assert not [line for line in sockets if ":5432" in line]
    assert bed.primary() == primary
    assert bed.sql(primary, archiver) == before
    # If the restored copy had archived WAL, there would be another timeline.
    assert info()["archive"][-1]["max"][:8] == wal[:8]


def is_stopped() -> bool:
    state = bed.on("pgbackrest", f"systemctl show -p ActiveState --value {UNIT}")
    return state in ("inactive", "failed")


FILES = {
    "backup_file": "backup/pgha/{label}/pg_data/base/*",
    "bundle": "backup/pgha/{label}/bundle/*",
    "wal_segment": "archive/pgha/*/{segment}-*",
}
# The one that runs in every test run, since pgBackRest's own restore does not verify WAL.
ALWAYS = "wal_segment"


@pytest.mark.long
@pytest.mark.parametrize(
    "kind",
    [*(pytest.param(kind, marks=pytest.mark.long) for kind in FILES if kind != ALWAYS), ALWAYS],
)
def test_a_restore_test_fails_for_a_damaged_file(backup: str, kind: str) -> None:
    paths = files(FILES[kind].format(label=backup, segment=archive_wal()))
    assert paths, "the repository has no such file"
    with damaged(paths[0]):
        assert not run_restore_test()
        failed = bed.on("pgbackrest", "systemctl --failed --plain --no-legend")
        assert UNIT in failed
        assert " 0\n" in bed.on("pgbackrest", f"grep ^pgha_check_success {METRICS}") + "\n"
        code, checks = verify()
        assert code != 0
        assert checks["restore_test"] == checks["backup"] == "failed"
    assert run_restore_test(), log()
    assert UNIT not in bed.on("pgbackrest", "systemctl --failed --plain --no-legend")


@pytest.mark.long
@pytest.mark.parametrize("kind", FILES)
def test_pgbackrest_verify_fails_for_a_damaged_file(backup: str, kind: str) -> None:
    unit = "pgha-check@verify.service"
    paths = files(FILES[kind].format(label=backup, segment=archive_wal()))
    with damaged(paths[0]):
        output = bed.on("pgbackrest", f"systemctl start {unit} && echo passed", check=False)
        assert output == ""
        metrics = bed.on("pgbackrest", "cat /var/lib/pgha/metrics/pgha_check_verify.prom")
        assert "\npgha_check_damaged{" in metrics
    bed.on("pgbackrest", f"systemctl start {unit}")


@pytest.mark.long
def test_a_missing_wal_segment_fails_the_restore_test_and_a_check(backup: str) -> None:
    segment = archive_wal()
    path = files(f"archive/pgha/*/{segment}-*")[0]
    archive_wal()
    with broken("pgbackrest", f"mv {path} /root/kept", f"mv /root/kept {path}"):
        assert not run_restore_test()
        assert "recovers to segment" in log()
        assert verify()[1]["wal_gaps"] == "failed"
    assert run_restore_test(), log()


@pytest.mark.long
def test_a_restore_test_reports_missing_disk_space(backup: str) -> None:
    size = "100M"
    with broken(
        "pgbackrest",
        f"mount -t tmpfs -o size={size},mode=700,uid=$(id -u postgres) tmpfs {WORK}",
        f"umount {WORK}",
    ):
        assert not run_restore_test()
    assert f"{backup} needs" in log()
    assert run_restore_test(), log()


@pytest.mark.long
def test_a_check_fails_if_pgbackrest_may_drop_wal(cluster: None) -> None:
    path = "/etc/pgbackrest/conf.d/limit.conf"
    write = (
        f"install -D /dev/null {path} && printf '[global]\\narchive-push-queue-max=1GB\\n' >{path}"
    )
    with broken("node1", write, f"rm {path}"):
        assert verify()[1]["archive_backlog"] == "failed"
