"""pgha-check: when a check of the backups fails, and what it reports to Prometheus."""

import os
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from pgha.model.settings.repositories import S3
from pgha.operations.util import files
from tests.support.clusters import OFFSITE, cluster_with

LABEL = "20250105-010000F_20250106-010000D"


def check(
    folder: Path,
    action: str,
    job: str,
    output: str = "",
    status: int = 0,
    result: str = "",
    buckets: Mapping[int, S3] = {},
) -> subprocess.CompletedProcess[str]:
    """Run pgha-check with fake programs that print `output` and exit with `status`."""
    (folder / f"run-{job}").mkdir(exist_ok=True)
    cluster = cluster_with(pgbackrest_metrics_path="/var/metrics")
    restore_test = folder / "restore-test"
    text = files.render(
        "restore/pgha-check.j2",
        restore_jobs=["restore-test"],
        cluster=cluster,
        restore_test=restore_test,
        pgbackrest="pgbackrest",
        keep_reserve="keep-reserve",
        numbers={"verify": 1, "verify-offsite": 2},
        scheduled=["verify"],
        inspections={"main": "inspect-backups pgha 1"},
        buckets=buckets,
        overlays=folder / "overlays",
        backup_units={"main": "backup@diff", "offsite": "backup-offsite@diff"},
    )
    text = text.replace("/run/pgha-check-", f"{folder}/run-").replace("/var/metrics", str(folder))
    text = text.replace("/etc/systemd/system", str(folder))
    for name, script in {
        "pgbackrest": f'echo "$*" >>log\necho "{output}"\n[ "$3" = check ] || exit {status}'
        "\n[ ! -e down ]",
        "sleep": "",
        "inspect-backups": f'echo "{output}"\nexit {status}',
        "restore-test": 'echo restore-test "$@"',
        "runuser": 'shift 3 && "$@"',
        "systemctl": 'echo "$*" >>started',
        "keep-reserve": 'shift && "$@"',
    }.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    return subprocess.run(
        ["/bin/sh", "-c", text, "check", action, job], cwd=folder, capture_output=True, text=True,
        env={"PATH": f"{folder}:{os.environ['PATH']}", "SERVICE_RESULT": result}, timeout=30,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("output", "status", "code"),
    [("", 0, 0), ("status: ok", 0, 0), ("stanza: pgha\nstatus: error", 0, 1),
     ("P00  ERROR: [028]: checksum", 0, 1), ("", 82, 1)],
)  # fmt: skip
def test_verify_fails_if_pgbackrest_reports_an_error(
    tmp_path: Path, output: str, status: int, code: int
) -> None:
    assert check(tmp_path, "run", "verify", output, status).returncode == code


def test_verify_reads_one_repository(tmp_path: Path) -> None:
    check(tmp_path, "run", "verify-offsite")
    calls = (tmp_path / "log").read_text().splitlines()
    assert [call.split()[-1] for call in calls] == ["backup/pgha", "verify"]
    assert all("--repo=2" in call for call in calls)


def test_the_result_of_a_restore_test_is_reported(tmp_path: Path) -> None:
    done = check(tmp_path, "run", "restore-test")
    assert done.stdout == f"restore-test run {tmp_path}/run-restore-test/recovered\n"
    (tmp_path / "run-restore-test/started").write_text("0\n")
    (tmp_path / "run-restore-test/recovered").write_text(f"{LABEL} 1736125300\n")
    done = check(tmp_path, "report", "restore-test", result="success")
    assert done.stdout == "restore-test clean\n"
    text = (tmp_path / "pgha_check_restore-test.prom").read_text()
    assert 'pgha_check_success{stanza="pgha",check="restore-test"} 1\n' in text
    assert f'check="restore-test",backup="{LABEL}"}} 1736125300\n' in text
    assert text.count("# TYPE ") == 4
    assert not list(tmp_path.glob("*.new"))


