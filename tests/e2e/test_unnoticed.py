"""What differs from the settings, or goes wrong, without an error of its own."""

import json
from contextlib import ExitStack

import pytest

from tests.e2e.support import backups, checks, deadlines
from tests.e2e.support import testbed as bed

pytestmark = pytest.mark.long


def drift() -> dict[str, list[str]]:
    run = bed.pyinfra("day2/drift.py", "-y", "--data", "verify_format=json")
    return dict(json.loads(run.stdout[run.stdout.index("{") :])["drift"])


def test_drift_names_manual_changes_and_a_deploy_repairs_its_own_objects(cluster: None) -> None:
    assert drift() == {}
    primary, file = bed.primary(), "/data/pgdata/postgresql.base.conf"
    bed.sql(
        primary,
        """REVOKE USAGE ON SCHEMA pgbouncer FROM pgbouncer;
        DROP OWNED BY rewind_user; DROP ROLE rewind_user; ALTER ROLE replicator NOLOGIN SUPERUSER;
        GRANT pg_read_all_data TO pgbouncer; GRANT pgbouncer TO app WITH ADMIN TRUE;
        GRANT ALL ON pg_authid TO pgbouncer; ALTER ROLE pgbouncer SET search_path = public;
        GRANT pgbouncer TO replicator GRANTED BY app;
        SELECT pg_terminate_backend(pid) FROM pg_stat_replication""",
    )
    with checks.broken(primary, f"echo temp_file_limit=1GB >>{file}", f"sed -i '$d' {file}"):
        others = " and ".join(name for name in bed.NODES if name != primary)
        assert set(drift()[primary]) >= {
            "Grant PgBouncer's auth_query",
            "Restore the privileges of the cluster's own roles",
            "Set PostgreSQL system passwords",
            f"temp_file_limit in {file} differs from {others}",
        }
    bed.deploy()
    assert drift() == {}
    assert bed.sql(primary, "SELECT has_table_privilege('pgbouncer', 'pg_authid', 'SELECT')") == "f"
    with bed.connect(bed.POOLED) as connection:
        connection.execute("SELECT")


def test_the_check_names_a_role_with_an_md5_password(cluster: None) -> None:
    bed.sql(bed.primary(), "SET password_encryption = md5; CREATE ROLE old LOGIN PASSWORD 'a'")
    logins = checks.described()["logins"]
    bed.sql(bed.primary(), "DROP ROLE old")
    assert "role old has an MD5 password" in logins
    assert "\\password old" in logins


@pytest.mark.parametrize("port", [bed.POOLED, bed.RW])
def test_the_query_of_a_lost_client_ends(cluster: None, port: int) -> None:
    def running() -> int:
        query = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        return int(bed.sql(bed.primary(), query))

    with ExitStack() as stack:
        for _ in range(8):
            client = bed.connect(port).pgconn
            stack.callback(client.finish)
            client.send_query(b"SELECT pg_sleep(3600)")
        bed.wait_until("the queries", lambda: running() == 8, deadlines.COMMAND)
    bed.wait_until("their end", lambda: not running(), deadlines.COMMAND)


def test_a_restore_begins_with_the_last_intact_backup(cluster: None) -> None:
    bed.sql(bed.primary(), "CREATE TABLE kept AS SELECT 7")
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff")
    *_, good, damaged = (backup["label"] for backup in backups.info()["backup"])
    bed.on("pgbackrest", f"truncate -s 0 /data/pgbackrest/backup/pgha/{damaged}/bundle/1")
    status = bed.pyinfra("day2/status.py", "-y")
    assert f"{damaged} cannot be restored" in status.stdout + status.stderr
    run = bed.pyinfra("day2/restore.py", "-y", "--data", "target=latest", "--data", "confirm=pgha")
    assert f"the last intact one, {good}, is used instead" in " ".join(run.stderr.split())
    assert run.code == 0, run.stderr[-4000:]
    assert bed.sql(bed.primary(), "TABLE kept") == "7"
    assert drift() == {}
