"""Backups that the account postgres has deleted are read with --as-of, and expiry still works."""

import json
import re

import pytest

from pgha.agents.seals.status import STATUS
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import PGBACKREST, archive_wal, info
from tests.e2e.support.restores import REPOSITORY
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.backup, pytest.mark.long, pytest.mark.usefixtures("deployed")]
SECOND = {"name": "second", "type": "posix", "path": "/data/second", "retention_days": 7,
          "full_schedule": "Sun 05:00"}  # fmt: skip


def on_repository(command):
    return bed.on("pgbackrest", command)


def protection(name="main"):
    return json.loads(on_repository(f"cat {STATUS}"))["repositories"][name]


def sql(query):
    return bed.sql(bed.primary(), f"\\c app\n{query}")


def sealed_now(path=REPOSITORY):
    """Wait until the timer has sealed all commits, and return that time."""
    find = f"find {path}/sealed/present -name '{archive_wal()}-*'"
    bed.wait_until("the seal of the last segment", lambda: on_repository(find), deadlines.ARCHIVED)
    return on_repository("date -d '1 second' +%FT%T%:z; sleep 1")


def delete(path):
    on_repository(f"cd {path} && ! runuser -u postgres -- rm -rf archive backup sealed")


def test_the_first_deploy_seals_its_backup():
    assert on_repository(f"find {REPOSITORY}/backup/pgha/2* -type f ! -user root") == ""
    assert (protection()["problem"], protection()["vanished"]) == ("", [])
    assert protection()["since"] >= info()["backup"][0]["timestamp"]["stop"]
    assert on_repository("pgha-seals list") == "Nothing has vanished from main."


def test_an_expiry_after_the_retention_frees_the_space_without_an_alarm():
    first = info()["backup"][0]["label"]
    on_repository("systemctl start pgbackrest-backup@full && pgha-seals run")
    on_repository("apt-get install -y -q faketime")
    later = "env NO_FAKE_STAT=1 faketime -f +15d"
    on_repository("systemctl stop pgha-seals.timer pgha-seals.service")
    on_repository(f"{later} {PGBACKREST} expire && {later} pgha-seals run")
    on_repository("pgha-seals run && systemctl start pgha-seals.timer")
    assert len(info()["backup"]) == 1
    assert on_repository(f"find {REPOSITORY} -path '*/{first}/*'") == ""
    assert protection()["vanished"] == []


def test_a_backup_that_is_expired_early_stays_until_it_is_released():
    on_repository("systemctl start pgbackrest-backup@diff && pgha-seals run")
    label = info()["backup"][-1]["label"]
    on_repository(f"{PGBACKREST} --set={label} expire")
    listing = on_repository("pgha-seals list")
    assert label in listing
    assert [each["seen"] for each in protection()["vanished"]] == [False]
    on_repository(f"pgha-seals release {re.findall(r'^[0-9]+', listing)[0]}")
    assert on_repository(f"find {REPOSITORY} -path '*/{label}/*'") == ""
    assert protection()["vanished"] == []


def test_a_deleted_repository_is_restored(cluster):
    sql("SET ROLE app; CREATE TABLE kept AS SELECT 7 AS n")
    sql("CREATE TABLE gone AS SELECT 1; DROP TABLE gone")
    as_of = f"--as-of={sealed_now()}"
    delete(REPOSITORY)
    sql("UPDATE kept SET n = 8")
    assert "gone" in pgha("accidents", as_of)
    assert "is done" in pgha("restore-table", "public.kept", "--at=latest", as_of, "-y")
    pgha("restore", "latest", as_of, "--confirm=pgha")
    assert sql("TABLE kept") == "7"
    assert {each["seen"] for each in protection()["vanished"]} == {True}


def test_an_additional_repository_is_restored_over_tls(cluster):
    settings = ("pgbackrest_transport=tls", f"pgbackrest_repositories={json.dumps([SECOND])}")
    data = [word for each in settings for word in ("--data", each)]
    bed.deploy(*data)
    assert bed.deploy(*data).changes == []
    sql("CREATE TABLE second AS SELECT 9 AS n")
    options = ("target=latest", "repository=second", f"as_of={sealed_now(SECOND['path'])}")
    delete(SECOND["path"])
    sql("DROP TABLE second")
    words = (word for each in (*options, "confirm=pgha") for word in ("--data", each))
    run = bed.pyinfra("day2/restore.py", "-y", *data, *words)
    assert "Restore of pgha to latest is done" in run.stdout, run.stderr[-3000:]
    assert "pgha backup full --repository second" in run.stderr  # its backups stay deleted
    assert sql("TABLE second") == "9"
