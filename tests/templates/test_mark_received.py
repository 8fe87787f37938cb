"""pgha-mark-received, PostgreSQL's recovery_end_command: which segments are archived again."""

import os
import subprocess

import pytest

from pgha.agents.common.wal import segment_name
from pgha.model.cluster import MARK_RECEIVED
from pgha.model.postgres.patroni_config import dynamic_configuration
from tests.support.clusters import cluster_with
from tests.support.rendered import text_of
from tests.support.stubs import Host

# After a promotion, the last checkpoint is still that of the old timeline.
CONTROL_DATA = """echo "Latest checkpoint's TimeLineID:       4"
echo "Min recovery ending loc's timeline:   10"
echo "Bytes per WAL segment:                16777216"
"""
# Timeline 2 ended in segment 5, and timeline 4 at the end of segment 0x1E2.
HISTORY = "2\t0/50000C8\tno recovery target specified\n\n4\t1/E3000000\tno recovery target\n"
STATUS = "pg_wal/archive_status"


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    host.install(MARK_RECEIVED, text_of("debian", "node1", MARK_RECEIVED))
    host.stub("/usr/lib/postgresql/18/bin/pg_controldata", CONTROL_DATA)
    host.write("PG_VERSION", "18\n")
    host.write("pg_wal/0000000A.history", HISTORY)
    host.path(STATUS).mkdir()
    host.path("/run/postgresql").mkdir(parents=True)
    return host


def marks_after(host, name, mark):
    """Run the script on a file with a mark, or without one, and return its marks."""
    host.write(f"pg_wal/{name}")
    if mark:
        os.utime(host.write(f"{STATUS}/{name}.{mark}"), (0, 0))
    done = host.run(MARK_RECEIVED)
    assert (done.returncode, done.stderr) == (0, "")
    return [path.suffix[1:] for path in host.path(STATUS).glob(f"{name}.*")]


@pytest.mark.parametrize("is_standby", [False, True])
@pytest.mark.parametrize("mark", ["done", ""])
@pytest.mark.parametrize(
    ("name", "is_needed"),
    [
        (segment_name(2, 4), True),
        (segment_name(2, 5), False),  # incomplete, or continues with abandoned WAL
        (segment_name(2, 6), False),
        (segment_name(3, 5), False),  # a stray timeline
        (segment_name(4, 5), True),
        (segment_name(4, 0x1E2), True),  # awk must not take this name for a number
        (segment_name(4, 0x1E3), False),
        (f"{segment_name(2, 4)}.partial", False),
        (f"{segment_name(2, 4)}.00000028.backup", False),
        ("00000004.history", False),  # pgBackRest would overwrite that of the archive
    ],
)
def test_only_complete_segments_of_ancestors_are_marked(host, name, is_needed, mark, is_standby):
    if is_standby:
        host.write("standby.signal")
    assert marks_after(host, name, mark) == (["ready"] if is_needed else [mark] * bool(mark))
    assert host.path("/run/postgresql/pgha-received").read_text().split() == [name] * is_needed


@pytest.mark.parametrize(("mark", "expected"), [("done", ["ready"]), ("", [])])
def test_a_standby_also_marks_what_it_has_completed_on_its_timeline(host, mark, expected):
    host.write("standby.signal")
    assert marks_after(host, segment_name(10, 0x1E3), mark) == expected


def test_a_promotion_ignores_a_later_timeline(host):
    host.write("pg_wal/0000000C.history", f"{HISTORY}11\t2/0\tpromoted by hand\n")
    assert marks_after(host, segment_name(11, 0x1E3), "done") == ["done"]


def test_only_an_old_backlog_looks_old(host):
    waiting, received = segment_name(2, 3), segment_name(2, 4)
    marks_after(host, waiting, "ready")
    marks_after(host, received, "done")
    assert host.path(f"{STATUS}/{waiting}.ready").stat().st_mtime == 0
    assert host.path(f"{STATUS}/{received}.ready").stat().st_mtime > 0


def test_a_segment_that_already_waits_does_not_count_as_received(host):
    """The archive may have refused it, so its name in a listing must not release it."""
    assert marks_after(host, segment_name(2, 3), "ready") == ["ready"]
    assert host.path("/run/postgresql/pgha-received").read_text() == ""


def test_a_host_without_the_script_can_be_promoted(tmp_path):
    """PostgreSQL stops after an exit status above 125."""
    recovery = dynamic_configuration(cluster_with())["postgresql"]["recovery_conf"]
    command = recovery["recovery_end_command"].replace(MARK_RECEIVED, f"{tmp_path}/missing")
    assert subprocess.run(["sh", "-c", command]).returncode == 1
