"""The names of databases, schemas and tables at any moment of the WAL.

WAL has only the numbers of files. But after each checkpoint, it has an image of every page before
it has further changes of that page. So the old row is known for each change of the catalog. What
has not changed since then is in the catalog of the running cluster.
"""

import codecs
import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable
from struct import unpack_from
from typing import NamedTuple

from . import records
from .records import DELETE, HOT_UPDATE, INPLACE, INSERT, UPDATE, Block, File, Record

# The OIDs of pg_class, pg_database, pg_inherits and pg_namespace.
CATALOGS = TABLES, DATABASES, PARENTS, SCHEMAS = 1259, 1262, 2611, 2615
FIRST_USER_OID = 16384
BEING_DROPPED = -2  # as the connection limit of a database


class Row(NamedTuple):
    """A row of one of the catalogs.

    + above: the schema of a table, or the parent in pg_inherits
    + kind: relpersistence and relkind, such as "pr" for an ordinary table; a database's encoding
    + rows: PostgreSQL's estimate; negative without one
    """

    oid: int
    name: str = ""
    above: int = 0
    file: int = 0
    tablespace: int = 0
    kind: str = ""
    is_partition: bool = False
    rows: float = -1

    @property
    def is_table(self) -> bool:
        return self.kind in ("pr", "pp", "ur", "up") and self.oid >= FIRST_USER_OID


class Key(NamedTuple):
    catalog: int
    database: int
    oid: int


class Change(NamedTuple):
    lsn: int
    key: Key
    old: Row | None
    new: Row | None


class Pages:
    """Follows the pages of the catalogs.

    + files: the catalog in each file. A new database has the same files as its template.
    + encodings: of the databases, by OID
    + decompress: returns the page of a record's compressed image
    """

    def __init__(
        self, version: int, files: dict[int, int], encodings: dict[int, str],
        decompress: Callable[[Record, Block], bytes],
    ) -> None:  # fmt: skip
        self.files, self._encodings, self._decompress = files, encodings, decompress
        self.has_missed_a_file = False
        self.invalidated: dict[int, int] = {}
        """By database, the LSN at which DROP DATABASE has made it unusable."""
        self._pages: defaultdict[File, dict[int, dict[int, bytes]]] = defaultdict(dict)
        self._table_format = f"=68xI16xII4xf{14 if version >= 18 else 10}x2s11x?"

    def apply(self, record: Record) -> Change | None:
        """Apply a record for a file of a catalog; raises LookupError if a row is unknown."""
        # A record may also change the table's visibility map.
        if not (blocks := [block for block in record.blocks if not block.fork]):
            return None
        first, last = blocks[0], blocks[-1]
        database, file_number = first.file
        catalog, pages = self.files[file_number], self._pages[first.file]
        for block in blocks:
            if block.image:
                page = self._decompress(record, block) if block.compression else block.page
                pages[block.number] = records.rows_of(page)
        if record.kind not in (INSERT, DELETE, UPDATE, HOT_UPDATE, INPLACE):
            return None
        old_number, new_number = records.row_numbers(record)
        old, rows = pages.get(last.number, {}).get(old_number), pages.setdefault(first.number, {})
        if new_number and not first.image:
            rows[new_number] = records.new_row(record, old or b"")
        new = rows.get(new_number)
        if (old_number and not old) or (new_number and not new):
            raise LookupError
        key = Key(catalog, database, unpack_from("=I", old or new or b"")[0])
        if catalog == DATABASES and new and unpack_from("=i", new, 80)[0] == BEING_DROPPED:
            self.invalidated.setdefault(key.oid, record.lsn)
        change = Change(record.lsn, key, self._decode(key, old), self._decode(key, new))
        if catalog == TABLES:
            self._follow_rewrites(change.old, change.new)
        return change

    def _follow_rewrites(self, old: Row | None, new: Row | None) -> None:
        """Learn the files of a catalog that VACUUM FULL copies into a table pg_temp_<OID>."""
        copy = new and not old and re.fullmatch(r"pg_temp_(\d+)", new.name)
        if new and copy and int(copy[1]) in CATALOGS:
            self.files[new.file or new.oid] = int(copy[1])
        if old and old.oid in CATALOGS and old.file:
            self.recognize(old.file, old.oid)

    def recognize(self, file: int, catalog: int) -> None:
        """Note that a file is a catalog, and has been one for some time."""
        if file not in self.files:
            self.files[file], self.has_missed_a_file = catalog, True

    def forget(self, database: int | None = None) -> None:
        """Forget the pages of one database, or all of them."""
        for its_database, number in [*self._pages]:
            if database in (None, its_database):
                del self._pages[its_database, number]

    def _decode(self, key: Key, values: bytes | None) -> Row | None:
        if not values:
            return None
        oid, parent = unpack_from("=II", values)
        if key.catalog == PARENTS:
            return Row(oid, above=parent)
        codec = _codec(self._encodings.get(key.database, "UTF8"))
        name = values[4:68].partition(b"\0")[0].decode(codec, "replace")
        if key.catalog != TABLES:
            return Row(oid, name)
        schema, file, tablespace, rows, kind, is_partition = unpack_from(self._table_format, values)
        return Row(oid, name, schema, file, tablespace, kind.decode(), is_partition, rows)


def _codec(encoding: str) -> str:
    """Return Python's name for an encoding of PostgreSQL. It has none for SQL_ASCII."""
    try:
        return codecs.lookup(encoding.replace("WIN", "cp").replace("KOI8", "koi8_")).name
    except LookupError:
        return "utf-8"


class History:
    """The committed rows of the catalogs over time."""

    def __init__(self, current: dict[Key, Row]) -> None:
        self.current: dict[Key, Row | None] = {}
        self.tables: dict[File, Key] = {}
        self._earlier: defaultdict[Key, list[tuple[int, Row | None]]] = defaultdict(list)
        for key, row in current.items():
            self.notice(key, row)

    def notice(self, key: Key, row: Row) -> None:
        self.current.setdefault(key, row)
        if row.file:
            self.tables[key.database, row.file] = key

    def commit(self, lsn: int, key: Key, old: Row | None, new: Row | None) -> None:
        for row in filter(None, (old, new)):
            self.notice(key, row)
        self.current[key] = new
        if not (old and new and old._replace(rows=0) == new._replace(rows=0)):
            self._earlier[key].append((lsn, old))

    def before(self, lsn: int, key: Key) -> Row | None:
        """Return a row as it was before a commit. This needs the WAL up to its end."""
        changes = self._earlier.get(key, [])
        index = bisect_left(changes, lsn, key=lambda change: change[0])
        return changes[index][1] if index < len(changes) else self.current.get(key)

    def lineage(self, lsn: int, table: Key, inherits: bool = False) -> list[Key]:
        """Return a table, and the tables of which it was a partition; the topmost is last.

        + inherits: also those that it inherited from, as the chunks of TimescaleDB do
        """
        row, link = self.before(lsn, table), self.before(lsn, table._replace(catalog=PARENTS))
        if row and (row.is_partition or inherits) and link:
            return [table, *self.lineage(lsn, table._replace(oid=link.above), inherits)]
        return [table]
