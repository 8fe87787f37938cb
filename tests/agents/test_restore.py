"""pgha-restore, run against a real PostgreSQL of this machine.

A short script takes the place of pgBackRest and copies files. The tests are skipped without
PostgreSQL's binaries or without a user postgres to run them as.
"""

import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from pgha.agents.restore.state import Restore
from pgha.model.postgres.session import DATABASES, dbname, options_by_version
from pgha.model.procedures.restore.targets import Target
from pgha.model.settings.databases import OWN_ROLES
from pgha.model.sql import name_of
from tests.support import agents, tripwires
from tests.support.local_postgres import BINARIES, needs_postgres, temporary_home

pytestmark = [pytest.mark.slow, needs_postgres]
LATEST = Target("latest")
INTRUDER = Path(tripwires.__file__).with_name("intruder.sql")
PGBACKREST = """#!/bin/sh
for word; do case $word in
    --pg1-path=*) path=${word#*=} ;; --set=*) set=${word#*=} ;; --*) ;; *) break ;;
esac; done
echo "$*" >>{home}/calls
while [ "${1#--}" != "$1" ]; do shift; done
case $1 in
    restore) rm -rf "$path"/* && cp -a {home}/backups/$set/. "$path"/ ;;
    archive-get)
        [ "$(cat {home}/unreadable 2>/dev/null)" != "$2" ] || exit 103
        cp {home}/archive/$2 "$3" 2>/dev/null || exit 1 ;;
    archive-push)
        name={home}/archive/${2##*/}
        if [ -e $name ]; then cmp -s $name $2; else cp $2 $name.new && mv $name.new $name; fi ;;
esac
"""


