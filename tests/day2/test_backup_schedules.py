"""The plan names schedules that would raise BackupTooOld."""

import pytest

from tests.support.scripts import data, simulate

WARNING = (
    'Warning: repository main gets no backup for up to 168 hours ("Sun 01:00"), but the alert'
    " BackupTooOld fires after 30. Set verify_max_backup_age_hours to 174"
)


@pytest.mark.parametrize(("limit", "count"), [("30", 1), ("174", 0)])
def test_a_plan_warns_once_about_weekly_backups(limit, count, secrets_file):
    settings = data(pgbackrest_diff_schedule="", verify_max_backup_age_hours=limit)
    run = simulate("deploy.py", "--dry", *settings, secrets=secrets_file)
    assert run.code == 0, run.output
    assert (run.output.count(WARNING), run.output.count("BackupTooOld")) == (count, count)
