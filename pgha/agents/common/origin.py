"""What a data directory shows about its origin.

Both marks are in the directory itself, so whatever replaces the data also removes them.
"""

import fcntl
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from . import files
from .wal import LSN, format_lsn, parse_lsn

# PostgreSQL renames the label of a backup when its recovery begins, and never reads it again.
LABEL = "backup_label.old"
# Has a primary's position and timeline from after this data was restored, such as "0/5000028 3".
GOAL = "pgha-catch-up"
# Exists while pg_rewind runs. It is a FIFO, since pg_rewind would remove any regular file.
REWINDING = "pgha-rewinding"


class Goal(NamedTuple):
    """Where a primary was. Version 0.5 has stored no timeline, which is 0 then."""

    timeline: int = 0
    position: int = 0

    def is_reached(self, timeline: int, position: int) -> bool:
        return timeline >= self.timeline and position >= self.position


def goal(label: str, stored: str) -> Goal | None:
    """Return how much WAL a member needs to have all that it has confirmed; None if unknown.

    + label, stored: the contents of LABEL and GOAL
    """
    # pg_rewind and pg_basebackup copy all WAL of their source. pg_rewind writes no line LABEL, and
    # its source is a primary. That of pg_basebackup can be a candidate, which may lack commits.
    is_from_replica = "BACKUP FROM: standby" in label
    if "LABEL: " not in label or ("LABEL: pg_basebackup" in label and not is_from_replica):
        return Goal()
    start = LSN.search(label)
    end = re.match(r"(?P<position>[0-9A-F]+/[0-9A-F]+) ?(?P<timeline>\d*)", stored)
    if not (start and end):
        return None
    position = parse_lsn(end["position"])
    # The backup may have brought along the goal of other data. In a backup of the primary, that
    # goal lies before the start. A backup of a replica starts at an old checkpoint, though.
    is_own = stored.endswith(label) if is_from_replica else position > parse_lsn(start[0])
    return Goal(int(end["timeline"] or 0), position) if is_own else None


def goal_of(data: Path) -> Goal | None:
    label = _read(data / LABEL)
    return goal(label, _read(data / GOAL)) if label else Goal()


def store_goal(data: Path, timeline: int, position: int) -> None:
    """Write GOAL, followed by the label of the data that it belongs to."""
    files.replace(data / GOAL, f"{format_lsn(position)} {timeline}\n{_read(data / LABEL)}")


def is_half_rewound(data: Path) -> bool:
    """Return whether a pg_rewind was killed, or has lost power. Its script locks the directory."""
    if not os.path.lexists(data / REWINDING):
        return False
    directory = os.open(data, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_SH | fcntl.LOCK_NB)
        return os.path.lexists(data / REWINDING)
    except BlockingIOError:
        return False
    finally:
        os.close(directory)


def _read(path: Path) -> str:
    with suppress(FileNotFoundError):
        return path.read_text(errors="replace")
    return ""
