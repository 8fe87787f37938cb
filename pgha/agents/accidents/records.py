"""The format of WAL, as in PostgreSQL's xlogrecord.h, heapam_xlog.h and xact.h.

pg_waldump does not print the rows of the catalog, which have the names. And printing and parsing
its text takes nine times as long as fetching and checking the WAL. So records are read here.
"""

from collections.abc import Iterator
from struct import unpack_from
from typing import BinaryIO, NamedTuple

from ..common.formats import PAGE_BYTES, require_size

PAGE_HEADER, FIRST_PAGE_HEADER, RECORD_HEADER = 24, 40, 24
SEGMENT_BYTES = 16 << 20
CHUNK_BYTES = 32 * PAGE_BYTES  # fits the processor's cache
EPOCH = 946_684_800  # PostgreSQL counts from the year 2000

# The kind of a record is its resource manager, followed by the upper bits of its info byte.
COMMIT, ABORT, COMMIT_PREPARED, ABORT_PREPARED = 0x100, 0x120, 0x130, 0x140
SHORTEN_FILE, EXCLUSIVE_LOCK, MULTI_INSERT = 0x220, 0x800, 0x950
INSERT, DELETE, UPDATE, HOT_UPDATE, INPLACE = 0xA00, 0xA10, 0xA20, 0xA40, 0xA70
KIND, FLAG = 0xFF70, 0x80  # the flag marks a new page, or a commit with details

# In place of the ID of a block.
SHORT_DATA, LONG_DATA, ORIGIN, TOP_XID = 255, 254, 253, 252
# Flags of a page, a block, its image, a deletion, and the end of a transaction.
BEGINS_SEGMENT, OVERWRITES_RECORD, OVERWRITES_RECORD_BEFORE_19 = 0x02, 0x04, 0x08
FORK, HAS_IMAGE, SAME_FILE = 0x0F, 0x10, 0x80
HAS_HOLE, COMPRESSED = 0x01, 0x1C
UNDOES_INSERT, MOVES_ROW = 0x08, 0x10
HAS_DATABASE, HAS_CHILDREN, HAS_FILES, HAS_MESSAGES, IS_PREPARED, HAS_STATS = 1, 2, 4, 8, 16, 256

File = tuple[int, int]
"""The OID of a database, and the number of a relation's file in it."""


class Chunk(NamedTuple):
    """Consecutive pages of a segment without their headers.

    + lsn: of the first byte
    + continued: how much is left of a record that began earlier, in bytes
    """

    lsn: int
    data: bytes
    continued: int

    def lsn_at(self, offset: int) -> int:
        pages = (self.lsn % PAGE_BYTES - PAGE_HEADER + offset) // (PAGE_BYTES - PAGE_HEADER)
        return self.lsn + offset + pages * PAGE_HEADER


def chunks(segment: BinaryIO, version: int) -> Iterator[Chunk]:
    """Yield the pages of a segment that are in use."""
    overwrites_record = OVERWRITES_RECORD if version >= 19 else OVERWRITES_RECORD_BEFORE_19
    while pages := memoryview(segment.read(CHUNK_BYTES)):
        parts: list[memoryview] = []
        lsn = continued = magic = 0
        for start in range(0, len(pages), PAGE_BYTES):
            magic, flags, _, address, rest = unpack_from("=HHIQI", pages, start)
            if not magic:  # the segment was switched
                break
            if flags & BEGINS_SEGMENT:
                segment_bytes, page_bytes = unpack_from("=II", pages, start + FIRST_PAGE_HEADER - 8)
                require_size("WAL segments", segment_bytes, SEGMENT_BYTES)
                require_size("WAL pages", page_bytes)
            if parts and flags & overwrites_record:  # a crash has cut off the record before
                yield Chunk(lsn, b"".join(parts), continued)
                parts = []
            header = PAGE_HEADER if address % SEGMENT_BYTES else FIRST_PAGE_HEADER
            if not parts:
                lsn, continued = address + header, rest
            parts.append(pages[start + header : start + PAGE_BYTES])
        if parts:
            yield Chunk(lsn, b"".join(parts), continued)
        if not magic:
            return


class Block(NamedTuple):
    """A page that a record changes.

    + image: of the page after the change, without its free space at `hole`; may be empty
    + compression: the flag of the image's method, or 0
    """

    file: File
    fork: int
    number: int
    hole: int
    compression: int
    image: bytes
    data: bytes

    @property
    def page(self) -> bytes:
        free = bytes(PAGE_BYTES - len(self.image))
        return self.image[: self.hole] + free + self.image[self.hole :]


class Record(NamedTuple):
    lsn: int
    xid: int
    kind: int
    has_flag: bool
    blocks: list[Block]
    data: bytes


