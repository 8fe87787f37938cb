"""Schedules: the settings accept what systemd accepts."""

import os
import re
import shutil
import subprocess
from datetime import datetime, timedelta
from itertools import pairwise

import pytest

from pgha.model.errors import ClusterError
from pgha.model.settings import backup_gaps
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


# --- the time between two backups -------------------------------------------------------------

GAPS = {
    "Sun 01:00": 168, "*:35": 1, "hourly": 1, "Mon..Sat 01:00": 48, "Sat,Sun 03:00": 144,
    "mon-fri 3:00": 72, "Monday 5:00": 168, "Sun": 168, "Sun *-*-1..7 18:00": 840, "*-*~3": 744,
    "Mon *-*~07/1": 840, "*-*~1..3": 696, "03-05": 8784, "08..18/2:00": 14, "0/6:30": 6,
    "*-*-1,15 02:00": 408, "*-*-1/10": 240, "daily UTC": 24, "weekly": 168, "monthly": 744,
    "quarterly": 2208, "semi-annually": 4416, "yearly": 8784, "Mon 05:10 UTC": 168,
}  # fmt: skip


@pytest.mark.parametrize(("schedule", "hours"), GAPS.items())
def test_the_longest_gap_is_that_of_systemd(schedule: str, hours: int) -> None:
    assert backup_gaps.longest_gap([schedule]) == hours
    if not shutil.which("systemd-analyze"):
        return
    command = ["systemd-analyze", "calendar", "--iterations=60", schedule]
    output = subprocess.check_output(command, text=True, env=os.environ | {"TZ": "UTC"})
    times = map(datetime.fromisoformat, re.findall(r"(?:elapse|#\d+): \w+ (\S+ \S+)", output))
    assert max(later - earlier for earlier, later in pairwise(times)) == timedelta(hours=hours)


@pytest.mark.parametrize(
    "schedule", [*VALID, "0/0:00", "0/1.5:00", "02-31", "Sat..Mon", "Sun, 1:00"]
)
def test_every_accepted_schedule_has_a_gap(schedule: str) -> None:
    assert backup_gaps.longest_gap([schedule]) >= 0


def test_the_schedules_of_a_repository_fill_each_others_gaps() -> None:
    assert backup_gaps.longest_gap(["Sun 01:00", "Mon..Sat 01:00"]) == 24


@pytest.mark.parametrize(("limit", "count"), [(None, 1), (743, 1), (744, 0)])
def test_a_repository_has_its_own_limit(limit: int | None, count: int) -> None:
    monthly = {"name": "year", "type": "posix", "path": "/mnt/year", "retention_days": 365}
    monthly |= {"full_schedule": "monthly", "max_backup_age_hours": limit}
    repositories = cluster_with(pgbackrest_repositories=[monthly]).pgbackrest.all_repositories
    warnings = backup_gaps.warnings(repositories, 30)
    assert len(warnings) == count
    assert all("Set its max_backup_age_hours to 750" in each for each in warnings)
