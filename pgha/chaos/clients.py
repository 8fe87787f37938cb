"""Runs the client load beside a fault, and collects what the clients observed."""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO, cast

import psycopg

from pgha.chaos import observations
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Observation, Write
from pgha.chaos.target import TargetError, wait_until

ROOT = Path(__file__).resolve().parents[2]
FIRST_WRITE_SECONDS = 60.0
# Far more than a client needs to give up on a server that does not respond.
STOP_SECONDS = 120.0
QUERY_SECONDS = 120.0
TAIL_BYTES = 16384


@dataclass
class LoadResult:
    """What the clients observed; `stored` are the ids in the table after the load has ended."""

    file: Path
    observations: list[Observation]
    stored: frozenset[int] = frozenset()

    @property
    def writes(self) -> list[Write]:
        return [item for item in self.observations if isinstance(item, Write)]

    def has_write_since(self, since: float) -> bool:
        """Return whether a write that began after `since` (epoch seconds) was acknowledged."""
        with self.file.open("rb") as lines:
            lines.seek(max(0, self.file.stat().st_size - TAIL_BYTES))
            lines.readline()
            recent = observations.from_lines(line.decode() for line in lines)
        return any(
            isinstance(item, Write) and item.outcome == "acknowledged" and item.began > since
            for item in recent
        )


@contextmanager
def load(plan: LoadPlan, file: Path) -> Iterator[LoadResult]:
    """Run the clients during the block; the result is complete after it.

    The cluster must accept writes again at the end of the block.

    + file: receives every observation immediately
    """
    result = LoadResult(file, [])
    create = f"CREATE TABLE {plan.table} (id bigint PRIMARY KEY)"
    _query(plan, f"DROP TABLE IF EXISTS {plan.table}; {create}")
    with file.open("w") as output:
        # A process of its own, so that nothing in a test delays the clients.
        process = subprocess.Popen(
            [sys.executable, "-m", "pgha.chaos.load"],
            cwd=ROOT, stdin=subprocess.PIPE, stdout=output, text=True,
        )  # fmt: skip
    stdin = cast(IO[str], process.stdin)
    try:
        stdin.write(plan.json() + "\n")
        stdin.flush()
        wait_until("the first write", lambda: result.has_write_since(0.0), FIRST_WRITE_SECONDS)
        yield result
    finally:
        stdin.close()
        process.wait(STOP_SECONDS)
    with file.open() as lines:
        result.observations = observations.from_lines(lines)
    result.stored = frozenset(row[0] for row in _query(plan, f"SELECT id FROM {plan.table}"))
    _query(plan, f"DROP TABLE {plan.table}")


def _query(plan: LoadPlan, statements: str) -> list[tuple[int]]:
    """Return the rows of the last statement; retries while connections fail."""
    deadline = time.monotonic() + QUERY_SECONDS
    while True:
        try:
            with plan.connect(*plan.write) as connection:
                cursor = connection.execute(statements)
                return list(cursor.fetchall()) if cursor.description else []
        except psycopg.OperationalError as error:
            if time.monotonic() > deadline:
                raise TargetError(f"could not query the write port: {error}") from None
            time.sleep(0.5)
