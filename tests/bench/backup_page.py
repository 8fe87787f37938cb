"""docs/contributors/backups.md: the figures of the backup benchmarks."""

import os
import platform
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from tests.bench.tables import NOT_IN_SEARCH, section

SEGMENTS, PGBENCH_SECONDS = 64, 60


@dataclass(frozen=True)
class Part:
    """A table of the page; the note below it says what was measured."""

    title: str
    head: tuple[str, ...]
    note: str


PARTS = {
    "backup": Part(
        "Full backups",
        (
            "tool",
            "compression",
            "processes",
            "seconds",
            "MB/s",
            "speed / pg_basebackup",
            "busy cores",
        ),
        "pg_basebackup copies to a replica's host, pgBackRest to the repository host. Both use\n"
        "the same compression level.",
    ),
    "increment": Part(
        "Size of incremental backups",
        (
            "pgBackRest options",
            "full: MB",
            "seconds",
            "1 % of the rows changed, adjacent: MB",
            "seconds",
            "0.1 % changed, scattered: MB",
            "seconds",
        ),
        "The scattered rows are on 6 % of the pages, and so in almost every block of a file.",
    ),
    "restore": Part(
        "Restores",
        ("method", "seconds", "MB/s"),
        "To a replica's host. For `delta`, the target directory had a copy with 200 damaged files.",
    ),
    "archive": Part(
        "WAL archiving",
        (
            "method",
            f"backlog of {SEGMENTS} segments: seconds",
            "MB/s",
            "highest backlog during pgbench",
        ),
        f"The last column is the highest number of segments waiting during {PGBENCH_SECONDS} s of"
        " pgbench.",
    ),
}


def page(size: int, rows: Mapping[str, Sequence[Sequence[str]]]) -> str:
    """Return the page, without tables that have no rows yet.

    + size: bytes that a full backup copies
    + rows: of each table, by the key in PARTS
    """
    linux = ".".join(platform.release().split(".")[:2])
    cores, size_gb = os.cpu_count(), f"{size / 1e9:.1f} GB"
    heading = f"""{NOT_IN_SEARCH}# Backup benchmarks

Measured by `make bench-backup` with PostgreSQL 18, pgBackRest 2.60 and {size_gb} of
pgbench's tables. All hosts are containers on one machine with {cores} cores and Linux {linux}.
"""
    tables = [
        f"{section(part.title, part.head, rows[name])}\n{part.note}\n"
        for name, part in PARTS.items()
        if name in rows
    ]
    return "\n".join([heading, *tables])