class Sandbox:
    """A primary that archives its WAL, its backups, and a restore beside its data."""

    def __init__(self, home: Path) -> None:
        self.home, self.data, self.work = home, home / "data", home / "data.restore"
        self.restored = home / "data.restored"
        self.path = f"{home}/bin:{BINARIES[-1]}"
        self.before_row_3, self.segment_of_row_3 = LATEST, ""
        for name in ("bin", "archive", "backups", "run", "run2"):
            (home / name).mkdir()
            (home / name).chmod(0o700)
        (home / "bin/pgbackrest").write_text(PGBACKREST.replace("{home}", str(home)))
        (home / "bin/pgbackrest").chmod(0o755)
        subprocess.run(["chown", "-R", "postgres", home], check=True)
        self.sh("initdb -D data -A trust -U postgres --no-sync -E UTF8 --locale C >/dev/null")
        options = {
            "archive_mode": "on", "fsync": "off", "listen_addresses": "", "port": 5999,
            "unix_socket_directories": f"{home}/run", "max_logical_replication_workers": 0,
            "archive_command": f"pgbackrest --stanza=pgha --pg1-path={self.data} archive-push %p",
        }  # fmt: skip
        with (self.data / "postgresql.conf").open("a") as file:
            file.writelines(f"{name} = '{value}'\n" for name, value in options.items())

    def sh(self, line: str, check: bool = True) -> str:
        """Return the output of a command; without `check`, its exit status and all output."""
        done = subprocess.run(
            ["/bin/bash", "-c", line], cwd=self.home, user="postgres", capture_output=True,
            env={"PATH": f"{self.path}:/usr/bin:/bin"}, text=True, timeout=60,
        )  # fmt: skip
        assert done.returncode == 0 or not check, f"{line}\n{done.stdout}{done.stderr}"
        return done.stdout.strip() if check else f"{done.returncode} {done.stdout}{done.stderr}"

    def start(self, data: str = "data") -> None:
        self.sh(f"pg_ctl -D {data} -w -l {self.home}/log start >/dev/null")

    def stop(self, data: str = "data") -> None:
        self.sh(f"pg_ctl -D {data} -w -m fast stop >/dev/null")

    def sql(self, *queries: str) -> str:
        words = " ".join(f'-c "{query}"' for query in queries)
        return self.sh(f"psql -XAtq -h {self.home}/run -p 5999 -U postgres postgres {words}")

    def back_up(self, label: str) -> None:
        self.sh(
            f"pg_basebackup -h {self.home}/run -p 5999 -U postgres -X none -c fast --no-sync"
            f" -D backups/{label} 2>/dev/null"
        )

    def run(self, step: str, target: Target = LATEST, config: str = "", **changes: Any) -> str:
        """Return the exit status of a step and its output. Only a clone has a `config`."""
        data = changes.pop("directory", self.restored)
        pgbackrest = f"pgbackrest {config and '--config='}{config} --pg1-path={data} --repo=2"
        settings = Restore(
            program=f"{self.home}/script", work_dir=str(self.work), data_dir=str(data),
            live_dir=str(self.home / "live"),
            run_dir=f"{self.home}/run2", port=5999, stanza="pgha", pgbackrest=pgbackrest.split(),
            is_clone=bool(config), as_of="", backups=["one"],
            target=target.recovery_setting.replace("'", ""), inclusive=target.inclusive,
            timeline=1, follow="1", highest=self.newest_timeline, shared_buffers="128MB",
            wal_script="", options=options_by_version(), list_databases=DATABASES,
            is_suspect=False, own_roles=sorted(OWN_ROLES),
        )  # fmt: skip
        agents.install_restore(replace(settings, **changes), self.path)
        return self.sh(f"sh {self.home}/script {step}", check=False)

    def remove_restore(self) -> None:
        """Remove what an earlier restore has left."""
        self.sh("rm -rf data.restore* && mkdir -p run2 data.restore && mkdir -m 700 data.restored")

    @property
    def archived(self) -> set[str]:
        return {file.name for file in (self.home / "archive").iterdir()}

    @property
    def newest_timeline(self) -> int:
        return max(int(name[:8], 16) for name in self.archived)

    @property
    def mark(self) -> str:
        path = self.work / "mark"
        return path.read_text().strip() if path.exists() else ""

    @property
    def log(self) -> str:
        return (self.work / "log").read_text()

    def query(self, query: str, data: str = "data.restored") -> str:
        """Start a stopped database, return the result of a query and stop it again."""
        socket = f"{self.home}/run2"
        self.sh(f"pg_ctl -D {data} -w -l {self.home}/log start -o '-k {socket}' >/dev/null")
        result = self.sh(f'psql -XAtq -h {socket} -p 5999 -U postgres postgres -c "{query}"')
        self.stop(data)
        return result

    def rows(self, data: str = "data.restored") -> str:
        return self.query("SELECT string_agg(n::text, ',' ORDER BY n) FROM t", data)


