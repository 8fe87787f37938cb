"""When the primary has changed, and which change a user means."""

import re
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import OFFSETS

# Patroni's history has the end of a promotion, which first replays all WAL.
REPLAY_SECONDS = 600
TIME = re.compile(
    r"(?P<day>\d{4}-\d\d-\d\d|TODAY|YESTERDAY)?[T ]?"
    r"(?:(?P<hour>\d\d?)(?P<rest>:\d\d(?::\d\d(?:[.,]\d+)?)?))?"
    rf" ?(?P<zone>Z|[+-][\d:]+|{'|'.join(OFFSETS)})?"
)


class Promotion(NamedTuple):
    """When a member became the primary. `host` is "" for a cluster that has none now."""

    at: float
    host: str


def merge(logged: Iterable[Promotion], recorded: Iterable[Promotion]) -> list[Promotion]:
    """Return the promotions in the journals, and those that only Patroni's history has.

    The journal of a host that is down is missing. The history needs etcd, and is seconds late.
    """
    promotions = sorted(logged)
    for entry in sorted(recorded):
        last = max((each for each in promotions if each.at < entry.at + 1), default=None)
        if not (last and last.host == entry.host and entry.at - last.at < REPLAY_SECONDS):
            promotions.append(entry)
    return sorted(promotions)


def of_history(history: Iterable[Sequence[Any]]) -> list[Promotion]:
    """Return the entries of Patroni's /history that have a time and a member."""
    complete = (entry[3:5] for entry in history if entry[4:])
    return [Promotion(datetime.fromisoformat(at).timestamp(), host) for at, host in complete]


def parse_time(text: str, now: datetime) -> float:
    """Return a time. Without a zone it is local, without a date the last one, and a day is noon."""
    error = ClusterError(
        f"{text!r} is not a time",
        "Write 03:12, yesterday 23:50, 2026-03-01 03:12, or add a zone: UTC, +01:00.",
    )
    match = TIME.fullmatch(" ".join(text.upper().split()))
    if not match or not (match["day"] or match["hour"]):
        raise error
    zone = OFFSETS.get(match["zone"], match["zone"] or "")
    clock = f"{match['hour'] or 12:0>2}{match['rest'] or ':00'}{zone}"
    try:
        today = now.astimezone(datetime.fromisoformat(f"{now:%F} {clock}").tzinfo).date()
        days = {None: today, "TODAY": today, "YESTERDAY": today - timedelta(days=1)}
        time = datetime.fromisoformat(f"{days.get(match['day'], match['day'])} {clock}")
        if not match["day"] and time.astimezone() > now + timedelta(minutes=5):
            time -= timedelta(days=1)
        return time.timestamp()
    except (ValueError, OverflowError):
        raise error from None
