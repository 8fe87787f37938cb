"""pgha-archive-get, PostgreSQL's restore_command: when it queries the repository, and when not."""

import json
import os
import time
from pathlib import Path

import pytest

from tests.support.archive_get import HISTORY, NEXT, SEGMENT, UNREACHABLE, Archive


@pytest.fixture
def archive(tmp_path: Path) -> Archive:
    return Archive(tmp_path)


def test_first_request_fails_without_a_query(archive: Archive) -> None:
    assert [archive.get(SEGMENT), archive.get(NEXT)] == [1, 1]
    assert archive.queries == []


def test_second_request_queries_the_repository(archive: Archive) -> None:
    assert [archive.get(SEGMENT), archive.get(SEGMENT)] == [1, 0]
    assert archive.log.read_text() == (f"--stanza=pgha archive-get {SEGMENT} pg_wal/RECOVERYXLOG\n")


def test_an_early_failover_does_not_wait_for_the_repository(archive: Archive) -> None:
    voted = archive.folder / "voted"
    voted.touch()
    assert [archive.get(SEGMENT), archive.get(SEGMENT), archive.queries] == [1, 1, []]
    os.utime(voted, (time.time() - 11,) * 2)  # the other replicas disagree
    assert [archive.get(SEGMENT), archive.get(SEGMENT), archive.queries] == [1, 0, [SEGMENT]]


def test_a_repository_that_delivers_is_queried_at_once(archive: Archive) -> None:
    archive.get(SEGMENT)
    assert [archive.get(name) for name in (SEGMENT, HISTORY, NEXT)] == [0, 0, 0]
    assert archive.queries == [SEGMENT, HISTORY, NEXT]


def test_first_requests_fail_again_after_the_end_of_the_archive(archive: Archive) -> None:
    archive.get(SEGMENT)
    archive.get(SEGMENT)
    archive.set_status(1)
    assert archive.get(NEXT) == 1
    assert archive.get("00000002000000000000000C") == 1
    assert archive.queries == [SEGMENT, NEXT]


def test_a_missing_segment_pauses_queries_for_five_seconds(archive: Archive) -> None:
    archive.set_status(1)
    assert [archive.get(SEGMENT) for _ in range(4)] == [1, 1, 1, 1]
    assert archive.queries == [SEGMENT]
    archive.set_status(0)
    archive.age("missing", 6)
    assert archive.get(SEGMENT) == 0


def test_a_history_that_the_primary_lacks_comes_from_the_repository(archive: Archive) -> None:
    assert [archive.get(HISTORY) for _ in range(2)] == [1, 0]


def test_a_history_in_pg_wal_is_never_queried(archive: Archive) -> None:
    (archive.folder / "pg_wal").mkdir()
    (archive.folder / "pg_wal" / HISTORY).touch()
    assert [archive.get(HISTORY) for _ in range(3)] == [1, 1, 1]
    assert archive.queries == []


def test_the_newest_history_is_delivered_a_second_time(archive: Archive) -> None:
    """Without it PostgreSQL stays on the old timeline, and may replay it beyond its end."""
    fourth, fifth = (HISTORY.replace("3", digit) for digit in "45")
    assert [archive.get(name) for name in (HISTORY, HISTORY, fourth)] == [1, 0, 0]
    archive.set_status(1)
    assert archive.get(fifth) == 1
    archive.set_status(0)
    assert archive.get(fourth) == 0


def test_a_missing_history_pauses_its_queries_for_a_minute(archive: Archive) -> None:
    """A promotion requests a history that cannot exist yet, and must not wait for the answer."""
    archive.set_status(1)
    assert [archive.get(HISTORY) for _ in range(9)] == [1] * 9
    archive.age(f"missing-{HISTORY}", 50)
    assert archive.get(HISTORY) == 1
    assert archive.queries == [HISTORY], "queried more than once a minute"
    archive.set_status(0)
    assert archive.get(SEGMENT) == 1
    assert archive.get(SEGMENT) == 0, "a missing history paused the queries for other files"
    archive.age("delivered", 61)
    archive.age(f"missing-{HISTORY}", 61)
    assert archive.get(HISTORY) == 0


@pytest.mark.parametrize("status", [UNREACHABLE, 124, 137, 255])
def test_a_failed_query_pauses_queries_for_half_a_minute(archive: Archive, status: int) -> None:
    archive.set_status(status)
    archive.get(SEGMENT)
    assert [archive.get(SEGMENT) for _ in range(3)] == [1, 1, 1]
    assert archive.queries == [SEGMENT]
    archive.set_status(0)
    archive.age("failed", 31)
    assert archive.get(SEGMENT) == 0


def test_requests_are_forgotten_after_a_minute(archive: Archive) -> None:
    archive.get(SEGMENT)
    archive.age("requested", 61)
    assert archive.get(SEGMENT) == 1
    assert archive.queries == []