def parse(raw: bytes, lsn: int) -> Record:
    xid, _, kind = unpack_from("=IQH", raw, 4)
    at, payload, file, headers = RECORD_HEADER, 0, (0, 0), []
    while len(raw) - at > payload:
        if raw[at] in (SHORT_DATA, LONG_DATA):
            at += 2 if raw[at] == SHORT_DATA else 5
            break
        if raw[at] in (ORIGIN, TOP_XID):
            at += 3 if raw[at] == ORIGIN else 5
            continue
        flags, size = unpack_from("=BH", raw, at + 1)
        at += 4
        image_size = hole = image_flags = 0
        if flags & HAS_IMAGE:
            image_size, hole, image_flags = unpack_from("=HHB", raw, at)
            at += 7 if image_flags & HAS_HOLE and image_flags & COMPRESSED else 5
        if not flags & SAME_FILE:
            file = unpack_from("=II", raw, at + 4)
            at += 12
        (number,) = unpack_from("=I", raw, at)
        at += 4
        header = (file, flags & FORK, number, hole, image_flags & COMPRESSED)
        headers.append((header, image_size, size))
        payload += image_size + size
    blocks = []
    for header, image_size, size in headers:
        image, at = raw[at : at + image_size], at + image_size + size
        blocks.append(Block(*header, image, raw[at - size : at]))
    return Record(lsn, xid, kind & KIND, bool(kind & FLAG), blocks, raw[at:])


class End(NamedTuple):
    """A commit or a rollback, with the subtransactions that share it and the files it removes."""

    xid: int
    time: float
    children: list[int]
    removed: list[File]


def end_of(record: Record, version: int) -> End:
    data = record.data
    details = unpack_from("=I", data, 8)[0] if record.has_flag else 0
    at, starts = 20 if details & HAS_DATABASE else 12, {}
    stats = 16 if version >= 18 else 12
    sizes = {HAS_CHILDREN: 4, HAS_FILES: 12, HAS_STATS: stats, HAS_MESSAGES: 16}
    for part, size in sizes.items():
        if details & part:
            starts[part] = range(at + 4, at + 4 + size * unpack_from("=I", data, at)[0], size)
            at = starts[part].stop
    return End(
        xid=unpack_from("=I", data, at)[0] if details & IS_PREPARED else record.xid,
        # Rounded once, like a time that is parsed: --until with a listed time has to include it.
        time=(EPOCH * 10**6 + unpack_from("=q", data)[0]) / 10**6,
        children=[unpack_from("=I", data, start)[0] for start in starts.get(HAS_CHILDREN, ())],
        removed=[unpack_from("=II", data, start + 4) for start in starts.get(HAS_FILES, ())],
    )


# --- the rows of a table ----------------------------------------------------------------------

ROW_HEADER, IN_USE = 23, 1
KEEPS_PREFIX, KEEPS_SUFFIX = 0x20, 0x40


def rows_of(page: bytes) -> dict[int, bytes]:
    """Return the values of all rows of a page by their number, also those of deleted rows."""
    rows = {}
    require_size("pages", unpack_from("=H", page, 18)[0] & 0xFF00 or PAGE_BYTES)  # 0 if unused
    for number, at in enumerate(range(PAGE_HEADER, unpack_from("=H", page, 12)[0], 4), 1):
        (pointer,) = unpack_from("=I", page, at)
        start, state, size = pointer & 0x7FFF, pointer >> 15 & 3, pointer >> 17
        if state == IN_USE:
            rows[number] = page[start + page[start + ROW_HEADER - 1] : start + size]
    return rows


def row_numbers(record: Record) -> tuple[int, int]:
    """Return the numbers of the old and the new row in their pages; 0 if there is none."""
    if record.kind in (INSERT, INPLACE):
        return 0, unpack_from("=H", record.data)[0]
    if record.kind == DELETE:
        return unpack_from("=H", record.data, 4)[0], 0
    return unpack_from("=4xH6xH", record.data)


def new_row(record: Record, old: bytes) -> bytes:
    """Return the values that a record without an image writes; empty if it needs a missing row."""
    data = record.blocks[0].data
    if record.kind == INPLACE:
        return data
    flags, prefix, suffix = 0 if record.kind == INSERT else record.data[7], 0, 0
    if flags & KEEPS_PREFIX:
        prefix, data = unpack_from("=H", data)[0], data[2:]
    if flags & KEEPS_SUFFIX:
        suffix, data = unpack_from("=H", data)[0], data[2:]
    if prefix + suffix > len(old):
        return b""
    return old[:prefix] + data[5 + data[4] - ROW_HEADER :] + old[len(old) - suffix :]
