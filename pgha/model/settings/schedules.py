"""Schedules, as systemd's OnCalendar takes them: see systemd.time(7).

They are checked here, since systemd on the repository host only sees them when a deploy has already
changed other hosts. It still has the last word, for example on a day that a month does not have.
"""

from typing import Annotated

from pydantic import Field


def _list(number: str) -> str:
    """Return a pattern for one part of a date or time: *, 0/5, 1,3 or 8..18/2."""
    entry = rf"(?:{number})(?:\.\.(?:{number}))?(?:/[\d.]+)?"
    return rf"(?:\*|{entry}(?:,{entry})*)"


_DAY_NAME = "(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?"
_DAYS = rf"(?i:{_DAY_NAME}(?:(?:\.\.|-|,){_DAY_NAME})*),?"
_YEAR = _list(r"\d{2}|\d{4}")
_MONTH, _DAY = _list("0?[1-9]|1[0-2]"), _list(r"0?[1-9]|[12]\d|3[01]")
_DATE = rf"(?:{_YEAR}-)?{_MONTH}[-~]{_DAY}"
_HOUR = _list(r"[01]?\d|2[0-3]")
_MINUTE, _SECOND = _list(r"[0-5]?\d"), _list(r"[0-5]?\d(?:\.\d+)?")
_TIME = rf"{_HOUR}:{_MINUTE}(?::{_SECOND})?"
_NAME = "(?i:minutely|hourly|daily|weekly|monthly|quarterly|yearly|annually|(?:semi|bi)-?annually)"
# Europe/Berlin, UTC or Japan, but not Sun.
_ZONE = r"(?:[A-Z]\w*/[\w/+-]+|[A-Z][A-Z-][A-Za-z0-9+-]*|[A-Z][a-z]{3,})"
_MOMENT = rf"{_DAYS}(?: +{_DATE})?(?: +{_TIME})?|{_DATE}(?: +{_TIME})?|{_TIME}|{_NAME}"
_SCHEDULE = rf" *(?:@\d+|(?:{_MOMENT})(?: +{_ZONE})?) *"

Calendar = Annotated[
    str,
    Field(
        pattern=f"^{_SCHEDULE}$",
        description="an OnCalendar expression of systemd, such as Sun 01:00",
    ),
]
OptionalCalendar = Annotated[
    str,
    Field(
        pattern=f"^(?:{_SCHEDULE})?$",
        description='an OnCalendar expression of systemd, such as hourly, or "" for never',
    ),
]