@pytest.fixture(scope="module")
def primary() -> Iterator[Sandbox]:
    """Row 1, backup one, row 2, the restore point "before row 3", backup two, row 3.

    It has an enabled subscription, a job and databases of tripwires from the beginning.
    """
    home = Path(tempfile.mkdtemp(prefix="pgha-"))
    made = Sandbox(home)
    made.start()
    made.sql("CREATE TABLE t (n int)", "INSERT INTO t VALUES (1)")
    made.sql(
        "CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1' PUBLICATION p"
        " WITH (connect = false, slot_name = 's')",
        "ALTER SUBSCRIPTION s ENABLE",
    )
    # Like those of pg_cron.
    made.sql("CREATE SCHEMA cron", "CREATE TABLE cron.job AS SELECT 1 AS jobid, true AS active")
    made.sql(
        "CREATE FUNCTION cron.fail() RETURNS trigger LANGUAGE plpgsql"
        " AS 'BEGIN RAISE ''pg_cron can only be loaded via shared_preload_libraries''; END'",
        "CREATE TRIGGER invalidate AFTER UPDATE ON cron.job EXECUTE FUNCTION cron.fail()",
    )
    for name, values in ((tripwires.DATABASE, tripwires.HOSTILE), ("plain", tripwires.MILD)):
        objects = tripwires.OBJECTS.replace(tripwires.FILE, f"{home}/tripwires")
        (home / "fill").write_text(
            f"CREATE ROLE {name_of(name)}; CREATE DATABASE {name_of(name)} OWNER {name_of(name)};\n"
            f"\\connect -reuse-previous=on {dbname(name)}\n"
            + tripwires.as_owner(name, objects + tripwires.parameters(name, name, values))
        )
        made.sh(f"psql -Xq -v ON_ERROR_STOP=1 -h {home}/run -p 5999 -f fill")
    made.back_up("one")
    old_settings = home / "backups/one/postgresql.auto.conf"
    old_settings.write_text("archive_timeout = 30\nrecovery_target_time = '2000-01-01'\n")
    (home / "backups/one/patroni.dynamic.json").write_text("{}")
    with (home / "backups/one/postgresql.conf").open("a") as file:  # as Patroni writes it
        file.write("recovery_target = ''\nrecovery_target_lsn = ''\nrecovery_target_xid = ''\n")
    made.sql("INSERT INTO t VALUES (2)", "SELECT pg_create_restore_point('before row 3')")
    made.before_row_3 = Target("time", made.sql("SELECT clock_timestamp()"))
    made.back_up("two")
    made.segment_of_row_3 = made.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")
    made.sql("INSERT INTO t VALUES (3)", "SELECT pg_switch_wal()")
    made.sh("for i in $(seq 100); do ls data/pg_wal/archive_status/*.ready 2>/dev/null"
            " || exit 0; sleep 0.1; done; exit 1")  # fmt: skip
    yield made
    for data in ("data", "data.restored"):
        made.sh(f"pg_ctl -D {data} -m immediate stop", check=False)
    shutil.rmtree(home)


@pytest.fixture
def sandbox(primary: Sandbox) -> Sandbox:
    """The same primary, without a restore beside its data."""
    primary.remove_restore()
    return primary


def test_recovers_to_a_time_while_the_cluster_runs_and_promotes_later(sandbox: Sandbox) -> None:
    target, timeline = sandbox.before_row_3, sandbox.newest_timeline + 1
    before = sandbox.archived
    assert sandbox.run("recover", target).startswith("0 ")
    assert sandbox.mark == "reached with one"
    assert sandbox.archived == before, "the recovery writes nothing to the archive"
    assert not (sandbox.restored / "patroni.dynamic.json").exists()
    assert (sandbox.restored / "postgresql.auto.conf").read_text() == "archive_timeout = 30\n"
    assert sandbox.run("promote", target).startswith("0 ")
    assert sandbox.mark == "promoted"
    assert f"{timeline:08X}.history" in sandbox.archived
    assert f"selected new timeline ID: {timeline}" in sandbox.log
    assert "recovery stopping before commit" in sandbox.log
    assert sandbox.rows() == "1,2"
    assert "pgha: subscriptions s in postgres\n" in sandbox.log
    assert sandbox.query("SELECT active FROM cron.job") == "t"
    for line in (sandbox.home / "calls").read_text().splitlines():
        # It reads from the selected repository only, and archives to all of them.
        if str(sandbox.restored) in line:
            assert ("--repo=2 " in line) == ("archive-push" not in line), line


def test_tries_an_older_backup_if_the_newest_ended_after_the_target(sandbox: Sandbox) -> None:
    target = Target("name", "before row 3")
    assert sandbox.run("recover", target, backups=("two", "one")).startswith("0 ")
    assert "two does not lead to the target" in sandbox.log
    assert sandbox.mark == "reached with one"


def test_recovery_of_an_older_backup_stops_where_the_newer_one_began(sandbox: Sandbox) -> None:
    last = f"{int(sandbox.segment_of_row_3[8:], 16) - 1:016X}"
    backups = ("two", f"one={last}")
    output = sandbox.run("recover", Target("name", "unknown"), backups=backups)
    assert "the target is not in the archive" in output
    assert "one does not lead to the target" in sandbox.log
    assert sandbox.log.count(f'restored log file "{sandbox.segment_of_row_3}"') == 1
    target = Target("name", "before row 3")
    assert sandbox.run("recover", target, backups=backups).startswith("0 ")


