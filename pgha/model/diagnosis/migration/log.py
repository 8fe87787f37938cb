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
END = re.compile(r"duration: \S+ ms")
TEMPORARY_FILE = re.compile(r"temporary file: .*size (\d+)")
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
    result: list[Statement] = []
    readers: dict[str, _Reader] = {}
    for entry in entries:
        database = entry.get("dbname", "")
        if database not in readers:
            readers[database] = _Reader(known.get(database, {}), result)
        now = datetime.fromisoformat(entry["timestamp"][:23] + "Z").timestamp()
        readers[database].add(entry, now)
    return result if any(reader.processes for reader in readers.values()) else []


@dataclass
class _Process:
    """A session of the migration.

    + last: its newest statement
    + began: since when that runs; None after its end
    + silent: its statements with SILENT_TAGS that have ended since the last sample
    + unseen: those before the last sample, which has shown no lock of them
    """

    last: Statement
    began: float | None
    silent: list[Statement] = field(default_factory=list)
    unseen: list[Statement] = field(default_factory=list)


class _Key(NamedTuple):
    transaction: str
    table: str
    kind: str


class _Lock(NamedTuple):
    block: Block
    since: float


class _Locks:
    """What the transactions in one database have blocked, and for how long."""

    def __init__(self) -> None:
        self.known: dict[_Key, _Lock] = {}
        self.held: set[_Key] = set()  # in the last sample

    def add(self, key: _Key, now: float) -> Block | None:
        """Note a lock of a sample. Return its block if no earlier sample has shown it."""
        self.held.add(key)
        if lock := self.known.get(key):
            lock.block.seconds = round(now - lock.since, 3)
            return None
        block = Block(key.table, key.kind)
        self.known[key] = _Lock(block, now)
        return block

    def prolong(self, transaction: str | None, now: float) -> None:
        """Count the locks of a transaction that still runs, even if the samples are late."""
        for key in self.held & self.known.keys():
            if key.transaction == transaction:
                lock = self.known[key]
                lock.block.seconds = round(now - lock.since, 3)

    def forget(self, blocks: Iterable[Block]) -> None:
        wrong = {id(block) for block in blocks}  # those of other transactions can be equal
        self.known = {key: lock for key, lock in self.known.items() if id(lock.block) not in wrong}


@dataclass
class _Growth:
    """Gives the WAL and the disk space between two samples to the longest statement in that time.

    + recent: the statements that have run since the last sample
    + wal, size: the position and the database's size in that sample, in bytes
    """

    recent: list[Statement] = field(default_factory=list)
    wal: int = 0
    size: int = 0

    def add(self, sample: Mapping[str, Any], running: list[Statement]) -> None:
        wal = max(sample["wal"], self.wal)
        size = sample["size"] or self.size
        if self.recent:
            writer = max(self.recent, key=lambda each: each.seconds)
            writer.wal_bytes += wal - self.wal
            writer.disk_bytes += max(size - self.size, 0)
        self.wal = wal
        self.size = size
        self.recent = running


