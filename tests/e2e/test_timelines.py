"""A replica that was promoted by hand misleads neither restores nor other replicas."""

import re

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal
from tests.e2e.support.upgrading import pgha

pytestmark = pytest.mark.long
SWITCH = "SELECT pg_logical_emit_message(false, '', ''); SELECT pg_switch_wal();"


def sql(script):
    return bed.sql(bed.primary(), f"\\c app\n{script}")


def leave_a_stray_timeline():
    """Promote a replica, and put it back as the manual says. Return the other replica."""
    promoted, other = (name for name in bed.NODES if name != bed.primary())
    pgha("patronictl", "pause", "--wait")
    bed.sql(promoted, f"SELECT pg_promote(); {SWITCH}")
    bed.on(promoted, "systemctl stop patroni")
    stop = f"{bed.platform().postgresql_bin}/pg_ctl stop -D /data/pgdata"
    bed.on(promoted, stop, user="postgres")
    bed.on(other, "patronictl resume")
    sql(SWITCH * 4)
    bed.on(promoted, "systemctl start patroni")
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    return other


def test_a_replica_from_an_older_backup_follows_the_primary(cluster):
    other = leave_a_stray_timeline()
    pgha("reinit", other, "-y")
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    log = bed.on(other, "journalctl -u patroni").rpartition("created using pgbackrest")
    assert (bool(log[1]), "pg_rewind" in log[2]) == (True, False)


def test_a_later_table_returns_from_a_later_backup():
    pgha("backup", "incr")
    sql("CREATE TABLE later AS SELECT 7 AS n; DROP TABLE later")
    listing = pgha("accidents")
    assert "is ignored, since the cluster has continued" in " ".join(listing.split())
    pgha(*re.findall(r"restore-table .*", listing)[0].split())
    assert sql("TABLE later") == "7"
    assert "restored in" in pgha("test-backup")


def test_the_commands_of_the_check_remove_it():
    table = pgha("check", status=1).partition("\nError: ")[0]  # the error repeats a hint
    commands = re.findall(r"pgha (pgbackrest .* repo-rm .*)", table)
    assert len(commands) == 2
    for command in commands:
        pgha(*command.split())
    assert "pgha-seals release ID" in " ".join(table.split())
    deletions = re.findall(r"(?m)^\d+", bed.on("pgbackrest", "pgha-seals list"))
    bed.on("pgbackrest", f"pgha-seals release {' '.join(deletions)}")
    assert "timelines" not in pgha("check")


def test_a_restore_of_the_cluster_has_the_last_commit():
    leave_a_stray_timeline()
    sql("UPDATE later SET n = 8")
    pgha("restore", "latest", "--confirm", "pgha")
    assert sql("TABLE later") == "8"


def test_what_a_restore_has_abandoned_can_be_read_and_restored():
    moment = sql("SELECT now()")
    sql("SET ROLE app; CREATE TABLE abandoned AS SELECT 9 AS n")
    report = pgha("restore", moment, "--confirm", "pgha")
    assert sql("SELECT to_regclass('abandoned')") == ""
    ((look, timeline),) = re.findall(r"pgha (psql .*(--timeline \d+).*)", report)
    assert "9" in pgha(*look.split(), "-Atc", "TABLE abandoned").splitlines()
    pgha("restore-table", "abandoned", "--at", "latest", *timeline.split(), "--put-back", "-y")
    assert sql("TABLE abandoned") == "9"
    sql("DROP TABLE abandoned")
    pgha("restore", "latest", *timeline.split(), "--confirm", "pgha")
    assert sql("TABLE abandoned") == "9"


def test_without_a_primary_the_user_chooses_between_two_timelines():
    leave_a_stray_timeline()
    sql("CREATE TABLE chosen AS SELECT 10 AS n")
    own, primary = int(archive_wal()[:8], 16), bed.primary()
    for name in sorted(bed.NODES, key=primary.__eq__):
        bed.on(name, "systemctl stop patroni")
    refusal = pgha("restore", "latest", "--confirm", "pgha", status=1)
    assert re.findall(r"timeline (\d+): WAL up to", refusal)[0] == str(own)
    pgha("restore", "latest", "--timeline", str(own), "--confirm", "pgha")
    assert sql("TABLE chosen") == "10"