def test_promotes_nothing_if_the_target_is_not_in_the_archive(sandbox: Sandbox) -> None:
    target, before = Target("name", "unknown"), sandbox.archived
    output = sandbox.run("recover", target, backups=("two", "one"))
    assert output.startswith("3 ")
    assert "the target is not in the archive" in output
    assert sandbox.run("promote", target).startswith("1 ")
    assert sandbox.archived == before


def test_recovers_to_the_end_of_a_backup_on_its_own_timeline(sandbox: Sandbox) -> None:
    changes: dict[str, Any] = {"backups": ("two",), "follow": "current"}
    assert sandbox.run("recover", Target("backup"), **changes).startswith("0 ")
    assert sandbox.run("promote", Target("backup"), **changes).startswith("0 ")
    assert sandbox.rows() == "1,2"


def test_skips_a_timeline_id_in_use_that_has_no_history_in_the_archive(sandbox: Sandbox) -> None:
    used = sandbox.newest_timeline + 1
    assert sandbox.run("recover", sandbox.before_row_3).startswith("0 ")
    assert sandbox.run("promote", sandbox.before_row_3, highest=used).startswith("0 ")
    assert f"selected new timeline ID: {used + 1}" in sandbox.log


def test_recovers_to_latest_only_in_the_promote_step(sandbox: Sandbox) -> None:
    assert sandbox.run("recover", backups=("two",)).startswith("0 ")
    assert "redo" not in sandbox.log
    assert sandbox.run("promote", backups=("two",)).startswith("0 ")
    assert sandbox.rows() == "1,2,3"


def test_an_unreadable_archive_is_an_error_and_not_the_end_of_wal(sandbox: Sandbox) -> None:
    assert sandbox.run("recover").startswith("0 ")
    unreadable, before = sandbox.home / "unreadable", sandbox.archived
    unreadable.write_text(sandbox.segment_of_row_3)
    try:
        assert sandbox.run("promote").startswith("1 ")
    finally:
        unreadable.unlink()
    assert sandbox.archived == before
    assert sandbox.mark == "reached with one"
    assert sandbox.run("promote").startswith("0 ")
    assert sandbox.rows() == "1,2,3"


def test_a_broken_agent_is_an_error_and_not_the_end_of_wal(sandbox: Sandbox) -> None:
    """Python exits with 1 here, which PostgreSQL would take for the end of the archive."""
    assert sandbox.run("recover").startswith("0 ")
    (module,), before = sandbox.home.glob("lib/*/agents/restore/fetch.py"), sandbox.archived
    failure = f"if {sandbox.segment_of_row_3!r} in sys.argv: import missing\n"
    module.write_text(module.read_text() + failure)
    assert sandbox.sh("./script promote", check=False).startswith("1 ")
    assert sandbox.archived == before
    assert sandbox.mark == "reached with one"


def test_an_earlier_state_of_the_repository_gets_no_wal_yet(sandbox: Sandbox) -> None:
    before = sandbox.archived
    for step in ("recover", "promote"):
        assert sandbox.run(step, as_of="2026-03-01 12:00:00+00").startswith("0 ")
    assert sandbox.archived == before


def test_continues_after_an_interruption_at_any_step(sandbox: Sandbox) -> None:
    target = sandbox.before_row_3
    sandbox.sh("cp -a backups/two/base data.restored/")  # a backup that was half restored
    assert sandbox.run("recover", target).startswith("0 ")
    (sandbox.work / "mark").write_text("restored one\n")  # recovered, but the mark was not written
    assert sandbox.run("recover", target).startswith("0 ")
    assert sandbox.run("promote", target).startswith("0 ")
    timeline = sandbox.newest_timeline
    (sandbox.work / "mark").write_text("reached with one\n")  # promoted, but not marked
    assert sandbox.run("promote", target).startswith("0 ")
    assert sandbox.newest_timeline == timeline, "it is promoted only once"
    assert sandbox.rows() == "1,2"


