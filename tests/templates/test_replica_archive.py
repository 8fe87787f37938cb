"""Without a repository host, a replica keeps each segment until the bucket has it."""

import os

import pytest

from pgha.model.cluster import ARCHIVE_PUSH
from tests.support.rendered import text_of
from tests.support.stubs import Host

SEGMENT, NEXT, CLAIM = f"{1:08}{4:016}", f"{1:08}{5:016}", "/usr/local/bin/pgha-claim"
PGBACKREST = f"""case $* in
    *repo-ls*/18-10/{SEGMENT[:16]}) cat ~/archived ;;
    *repo-ls*) printf '%s\\n' 18-10 17-9 ;;
    *archive-push*) ! cat ~/error ;;
esac"""


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    host.install(ARCHIVE_PUSH, text_of("debian", "node4", ARCHIVE_PUSH))
    for name in ("standby.signal", "postmaster.pid", "archived", f"pg_wal/{SEGMENT}"):
        host.write(name)
    host.path("/run/postgresql").mkdir(parents=True)
    host.stub("pgbackrest", PGBACKREST)
    for name in (CLAIM, "sleep", "/usr/lib/postgresql/18/bin/pg_controldata"):
        host.stub(name)
    return host


def push(host, name=SEGMENT, counted="archive-push"):
    """Return the exit status, and the number of some calls."""
    return host.run(ARCHIVE_PUSH, f"pg_wal/{name}").returncode, len(host.calls(counted))


def test_segments_of_the_archive_are_released_with_one_listing(host):
    host.write("archived", f"{SEGMENT}-abc.zst\n{NEXT}-abc.zst\n")
    assert push(host) == (0, 0)
    assert push(host, NEXT, "^pgbackrest") == (0, 0)


def test_a_missing_segment_is_kept_and_pushed_after_two_minutes(host):
    host.write("archived", f"{SEGMENT}.partial-abc.zst\n")
    assert push(host) == (1, 0)
    os.utime(host.path(f"pg_wal/{SEGMENT}"), (0, 0))
    assert push(host) == (0, 1)
    host.write("error", "access denied")
    assert push(host) == (1, 1)


@pytest.mark.parametrize(("name", "status"), [("pgbackrest", 39), (CLAIM, 1), (CLAIM, 2)])
def test_a_segment_is_kept_without_the_bucket_or_its_claim(host, name, status):
    host.write("archived", f"{SEGMENT}-abc.zst\n")
    host.stub(name, f"exit {status}")
    assert push(host) == (1, 0)


def test_a_shutdown_does_not_wait_for_the_primary(host):
    host.write("postmaster.pid", "stopping\n")
    assert push(host, counted="^sleep") == (1, 0)


def test_a_history_is_pushed_at_once(host):
    assert push(host, "00000002.history") == (0, 1)


@pytest.mark.parametrize(
    ("history", "status"), [("1\t0/40000C8", 0), ("1\t0/5000000", 1), ("2\t0/9000000", 0)]
)
def test_a_segment_past_the_end_of_its_timeline_is_not_awaited(host, history, status):
    os.truncate(host.path(f"pg_wal/{SEGMENT}"), 16 << 20)
    host.write("pg_wal/00000003.history", f"{history}\tno recovery target specified\n")
    assert push(host) == (status, 0)
