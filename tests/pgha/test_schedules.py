"""Schedules: the settings accept what systemd accepts."""

import shutil
import subprocess

import pytest

from pgha.errors import ClusterError
from tests.support.clusters import cluster_with

VALID = [
    "Sun 01:00", "*:35", "hourly", "Mon..Sat 01:00", "Sat,Sun 03:00", "mon-fri 3:00", "Monday 5:00",
    "Sun", "Mon *-*-* 00:00:00", "Sun *-*-1..7 18:00", "*-*~3", "03-05", "2125-12-22", "*:0/15",
    "08..18/2:00", "Thu,Fri 2125-*-1,5 11:12:13", "*-*-* 05:40:23.42/3.17", "semi-annually",
    "daily UTC", "@4891719600", "Mon 05:10 Europe/Berlin", "Sun  01:00",
]  # fmt: skip
INVALID = [
    "0 1 * * 0", "0 1 * * *", "*/5 * * * *", "5 4 * * sun", "@daily", "Sonntag 01:00", "daily at 3",
    "3am", "25:00", "12:60", "*-13-* 01:00", "*/2:00", "01:00 Sun", "Sun 1", "Sun 01.00", "1h",
    "every day",
]  # fmt: skip


@pytest.mark.parametrize("schedule", [*VALID, *INVALID])
def test_systemd_agrees(schedule: str) -> None:
    """The lists are right: systemd accepts the valid ones, and no other."""
    if not shutil.which("systemd-analyze"):
        pytest.skip("there is no systemd")
    done = subprocess.run(["systemd-analyze", "calendar", schedule], capture_output=True)
    assert (done.returncode == 0) == (schedule in VALID)


@pytest.mark.parametrize("schedule", VALID)
def test_schedules_of_systemd_are_accepted(schedule: str) -> None:
    cluster = cluster_with(pgbackrest_full_schedule=schedule, pgbackrest_diff_schedule=schedule)
    assert cluster.pgbackrest.full_schedule == schedule


@pytest.mark.parametrize("schedule", INVALID)
def test_other_schedules_are_refused(schedule: str) -> None:
    for name in ("pgbackrest_full_schedule", "pgbackrest_diff_schedule"):
        with pytest.raises(ClusterError, match=f"{name} cannot be") as refusal:
            cluster_with(**{name: schedule})
        assert "Use an OnCalendar expression of systemd, such as" in refusal.value.hint