@pytest.mark.parametrize("status", [0, 1, UNREACHABLE])
def test_pg_rewind_always_queries_the_repository(archive: Archive, status: int) -> None:
    """It gives up at the first failure. Only pg_rewind passes an absolute path."""
    archive.set_status(status)
    results = [archive.get(SEGMENT, f"/data/pgdata/pg_wal/{SEGMENT}") for _ in range(3)]
    assert results == [min(status, 1)] * 3
    assert archive.queries == [SEGMENT] * 3


@pytest.mark.parametrize(
    ("state", "age", "pauses"),
    [
        ("shut down", -3600, 15),  # the wait also ends if the clock was set back
        ("shut down", 4, 0),
        ("shut down in recovery", -3600, 0),
        ("in archive recovery", -3600, 0),
    ],
)
def test_only_a_primary_that_has_just_stopped_starts_later(
    archive: Archive, state: str, age: int, pauses: int
) -> None:
    folder = archive.folder
    for name, command in (
        ("pg_controldata", f"echo 'Database cluster state:               {state}'"),
        ("sleep", "echo >>pauses"),
    ):
        (folder / name).write_text(f"#!/bin/sh\n{command}\n")
        (folder / name).chmod(0o755)
    (folder / "global").mkdir()
    for name in ("pauses", "global/pg_control"):
        (folder / name).touch()
    os.utime(folder / "global/pg_control", (time.time() - age,) * 2)
    assert archive.get(HISTORY) == 1
    assert (folder / "pauses").read_text().count("\n") == pauses


def catching_up(
    folder: Path, archived: str, known: dict[int, str], is_delayed: bool = True
) -> Archive:
    """Return the script of a replica that is catching up.

    + archived: a pattern for the files in the repository
    + known: the histories in pg_wal, by timeline
    """
    archive = Archive(folder, is_delayed)
    answer = f'case $3 in {archived}) : >"$4" ;; *) exit $(cat status) ;; esac'
    (folder / "pgbackrest").write_text(f'#!/bin/sh\necho "$*" >>log\n{answer}\n')
    (folder / "pg_controldata").write_text("#!/bin/sh\necho 'Bytes per WAL segment:  16777216'\n")
    (folder / "pg_controldata").chmod(0o755)
    archive.set_status(1)
    (folder / "pgha-archive-delivered").touch()
    (folder / "pg_wal").mkdir()
    for timeline, history in known.items():
        (folder / "pg_wal" / f"{timeline:08X}.history").write_text(history)
    return archive


def test_a_delayed_replica_learns_of_a_new_timeline_first(tmp_path: Path) -> None:
    archive = catching_up(tmp_path, f"{SEGMENT}|{HISTORY}", {})
    assert [archive.get(SEGMENT), archive.get(SEGMENT)] == [1, 1]
    assert archive.get(HISTORY, "pg_wal/RECOVERYHISTORY") == 0
    (tmp_path / "pg_wal" / HISTORY).write_text("1\t0/3000000\tx\n\n2\t0/B000848\tx\n")
    assert archive.get(SEGMENT) == 0


@pytest.mark.parametrize(
    ("segment", "known", "status"),
    [
        (SEGMENT, {3: "2\t0/A000848\tx"}, 1),
        (SEGMENT, {3: "2\t0/9000848\tx"}, 1),
        (SEGMENT, {3: "2\t0/B000000\tx"}, 0),
        (SEGMENT, {3: "2\t1/A0\tx"}, 0),
        (SEGMENT, {3: "2\t0/A000848\tx", 4: "2\t0/C000848\tx"}, 0),  # timeline 3 was abandoned
        (SEGMENT, {3: "2\t0/A000848\tx", 5: "2\t0/C000848\tx"}, 0),
        (SEGMENT, {5: "2\t0/A000848\tx\n\n4\t0/C000848\tx"}, 1),
        (SEGMENT, {2: "1\t0/9000848\tx"}, 0),
        (SEGMENT, {}, 0),
        ("0000001A000000A1000000FE", {27: "26\tA1/FF0000A0\tx"}, 0),
        ("0000001A000000A1000000FF", {27: "26\tA1/FF0000A0\tx"}, 1),
    ],
)
@pytest.mark.parametrize("is_delayed", [False, True])
def test_a_replica_gets_no_wal_beyond_the_end_of_a_timeline(
    tmp_path: Path, segment: str, known: dict[int, str], status: int, is_delayed: bool
) -> None:
    archive = catching_up(tmp_path, segment, known, is_delayed)
    assert archive.get(segment) == status
    assert archive.get(segment, f"{tmp_path}/rewound") == 0, "pg_rewind needs diverged WAL"


@pytest.mark.parametrize("defect", ["exit 1", "exit 127", "kill -9 $$"])
def test_only_a_segment_of_an_earlier_timeline_needs_python(tmp_path: Path, defect: str) -> None:
    later = "00000003000000000000000B"
    archive = catching_up(tmp_path, f"{SEGMENT}|{later}", {3: "2\t0/B000000\tx"}, is_delayed=False)
    (tmp_path / "ends-before").write_text(f"#!/bin/sh\necho $1 >>{tmp_path}/started; {defect}\n")
    assert [archive.get(SEGMENT), archive.get(later)] == [1, 0]
    assert (tmp_path / "started").read_text() == f"{SEGMENT}\n"


