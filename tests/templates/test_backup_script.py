"""pgha-backup: what it repeats after a failure, and what it removes from a full disk."""

import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from pgha.operations.util import files
from tests.support.clusters import cluster_with

INFO = "#!/bin/sh\ncase $* in *info) cat info 2>/dev/null; exit ;; esac\n"


def backup(
    tmp_path: Path, pgbackrest: str, directory: str = "backup-data"
) -> subprocess.CompletedProcess[str]:
    """Take a backup with a fake pgbackrest, on a disk with room until the file `full` exists."""
    text = files.render(
        "pgbackrest/pgha-backup.j2",
        claim="",
        cluster=cluster_with(),
        keep_reserve="keep-reserve",
        pgbackrest="pgbackrest",
        seals_status="status.json",
    )
    for name, script in {
        "backup": text,
        "pgbackrest": INFO + f'echo "$*" >>calls\n{pgbackrest}',
        "keep-reserve": '#!/bin/sh\nshift\n"$@" || exit\n[ ! -e full ] || exit 28\n',
    }.items():
        (tmp_path / name).write_text(text if name == "backup" else script)
        (tmp_path / name).chmod(0o755)
    for label in ("20260101-010000F", "20260108-010000F"):
        (tmp_path / "backup-data/backup/pgha" / label).mkdir(parents=True, exist_ok=True)
    (tmp_path / "backup-data/backup/pgha/20260101-010000F/backup.manifest").touch()
    return subprocess.run(
        ["./backup", "1", directory and f"{tmp_path}/{directory}", "full"],
        cwd=tmp_path, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, timeout=30,
        capture_output=True, text=True,
    )  # fmt: skip


def test_a_backup_keeps_an_incomplete_one_to_continue_it(tmp_path: Path) -> None:
    assert backup(tmp_path, "exit 0").returncode == 0
    assert (tmp_path / "calls").read_text() == "--stanza=pgha --repo=1 --type=full backup\n"
    assert len(list((tmp_path / "backup-data/backup/pgha").iterdir())) == 2


def test_a_full_disk_is_cleaned_up_before_a_second_try(tmp_path: Path) -> None:
    (tmp_path / "full").touch()
    done = backup(tmp_path, 'case "$*" in *expire) rm full ;; esac')
    assert done.returncode == 0, done.stderr
    calls = [line.split()[-1] for line in (tmp_path / "calls").read_text().splitlines()]
    assert calls == ["backup", "expire", "backup"]
    kept = [path.name for path in (tmp_path / "backup-data/backup/pgha").iterdir()]
    assert kept == ["20260101-010000F"]


def test_a_disk_that_stays_full_keeps_no_incomplete_backup(tmp_path: Path) -> None:
    (tmp_path / "full").touch()
    incomplete = f"{tmp_path}/backup-data/backup/pgha/20260115-010000F"
    assert backup(tmp_path, f'case "$*" in *backup) mkdir -p {incomplete} ;; esac').returncode == 28
    kept = [path.name for path in (tmp_path / "backup-data/backup/pgha").iterdir()]
    assert kept == ["20260101-010000F"]


def test_nothing_is_removed_while_another_backup_runs(tmp_path: Path) -> None:
    (tmp_path / "full").touch()
    assert backup(tmp_path, 'case "$*" in *expire) exit 50 ;; esac').returncode == 50
    assert len(list((tmp_path / "backup-data/backup/pgha").iterdir())) == 2


def test_a_replica_that_does_not_replay_does_not_stop_backups(tmp_path: Path) -> None:
    pgbackrest = 'case "$*" in *--backup-standby=n*) exit 0 ;; esac; exit 82'
    assert backup(tmp_path, pgbackrest).returncode == 0
    assert backup(tmp_path, "exit 82").returncode == 82


def test_a_repository_elsewhere_has_no_disk_to_watch(tmp_path: Path) -> None:
    assert backup(tmp_path, "exit 28", directory="").returncode == 28
    assert (tmp_path / "calls").read_text() == "--stanza=pgha --repo=1 --type=full backup\n"


@pytest.mark.parametrize(
    ("hours", "ahead"),
    # The last backup was named in UTC, in a zone that was two hours further east, by a wrong clock.
    [(-0.01, (0, 0)), (2, (120, 123)), (48, (0, 0))],
)
def test_the_name_of_a_backup_is_later_than_the_last_one(
    tmp_path: Path, hours: float, ahead: tuple[int, int]
) -> None:
    now = datetime.now(UTC).replace(microsecond=0)
    last = f"{now + timedelta(hours=hours):%Y%m%d-%H%M%S}"
    (tmp_path / "info").write_text(f'[{{"label":"20250105-010000F_{last}I"}}]')
    assert backup(tmp_path, "date +'%F %T' >named").returncode == 0
    named = datetime.fromisoformat((tmp_path / "named").read_text().strip()).replace(tzinfo=UTC)
    assert ahead[0] <= (named - now).total_seconds() / 60 <= ahead[1] + 0.5
