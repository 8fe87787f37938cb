"""Decide which committed transactions are accidents."""

import heapq
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypedDict

from .catalog import DATABASES, FIRST_USER_OID, PARENTS, SCHEMAS, TABLES, Change, History, Key, Row
from .records import DELETE, INSERT, UPDATE, End, File

MIN_ROWS, MIN_SHARE = 5, 0.1
# By default, autovacuum counts the rows of a table again only after this many changes.
ANALYZE_ROWS, ANALYZE_SHARE = 50, 0.1
# The size of a table may be known only at the end. Until then, its largest changes are kept.
KEPT_PER_TABLE = 500
MOVE = -1  # an UPDATE that moves a row to another partition
GROWTH = {INSERT: 1, DELETE: -1, MOVE: -1, UPDATE: 0}
DROPS = {TABLES: "DROP TABLE", SCHEMAS: "DROP SCHEMA", DATABASES: "DROP DATABASE"}
PUBLIC = 2200  # the OID of that schema
END = 1 << 64  # after every LSN


class Accident(TypedDict):
    """What one transaction did to one table, schema or database.

    + stop: the LSN before which recovery has to stop
    + name: [schema, table], [schema], or [] for a database
    + name_today: empty if it was dropped
    + other_names: of its partitions and parents
    + rows: None if unknown
    """

    xid: int
    time: float
    stop: int
    action: str
    database: str
    name: list[str]
    name_today: list[str]
    other_names: list[list[str]]
    rows: int | None
    is_estimate: bool


@dataclass(slots=True)
class Transaction:
    """What a transaction has done so far.

    + rows: by action, database and file
    + locked: the OIDs of the tables on which it has an exclusive lock
    + emptied: TRUNCATE keeps a file that the same transaction has created
    + is_incomplete: it has changed a row of a catalog that the WAL did not show
    """

    rows: Counter[tuple[int, int, int]] = field(default_factory=Counter)
    changes: list[Change] = field(default_factory=list)
    locked: set[int] = field(default_factory=set)
    emptied: set[File] = field(default_factory=set)
    is_incomplete: bool = False

    def empty(self, file: File) -> None:
        self.emptied.add(file)
        for action in GROWTH:
            del self.rows[(action, *file)]

    def include(self, child: "Transaction") -> None:
        self.rows.update(child.rows)
        self.changes += child.changes
        self.locked |= child.locked
        self.emptied |= child.emptied
        self.is_incomplete |= child.is_incomplete


@dataclass(slots=True)
class Size:
    """The rows of a table at the start of the search, if known, and the growth since then.

    + doubt: the rows that it may have lost between an older estimate and the start
    """

    start: float | None = None
    doubt: float = 0
    growth: int = 0
    is_exact: bool = False


class Loss(NamedTuple):
    """What was done to one object or file; `rows` is None for all of them."""

    action: str
    subject: Key | File
    rows: int | None
    size: Size
    growth: int

    @property
    def total(self) -> int | None:
        """The rows that the table had before."""
        return None if self.size.start is None else max(0, round(self.size.start + self.growth))


class Commit(NamedTuple):
    """A transaction. `rows` are those of the table under which it is kept."""

    rows: int
    lsn: int
    stop: int
    xid: int
    time: float
    losses: list[Loss]
    locked: set[int]


