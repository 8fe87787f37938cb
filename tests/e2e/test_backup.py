"""WAL archiving, and backups from the first deploy on."""

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import PGBACKREST, archive_wal, info, switch_wal, wait_until_archived

pytestmark = [pytest.mark.backup, pytest.mark.el]


def test_the_first_deploy_takes_a_full_backup(cluster: None) -> None:
    assert info()["backup"][0]["type"] == "full"
    bed.on("pgbackrest", f"{PGBACKREST} check")


def test_an_ended_wal_segment_is_archived(cluster: None) -> None:
    archive_wal()


def test_no_wal_is_lost_while_the_repository_host_is_down(cluster: None) -> None:
    container = bed.HOSTS["pgbackrest"].container
    bed.docker("kill", "-s", "KILL", container)
    try:
        segments = [switch_wal() for _ in range(3)]
    finally:
        bed.docker("start", container)
    bed.wait_until(
        "start of the repository host",
        lambda: (
            "ssh" in bed.on("pgbackrest", "systemctl is-active sshd >&- && echo ssh", check=False)
        ),
        deadlines.SERVICE_BACK,
    )
    wait_until_archived(segments)


def test_backups_that_start_together_run_one_after_the_other(cluster: None) -> None:
    before = len(info()["backup"])
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff pgbackrest-backup@incr")
    assert [backup["type"] for backup in info()["backup"][before:]] in (
        ["diff", "incr"],
        ["incr", "diff"],
    )


def test_backup_timers_run_and_a_failed_backup_shows_in_systemd(cluster: None) -> None:
    timers = bed.on("pgbackrest", "systemctl list-timers --all --no-legend")
    assert "pgbackrest-backup@full.timer" in timers
    assert "pgbackrest-backup@diff.timer" in timers
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff.service")
    assert info()["backup"][-1]["type"] == "diff"
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@nonsense.service", check=False)
    failed = bed.on("pgbackrest", "systemctl --failed --plain --no-legend")
    assert "pgbackrest-backup@nonsense.service" in failed
    bed.on("pgbackrest", "systemctl reset-failed pgbackrest-backup@nonsense.service")


@pytest.mark.long
def test_a_backup_has_a_later_name_than_one_from_another_time_zone(cluster: None) -> None:
    bed.on("pgbackrest", f"TZ=Asia/Tokyo {PGBACKREST} --type=incr backup")
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@incr")
    assert info()["backup"][-1]["label"][-16:] > info()["backup"][-2]["label"][-16:]


@pytest.mark.long
def test_replicas_that_do_not_replay_do_not_stop_backups(cluster: None) -> None:
    """Patroni resumes a replay that is only paused, so this stops PostgreSQL's startup process."""
    replicas = [node for node in bed.NODES if node != bed.primary()]
    for node in replicas:
        bed.on(node, "pkill -STOP -f '^postgres: .*startup'")
    try:
        unit = "pgbackrest-backup@incr"
        bed.on("pgbackrest", f"systemctl start {unit}", timeout=deadlines.INSTALL)
    finally:
        for node in replicas:
            bed.on(node, "pkill -CONT -f '^postgres: .*startup'")
    assert "trying again without a replica" in bed.on("pgbackrest", f"journalctl -u {unit}")
