"""pgha-timelines: which numbers a promotion skips, and when it waits for the repository."""

import os
import subprocess
import time

import pytest

from pgha.operations.util import files
from pgha.operations.util.wait import within
from tests.support.local_postgres import Server, needs_postgres, running_server, temporary_home


@pytest.fixture
def run(tmp_path):
    """Run the script, and return the timelines in pg_wal and those that it has queried."""
    script = files.render(
        "pgbackrest/pgha-timelines.j2",
        stanza="pgha", socket_dir=tmp_path, data_dir=tmp_path, unreachable=tmp_path / "unreachable",
        psql="sh psql", port=Server.port,
    )  # fmt: skip
    (tmp_path / "psql").write_text("echo t")
    for name in ("pg_wal", "archive"):
        (tmp_path / name).mkdir()
    (tmp_path / "pgbackrest").write_text('#!/bin/sh\necho "$4" >>log\ncp "archive/$4" "$5"\n')
    (tmp_path / "pgbackrest").chmod(0o755)

    def run(command):
        (tmp_path / "log").write_text("")
        path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        subprocess.run(["sh", "-c", script, "-", command], env=path, timeout=30, check=True)
        kept = sorted(int(file.name[:8], 16) for file in (tmp_path / "pg_wal").iterdir())
        queried = [int(name[:8], 16) for name in (tmp_path / "log").read_text().split()]
        return kept, queried

    return run


def put(folder, timelines):
    for timeline in timelines:
        (folder / f"{timeline:08X}.history").write_text("1\t0/A000000\tx\n")


@pytest.mark.parametrize(
    ("own", "archived", "reserved"),
    [([], [], []), ([], [2], [2]), ([2], [2, 4], []), ([2, 9], [2, 9, 10, 11], [10, 11])],
)
def test_it_reserves_the_numbers_that_a_promotion_would_take(
    run, tmp_path, own, archived, reserved
):
    put(tmp_path / "pg_wal", own)
    put(tmp_path / "archive", archived)
    assert run("reserve")[0] == own + reserved
    for timeline in reserved:
        assert (tmp_path / f"pg_wal/{timeline:08X}.history").read_text().startswith("1\t")


def test_a_look_changes_nothing_and_saves_the_promotion_its_queries(run, tmp_path):
    put(tmp_path / "archive", [2])
    assert run("look") == ([], [2, 3])
    assert run("reserve") == ([2], [])


def test_an_old_answer_does_not_count(run, tmp_path):
    run("look")
    put(tmp_path / "archive", [2])
    os.utime(tmp_path / "pgha-timelines-00000002.history", (time.time() - 11,) * 2)
    assert run("reserve") == ([2], [2, 3])


def test_a_repository_that_hangs_is_queried_once(run, tmp_path):
    (tmp_path / "pgbackrest").write_text('#!/bin/sh\necho "$4" >>log\nexec sleep 60\n')
    assert [run("look"), run("reserve")] == [([], [2]), ([], [])]


def test_a_bucket_that_is_unreachable_is_not_queried(run, tmp_path):
    (tmp_path / "unreachable").touch()
    assert run("reserve") == ([], [])


@pytest.mark.slow
@needs_postgres
def test_a_history_is_not_copied_while_its_fork_waits_to_be_replayed(run, tmp_path):
    """PostgreSQL would follow it, and so would each restore after the promotion."""

    def write():
        primary.sql("SELECT pg_logical_emit_message(true, 'a', 'b')")
        end = primary.sql("SELECT pg_current_wal_flush_lsn()")
        assert within(lambda: has("receive", end), 30)
        return end

    def has(kind, lsn):
        return replica.sql(f"SELECT pg_last_wal_{kind}_lsn() >= '{lsn}'") == "t"

    def is_copied(fork):
        for file in (*tmp_path.glob("pg_wal/*"), *tmp_path.glob("pgha-timelines-*")):
            file.unlink()
        (tmp_path / "archive/00000003.history").write_text(f"1\t0/10\tx\n\n2\t{fork}\tx\n")
        put(tmp_path / "pg_wal", [2])
        return run("reserve")[0] == [2, 3]

    with running_server() as primary, temporary_home() as home:
        replica = Server(home)
        primary.run("pg_basebackup", "-RN", "-c", "fast", "-D", replica.data)
        replica.start()
        try:
            psql = f'exec {replica.bin}/psql -h {home} -U postgres "$@"'
            (tmp_path / "psql").write_text(psql)
            replica.sql("SELECT pg_wal_replay_pause()")
            fork, end = write(), write()
            assert not is_copied(fork)
            assert not is_copied("FF/0"), "its new history would run backwards"
            replica.sql("SELECT pg_wal_replay_resume()")
            assert within(lambda: has("replay", end), 30)
            assert is_copied(fork)
        finally:
            replica.run("pg_ctl", "stop", "-D", replica.data, "-m", "immediate")
        assert not is_copied(fork), "PostgreSQL does not answer"