class _Reader:
    """Adds the statements of one database to a list."""

    def __init__(self, known: Mapping[int, Relation], result: list[Statement]) -> None:
        self.known = known
        self.statements = result
        # The OIDs that applications may use. Samples add those of new relations.
        self.used = {oid for oid, relation in known.items() if not relation.is_new}
        # By table, its own name and those of its indexes.
        self.names: defaultdict[str, list[str]] = defaultdict(list)
        for relation in known.values():
            for table in relation.tables:
                self.names[table].append(relation.own_name)
        self.processes: dict[int, _Process] = {}
        self.newest_pid = 0
        # The tables that did not exist, with the reads that have failed for that.
        self.missing: list[tuple[str, Statement]] = []
        self.locks = _Locks()
        self.growth = _Growth()

    def add(self, entry: Mapping[str, Any], now: float) -> None:
        for each in self.processes.values():
            if each.began is not None:
                each.last.seconds = round(now - each.began, 3)

        process = self.processes.get(entry["pid"])
        message = entry.get("message", "")
        if entry["error_severity"] in ("ERROR", "FATAL") and "statement" in entry:
            self._end_with_error(entry, now)
        elif entry["error_severity"] == "FATAL" and entry.get("ps") in LOGIN_TAGS:
            self._refused_login(entry)
        elif "pgha_sample" in entry.get("context", "") and message.startswith("pgha: "):
            self._sample(json.loads(message.removeprefix("pgha: ")), now)
            # The observer logs no statements, so it is none of the processes.
            self._age_silent_statements(is_from_observer=process is None)
        elif match := BEGIN.match(message):
            self._begin(entry["pid"], match[1], now)
            self.locks.prolong(entry.get("vxid"), now)
        elif process and process.began is not None and END.fullmatch(message):
            self._end(process, entry.get("ps"))
        elif process and (match := TEMPORARY_FILE.match(message)):
            process.last.disk_bytes += int(match[1])

    def _begin(self, pid: int, text: str, now: float) -> _Process:
        text = re.sub(r"(?i)(password(?: +'|=))[^']*", r"\1…", text.strip()[:TEXT_LENGTH])
        statement = Statement(text)
        self.statements.append(statement)
        self.growth.recent.append(statement)
        self.newest_pid = pid
        process = self.processes.setdefault(pid, _Process(statement, now))
        process.last = statement
        process.began = now
        return process

    def _end(self, process: _Process, tag: str | None) -> None:
        process.began = None
        if tag in SILENT_TAGS and not process.last.blocks:
            process.silent.append(process.last)
        elif tag == "ALTER TABLE":
            self._forget_rows(process.last)
        elif tag == "CREATE TABLE":
            self._excuse_reads(process.last)

    def _end_with_error(self, entry: Mapping[str, Any], now: float) -> None:
        process = self.processes.get(entry["pid"])
        if not process or process.began is None:  # PostgreSQL logs only what it could parse
            process = self._begin(entry["pid"], entry["statement"], now)
        process.began = None
        _fail(process.last, entry)
        if match := MISSING.fullmatch(f"{entry.get('ps')}: {entry['message']}"):
            self.missing.append((match[1], process.last))

    def _refused_login(self, entry: Mapping[str, Any]) -> None:
        if entry.get("dbname") != "postgres":  # tools look there for their own database
            login = Statement(f"log in as {entry.get('user')}")
            _fail(login, entry)
            self.statements.append(login)

    def _excuse_reads(self, creation: Statement) -> None:
        """A tool that creates a table after it could not read it has only looked for it."""
        for table, read in self.missing:
            read.is_probe |= table in re.findall(r"\w+", creation.text.lower())

    def _forget_rows(self, statement: Statement) -> None:
        """Forget the lock with which a foreign key is validated, since it locks no row."""
        may_be_several = ";" in statement.text.rstrip(";") or len(statement.text) >= TEXT_LENGTH
        if may_be_several:
            return
        self.locks.forget(block for block in statement.blocks if block.is_of_rows)
        statement.blocks = [block for block in statement.blocks if not block.is_of_rows]

    def _sample(self, sample: Mapping[str, Any], now: float) -> None:
        self.used.update(sample["new"])
        self.locks.held.clear()
        for pid, transaction, oid, mode in sample["locks"]:
            # A prepared transaction has no process.
            process = self.processes.get(pid or self.newest_pid)
            if process and oid in self.used:
                relation = self.known[oid]
                for table, kind in product(relation.tables, relation.blocked_by(mode)):
                    if block := self.locks.add(_Key(transaction, table, kind), now):
                        self._cause(process, table).blocks.append(block)
        for pid, oid in sample["rewrites"]:
            process = self.processes.get(pid)
            if process and oid in self.used:
                process.last.rewrites = sorted({*process.last.rewrites, *self.known[oid].tables})
        self.growth.add(sample, self._running())

    def _running(self) -> list[Statement]:
        """Return the statements that have not ended, the oldest first."""
        running = [each for each in self.processes.values() if each.began is not None]
        return [each.last for each in sorted(running, key=lambda each: each.began or 0)]

    def _age_silent_statements(self, is_from_observer: bool) -> None:
        """After a sample, keep only those that can still be the cause of a new lock.

        The observer may read the locks before a silent statement, and log them after it. A sample
        of the migration's own event trigger is never late.
        """
        for process in self.processes.values():
            process.unseen = []
            if is_from_observer:
                process.unseen = [each for each in process.silent if not each.blocks]
            process.silent = []

    def _cause(self, process: _Process, table: str) -> Statement:
        """Return the statement that locked a table: the first recent one that names it."""
        silent = process.unseen + process.silent
        if not silent:
            return process.last
        names = "|".join(map(re.escape, self.names[table]))
        for statement in (*silent, process.last):
            if re.search(rf"(?i)(?<!\w)({names})(?!\w)", COMMENT.sub(" ", statement.text)):
                return statement
        return silent[-1]  # it locks partitions, and the tables of CASCADE, without naming them


def _fail(statement: Statement, entry: Mapping[str, Any]) -> None:
    statement.error = entry["message"]
    statement.is_probe = bool(PROBE.fullmatch(f"{entry.get('ps')}: {statement.error}"))