def test_a_delayed_replica_looks_for_a_timeline_every_five_seconds(tmp_path: Path) -> None:
    archive = catching_up(tmp_path, f"{SEGMENT}|{NEXT}", {})
    assert [archive.get(SEGMENT), archive.get(NEXT)] == [0, 0]
    assert archive.queries == [SEGMENT, HISTORY, NEXT]
    archive.age(f"looked-{HISTORY}", 6)
    archive.set_status(UNREACHABLE)
    assert archive.get(NEXT) == 1


@pytest.mark.parametrize(
    ("leader", "status"),
    [
        ({}, 1),
        ({"timeline": 3}, 0),
        ({"timeline": 10}, 0),
        ({"name": "node2"}, 0),
        ({"role": "standby_leader"}, 0),
        ({"role": "replica"}, 0),
    ],
)
def test_a_replica_gets_no_timeline_that_is_newer_than_the_primarys(archive, leader, status):
    member = {"name": "node1", "role": "leader", "state": "running", "port": 5432, "timeline": 2}
    members = [member | leader, member | {"name": "node3", "role": "replica", "timeline": 3}]
    (archive.folder / "curl").write_text(f"echo '{json.dumps({'members': members})}'")
    assert [archive.get(HISTORY), archive.get(HISTORY)] == [1, status]


def test_a_history_that_a_promotion_has_found_stays_for_the_replicas(archive: Archive) -> None:
    fetched = archive.folder / "pg_wal/RECOVERYHISTORY"
    fetched.parent.mkdir(exist_ok=True)
    fetched.write_text("2\t0/A000000\tno recovery target specified\n")
    assert [archive.get(HISTORY, "pg_wal/RECOVERYHISTORY") for _ in range(2)] == [1, 0]
    assert fetched.with_name(HISTORY).read_text() == fetched.read_text()


def test_a_site_archives_the_history_that_the_script_has_kept(tmp_path: Path) -> None:
    archive = Archive(tmp_path, has_other_site=True)
    (tmp_path / "pg_wal/archive_status").mkdir(parents=True)
    (tmp_path / "pg_wal/RECOVERYHISTORY").write_text("2\t0/A000000\tno recovery target specified\n")
    assert [archive.get(HISTORY, "pg_wal/RECOVERYHISTORY") for _ in range(2)] == [1, 0]
    assert (tmp_path / f"pg_wal/archive_status/{HISTORY}.ready").exists()


def test_without_the_gate_a_new_leader_gets_the_stray_history_at_once(tmp_path: Path) -> None:
    archive = Archive(tmp_path, has_gate=False)
    leader = {"name": "node1", "role": "leader", "state": "running", "timeline": 2}
    (tmp_path / "curl").write_text(f"[ $3 = /cluster ] && echo '{json.dumps([leader])}'")
    assert [archive.get(HISTORY) for _ in range(4)] == [1] * 4
    assert archive.queries == [HISTORY]
    (tmp_path / "curl").write_text("")
    assert archive.get(HISTORY) == 0


@pytest.mark.parametrize(("archived", "status"), [(HISTORY, 1), (f"{HISTORY}|00000004.history", 0)])
def test_a_delayed_replica_gets_a_skipped_history_only_with_the_leaders(tmp_path, archived, status):
    archive = catching_up(tmp_path, f"{SEGMENT}|{archived}", {})
    leader = {"name": "node1", "role": "leader", "state": "running", "timeline": 4}
    (tmp_path / "curl").write_text(f"echo '{json.dumps([leader])}'")
    assert archive.get(SEGMENT) == 1, "the segment may reach past a fork"
    assert archive.get(HISTORY, "pg_wal/RECOVERYHISTORY") == status
    assert (tmp_path / "pg_wal" / HISTORY).exists() == (status == 0)


@pytest.mark.parametrize(
    ("age", "own", "leaders", "stays"),
    [(61, 2, 2, False), (0, 2, 2, True), (61, 3, 2, True), (61, 2, 3, True), (61, 2, None, True)],
)
def test_a_stray_history_leaves_pg_wal(archive: Archive, age, own, leaders, stays) -> None:
    """PostgreSQL would read it there, and refuse to start."""
    history, control = archive.folder / "pg_wal" / HISTORY, archive.folder / "pg_controldata"
    history.parent.mkdir()
    history.touch()
    os.utime(history, (time.time() - age,) * 2)
    control.write_text(f'#!/bin/sh\necho "Min recovery ending loc\'s timeline: {own}"')
    control.chmod(0o755)
    leader = {"name": "node1", "role": "leader", "state": "running", "timeline": leaders}
    (archive.folder / "curl").write_text(f"echo '{json.dumps([leader] if leaders else [])}'")
    assert [archive.get(HISTORY), archive.queries, history.exists()] == [1, [], stays]
