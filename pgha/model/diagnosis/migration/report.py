"""The result of `pgha try`, for a screen and as JSON."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from pgha.model.diagnosis.migration.log import READS, WRITES, Block, Statement
from pgha.model.errors import ClusterError
from pgha.model.text import count, printable, roughly, size, some

WIDTH, SHOWN = 88, 5
NOTICED_SECONDS, NOTICED_BYTES = 1, 1 << 20
TOO_LONG = 3  # the exit status
ESTIMATES = "Times are estimates: the copy has a cold cache, and waits for no session or replica."
UNITS = {"seconds": 1, "minutes": 60, "hours": 3600, "ms": 0.001, "milliseconds": 0.001}


def parse_limit(text: str) -> float:
    """Return the seconds of a time such as 500ms, 5s or 2 min."""
    match = re.fullmatch(r"(\d*\.?\d+) *(ms|[a-z]*?)s?", text.strip().lower())
    for unit, seconds in UNITS.items():
        if match and unit.startswith(match[2]):
            return float(match[1]) * seconds
    raise ClusterError(f"{text!r} is not a duration", "Use one such as 500ms, 5s or 2min.")


@dataclass(frozen=True)
class Report:
    """A migration on a copy.

    + status: the exit status of its program
    + unlogged: each such table, and whether the migration has needed its rows
    """

    database: str
    status: int
    statements: Sequence[Statement]
    is_confined: bool = True
    unlogged: Mapping[str, bool] = field(default_factory=dict)

    @property
    def blocks(self) -> list[Block]:
        """The longest first."""
        blocks = (block for each in self.statements for block in each.blocks)
        return sorted(blocks, key=lambda block: (-block.seconds, block.kind != READS))

    @property
    def failure(self) -> str | None:
        """Why it would fail. psql and scripts can exit with 0 after an error."""
        errors = [each.error for each in self.statements if each.error and not each.is_probe]
        causes = [each for each in errors if not each.startswith("current transaction is aborted")]
        if causes:
            return _line(causes[-1 if self.status else 0])
        return f"its exit status is {self.status}" if self.status else None

    def exit_status(self, limit: float) -> int:
        if not self.failure and any(block.seconds >= limit for block in self.blocks):
            return TOO_LONG
        return 1 if self.failure or any(self.unlogged.values()) else 0

    def reservations(self, limit: float) -> dict[str, str]:
        """Return what the copy cannot show, by kind."""
        texts, locked = {}, {block.table for block in self.blocks}
        closed = {block.table for block in self._long(limit) if not block.is_of_rows}
        if rows := dict.fromkeys(b.table for b in self._long(limit) if b.table not in closed):
            texts["locked_rows"] = f"applications may not need the locked rows of {some(rows, 3)}"
        if empty := [
            name for name, was_read in self.unlogged.items() if was_read or name in locked
        ]:
            texts["unlogged_tables"] = f"unlogged tables are empty on the copy: {some(empty, 3)}"
        if not self.status and (errors := [each.error for each in self.statements if each.error]):
            example = "" if self.failure else f": {_line(errors[0])}"
            texts["ignored_errors"] = f"the tool has ignored {count(len(errors), 'error')}{example}"
        if not self.is_confined:
            texts["unconfined"] = "the command was not confined, so it may have changed production"
        return texts

    def verdict(self, limit: float) -> str:
        parts = [f"the migration would fail: {self.failure}"] if self.failure else []
        if not parts and any(self.unlogged.values()):
            parts.append("cannot tell whether the migration would work, or how long it would take")
        if long := self._long(limit):
            first = long[0]
            # A table that is locked a moment later in the same transaction matters as much.
            alike = (b for b in long if b.is_of_rows == first.is_of_rows)
            tables = dict.fromkeys(b.table for b in alike if b.seconds >= 0.9 * first.seconds)
            start = {READS: "", WRITES: "writes to "}.get(first.kind, f"{first.kind} of ")
            text = f"{start}{some(tables, 3)} would be blocked for about {roughly(first.seconds)}"
            parts.append(text + ", which is more than --max-lock allows" * (first.seconds >= limit))
        elif not parts:
            parts.append(
                "no table would be blocked" + " for more than a moment" * bool(self.blocks)
            )
        return "; ".join([*parts, *self.reservations(limit).values()])

    def _long(self, limit: float) -> list[Block]:
        return [each for each in self.blocks if each.seconds >= min(limit, NOTICED_SECONDS)]

    def lines(self, limit: float) -> Iterator[str]:
        notable = [each for each in self.statements if _matters(each)]
        worst = {*map(id, sorted(notable, key=_weight)[-SHOWN:])}
        total = roughly(sum(each.seconds for each in self.statements))
        yield f"\n{count(len(self.statements), 'statement')} in {total}\n"
        for each in (each for each in notable if id(each) in worst):
            yield f"  {roughly(each.seconds):>7}  {_line(each.text)}"
            yield from (f"{'':11}{_line(effect)}" for effect in _effects(each))
        if notable[SHOWN:]:
            yield f"  and {len(notable) - SHOWN:,} more, which --json lists"
        yield f"\n{ESTIMATES}" if notable else ESTIMATES
        yield self.verdict(limit)

    def document(self, limit: float) -> dict[str, Any]:
        return {
            "database": self.database,
            "passed": not self.exit_status(limit),
            "exit_status": self.status,
            "statements": [asdict(each) for each in self.statements if _matters(each)],
            "longest_lock_seconds": max((block.seconds for block in self.blocks), default=0),
            "reservations": self.reservations(limit),
            "note": ESTIMATES,
            "verdict": self.verdict(limit),
        }


def _matters(statement: Statement) -> bool:
    return statement.seconds >= NOTICED_SECONDS or any(_effects(statement))


def _weight(statement: Statement) -> tuple[bool, float]:
    return bool(statement.error), statement.seconds + sum(b.seconds for b in statement.blocks)


def _effects(statement: Statement) -> Iterator[str]:
    if statement.error:
        yield f"fails: {statement.error}"
    closed = {block.table for block in statement.blocks if block.kind == READS}
    groups = defaultdict[str, list[Block]](list)
    for block in statement.blocks:
        if block.kind == READS or block.table not in closed:
            groups["reads and writes" if block.kind == READS else block.kind].append(block)
    for kind, blocks in groups.items():
        seconds, tables = max(b.seconds for b in blocks), dict.fromkeys(b.table for b in blocks)
        is_kept = seconds > statement.seconds + NOTICED_SECONDS
        cause = ", until its transaction ends" if is_kept else ""
        yield f"blocks {kind} of {some(tables, 2)} for {roughly(seconds)}{cause}"
    amounts = {"WAL": statement.wal_bytes, "disk": statement.disk_bytes}
    costs = [f"rewrites {some(statement.rewrites, 2)}"] if statement.rewrites else []
    costs += [f"{size(used)} of {name}" for name, used in amounts.items() if used >= NOTICED_BYTES]
    if costs:
        yield ", ".join(costs)


def _line(text: str) -> str:
    text = printable(" ".join(text.split()))
    return f"{text[: WIDTH - 1]}…" if text[WIDTH:] else text
