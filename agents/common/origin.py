"""What a data directory shows about its origin.

Both marks are in the directory itself, so whatever replaces the data also removes them.
"""

import fcntl
import os
import re
from contextlib import suppress
from pathlib import Path

# PostgreSQL renames the label of a backup when its recovery begins, and never reads it again.
LABEL = "backup_label.old"
# Has the primary's position from the time when this data was restored, such as 0/5000028.
GOAL = "pgha-catch-up"
# Exists while pg_rewind runs. It is a FIFO, since pg_rewind would remove any regular file.
REWINDING = "pgha-rewinding"
LSN = r"([0-9A-F]+)/([0-9A-F]+)"


def goal(label: str, stored: str) -> int | None:
    """Return how much WAL a member needs to have all that it has confirmed; None if unknown.

    + label, stored: the contents of LABEL and GOAL
    """
    # pg_rewind writes no such line. It and pg_basebackup copy all WAL that the primary has.
    if not re.search(r"LABEL: (?!pg_basebackup).", label):
        return 0
    start, end = re.search(LSN, label), re.match(LSN, stored)
    # A goal from before the start of the backup was in that backup, and belongs to other data.
    if start and end and lsn(*end.groups()) > lsn(*start.groups()):
        return lsn(*end.groups())
    return None


def goal_of(data: Path) -> int | None:
    label = _read(data / LABEL)
    return goal(label, _read(data / GOAL)) if label else 0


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


def lsn(high: str, low: str) -> int:
    return int(high, 16) << 32 | int(low, 16)


def lsn_text(position: int) -> str:
    return f"{position >> 32:X}/{position & 0xFFFFFFFF:X}"


def _read(path: Path) -> str:
    with suppress(FileNotFoundError):
        return path.read_text(errors="replace")
    return ""