def test_a_clone_writes_nothing_to_the_archive_and_runs_no_jobs(sandbox: Sandbox) -> None:
    before = sandbox.archived
    assert sandbox.run("recover", config="/original.conf").startswith("0 ")
    assert (sandbox.restored / "postgresql.auto.conf").read_text() == ""
    assert sandbox.run("promote", config="/original.conf").startswith("0 ")
    assert sandbox.archived == before
    assert "--config=/original.conf" in (sandbox.home / "calls").read_text()
    assert sandbox.query("SELECT subname, subenabled FROM pg_subscription") == "s|f"
    assert sandbox.query("SELECT active FROM cron.job") == "f"
    assert "pgha: disabled subscription s in postgres, job 1 in postgres\n" in sandbox.log


def test_a_clone_runs_no_code_of_an_owner(sandbox: Sandbox) -> None:
    assert sandbox.run("recover", config="/original.conf").startswith("0 ")
    assert sandbox.run("promote", config="/original.conf").startswith("0 ")
    assert not (sandbox.home / "tripwires").exists()


@pytest.fixture
def broken_into() -> Iterator[Sandbox]:
    """A stopped primary, whose backup has what an intruder has left."""
    with temporary_home() as home:
        made = Sandbox(home)
        made.sh("mkdir live && cp data/postgresql.conf live/")
        made.start()
        made.sql("CREATE ROLE app LOGIN PASSWORD 'old'", "CREATE SCHEMA cron")
        made.sql("CREATE TABLE cron.job AS SELECT 1 AS jobid, true AS active")
        everyone = "ALTER ROLE ALL SET session_preload_libraries = missing;"
        (home / "fill").write_text(INTRUDER.read_text() + everyone)
        made.sh(f"psql -Xq -v ON_ERROR_STOP=1 -v file={home}/has-run -h {home}/run -p 5999 -f fill")
        made.stop()
        made.sh("rm -f has-run && cp -a data backups/one")
        made.sh("echo \"include 'missing'\" >>backups/one/postgresql.conf")
        made.remove_restore()
        try:
            yield made
        finally:
            made.sh("pg_ctl -D data.restored -m immediate stop", check=False)


def test_a_clone_of_an_earlier_state_disables_and_lists_what_was_planted(
    broken_into: Sandbox,
) -> None:
    made = broken_into
    for step in ("recover", "promote"):
        output = made.run(step, config="/original.conf", is_suspect=True)
        assert output.startswith("0 "), output
    (made.work / "mark").write_text("reached with one\n")  # as after an interruption
    assert made.run("promote", config="/original.conf", is_suspect=True).startswith("0 ")
    lines = (made.work / "review").read_text().splitlines()
    assert {(subject, detail) for subject, detail, gone in map(json.loads, lines) if gone} >= {
        ("ALTER SYSTEM", "shared_preload_libraries"), ("role backdoor", "SUPERUSER"),
        ("role app", "member of pg_execute_server_program"), ("role app", "PASSWORD"),
        ("database postgres", "event trigger on_ddl"), ("database postgres", "job 1"),
        ("all roles", "parameter session_preload_libraries"),
        ("role pg_monitor", "member of postgres"), ("role pg_monitor", "member of backdoor"),
        ("role app", "privilege on archive_command"), ("all roles", "privilege on archive_command"),
    }  # fmt: skip
    left = """SELECT rolname::text FROM pg_authid
        WHERE rolpassword IS NOT NULL OR rolcanlogin OR rolsuper OR rolcreaterole
        UNION ALL SELECT unnest(setconfig) FROM pg_db_role_setting
        UNION ALL SELECT roleid::regrole::text FROM pg_auth_members WHERE member = 'app'::regrole
        UNION ALL SELECT count(*)::text FROM pg_auth_members WHERE member = 'pg_monitor'::regrole
        UNION ALL SELECT parname FROM pg_parameter_acl
        UNION ALL SELECT evtname FROM pg_event_trigger WHERE evtenabled <> 'D'
        UNION ALL SELECT 'job' FROM cron.job WHERE active"""
    assert made.query(left).split() == ["postgres", "work_mem=5MB", "backdoor", "3"]
    assert not (made.home / "has-run").exists()


