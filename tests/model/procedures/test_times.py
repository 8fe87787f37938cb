"""The times that people type."""

import time
from collections.abc import Iterator
from datetime import datetime
from itertools import product

import pytest

from pgha.model.errors import ClusterError
from pgha.model.procedures import times


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


NOW = seconds("2026-03-02 10:00+01:00")


@pytest.fixture(autouse=True)
def in_berlin() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


def test_each_spelling_of_a_time_means_the_same() -> None:
    days = ["2026-03-01 ", "2026-03-01T", "20260301T", " Yesterday  ", ""]
    clocks = {
        "14:30": ["", "+01", " +01:00", "+0100", " CET", " cet"],
        "13:30": ["Z", "z", " UTC", "+00:00"],
        "8:30": ["-05:00", " EST"],
    }
    for day, clock, rest in product(days, clocks, ["", ":00", ":00.000", ":00,0"]):
        for zone in clocks[clock]:
            text = f"{day}{clock}{rest}{zone}"
            wanted = times.Moment(seconds("2026-03-01 13:30Z"), "2026" not in day, not zone)
            assert times.parse(text, NOW) == wanted, text


def test_each_spelling_of_an_age_means_the_same() -> None:
    units = {
        "21600": "s secs seconds",
        "360": "m mins minute",
        "6": "h Hours",
        "0.25": "d days",
    }
    for sign, number, space, end in product(["", "-"], units, ["", " "], ["", " ago"]):
        for unit in units[number].split():
            text = f"{sign}{number}{space}{unit}{end}"
            assert times.parse(text, NOW) == times.Moment(NOW - 6 * 3600, True), text


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("9:00", "2026-03-02 09:00+01"),
        ("10:04", "2026-03-02 10:04+01"),  # of a clock that is ahead
        ("today 14:30", "2026-03-02 14:30+01"),
        ("yesterday", "2026-03-01 00:00+01"),
        ("2025-07-01", "2025-07-01 00:00+02"),
        ("20260301T143512Z", "2026-03-01 14:35:12Z"),
        ("2026-03-01 14+01", "2026-03-01 13:00Z"),
        ("1w", "2026-02-23 10:00+01"),
    ],
)
def test_what_a_text_leaves_out(text: str, meant: str) -> None:
    assert times.parse(text, NOW).at == seconds(meant)


def test_yesterday_is_a_date_also_when_the_clocks_have_changed() -> None:
    now = seconds("2026-03-30 00:30+02")  # 24 hours ago, it was March 28
    assert times.parse("yesterday 01:00", now).at == seconds("2026-03-29 01:00+01")


@pytest.mark.parametrize(
    "text",
    [
        "", "6", "1430", "node1", "UTC", "2 months", "5ms", "25:00", "2:30 PM", "3:12 CST",
        "01.03.2026", "1/2/2026", "2026-02-30", "2026-03-01-12:00", "2026-03-01 14.30Z",
        "20260301-010000", "0001-01-01 00:00+01", "9999-12-31 23:59-12",
    ],
)  # fmt: skip
def test_what_is_no_certain_time_is_refused(text: str) -> None:
    with pytest.raises(ClusterError, match="time"):
        times.parse(text, NOW)


def test_yesterday_is_not_guessed_if_the_zone_has_another_date() -> None:
    with pytest.raises(ClusterError, match="another day in that time zone"):
        times.parse("yesterday 23:00 UTC", seconds("2026-03-02 00:30+01:00"))


def test_a_capital_m_is_not_taken_for_minutes() -> None:
    with pytest.raises(ClusterError, match="minutes or months"):
        times.parse("3M")
