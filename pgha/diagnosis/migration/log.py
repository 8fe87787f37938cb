"""Read the copy's log: its statements, and the samples of templates/copies/observe.sql."""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from itertools import product
from typing import Any, NamedTuple

READS, WRITES = "reads", "writes"
BLOCKED_BY = {
    "AccessExclusiveLock": (READS, WRITES), "ExclusiveLock": (WRITES,),
    "ShareRowExclusiveLock": (WRITES,), "ShareLock": (WRITES,),
}  # fmt: skip
ROW_MODES = ("RowExclusiveLock", "RowShareLock")
# Part of the name of the table in which a tool keeps its state. No application waits for that.
VERSIONS = "migrat|version|changelog"
# Tools find out by an error whether that table, or their database, exists.
PROBE = re.compile(
    rf'(?i)(SELECT|PARSE): relation ".*({VERSIONS}).*" does not exist'
    r'|CREATE DATABASE: .* already exists|startup: database ".*" does not exist'
)
MISSING = re.compile(r'(?:SELECT|PARSE): relation "(?:.*[.])?(.*)" does not exist')
# These can end before the next sample, and fire no event trigger; REINDEX does since version 17.
SILENT_TAGS = ("LOCK TABLE", "TRUNCATE TABLE", "CLUSTER", "REPACK", "REINDEX")
LOGIN_TAGS = ("authentication", "startup")
BEGIN = re.compile(r"(?:statement|execute [^:]*): (.*)", re.DOTALL)
COMMENT = re.compile(r"--[^\n]*|/\*.*?\*/", re.DOTALL)
TEXT_LENGTH = 1000


class Relation(NamedTuple):
    """What applications may use.

    + kind: as in pg_class
    + tables: itself, or those that need this index, sequence or type
    + is_new: the migration has created it, so it counts only after a sample has named it
    + rows: "changed rows" or "locked rows", if the migration has left any
    """

    own_name: str
    kind: str
    tables: list[str]
    is_new: bool
    rows: str | None
    is_unlogged: bool
    was_read: bool

    def blocked_by(self, mode: str) -> tuple[str, ...]:
        if mode in ROW_MODES:
            return (self.rows,) if self.rows else ()
        kinds = BLOCKED_BY.get(mode, ())
        if self.kind == "S":
            return (WRITES,) if kinds else ()
        # Only readers lock a materialized view, and each query locks the indexes of its table.
        return () if self.kind in "miIc" and READS not in kinds else kinds


@dataclass
class Block:
    """How long one transaction keeps READS, WRITES or some rows of a table waiting."""

    table: str
    kind: str
    seconds: float = 0.0

    @property
    def is_of_rows(self) -> bool:
        return self.kind not in (READS, WRITES)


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
    is_probe: bool = False


def statements(
    entries: Iterable[Mapping[str, Any]], known: Mapping[str, Mapping[int, Relation]]
) -> list[Statement]:
    """Return the statements and refused logins in the entries of a jsonlog, if any statement ran.

    + known: by database and OID
    """
    result, readers = list[Statement](), dict[str, _Reader]()
    for entry in entries:
        if (name := entry.get("dbname", "")) not in readers:
            readers[name] = _Reader(known.get(name, {}), result)
        now = datetime.fromisoformat(entry["timestamp"][:23] + "Z").timestamp()
        readers[name].add(entry, now)
    return result if any(reader.last for reader in readers.values()) else []