class Detector:
    """The commits between two times that may be accidents.

    + live: the catalogs of the running cluster, from before the end of the WAL
    """

    def __init__(self, live: dict[Key, Row], since: float, until: float) -> None:
        self.notes: set[str] = set()
        self._history, self._since, self._until = History(live), since, until
        self._known_databases = {key.database for key in live}
        self._sizes: defaultdict[File, Size] = defaultdict(Size)
        self._drops: list[Commit] = []
        self._largest: defaultdict[object, list[Commit]] = defaultdict(list)
        for key, row in live.items():
            self._size_of(key, row)

    def _size_of(self, key: Key, row: Row) -> Size:
        """Return a table's size. Without an estimate in the WAL, the row's is from before it."""
        if not row.file:
            return Size(0, is_exact=True) if key.catalog == TABLES else Size()
        size = self._sizes[key.database, row.file]
        if size.start is None and row.rows > 0:
            size.start, size.doubt = row.rows, ANALYZE_ROWS + ANALYZE_SHARE * row.rows
        return size

    def estimate(self, change: Change) -> None:
        """Take over what VACUUM or ANALYZE has counted."""
        if change.new and change.new.is_table:
            self._history.notice(change.key, change.new)
            size = self._size_of(change.key, change.new)
            if change.new.rows >= 0 and not size.is_exact:
                size.start, size.doubt = change.new.rows - size.growth, 0

    def count(self, rows: Counter[tuple[int, int, int]]) -> None:
        for (action, database, file), number in rows.items():
            self._sizes[database, file].growth += GROWTH[action] * number

    def skip_gap(self) -> None:
        for size in self._sizes.values():
            size.is_exact = False

    def covers(self, time: float) -> bool:
        return self._since <= time <= self._until

    def commit(self, transaction: Transaction, end: End, lsn: int, stop: int) -> None:
        losses, changes = [], sorted(transaction.changes)
        truncated = _truncated(changes, transaction.emptied)
        originals = _originals(changes, truncated)
        for (action, database, file), rows in transaction.rows.items():
            if action != INSERT and file >= FIRST_USER_OID:
                size = self._sizes[database, originals.get(file, file)]
                name = "DELETE" if action == DELETE else "UPDATE"
                losses.append(Loss(name, (database, file), rows, size, size.growth))
        self.count(transaction.rows)
        drops = [*self._change_catalog(changes, truncated, lsn)]
        for removed in end.removed:
            self._sizes.pop(removed, None)
        if not self.covers(end.time):
            return
        if transaction.is_incomplete:
            self.notes.add(
                "a DROP or TRUNCATE may be missing: the WAL lacks pages of the catalog. Use an"
                " earlier --since, and keep full_page_writes on"
            )
        rows = sum(loss.rows or 0 for loss in losses)
        commit = Commit(rows, lsn, stop, end.xid, end.time, drops + losses, transaction.locked)
        if drops:
            self._drops.append(commit)
        elif rows >= MIN_ROWS:
            self._keep(commit)

    def _keep(self, commit: Commit) -> None:
        """Keep a commit under each of its tables, so that a busy one cannot push it out."""
        rows = Counter[object]()
        for loss in commit.losses:
            rows[loss.action, loss.subject] += loss.rows or 0
        for table, number in rows.items():
            kept = self._largest[table]
            push = heapq.heappush if len(kept) < KEPT_PER_TABLE else heapq.heappushpop
            push(kept, commit._replace(rows=number))

    def _change_catalog(
        self, changes: Sequence[Change], truncated: set[Key], lsn: int
    ) -> Iterator[Loss]:
        """Record the changes of a transaction, and yield what it has dropped or truncated."""
        before = {change.key: change.old for change in reversed(changes)}
        # CLUSTER logs pages instead of rows, so the rows in its new file were not counted.
        moved = {key for _, key, old, new in changes if old and new and old.file != new.file}
        for key, new in {change.key: change.new for change in changes}.items():
            old = before[key]
            if not any(row and (row.is_table or key.catalog != TABLES) for row in (old, new)):
                continue
            self._history.commit(lsn, key, old, new)
            if old and key.catalog != PARENTS:
                size = self._size_of(key, old)
                if not new or key in truncated:
                    action = "TRUNCATE" if new else DROPS[key.catalog]
                    yield Loss(action, key, None, size, size.growth)
                elif new.file != old.file:  # a rewrite keeps the rows
                    self._sizes[key.database, new.file] = size
                    size.is_exact &= new.kind == old.kind
            if new and new.kind == "pr" and (key in truncated or not (old or key in moved)):
                size = self._size_of(key, new)
                size.start, size.doubt, size.is_exact = 0, 0, True

    # --- at the end of the WAL ----------------------------------------------------------------

    def accidents(self) -> list[Accident]:
        """Return the accidents, the newest first."""
        commits = {commit.lsn: commit for commit in self._drops}
        for table, kept in self._largest.items():
            commits |= {commit.lsn: commit for commit in kept}
            own = kept[0]._replace(losses=[each for each in kept[0].losses if each[:2] == table])
            if len(kept) == KEPT_PER_TABLE and (smallest := self._judge(own)):
                self.notes.add(
                    f"only the {KEPT_PER_TABLE} largest changes of {'.'.join(smallest[0]['name'])}"
                    " are listed. Use --since and --until for the others"
                )
        return [each for lsn in sorted(commits, reverse=True) for each in self._judge(commits[lsn])]

    def _judge(self, commit: Commit) -> list[Accident]:
        """Return the accidents of a transaction. Partitions count as their table."""
        dropped = {loss.subject for loss in commit.losses if loss.action == DROPS[TABLES]}
        groups = defaultdict[tuple[str, Key], list[Loss]](list)
        related = defaultdict[Key, set[Key]](set)
        for loss in commit.losses:
            if (key := self._object_of(loss.subject, commit.lsn)) is None:
                continue
            lineage = affected = self._history.lineage(commit.lsn, key)
            if loss.action == DROPS[TABLES]:
                affected = [table for table in lineage if table in dropped]
            elif loss.action == "TRUNCATE":
                affected = [key, *(table for table in lineage if table.oid in commit.locked)]
            groups[loss.action, affected[-1]].append(loss)
            related[affected[-1]].update(self._history.lineage(commit.lsn, key, inherits=True))
        accidents = [
            self._describe(commit, key, losses, related[key])
            for (_, key), losses in groups.items()
            if _is_accident(losses) or any(_is_accident([loss]) for loss in losses)
        ]
        return sorted(accidents, key=lambda each: (len(each["name"]), -(each["rows"] or 0)))

    def _object_of(self, subject: Key | File, lsn: int) -> Key | None:
        """Return the table in a file; None for TOAST, and for a table that was new."""
        if isinstance(subject, Key):
            return subject
        if key := self._history.tables.get(subject):
            return key if self._history.before(lsn, key) else None
        return None if subject[0] in self._known_databases else Key(0, *subject)

    def _describe(self, commit: Commit, key: Key, losses: list[Loss], others: set[Key]) -> Accident:
        counts = [loss.rows or loss.total for loss in losses]
        rows = sum(filter(None, counts))
        database = key if key.catalog == DATABASES else Key(DATABASES, 0, key.database)
        other_names = [self._name(other, commit.lsn) for other in sorted(others - {key})]
        return Accident(
            xid=commit.xid, time=commit.time, stop=commit.stop, action=losses[0].action,
            database=self._name(database, commit.lsn)[0],
            name=[] if key == database else self._name(key, commit.lsn), other_names=other_names,
            name_today=self._name(key, END) if self._history.current.get(key) else [],
            rows=None if None in counts and not rows else rows,
            is_estimate=not all(loss.rows or loss.size.is_exact for loss in losses),
        )  # fmt: skip

    def _name(self, key: Key, lsn: int) -> list[str]:
        row = self._history.before(lsn, key)
        if row is None:
            unknown = f"{'OID' if key.catalog else 'file'} {key.oid}"
            return ["public" if key.oid == PUBLIC else unknown]
        schema = self._name(Key(SCHEMAS, key.database, row.above), lsn) if row.above else []
        return [*schema, row.name]


