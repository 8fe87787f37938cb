"""Read the copy's log: its statements, and the samples of templates/copies/observe.sql."""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, NamedTuple

READS, WRITES, ROWS = "reads", "writes", "changed rows"
BLOCKED_BY = {
    "AccessExclusiveLock": (READS, WRITES), "ExclusiveLock": (WRITES,),
    "ShareRowExclusiveLock": (WRITES,), "ShareLock": (WRITES,), "RowExclusiveLock": (ROWS,),
}  # fmt: skip
# Each migration changes a row in its own table of versions, which no application waits for.
MANY_ROWS = 1000
# These can end before the next sample, and fire no event trigger; REINDEX does since version 17.
SILENT_TAGS = ("LOCK TABLE", "TRUNCATE TABLE", "CLUSTER", "REINDEX")
BEGIN = re.compile(r"(?:statement|execute [^:]*): (.*)", re.DOTALL)
COMMENT = re.compile(r"--[^\n]*|/\*.*?\*/", re.DOTALL)
TEXT_LENGTH = 1000


class Relation(NamedTuple):
    """What existed before the migration. For an index, `name` is that of its table."""

    name: str
    own_name: str
    is_index: bool
    changed_rows: int

    def blocked_by(self, mode: str) -> tuple[str, ...]:
        kinds = BLOCKED_BY.get(mode, ())
        if self.is_index:
            return kinds if READS in kinds else ()
        return () if ROWS in kinds and self.changed_rows < MANY_ROWS else kinds


@dataclass
class Block:
    """How long one transaction keeps READS, WRITES or ROWS of a table waiting."""

    table: str
    kind: str
    seconds: float = 0.0


@dataclass(slots=True)
class Statement:
    """A statement, with the locks that it has taken. They can last longer than it does."""

    text: str
    seconds: float = 0.0
    error: str | None = None
    blocks: list[Block] = field(default_factory=list)
    rewrites: list[str] = field(default_factory=list)
    wal_bytes: int = 0
    disk_bytes: int = 0


def statements(
    entries: Iterable[Mapping[str, Any]], known: Mapping[int, Relation]
) -> list[Statement]:
    """Return the statements in the entries of a jsonlog."""
    reader = _Reader(known)
    for entry in entries:
        reader.add(entry, datetime.fromisoformat(entry["timestamp"][:23] + "Z").timestamp())
    return reader.statements


class _Reader:
    def __init__(self, known: Mapping[int, Relation]) -> None:
        self.known, self.statements = known, list[Statement]()
        # By process: its last statement, since when that runs, and those with SILENT_TAGS.
        self.last, self.began = dict[int, Statement](), dict[int, float]()
        self.silent, self.unseen = dict[int, list[Statement]](), dict[int, list[Statement]]()
        self.names = defaultdict[str, list[str]](list)  # of each table and its indexes
        for relation in known.values():
            self.names[relation.name].append(relation.own_name)
        self.recent = list[Statement]()  # those that have run since the last sample
        self.blocks = dict[tuple[str, str, str], tuple[float, Block]]()
        self.wal = self.size = 0

    def add(self, entry: Mapping[str, Any], now: float) -> None:
        pid, message = entry["pid"], entry.get("message", "")
        for each, began in self.began.items():
            self.last[each].seconds = round(now - began, 3)
        if entry["error_severity"] in ("ERROR", "FATAL") and "statement" in entry:
            if pid not in self.began:  # PostgreSQL logs only what it could parse
                self._begin(pid, entry["statement"], now)
            self.last[pid].error = message
            del self.began[pid]
        elif "pgha_sample" in entry.get("context", "") and message.startswith("pgha: "):
            self._sample(json.loads(message.removeprefix("pgha: ")), now)
            # The observer may read the locks before a silent statement, and log them after it.
            unseen = {key: [s for s in each if not s.blocks] for key, each in self.silent.items()}
            self.unseen, self.silent = {} if pid in self.last else unseen, {}
        elif match := BEGIN.match(message):
            self._begin(pid, match[1], now)
        elif re.fullmatch(r"duration: \S+ ms", message) and pid in self.began:
            del self.began[pid]
            if entry.get("ps") in SILENT_TAGS and not self.last[pid].blocks:
                self.silent.setdefault(pid, []).append(self.last[pid])
        elif (match := re.match(r"temporary file: .*size (\d+)", message)) and pid in self.last:
            self.last[pid].disk_bytes += int(match[1])

    def _begin(self, pid: int, text: str, now: float) -> None:
        text = re.sub(r"(?i)(password(?: +'|=))[^']*", r"\1…", text.strip()[:TEXT_LENGTH])
        self.last[pid], self.began[pid] = Statement(text), now
        self.statements.append(self.last[pid])
        self.recent.append(self.last[pid])

    def _sample(self, sample: Mapping[str, Any], now: float) -> None:
        for pid, transaction, oid, mode in sample["locks"]:
            if oid in self.known and pid in self.last:
                for kind in self.known[oid].blocked_by(mode):
                    self._block(pid, transaction, Block(self.known[oid].name, kind), now)
        for pid, oid in sample["rewrites"]:
            if oid in self.known and pid in self.last:
                self.last[pid].rewrites = sorted({*self.last[pid].rewrites, self.known[oid].name})
        wal, size = max(sample["wal"], self.wal), sample["size"] or self.size
        if self.recent:
            writer = max(self.recent, key=lambda each: each.seconds)
            writer.wal_bytes += wal - self.wal
            writer.disk_bytes += max(size - self.size, 0)
        self.wal, self.size = wal, size
        self.recent = [self.last[pid] for pid in self.began]

    def _block(self, pid: int, transaction: str, new: Block, now: float) -> None:
        since, block = self.blocks.setdefault((transaction, new.table, new.kind), (now, new))
        block.seconds = round(now - since, 3)
        if block is new:
            self._cause(pid, block.table).blocks.append(block)

    def _cause(self, pid: int, table: str) -> Statement:
        """Return the statement that locked a table: the first recent one that names it."""
        silent = self.unseen.get(pid, []) + self.silent.get(pid, [])
        if not silent:
            return self.last[pid]
        names = "|".join(map(re.escape, self.names[table]))
        for statement in (*silent, self.last[pid]):
            if re.search(rf"(?i)(?<!\w)({names})(?!\w)", COMMENT.sub(" ", statement.text)):
                return statement
        return silent[-1]  # it locks partitions, and the tables of CASCADE, without naming them
