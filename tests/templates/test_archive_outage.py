"""pgha-archive-outage: when it reserves room and suspends archive_timeout."""

import os
import subprocess
import time

import pytest

from pgha.operations.util import files

RESERVE, STATUS = "pg_wal/pgsql_tmp.pgha-reserve", f"pg_wal/archive_status/{1:024}"
PROGRAMS = {
    "df": "echo 4000 $FREE", "fallocate": "echo $2 >$3", "psql": 'echo "$5" >>statements',
    "push": "test -e is-back", "pgrep": "test -e rewinds",
    "pg_controldata": f"echo REDO WAL file: {3:024}",
}  # fmt: skip


@pytest.fixture
def run(tmp_path, monkeypatch):
    """A function that runs the script while a segment waits, and returns its SQL."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / STATUS).parent.mkdir(parents=True)
    for name, text in PROGRAMS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    script = files.render(
        "pgbackrest/pgha-archive-outage.j2", data_dir=tmp_path, socket_dir=tmp_path, push="push",
        bin=tmp_path, port=1, suspended="999d",
    )  # fmt: skip

    def once(seconds, *present, free=2000, altered=""):
        for name in ("statements", "PG_VERSION", f"pg_wal/{1:024}", f"{STATUS}.ready", *present):
            (tmp_path / name).write_text("")
        (tmp_path / "postgresql.auto.conf").write_text(altered and f"archive_timeout = '{altered}'")
        os.utime(f"{STATUS}.ready", (time.time() - seconds,) * 2)
        environment = {"PATH": f"{tmp_path}:{os.defpath}", "FREE": str(free)}
        subprocess.run(["sh", "-c", script], env=environment, timeout=30)
        return (tmp_path / "statements").read_text().strip()

    return once


@pytest.mark.parametrize(
    ("seconds", "present", "altered", "change"),
    [
        (30, [], "", ""),
        (100, [], "", "SET archive_timeout = '999d'"),
        (100, [], "999d", ""),
        (100, [], "5min", ""),
        (100, ["standby.signal"], "", ""),
        (100, ["pgha-archive-partly"], "", ""),
        (100, ["pgha-archive-partly"], "999d", "RESET archive_timeout"),
        (0, ["standby.signal"], "999d", "RESET archive_timeout"),
        (0, [], "5min", ""),
    ],
)
def test_archive_timeout(run, seconds, present, altered, change):
    assert run(seconds, *present, altered=altered).removeprefix("ALTER SYSTEM ") == change


def test_the_reserve_ends_with_the_backlog(run, tmp_path):
    run(30)
    assert (tmp_path / RESERVE).read_text() == "200M\n"
    assert (run(0), (tmp_path / RESERVE).exists()) == ("", False)


def test_a_full_disk_gets_the_reserve_only_when_the_repository_is_back(run, tmp_path):
    def state():
        return [(tmp_path / name).exists() for name in (RESERVE, f"{STATUS}.done")]

    assert (run(30, RESERVE, free=9), state()) == ("", [True, False])
    assert (run(30, "is-back", "rewinds", free=9), state()) == ("", [True, False])
    (tmp_path / "rewinds").unlink()
    assert (run(30, free=9), state()) == ("CHECKPOINT", [False, True])


def test_the_reserve_outlasts_a_crash_recovery_that_deletes_the_status_of_segments(run, tmp_path):
    for number in (2, 3):
        (tmp_path / f"pg_wal/{number:024}").touch()
        os.utime(f"pg_wal/{number:024}", (1, 1))
    run(0, RESERVE, free=9)
    waiting = sorted(int(path.stem) for path in tmp_path.rglob("*.ready"))
    assert (waiting, (tmp_path / RESERVE).exists()) == ([1, 2], True)