@pytest.mark.parametrize(
    ("report", "status", "metrics"),
    [
        ("", 0, ["backups 0"]),
        ("repository 0 [HostConnectError] timeout", 2, []),
        (
            "A 1736038920\nB 1736125320",
            0,
            ["backups 2", "last_backup_timestamp_seconds 1736125320"],
        ),
        (
            "A 1736038920\nB 1736125320 gone",
            3,
            ["backups 1", "last_backup_timestamp_seconds 1736038920"],
        ),
        ("A 1736038920 a gap", 4, ["backups 0"]),
    ],
)
def test_the_intact_backups_of_each_repository_are_reported(
    tmp_path: Path, report: str, status: int, metrics: list[str]
) -> None:
    check(tmp_path, "report", "archive", report, status, result="success")
    lines = (tmp_path / "pgha_check_archive.prom").read_text().splitlines()
    labels = '{stanza="pgha",check="archive",repository="main"}'
    expected = [f"pgha_check_{metric.replace(' ', f'{labels} ')}" for metric in metrics]
    assert [line for line in lines if "repository=" in line] == expected


def backups_due(folder: Path, info: str) -> list[str]:
    bucket = S3.model_validate(OFFSITE)
    check(folder, "report", "archive", info.replace('"', r"\""), buckets={2: bucket})
    lines = (folder / "pgha_check_archive.prom").read_text().splitlines()
    return [line.partition(f'"{bucket.url}",')[2] for line in lines if "location=" in line]


def test_each_backup_of_a_bucket_is_due_after_the_next_full_one(tmp_path: Path) -> None:
    ends = {"1F": 70, "1F_2D": 80, "3F": 800, "3F_4I": 900}
    info = ",".join(f'{{"label":"{label}","stop":{end}}}' for label, end in ends.items())
    place, due = 'passphrase="1",retention_days="60"', 800 + 60 * 86400
    assert backups_due(tmp_path, info) == [
        f'{place},backup="3F_4I"}} +Inf', f'{place},backup="3F"}} +Inf',
        f'{place},backup="1F_2D"}} {due}', f'{place},backup="1F"}} {due}', f"{place}}} 0",
    ]  # fmt: skip


def test_only_readable_catalogs_are_reported_but_those_of_all_passphrases(tmp_path: Path) -> None:
    for number in (1, 2):
        (tmp_path / f"overlays/offsite-{number}.d").mkdir(parents=True)
    assert backups_due(tmp_path, '"code":99') == []
    expected = [f'passphrase="{number}",retention_days="60"}} 0' for number in (1, 2)]
    assert backups_due(tmp_path, '"code":2') == expected


@pytest.mark.parametrize("status", [0, 2, 3, 4])
def test_only_a_wal_gap_starts_a_backup(tmp_path: Path, status: int) -> None:
    (tmp_path / "started").touch()
    assert check(tmp_path, "run", "archive", status=status).returncode == bool(status)
    assert check(tmp_path, "back-up", "archive").returncode == 0
    expected = ["start --no-block backup@diff"] if status == 4 else []
    assert (tmp_path / "started").read_text().splitlines() == expected


def test_a_gap_starts_a_backup_while_another_repository_is_down(tmp_path: Path) -> None:
    (tmp_path / "down").touch()
    assert check(tmp_path, "run", "archive").returncode == 1
    check(tmp_path, "run", "archive", status=4)
    check(tmp_path, "back-up", "archive")
    assert (tmp_path / "started").read_text() == "start --no-block backup@diff\n"


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="there is no systemd")
def test_the_next_run_is_reported(tmp_path: Path) -> None:
    (tmp_path / "pgha-check@verify.timer").write_text("[Timer]\nOnCalendar=2125-01-05 03:00\n")
    check(tmp_path, "report", "verify", result="success")
    text = (tmp_path / "pgha_check_verify.prom").read_text()
    due = int(text.rpartition(" ")[2])
    assert abs(due - 4891719600) <= 14 * 3600  # in the time zone of this machine


def test_a_check_killed_at_its_start_is_reported(tmp_path: Path) -> None:
    done = check(tmp_path, "report", "archive", result="timeout")
    assert (done.returncode, done.stderr) == (0, "")
    text = (tmp_path / "pgha_check_archive.prom").read_text()
    assert 'pgha_check_success{stanza="pgha",check="archive"} 0\n' in text
    assert 'pgha_check_duration_seconds{stanza="pgha",check="archive"} 0\n' in text


def test_the_copy_is_removed_even_if_the_report_fails(tmp_path: Path) -> None:
    (tmp_path / "pgha_check_restore-test.prom.new").symlink_to("/dev/full")
    done = check(tmp_path, "report", "restore-test", result="exit-code")
    assert done.returncode != 0
    assert done.stdout == "restore-test clean\n"
