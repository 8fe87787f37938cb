"""The script that runs pg_rewind for Patroni, between two real servers."""

import os
import shutil
import subprocess

import pytest

from pgha.agents.common import origin
from pgha.agents.early_failover.postgres import Postgres
from pgha.model.diagnosis.why.events import parse
from pgha.operations.util import files
from tests.support.local_postgres import Server, needs_postgres, running_server

pytestmark = needs_postgres


@pytest.mark.parametrize("commits", [0, 1, 3])
def test_a_rewind_logs_the_commits_that_it_discards_and_the_primary_writes_afterwards(commits):
    with running_server() as old:
        new, options = replica_of(old)
        try:
            new.sql("SELECT pg_promote(); CHECKPOINT;")
            old.sql("".join(f"CREATE TABLE t{number} ();" for number in range(commits)))
            old.run("pg_ctl", "stop", "-D", old.data)
            before = new.sql("SELECT txid_current()")
            os.mkfifo(old.data / "like-the-mark")
            logged = rewind(old, new)
            assert (old.data / "like-the-mark").is_fifo(), "pg_rewind would remove the mark"
            assert not (old.data / origin.REWINDING).exists()
            assert int(new.sql("SELECT txid_current()")) == int(before) + 2
        finally:
            new.run("pg_ctl", "stop", "-D", new.data, "-m", "immediate")
            (old.data / "standby.signal").touch()
            old.run("pg_ctl", "start", "-D", old.data, "-l", old.home / "log", "-o", options)
    events = parse("node1", [f"1.0 pgha-rewind[7]: {logged}"])
    assert [int(event.values[0].split()[0]) for event in events] == ([commits] if commits else [])
    assert commits or logged == "pg_rewind has discarded no commit"


def test_a_replica_that_was_promoted_by_hand_reports_the_timeline_of_the_primary_again():
    with running_server() as primary:
        stray, options = replica_of(primary)
        stray.sql("SELECT pg_promote(); CREATE TABLE stray ();")
        stray.run("pg_ctl", "stop", "-D", stray.data)
        primary.sql("CREATE TABLE kept ();")
        rewind(stray, primary)
        (stray.data / "standby.signal").touch()
        stray.run("pg_ctl", "start", "-D", stray.data, "-l", stray.home / "log", "-o", options)
        try:
            assert stray.sql("SELECT to_regclass('kept'), to_regclass('stray')") == "kept|"
            assert Postgres(str(stray.bin), stray.data, stray.port).timeline() == 1
        finally:
            stray.run("pg_ctl", "stop", "-D", stray.data, "-m", "immediate")


def replica_of(old):
    """Return a running replica, and its options."""
    new = Server(old.home / "new")
    new.home.mkdir()
    shutil.chown(new.home, "postgres")
    old.sql("ALTER SYSTEM SET wal_log_hints = on; ALTER SYSTEM SET wal_keep_size = '1GB';")
    old.run("pg_ctl", "restart", "-D", old.data, "-l", old.home / "log")
    old.run("pg_basebackup", "-D", new.data, "-R", "-N", "-c", "fast")
    options = f"-c fsync=off -c listen_addresses= -k {new.home}"
    new.run("pg_ctl", "start", "-D", new.data, "-l", new.home / "log", "-o", options)
    return new, options


def rewind(old, new):
    """Run the script, and return what it has sent to the journal."""
    journal = old.home / "systemd-cat"
    journal.write_text("#!/bin/sh\ncat\n")
    journal.chmod(0o755)
    script = files.render("patroni/pgha-pg-rewind.j2", bin=old.bin, mark=origin.REWINDING)
    source = f"host={new.home} port={new.port}"
    return subprocess.run(
        ["sh", "-c", script, "sh", "--no-sync", "-D", old.data, "--source-server", source],
        env={"PATH": f"{old.home}:/usr/bin:/bin"}, user="postgres", cwd="/",
        stdout=subprocess.PIPE, text=True, check=True,
    ).stdout.strip()  # fmt: skip
