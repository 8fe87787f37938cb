"""Read the times that users type. The same text is the same time for every command."""

import re
from datetime import datetime, timedelta
from time import time
from typing import NamedTuple

from pgha.model.errors import ClusterError

# Abbreviations in PostgreSQL's log that mean the same everywhere, unlike CST.
OFFSETS = {
    "UTC": "+00", "GMT": "+00", "WET": "+00", "WEST": "+01", "CET": "+01", "CEST": "+02",
    "EET": "+02", "EEST": "+03", "EST": "-05", "EDT": "-04", "PST": "-08", "PDT": "-07",
}  # fmt: skip
SECONDS = {"S": 1, "M": 60, "H": 3600, "D": 86400, "W": 604800}
DAYS_AGO = {"TODAY": 0, "YESTERDAY": 1}
# A time of day that was just read on another machine's clock does not mean yesterday.
AHEAD_SECONDS = 300
AGE = re.compile(r"-?(\d+(?:\.\d+)?) ?([SMHDW]|(?:SEC|SECOND|MIN|MINUTE|HOUR|DAY|WEEK)S?)(?: AGO)?")
TIME = re.compile(
    r"""(?P<day> \d{4}-\d\d-\d\d | \d{8} | TODAY | YESTERDAY )? (?:(?:^|[T\ _])
    (?P<clock> \d\d?:\d\d (?::\d\d (?:[.,]\d+)?)? | (?<=[T\ ]) (?:\d\d){1,3} ))?
    \ ?(?P<zone> Z | [A-Z]{3,5} | [+-]\d\d (?::?\d\d)? )?""",
    re.VERBOSE,
)


class Moment(NamedTuple):
    """A time, in seconds since the epoch.

    + is_relative: the same text is another time later
    + is_local: the text has no zone, so this machine's applies
    + is_day: the text has no time of day, so this is the start of the day
    """

    at: float
    is_relative: bool
    is_local: bool = False
    is_day: bool = False


def local(at: float, precision: str = "seconds") -> str:
    """Return a time in this machine's zone, with its offset."""
    return datetime.fromtimestamp(at).astimezone().isoformat(" ", precision)


def parse(text: str, now: float | None = None) -> Moment:
    """Return a time such as 2h, 14:30 or 2026-03-01 14:30+01; or raise ClusterError."""
    if moment := find(text, now):
        return moment
    raise ClusterError(
        f"{text!r} is not a time",
        "Write 2h, 03:12, yesterday 23:50 or 2026-03-01 03:12. Add a zone such as UTC or +01:00.",
    )


def find_exact(text: str) -> Moment | None:
    """Like `find`, for commands that replace data: they guess no zone and no time of day."""
    moment = find(text)
    if moment and moment.is_day:
        raise _without_clock(text, local(moment.at)[:10])
    if moment and moment.is_local:
        raise ClusterError(f"{text} has no time zone", f"Add one: {text}+00:00 is UTC.")
    return moment


def find(text: str, now: float | None = None) -> Moment | None:
    """Return None for a text that is no time; raise ClusterError for an ambiguous one."""
    words, now = " ".join(text.upper().split()), time() if now is None else now
    if age := AGE.fullmatch(words):
        if age[2] == "M" and "M" in text:
            raise ClusterError(f"{text} could be minutes or months", "Use min, or d for days.")
        return Moment(max(0, now - float(age[1]) * SECONDS[age[2][0]]), is_relative=True)
    match = TIME.fullmatch(words)
    if not match or not (match["day"] or match["clock"]):
        return None
    day, clock, zone = match.groups("")
    if zone and not clock:  # 2026-03-01-12:00 could also be meant as noon
        raise _without_clock(text, day.lower())
    if len(zone) > 1 and zone.isalpha() and zone not in OFFSETS:
        raise ClusterError(
            f"the time zone {zone} is ambiguous",
            f"Replace it with the offset from UTC: {clock}+00:00 is UTC.",
        )
    padded = f"0{clock}" if clock[1:2] == ":" else clock or "00:00"
    try:
        at = _combine(day, padded + OFFSETS.get(zone, zone), now)
    except ClusterError:
        raise
    except (ValueError, OverflowError):
        return None
    return Moment(at, not day[:1].isdigit(), is_local=not zone, is_day=not clock)


def _combine(day: str, clock: str, now: float) -> float:
    """Return a time of day on a day. Without one, it is the last such time."""
    if day[:1].isdigit():
        return datetime.fromisoformat(f"{day} {clock}").astimezone().timestamp()
    of_day = datetime.fromisoformat(f"2000-01-01 {clock}").timetz()
    today = datetime.combine(datetime.fromtimestamp(now, of_day.tzinfo), of_day)
    if day and today.date() != datetime.fromtimestamp(now).date():
        raise ClusterError(
            f"{day.lower()} is another day in that time zone than on this machine",
            "Write the date, such as 2026-03-01.",
        )
    is_ahead = today.timestamp() > now + AHEAD_SECONDS
    return (today - timedelta(days=DAYS_AGO.get(day, is_ahead))).timestamp()


def _without_clock(text: str, day: str) -> ClusterError:
    return ClusterError(
        f"{text} has no time of day", f"Add it with its time zone, such as {day} 14:30:00+01:00."
    )