def _originals(changes: Sequence[Change], truncated: set[Key]) -> dict[int, int]:
    """Return the file that each rewritten table had before a transaction, by its new files."""
    first = {change.key: change.old for change in reversed(changes)}
    return {
        new.file: old.file
        for _, key, _, new in changes
        if new and (old := first[key]) and key not in truncated
    }


def _truncated(changes: Sequence[Change], emptied: set[File]) -> set[Key]:
    """Return the tables that got a new, empty file.

    VACUUM FULL, CLUSTER, ALTER TABLE and pg_repack swap the file with that of another table
    instead, and SET TABLESPACE copies it.
    """
    users = defaultdict[int, set[Key]](set)
    for _, key, old, _ in changes:
        if old:
            users[old.file].add(key)
    return {
        key
        for _, key, old, new in changes
        if old and new and old.file != new.file
        if (key.database, new.file) in emptied
        or (old.tablespace == new.tablespace and users[new.file] <= {key})
    }


def _is_accident(losses: Sequence[Loss]) -> bool:
    action, rows = losses[0].action, sum(loss.rows or 0 for loss in losses)
    total = sum({loss.subject: loss.total or 0 for loss in losses}.values())
    if action == "TRUNCATE":  # loaders such as pgbench truncate the table that they have created
        return bool(total) or not all(loss.size.is_exact for loss in losses)
    if action == "UPDATE" and 0 < total < MIN_ROWS:  # a counter that is updated many times
        return False
    doubt = sum({loss.subject: loss.size.doubt for loss in losses}.values())
    return action in DROPS.values() or rows >= max(MIN_ROWS, MIN_SHARE * (total - doubt))
