"""WAL: LSNs in bytes, names of segments, and gaps between them."""

import re
from collections.abc import Sequence
from itertools import pairwise

# The default of initdb, which Patroni runs without --wal-segsize.
SEGMENT_BYTES = 16 << 20
# Segments share the middle 8 digits of their names, which count 4 GiB.
SEGMENTS_PER_FILE_ID = (1 << 32) // SEGMENT_BYTES
LSN = re.compile(r"([0-9A-Fa-f]{1,8})/([0-9A-Fa-f]{1,8})")


def parse_lsn(lsn: str) -> int:
    """Return an LSN such as 0/3000060 in bytes."""
    high, _, low = lsn.partition("/")
    return (int(high, 16) << 32) + int(low, 16)


def format_lsn(lsn: int) -> str:
    return f"{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}"


def segment_number(name: str, segment_bytes: int = SEGMENT_BYTES) -> int:
    """Return the number of a segment, counted from LSN 0/0 on any timeline."""
    return (int(name[8:16], 16) << 32) // segment_bytes + int(name[16:24], 16)


def segment_end(name: str, segment_bytes: int) -> int:
    """Return the LSN at which a segment ends."""
    return (segment_number(name, segment_bytes) + 1) * segment_bytes


def segment_name(timeline: int, number: int) -> str:
    high, low = divmod(number, SEGMENTS_PER_FILE_ID)
    return f"{timeline:08X}{high:08X}{low:08X}"


def gaps(first: str, segments: Sequence[str]) -> list[str]:
    """Return a line for each gap between segments, from the segment `first` on.

    A timeline continues in the segment where its parent ended, or in the next one.
    """
    if not segments:
        return [f"{first} and all after it are missing"]
    by_timeline: dict[str, list[int]] = {}
    for name in sorted(segments):
        by_timeline.setdefault(name[:8], []).append(segment_number(name))
    end, lines = segment_number(first) - 1, []
    for timeline, numbers in by_timeline.items():
        for previous, number in pairwise([min(end, numbers[0] - 1), *numbers]):
            if number > previous + 1:
                name = segment_name(int(timeline, 16), number)
                lines.append(f"{number - previous - 1} missing before {name}")
        end = max(end, numbers[-1])
    return lines


def restores(history: str, after: int) -> list[str]:
    """Return where recovery ended in earlier restores, such as "before 2026-03-01 14:29:00+00".

    + history: the content of a timeline's history file; it says "no recovery target specified" for
      each failover
    + after: only restores that began their timeline after this LSN in bytes
    """
    lines = [line.split(maxsplit=2) for line in history.splitlines()]
    entries = [words for words in lines if len(words) == 3]
    return [
        reason
        for _, position, reason in entries
        if reason.startswith(("before ", "after ", "at restore point "))
        and parse_lsn(position) > after
    ]
