"""pgha-pg-upgrade and pgha-test-upgrade, and the files that an upgrade has to edit."""

import json

import pytest

from pgha.model.procedures.upgrade.major import WORK
from pgha.operations.procedures.upgrade.major.scripts import BUNDLE, LOG, PG_UPGRADE
from tests.support.rendered import text_of, written
from tests.support.stubs import Host

OLD_BIN, NEW_BIN = (f"/usr/lib/postgresql/{version}/bin" for version in (18, 19))
TEST, COPY = "/usr/local/bin/pgha-test-upgrade", "/data/pgha-restore-test"
CONTROL = "echo 'Latest checkpoint location:  0/7'; echo 'Data page checksum version:  0'"
FAILURE = """logs=~/new/pg_upgrade_output.d/1/log; mkdir -p $logs; cat >$logs/restore.log <<END
pg_restore: connecting to new database "shop"
pg_restore: error: could not execute query: ERROR:  type "gone" does not exist
CREATE USER MAPPING OPTIONS (password 'hidden');
END
exit 1"""


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    for script in (PG_UPGRADE, TEST):
        host.install(script, text_of("debian", "pgbackrest", script))
    for folder in (OLD_BIN, NEW_BIN):
        for name in ("pg_ctl", "initdb", "pg_upgrade", "vacuumdb", "psql"):
            host.stub(f"{folder}/{name}")
        host.stub(f"{folder}/postgres", "echo 'postgres (PostgreSQL) 18.6'")
    host.stub(f"{OLD_BIN}/pg_controldata", CONTROL)
    host.stub("sync")
    host.write("old/PG_VERSION", "18")
    host.write("new/PG_VERSION", "19")
    return host


def step(host, action, *more, old="old", new="new"):
    return host.run(PG_UPGRADE, action, host.path(old), host.path(new), host.root, *more)


def test_the_new_cluster_has_the_checksums_and_the_configuration_of_the_old_one(host):
    host.write("old/pg_hba.conf", "rules")
    assert step(host, "create").returncode == 0
    assert host.calls("^initdb .* --no-data-checksums$")
    assert host.path("new/pg_hba.conf").read_text() == "rules"


def test_a_failure_names_its_cause_without_passwords(host):
    host.stub(f"{NEW_BIN}/pg_upgrade", FAILURE)
    done = step(host, "link")
    assert done.returncode == 1
    assert 'in the database "shop": ERROR: type "gone" does not exist' in done.stderr
    assert "hidden" not in done.stderr + host.path(LOG).read_text()


def test_the_server_stops_after_a_failed_analysis(host):
    host.stub(f"{NEW_BIN}/vacuumdb", "exit 1")
    assert step(host, "analyze").returncode == 1
    assert [call.split()[1] for call in host.calls("^pg_ctl")] == ["start", "stop"]


def upgrade_replica(host, checkpoint="0/7", table="100"):
    """Return whether a replica has taken the primary's bundle."""
    host.write("new/base/5/1259", "new catalog")
    host.path(f"new/base/5/{table}").hardlink_to(host.write("old/base/5/100", "primary"))
    assert step(host, "pack", checkpoint).returncode == 0
    for name in ("100", "100.1", "100_fsm", "1000", "1259", "../../global/1262"):
        host.write(f"replica/base/5/{name}", "replica")
    host.write("replica/postgresql.auto.conf")
    host.path("next").mkdir()
    host.stub(f"{NEW_BIN}/psql", f"base64 ~/new/{BUNDLE} >~/next/pgha-fetched")
    return step(host, "unpack", "primary", old="replica", new="next").returncode == 0


def test_a_replica_gets_the_new_catalog_and_links_its_own_tables(host):
    assert upgrade_replica(host)
    files = {p.name: (p.read_text(), p.stat().st_nlink) for p in host.path("next/base/5").iterdir()}
    linked = dict.fromkeys(("100", "100.1", "100_fsm"), ("replica", 2))
    assert files == {"1259": ("new catalog", 1), **linked}
    assert host.path("next/standby.signal").exists()


@pytest.mark.parametrize("difference", [{"checkpoint": "0/8"}, {"table": "200"}])
def test_a_replica_with_other_data_links_nothing(host, difference):
    assert not upgrade_replica(host, **difference)
    assert host.path("replica/base/5/100").stat().st_nlink == 1


def run_test(host):
    """Return the lines in the result of an upgrade test, by their first word."""
    host.write(f"{COPY}/postgresql.conf", "private\n")
    host.write(f"{COPY}/upgrade-test.settings", "planner\n")
    host.write(f"{COPY}/upgrade-test.statements", "7 YXBw YXBw U0VMRUNU\n")
    host.write(f"{COPY}/data/postgresql.auto.conf", "archive_command")
    host.write(f"{COPY}/data/PG_VERSION", "18")
    host.stub(f"{NEW_BIN}/initdb", 'echo 19 >"$2/PG_VERSION"')
    host.stub(f"{NEW_BIN}/psql", """case $* in *query=*) echo "[\\"$PGUSER\\"]" ;; esac""")
    assert host.run(TEST, "label").returncode == 0
    lines = host.path(f"{COPY}/upgrade-test").read_text().splitlines()
    return dict(line.split(" ", 1) for line in lines)


def test_an_upgrade_test_plans_as_the_application_without_the_clusters_configuration(host):
    result = run_test(host)
    assert [*result] == ["release", "before", "link", "analyze", "after", "finished"]
    assert json.loads(result["after"])[-1] == ["app"]
    configuration = {path.read_text() for path in host.path(COPY).glob("data*/*.conf")}
    assert configuration == {"private\nplanner\n"}


def test_an_upgrade_test_ends_at_its_first_failure(host):
    host.stub(f"{NEW_BIN}/pg_upgrade", "exit 1")
    assert [*run_test(host)] == ["release", "before", "error", "finished"]


# The other files of a member that name the old programs, and why the upgrade need not edit them.
EXEMPT = {
    "any version of psql or pg_ctl works": {
        "/etc/systemd/system/patroni.service.d/pgha.conf", "/usr/local/bin/pgha-failover-slots",
        "/etc/pgha/site.json", "/usr/local/bin/pgha-timelines",
    },
    "the service reads PG_VERSION": {"/etc/pgha/early-failover.json"},
    "listed if there is a postgresql_wal_dir": {
        "/usr/local/bin/pgha-initdb", "/usr/local/bin/pgha-pg-basebackup",
    },
    "the run writes it again before the next backup": {"/usr/local/bin/pgha-restore-test"},
    "part of a procedure": {
        PG_UPGRADE, f"{WORK}/settings", "/var/lib/pgha-adopt/run", "/usr/local/sbin/pgha-restore",
    },
}  # fmt: skip


def test_each_file_that_names_the_old_programs_is_edited_or_exempt():
    files = written("debian")
    naming = {path for (host, path), text in files.items() if "node" in host and OLD_BIN in text}
    edited = json.loads(files["node1", f"{WORK}/settings"])["files"]
    assert naming == {*edited}.union(*EXEMPT.values())
