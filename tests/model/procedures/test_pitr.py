"""Recovery targets, and the backups and timelines that they need."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.agents.common.wal import SEGMENT_BYTES, format_lsn, parse_lsn, restores
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.pitr import (
    Archive,
    Backup,
    HistoryEntry,
    RecoveryPath,
    backup_arguments,
    contains,
    find_path,
    first_missing_segment,
    segment_in_history,
    skip_tablespaces,
    timeline_history,
)
from pgha.model.procedures.restore.targets import Target, parse_target
from pgha.model.procedures.restore.timelines import choose, require_certain

MIB16 = 16 << 20
# Timeline 2 began with a failover in segment 5, and 3 with a failover in segment 9. A restore to
# segment 7 of timeline 2 began timeline 4, and 3 was abandoned.
SWITCH = format_lsn(5 * MIB16 + 100)
HISTORIES = {
    2: f"1\t{SWITCH}\tno recovery target specified\n",
    3: f"1\t{SWITCH}\tno\n\n2\t{format_lsn(9 * MIB16 + 8)}\tno\n",
    4: f"1\t{SWITCH}\tno\n2\t{format_lsn(7 * MIB16 + 50)}\tbefore 2026-03-01\n",
}


def segments(timeline: int, first: int, last: int) -> set[str]:
    return {f"{timeline:08X}00000000{number:08X}" for number in range(first, last + 1)}


ARCHIVE = Archive(
    frozenset(segments(1, 1, 5) | segments(2, 5, 9) | segments(3, 9, 12) | segments(4, 7, 20)),
    HISTORIES,
)


def backup(label: str, timeline: int, number: int, stop_time: int) -> Backup:
    return Backup(label, stop_time, 100 << 20, timeline, number * MIB16 + 40, number * MIB16 + 300)


OLD = backup("20260101-010000F", 1, 2, 1000)
MIDDLE = backup("20260101-010000F_20260102-010000D", 2, 6, 2000)
ABANDONED = backup("20260103-010000F", 3, 11, 3000)
NEW = backup("20260104-010000F", 4, 15, 4000)
ALL = [OLD, MIDDLE, ABANDONED, NEW]
NOW = 5000.0


def at(seconds: float) -> Target:
    return Target("time", "then", timestamp=seconds)


def lsn(number: int, more: int = 0) -> Target:
    bytes_ = number * MIB16 + more
    return Target("lsn", format_lsn(bytes_), lsn=bytes_)


@pytest.mark.parametrize(
    ("text", "target"),
    [
        ("latest", Target("latest")),
        ("20260101-010000F", Target("backup", "20260101-010000F")),
        (MIDDLE.label, Target("backup", MIDDLE.label)),
        ("0/3000060", Target("lsn", "0/3000060", lsn=0x3000060)),
        ("a/f", Target("lsn", "A/F", lsn=(10 << 32) + 15)),
        ("xid:734", Target("xid", "734")),
        ("xid:4294968000", Target("xid", "4294968000")),  # after 4.3 billion transactions
        ("name:before the release", Target("name", "before the release")),
        (
            "1970-01-01 01:00:10.5+01:00",
            Target("time", "1970-01-01 00:00:10.500000+00", timestamp=10.5),
        ),
        ("1970-01-01T00:00:10Z", Target("time", "1970-01-01 00:00:10.000000+00", timestamp=10.0)),
        (
            "1970-01-01 00:00:10 UTC",
            Target("time", "1970-01-01 00:00:10.000000+00", timestamp=10.0),
        ),
        (  # as in PostgreSQL's log
            "1970-01-01 01:00:10.500 CET",
            Target("time", "1970-01-01 00:00:10.500000+00", timestamp=10.5),
        ),
    ],
    ids=lambda value: str(value),
)
def test_parse_target(text: str, target: Target) -> None:
    assert parse_target(text) == target


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ("last night", "not a recovery target"),
        ("yesterday", "has no time of day"),
        ("14:30", "has no time zone"),
        ("1min", "another time in each run"),
        ("yesterday 14:30 UTC", "another time in each run"),
        ("734", "not a recovery target"),  # a transaction or a day? xid:734 is clear
        ("xid:0", "not a recovery target"),
        ("xid:18446744073709551616", "not a recovery target"),
        ("name:", "not a recovery target"),
        ("name:it's", "not a recovery target"),
        ("name:$(reboot)", "not a recovery target"),
        ("2026-02-30 12:00:00Z", "not a recovery target"),
        ("2026-03-01 12:00:00", "has no time zone"),
        ("2026-03-01 12:00:00 CST", "the time zone CST is ambiguous"),  # Chicago or Shanghai
        ("20260101", "has no time of day"),
        ("2026-02-28", r"such as 2026-02-28 14:30:00\+01:00"),
        ("2026-02-28+00:00", "has no time of day"),
        ("2026-02-28 CET", "has no time of day"),
        ("0/123456789", "not a recovery target"),
    ],
)
def test_parse_target_refuses(text: str, part: str) -> None:
    with pytest.raises(ClusterError, match=part) as refusal:
        parse_target(text)
    assert "HINT: " in str(refusal.value)


@given(st.datetimes(min_value=datetime(1970, 1, 2), timezones=st.just(UTC)))
def test_a_time_is_converted_to_utc(time: datetime) -> None:
    target = parse_target(time.isoformat())
    assert target.timestamp == time.timestamp()
    assert parse_target(target.value.replace("+00", " UTC")) == target


@given(st.text(max_size=30))
def test_a_target_needs_no_quoting_in_a_shell(text: str) -> None:
    try:
        target = parse_target(text)
    except ClusterError:
        return
    assert not set(target.value) & set("'\"\\$`\n;&|")


@given(st.integers(min_value=0, max_value=2**64 - 1))
def test_an_lsn_is_parsed_as_it_is_formatted(lsn: int) -> None:
    assert parse_lsn(format_lsn(lsn)) == lsn


def test_a_history_leaves_out_abandoned_timelines() -> None:
    history = timeline_history(ARCHIVE, 4)
    assert [entry.timeline for entry in history] == [1, 2, 4]
    assert history[1] == HistoryEntry(2, 5 * MIB16 + 100, 7 * MIB16 + 50)
    assert not contains(history, ABANDONED.timeline, ABANDONED.stop_lsn)
    assert not contains(history, 2, 8 * MIB16), "timeline 4 left timeline 2 before"


def test_a_missing_history_file_is_refused() -> None:
    with pytest.raises(ClusterError, match="lacks the history file of timeline 4"):
        timeline_history(replace(ARCHIVE, histories={}), 4)


def test_an_archive_of_a_single_timeline_needs_no_history_file() -> None:
    young = Archive(frozenset(segments(4, 8, 9)), {})
    assert timeline_history(young, 4) == (HistoryEntry(4, 0, None),)
    later = backup("later", 4, 8, 1000)
    assert find_path(Target("latest"), [later], young, NOW) == RecoveryPath((later,), 4)
    with pytest.raises(ClusterError, match="lacks the history file of timeline 5"):
        timeline_history(young, 5)


def test_the_segment_of_a_switch_is_read_from_the_new_timeline() -> None:
    history = timeline_history(ARCHIVE, 4)
    names = [segment_in_history(history, number)[:8] for number in (4, 5, 6, 7, 8)]
    assert names == ["00000001", "00000002", "00000002", "00000004", "00000004"]


@given(st.sets(st.integers(min_value=1, max_value=60), min_size=1), st.integers(1, 60))
def test_first_missing_segment(numbers: set[int], start: int) -> None:
    present = frozenset(name for number in numbers for name in segments(1, number, number))
    name, begin = first_missing_segment(
        Archive(present, {}), (HistoryEntry(1, 0, None),), start * MIB16 + 7
    )
    first = next(number for number in range(start, 62) if number not in numbers)
    assert (name, begin) == (f"0000000100000000{first:08X}", first * MIB16)


@given(st.integers(min_value=0, max_value=2**44))
def test_segment_names_are_those_of_postgresql(lsn_: int) -> None:
    name = segment_in_history((HistoryEntry(1, 0, None),), lsn_ // SEGMENT_BYTES)
    begin = (int(name[8:16], 16) << 32) + int(name[16:], 16) * SEGMENT_BYTES
    assert begin <= lsn_ < begin + SEGMENT_BYTES


@pytest.mark.parametrize(
    ("target", "path"),
    [
        (Target("latest"), RecoveryPath((NEW,), 4)),
        (at(4500), RecoveryPath((NEW,), 4)),
        (at(3500), RecoveryPath((MIDDLE,), 4)),  # across a failover, without the abandoned timeline
        (at(1500), RecoveryPath((OLD,), 4)),
        (lsn(15, 300), RecoveryPath((NEW,), 4)),
        (lsn(15, 299), RecoveryPath((MIDDLE,), 4)),
        (lsn(2, 300), RecoveryPath((OLD,), 4)),
        (Target("xid", "734"), RecoveryPath((NEW, MIDDLE, OLD), 4)),
        (Target("name", "x"), RecoveryPath((NEW, MIDDLE, OLD), 4)),
        (Target("backup", MIDDLE.label), RecoveryPath((MIDDLE,), 2)),
        (Target("backup", ABANDONED.label), RecoveryPath((ABANDONED,), 3)),
    ],
    ids=str,
)
def test_find_path(target: Target, path: RecoveryPath) -> None:
    assert find_path(target, ALL, ARCHIVE, NOW) == path


@pytest.mark.parametrize(
    ("target", "part"),
    [
        (at(5001), "is in the future"),
        (at(1000), "is before the end of the oldest backup, 20260101-010000F"),
        (lsn(2, 299), "is before the end of the oldest backup"),
        (lsn(21), "the archive lacks WAL segment 000000040000000000000015"),
        (Target("backup", "20200101-010000F"), "there is no backup 20200101-010000F"),
    ],
    ids=str,
)
def test_find_path_refuses(target: Target, part: str) -> None:
    with pytest.raises(ClusterError, match=part) as refusal:
        find_path(target, ALL, ARCHIVE, NOW)
    assert "HINT: " in str(refusal.value)


def without(*names: str) -> Archive:
    return replace(ARCHIVE, segments=ARCHIVE.segments - set(names))


def test_a_wal_gap_is_refused_only_before_the_target() -> None:
    gap = without("000000040000000000000012")  # segment 18
    with pytest.raises(ClusterError, match="cannot recover to latest"):
        find_path(Target("latest"), ALL, gap, NOW)
    with pytest.raises(ClusterError, match="lacks WAL segment 000000040000000000000012"):
        find_path(lsn(19), ALL, gap, NOW)
    assert find_path(lsn(17), ALL, gap, NOW).backups == (NEW,)
    with pytest.raises(ClusterError, match="lacks WAL segment 00000004000000000000000F"):
        find_path(Target("backup", NEW.label), ALL, without("00000004000000000000000F"), NOW)


def test_without_a_usable_backup_there_is_no_path() -> None:
    with pytest.raises(ClusterError, match="has no complete backup"):
        find_path(Target("latest"), [], ARCHIVE, NOW)
    with pytest.raises(ClusterError, match="no backup belongs to the history of timeline 4"):
        find_path(Target("latest"), [ABANDONED], ARCHIVE, NOW)


def test_backups_with_tablespaces_are_skipped() -> None:
    tablespaces = {NEW.label: ["far at /srv/far"], MIDDLE.label: [], OLD.label: ["far at /srv/far"]}
    assert skip_tablespaces(RecoveryPath((NEW, MIDDLE, OLD), 4), tablespaces) == RecoveryPath(
        (MIDDLE,), 4
    )
    with pytest.raises(ClusterError, match=f"{NEW.label} contains tablespaces.*: far at /srv/far"):
        skip_tablespaces(RecoveryPath((NEW, OLD), 4), tablespaces)


def test_an_older_backup_is_replayed_up_to_the_end_of_the_newer_one() -> None:
    assert backup_arguments([MIDDLE, OLD]) == (MIDDLE.label, f"{OLD.label}={6:016X}")
    assert backup_arguments([OLD]) == (OLD.label,)
    far = backup("20260105-010000F", 4, 256 + 3, 5000)
    assert backup_arguments([far, OLD])[1].endswith("=0000000100000003")


@given(st.lists(st.integers(1, 20), min_size=1, unique=True), st.integers(0, 25 * MIB16))
def test_the_newest_backup_before_the_target_is_used(numbers: list[int], lsn_: int) -> None:
    archive = Archive(frozenset(segments(1, 1, 22)), {})
    backups = [backup(f"202601{n:02}-010000F", 1, n, n) for n in numbers]
    target = Target("lsn", format_lsn(lsn_), lsn=lsn_)
    try:
        (chosen,) = find_path(target, backups, archive, NOW).backups
    except ClusterError:
        assert lsn_ < min(backup.stop_lsn for backup in backups) or lsn_ >= 23 * MIB16
        return
    assert chosen.stop_lsn <= lsn_ < 23 * MIB16
    assert not [b for b in backups if chosen.stop_lsn < b.stop_lsn <= lsn_]


def test_earlier_restores_are_found_in_a_history() -> None:
    history = "1\t0/3000000\tno recovery target specified\n\n"
    history += "2\t0/5000000\tbefore 2026-03-01 14:29:07.5+00\n"
    assert restores(history, parse_lsn("0/4000000")) == ["before 2026-03-01 14:29:07.5+00"]
    assert restores(history, parse_lsn("0/6000000")) == []


@pytest.mark.parametrize(("primary", "timeline", "strays"), [(3, 3, [4]), (4, 4, []), (5, 4, [])])
def test_a_restore_follows_the_timeline_of_the_primary(primary, timeline, strays):
    archive = ARCHIVE.of_primary(primary)
    path = find_path(Target("latest"), [backup("old", 1, 2, 100)], archive, 200)
    assert (path.timeline, archive.strays) == (timeline, strays)


def test_a_chosen_timeline_leads_to_what_a_restore_has_abandoned() -> None:
    archive = choose(ARCHIVE.of_primary(4), 3)
    assert find_path(Target("latest"), ALL, archive, NOW) == RecoveryPath((ABANDONED,), 3)
    assert find_path(at(2500), ALL, archive, NOW) == RecoveryPath((MIDDLE,), 3)
    assert archive.strays == []


def test_an_unknown_timeline_is_refused_with_a_list_of_all() -> None:
    with pytest.raises(ClusterError, match="the archive has no timeline 5") as refusal:
        choose(ARCHIVE, 5)
    assert refusal.value.hint.splitlines()[1::3] == [
        "  timeline 1: WAL up to 000000010000000000000005",
        "  timeline 4: WAL up to 000000040000000000000014, left timeline 2 at 0/7000032"
        " (before 2026-03-01)",
    ]


FORKED = Archive(frozenset(segments(1, 1, 18) | segments(2, 5, 12)), {2: HISTORIES[2]})


def test_two_timelines_that_only_times_would_decide_between_are_both_shown() -> None:
    with pytest.raises(ClusterError, match="which of the timelines 1 and 2") as refusal:
        require_certain(FORKED, [OLD])
    assert "up to 000000010000000000000012\n" in refusal.value.hint
    assert "up to 00000002000000000000000C, left timeline 1" in refusal.value.hint


@pytest.mark.parametrize(
    ("archive", "backups", "timeline"),
    [
        pytest.param(FORKED.of_primary(1), [OLD], 1, id="a running primary"),
        pytest.param(FORKED, [OLD, MIDDLE], 2, id="a backup of the newest timeline"),
        pytest.param(ARCHIVE, [OLD], 4, id="the newest timeline reaches furthest"),
        pytest.param(
            replace(FORKED, segments=frozenset(segments(1, 1, 5))), [OLD], 2, id="a new one"
        ),
    ],
)
def test_other_evidence_decides(archive: Archive, backups: list[Backup], timeline: int) -> None:
    require_certain(archive, backups)
    assert archive.timeline == timeline


def test_no_older_backup_is_tried_for_a_restore_point_that_may_be_out_of_reach() -> None:
    """It would lead to an earlier point of the same name."""
    point, path = parse_target("name:release"), RecoveryPath((NEW, MIDDLE, OLD), 4)
    assert find_path(point, ALL, ARCHIVE, NOW) == path
    with_gap = Archive(ARCHIVE.segments - segments(4, 17, 17), HISTORIES)
    assert find_path(point, ALL, with_gap, NOW).backups == (NEW,)
    readable: dict[str, list[str]] = {NEW.label: [], OLD.label: []}
    assert skip_tablespaces(path, readable, is_named=True).backups == (NEW,)


def test_latest_is_refused_if_the_wal_ends_before_the_last_timeline_begins() -> None:
    histories = {2: HISTORIES[2]}
    assert find_path(Target("latest"), [OLD], Archive(frozenset(segments(1, 1, 4)), histories), NOW)
    with pytest.raises(ClusterError, match="lacks WAL segment 000000010000000000000004"):
        find_path(Target("latest"), [OLD], Archive(frozenset(segments(1, 1, 3)), histories), NOW)