def test_a_promotion_fails_if_postgres_cannot_log_in(broken_into: Sandbox) -> None:
    made = broken_into
    single = "postgres --single -D data -c shared_preload_libraries= -c session_preload_libraries="
    made.sh(f"echo 'ALTER ROLE postgres NOLOGIN' | {single} postgres")
    made.sh("rm -r backups/one && cp -a data backups/one")
    assert made.run("recover", config="/original.conf", is_suspect=True).startswith("0 ")
    output = made.run("promote", config="/original.conf", is_suspect=True)
    assert output.startswith("1 ")
    assert "is not permitted to log in" in output
    assert "Choose an earlier time" in output


def test_an_undo_promotes_the_old_data_to_an_unused_timeline(sandbox: Sandbox) -> None:
    """This test stops the primary and promotes its own data."""
    sandbox.sql("INSERT INTO t VALUES (4)")
    sandbox.stop()
    timeline = sandbox.newest_timeline + 1
    changes: dict[str, Any] = {"backups": (), "directory": sandbox.data, "follow": "current"}
    assert sandbox.run("promote", **changes).startswith("0 ")
    assert sandbox.newest_timeline == timeline
    assert sandbox.rows("data") == "1,2,3,4"


def test_follows_a_timeline_without_history_if_the_backup_is_on_it(sandbox: Sandbox) -> None:
    assert sandbox.run("recover", backups=("two",)).startswith("0 ")
    assert sandbox.run("promote").startswith("0 ")
    own, backup = sandbox.newest_timeline, sandbox.home / "backups/three"
    history = f"{own:08X}.history"
    sandbox.sh(f"cp -a data.restored {backup} && rm {backup}/pg_wal/{history}")
    sandbox.sh(f"mv archive/{history} kept")
    try:
        sandbox.remove_restore()
        changes: dict[str, Any] = {"backups": ("three",), "timeline": own, "follow": str(own)}
        assert sandbox.run("recover", **changes).startswith("0 ")
        assert sandbox.run("promote", highest=own, **changes).startswith("0 "), sandbox.log
        assert f"selected new timeline ID: {own + 1}" in sandbox.log
    finally:
        sandbox.sh(f"mv kept archive/{history}")


def test_a_name_that_was_used_twice_since_a_backup_is_refused() -> None:
    def point(name: str) -> None:
        made.sql(f"SELECT pg_create_restore_point('{name}')")
        segment = made.sql("SELECT pg_walfile_name(pg_switch_wal())")
        made.sh(f"until [ -e archive/{segment} ]; do sleep 0.05; done")

    def recover(name: str, *backups: str) -> str:
        made.remove_restore()
        return made.run("recover", Target("name", name), backups=backups, follow="2")

    with temporary_home() as home:
        made = Sandbox(home)
        made.start()
        try:
            made.back_up("one")
            point("release")
            point("release 2")
            made.stop()
            made.sh("touch data/standby.signal")
            made.start()
            made.sql("SELECT pg_promote()")
            point("release")
            refusal = recover("release", "one")
            assert refusal.startswith("1 ")
            assert 'several restore points have the name "release"' in refusal
            assert not (made.work / "mark").exists()
            places = refusal.rpartition("oldest first: ")[2].splitlines()[0].split(", ")
            assert len(places) == 2
            for lsn in places:
                made.remove_restore()
                assert made.run("recover", Target("lsn", lsn), follow="2").startswith("0 ")
                assert f'(LSN) "{lsn}"' in made.log
            assert recover("release 2", "one").startswith("0 ")
            assert not (made.restored / "pgha-points").exists()
            made.back_up("two")
            point("release")
            assert recover("release", "two", "one").startswith("0 ")
            assert made.mark == "reached with two"
        finally:
            made.sh("pg_ctl -D data -m immediate stop", check=False)
