"""What people type to find and undo an accident, and what they get to paste."""

import shlex
import struct
from datetime import datetime

import pytest
from hypothesis import given, strategies

from pgha.agents.accidents import records
from pgha.agents.accidents.detection import Accident
from pgha.agents.common.wal import segment_name
from pgha.model.errors import ClusterError
from pgha.model.procedures import times
from pgha.model.procedures.restore import accidents, names, pitr
from pgha.model.procedures.restore.targets import parse_target

NOW = datetime(2026, 3, 1, 15).timestamp()
ARCHIVE = pitr.Archive(
    frozenset(segment_name(*each) for each in ((1, 2), (1, 3), (1, 9), (2, 3), (2, 5))),
    {2: "1\t0/3000100\tno recovery target specified\n"},
)
HISTORY = pitr.timeline_history(ARCHIVE, 2)
BACKUPS = [pitr.Backup("20260301-010000F", 0, 1, 1, 0x2000028, 0x2000100)]
TABLES = [
    ("public", "orders"),
    ("public", "Orders"),
    ("old", "orders"),
    ("a", "User"),
    ("b", "User"),
]


def accident(action: str, *name: str) -> Accident:
    return Accident(
        xid=7341, time=NOW, stop=0x3E54DA8, action=action, database="my shop", name=[*name],
        name_today=["new", "name"], other_names=[], rows=5, is_estimate=False,
    )  # fmt: skip


@given(strategies.tuples(*[strategies.text('aB.," \n;ß', min_size=1)] * 2))
def test_a_printed_name_means_the_same_table(name: names.Name) -> None:
    (text,) = names.split([names.written(name)])
    assert names.choose(text, [*TABLES, name]) == [name]


@pytest.mark.parametrize("microseconds", [851857590_512596, 851857590_505613])
def test_a_listed_time_is_that_of_its_commit(microseconds: int) -> None:
    commit = records.Record(0, 7341, records.COMMIT, False, [], struct.pack("=q", microseconds))
    time = records.end_of(commit, 18).time
    listed = accidents.document(accident("TRUNCATE", "a", "b") | {"time": time}, HISTORY)
    assert times.parse(str(listed["time"])).at == time


def test_what_imports_and_drills_clean_up_is_no_accident() -> None:
    assert accidents.is_own(accident("DROP DATABASE") | {"database": "pgha_import_trial_9958"})
    assert accidents.is_own(accident("DROP SCHEMA", "pgha_import_2359ff63"))
    assert accidents.is_own(accident("DROP TABLE", "public", "pgha_drill"))
    assert accidents.is_own(accident("DROP TABLE", "repack", "table_16422"))
    assert not accidents.is_own(accident("DROP TABLE", "public", "log_2026"))
    assert not accidents.is_own(accident("DROP DATABASE") | {"database": "pgha"})
    assert not accidents.is_own(accident("DROP TABLE", "pgha_import", "imports"))
    assert not accidents.is_own(accident("DROP TABLE", "public", "pgha_import_notes"))


def test_names_are_read_as_in_sql_and_then_in_any_case() -> None:
    chosen = [names.choose(text, TABLES) for text in ("ORDERS", '"Orders"', "old.*", "a . user")]
    assert chosen == [[name] for name in TABLES[:4]]
    with pytest.raises(ClusterError, match=r'can mean a\."User" and b\."User"'):
        names.choose("user", TABLES)


def test_a_line_of_the_list_is_a_target() -> None:
    _, line = accidents.lines([accident("DELETE", "public", "\033[2J\n1-1-1000000")], HISTORY)
    target = parse_target(f"before:{line}")
    assert line.isprintable()
    assert (target.recovery_setting, target.inclusive) == ("recovery_target_lsn='0/3E54DA8'", "off")
    assert pitr.find_path(target, BACKUPS, ARCHIVE, NOW).timeline == 2


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("7341", "is not a transaction"),
        ("7341-1-3E54DA8", "not in the history of timeline 2"),
        ("7341-2-5000028", "lacks WAL segment"),
        ("7341-1-2000060", "before the end of the oldest backup"),
    ],
)
def test_an_accident_that_recovery_cannot_reach_is_refused(text: str, problem: str) -> None:
    with pytest.raises(ClusterError, match=problem):
        pitr.find_path(parse_target(f"before:{text}"), BACKUPS, ARCHIVE, NOW)


def test_the_search_reads_the_segments_that_recovery_would() -> None:
    expected = [segment_name(*each) for each in ((1, 2), (2, 3), (2, 4), (2, 5))]
    assert pitr.segments_of(ARCHIVE, HISTORY) == expected


def test_a_restore_gives_up_the_timelines_after_its_target() -> None:
    lines = "1\t0/3000100\tfailover\n2\t0/9000000\tfailover\n3\t0/2000200\tbefore LSN 0/2000200"
    archive = pitr.Archive(frozenset({segment_name(3, 9), segment_name(4, 2)}), {4: lines})
    history = pitr.timeline_history(archive, 4)
    assert pitr.segments_of(archive, history) == [segment_name(4, 2)]
    assert not pitr.contains(history, 1, 0x3000000)


def test_only_a_table_with_a_key_gets_the_command_for_rows() -> None:
    parts = [accident("TRUNCATE", "old", "name")]
    assert "--lost-rows" in accidents.undo(parts, HISTORY, lambda: [["my shop", "new", "name"]])
    assert "--put-back" in accidents.undo(parts, HISTORY, lambda: [["other", "new", "name"]])


def test_the_command_for_a_schema_has_all_its_tables() -> None:
    parts = [accident("DROP SCHEMA", "s"), *(accident("DROP TABLE", s, "A b") for s in "st")]
    assert shlex.split(accidents.undo(parts, HISTORY, list)) == [
        "restore-table", "s.*", 't."A b"', "--database", "my shop", "--before", "7341-2-3E54DA8",
        "--put-back",
    ]  # fmt: skip
