"""Targets of a point-in-time recovery, as `--data target=` describes them."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from pgha.agents.common.wal import LSN, format_lsn, parse_lsn
from pgha.model.errors import ClusterError
from pgha.model.procedures import times

TARGET_HINT = (
    "The target is latest, a time with its zone (2026-03-01 14:30:00+01:00), an age (2h),"
    " an LSN (0/3000060), xid:<number>, name:<restore point> or the label of a backup."
)
LABEL = re.compile(r"\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?")
# A transaction in the list of accidents: its number, its timeline, and the LSN to stop before.
ACCIDENT = re.compile(r"(?:.*\s)?(\d{1,10})-(\d{1,10})-([0-9A-F]{7,16})", re.IGNORECASE)
# PostgreSQL allows 63 bytes. None of these characters needs quoting inside '...' in a shell.
RESTORE_POINT = re.compile(r"[A-Za-z0-9_.:@ -]{1,63}")


@dataclass(frozen=True)
class Target:
    """A recovery target.

    + value: as PostgreSQL's recovery_target_* settings take it
    + timestamp: of a time, in seconds since the epoch
    + lsn: of an LSN or an accident, in bytes
    + timeline: of an accident
    """

    kind: Literal["latest", "time", "lsn", "xid", "name", "backup", "before"]
    value: str = ""
    timestamp: float = 0.0
    lsn: int = 0
    timeline: int = 0

    def __str__(self) -> str:
        return f"{self.kind} {self.value}".strip()

    @property
    def recovery_setting(self) -> str:
        """The setting that ends recovery at this target; "" to replay all archived WAL."""
        if self.kind == "latest":
            return ""
        if self.kind == "backup":
            return "recovery_target=immediate"
        if self.kind == "before":
            return f"recovery_target_lsn='{format_lsn(self.lsn)}'"
        return f"recovery_target_{self.kind}='{self.value}'"

    @property
    def inclusive(self) -> str:
        """The value of recovery_target_inclusive."""
        return "off" if self.kind == "before" else "on"


def accident_id(xid: int, timeline: int, lsn: int) -> str:
    return f"{xid}-{timeline}-{lsn:X}"


def parse_target(text: str) -> Target:
    """Return the target that `--data target=` describes; raises ClusterError if it is not one."""
    text = text.strip()
    if text == "latest":
        return Target("latest")
    if LABEL.fullmatch(text):
        return Target("backup", text)
    if LSN.fullmatch(text):
        return Target("lsn", text.upper(), lsn=parse_lsn(text))
    kind, _, value = text.partition(":")
    # PostgreSQL ignores the upper half of 64 bits, which pg_current_xact_id() prints.
    if kind == "xid" and re.fullmatch(r"[1-9]\d{0,19}", value) and int(value) < 1 << 64:
        return Target("xid", value)
    if kind == "name" and RESTORE_POINT.fullmatch(value):
        return Target("name", value)
    return _parse_accident(value) if kind == "before" else _parse_time(text)


def _parse_accident(text: str) -> Target:
    """Return the target for a line of `pgha accidents`, or for its last column."""
    if not (match := ACCIDENT.fullmatch(text)):
        raise ClusterError(
            f"{text!r} is not a transaction of `pgha accidents`",
            "Copy the whole last column of its line, such as 7341-2-3E54DA8.",
        )
    timeline, lsn = int(match[2]), int(match[3], 16)
    return Target("before", accident_id(int(match[1]), timeline, lsn), lsn=lsn, timeline=timeline)


def _parse_time(text: str) -> Target:
    """Return a fixed time: a restore reads its target many times, also in the run that ends it."""
    moment = times.find_exact(text)
    if moment is None:
        raise ClusterError(f"{text!r} is not a recovery target", TARGET_HINT)
    if moment.is_relative:
        raise ClusterError(
            f"{text} means another time in each run",
            f'Use a fixed time. Now, it is "{times.local(moment.at, "auto")}".',
        )
    return at_time(moment.at)


def at_time(at: float) -> Target:
    return Target("time", f"{datetime.fromtimestamp(at, UTC):%F %T.%f+00}", timestamp=at)
