"""The result of `pgha try`, for a screen and as JSON."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from pgha.errors import ClusterError
from pgha.procedures.migration.log import READS, ROWS, WRITES, Block, Statement
from pgha.text import count, printable, roughly, size, some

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
    """A migration on a copy; `status` is the exit status of its program."""

    database: str
    status: int
    statements: Sequence[Statement]
    is_confined: bool = True

    @property
    def blocks(self) -> list[Block]:
        """The longest first."""
        blocks = (block for each in self.statements for block in each.blocks)
        return sorted(blocks, key=lambda block: (-block.seconds, block.kind != READS))

    def exit_status(self, limit: float) -> int:
        is_too_long = any(block.seconds >= limit for block in self.blocks)
        if self.status:
            return 1
        return TOO_LONG if is_too_long else 0

    def reservations(self) -> dict[str, str]:
        """Return what the copy cannot show, by kind."""
        if self.is_confined:
            return {}
        return {"unconfined": "the command was not confined, so it may have changed production"}

    def verdict(self, limit: float) -> str:
        return "; ".join([self._result(limit), *self.reservations().values()])

    def _result(self, limit: float) -> str:
        long = [each for each in self.blocks if each.seconds >= min(limit, NOTICED_SECONDS)]
        if long:
            first = long[0]
            # A table that is locked a moment later in the same transaction matters as much.
            tables = dict.fromkeys(b.table for b in long if b.seconds >= 0.9 * first.seconds)
            start = {READS: "", WRITES: "writes to ", ROWS: "changed rows of "}[first.kind]
            text = f"{start}{some(tables, 3)} would be blocked for about {roughly(first.seconds)}"
            if first.seconds >= limit:
                text += ", which is more than --max-lock allows"
        else:
            text = "no table would be blocked" + (" for more than a moment" if self.blocks else "")
        if not self.status:
            return text
        errors = [each.error for each in self.statements if each.error]
        causes = [each for each in errors if not each.startswith("current transaction is aborted")]
        cause = _line(causes[-1]) if causes else f"its exit status is {self.status}"
        return f"the migration would fail: {cause}" + (f"; {text}" if long else "")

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
            "reservations": self.reservations(),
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