class _Reader:
    """Adds the statements of one database to a list."""

    def __init__(self, known: Mapping[int, Relation], result: list[Statement]) -> None:
        self.known, self.statements = known, result
        self.used = {oid for oid, relation in known.items() if not relation.is_new}
        # By process: its last statement, since when that runs, and those with SILENT_TAGS.
        self.last, self.began = dict[int, Statement](), dict[int, float]()
        self.silent, self.unseen = dict[int, list[Statement]](), dict[int, list[Statement]]()
        self.names = defaultdict[str, list[str]](list)  # of each table and its indexes
        for relation in known.values():
            for table in relation.tables:
                self.names[table].append(relation.own_name)
        self.recent = list[Statement]()  # those that have run since the last sample
        self.blocks = dict[tuple[str, str, str], tuple[float, Block]]()
        self.held = set[tuple[str, str, str]]()  # the keys of those in the last sample
        self.missing = list[tuple[str, Statement]]()  # tables, with the reads that have failed
        self.wal = self.size = self.newest_pid = 0

    def add(self, entry: Mapping[str, Any], now: float) -> None:
        pid, message = entry["pid"], entry.get("message", "")
        for each, began in self.began.items():
            self.last[each].seconds = round(now - began, 3)
        if entry["error_severity"] in ("ERROR", "FATAL") and "statement" in entry:
            if pid not in self.began:  # PostgreSQL logs only what it could parse
                self._begin(pid, entry["statement"], now)
            _fail(self.last[pid], entry)
            if match := MISSING.fullmatch(f"{entry.get('ps')}: {message}"):
                self.missing.append((match[1], self.last[pid]))
            del self.began[pid]
        elif entry["error_severity"] == "FATAL" and entry.get("ps") in LOGIN_TAGS:
            if entry.get("dbname") != "postgres":  # tools look there for their own database
                self.statements.append(Statement(f"log in as {entry.get('user')}"))
                _fail(self.statements[-1], entry)
        elif "pgha_sample" in entry.get("context", "") and message.startswith("pgha: "):
            self._sample(json.loads(message.removeprefix("pgha: ")), now)
            # The observer may read the locks before a silent statement, and log them after it.
            unseen = {key: [s for s in each if not s.blocks] for key, each in self.silent.items()}
            self.unseen, self.silent = {} if pid in self.last else unseen, {}
        elif match := BEGIN.match(message):
            self._begin(pid, match[1], now)
            self._prolong(entry.get("vxid"), now)
        elif re.fullmatch(r"duration: \S+ ms", message) and pid in self.began:
            self._end(pid, entry.get("ps"))
        elif (match := re.match(r"temporary file: .*size (\d+)", message)) and pid in self.last:
            self.last[pid].disk_bytes += int(match[1])

    def _begin(self, pid: int, text: str, now: float) -> None:
        text = re.sub(r"(?i)(password(?: +'|=))[^']*", r"\1…", text.strip()[:TEXT_LENGTH])
        self.last[pid], self.began[pid] = Statement(text), now
        self.newest_pid = pid
        self.statements.append(self.last[pid])
        self.recent.append(self.last[pid])

    def _end(self, pid: int, tag: str | None) -> None:
        del self.began[pid]
        if tag in SILENT_TAGS and not self.last[pid].blocks:
            self.silent.setdefault(pid, []).append(self.last[pid])
        elif tag == "ALTER TABLE":
            self._forget_rows(self.last[pid])
        elif tag == "CREATE TABLE":
            self._excuse_reads(self.last[pid])

    def _prolong(self, transaction: str | None, now: float) -> None:
        """Count the locks of a transaction that still runs, even if the samples are late."""
        for key in self.held & self.blocks.keys():
            if key[0] == transaction:
                since, block = self.blocks[key]
                block.seconds = round(now - since, 3)

    def _excuse_reads(self, creation: Statement) -> None:
        """A tool that creates a table after it could not read it has only looked for it."""
        for table, read in self.missing:
            read.is_probe |= table in re.findall(r"\w+", creation.text.lower())

    def _forget_rows(self, statement: Statement) -> None:
        """Forget the lock with which a foreign key is validated, since it locks no row."""
        if ";" not in statement.text.rstrip(";") and len(statement.text) < TEXT_LENGTH:
            wrong = {id(block) for block in statement.blocks if block.is_of_rows}
            statement.blocks = [block for block in statement.blocks if id(block) not in wrong]
            self.blocks = {k: v for k, v in self.blocks.items() if id(v[1]) not in wrong}

    def _sample(self, sample: Mapping[str, Any], now: float) -> None:
        self.used.update(sample["new"])
        self.held.clear()
        for holder, transaction, oid, mode in sample["locks"]:
            pid = holder or self.newest_pid  # a prepared transaction has no process
            if oid in self.used and pid in self.last:
                relation = self.known[oid]
                for table, kind in product(relation.tables, relation.blocked_by(mode)):
                    self._block(pid, transaction, Block(table, kind), now)
        for pid, oid in sample["rewrites"]:
            if oid in self.used and pid in self.last:
                rewrites = {*self.last[pid].rewrites, *self.known[oid].tables}
                self.last[pid].rewrites = sorted(rewrites)
        wal, size = max(sample["wal"], self.wal), sample["size"] or self.size
        if self.recent:
            writer = max(self.recent, key=lambda each: each.seconds)
            writer.wal_bytes += wal - self.wal
            writer.disk_bytes += max(size - self.size, 0)
        self.wal, self.size = wal, size
        self.recent = [self.last[pid] for pid in self.began]

    def _block(self, pid: int, transaction: str, new: Block, now: float) -> None:
        key = (transaction, new.table, new.kind)
        since, block = self.blocks.setdefault(key, (now, new))
        self.held.add(key)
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


def _fail(statement: Statement, entry: Mapping[str, Any]) -> None:
    statement.error = entry["message"]
    statement.is_probe = bool(PROBE.fullmatch(f"{entry.get('ps')}: {statement.error}"))
