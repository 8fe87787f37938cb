"""Read all pages of this member from its disk, at a limited rate, and keep the result.

PostgreSQL verifies the checksums, in a base backup that it writes nowhere. This needs no extension
and no locks, works on replicas, and finds a damaged page even if a good copy is in shared_buffers.
"""

import hashlib
import json
import re
import struct
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ..common import files, formats
from . import postgres
from .model import STATE, VERIFICATION, Settings
from .postgres import NoAnswer

PAGE, MIB = formats.PAGE_BYTES, 1 << 20
RESULT = Path(STATE, "result.json")
MISSING, MOST = "missing", 1000
DIRECTORIES = ("global", "base/[0-9]*", "pg_tblspc/*/PG_{version}_*/[0-9]*")
POSITION = """SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
    ELSE pg_current_wal_insert_lsn() END - '0/0'"""
DATABASES = "SELECT json_agg(datname) FROM pg_database WHERE datallowconn"
MISSING_FILES = """SELECT json_agg(path) FROM pg_class, pg_relation_filepath(oid) path
    WHERE relpersistence = 'p' AND path IS NOT NULL AND (pg_stat_file(path, true)).size IS NULL"""

Page = tuple[str, int]
"""A file below the data directory, and the number of a block in it."""


class Result(NamedTuple):
    """The last complete verification, and the error of a later attempt.

    + damaged: file, block and fingerprint; a page that has changed since then was replaced.
      Includes the damaged pages that queries have read since the verification.
    """

    finished: float = 0
    damaged: tuple[tuple[str, int, str], ...] = ()
    error: str = ""


def last_result() -> Result:
    try:
        return Result(**json.loads(RESULT.read_text()))
    except (FileNotFoundError, ValueError):  # a crash may leave an empty file
        return Result()


def verify(settings: Settings) -> Result:
    try:
        pages = {*_wrong_checksums(settings), *_wrong_headers(settings), *_missing(settings)}
        damaged = tuple((*page, fingerprint(settings, page)) for page in sorted(pages)[:MOST])
        result = Result(time.time(), damaged)
    except (NoAnswer, OSError, ValueError, formats.UnknownFormat) as error:
        result = last_result()._replace(error=str(error))
    _save(result)
    return result


def remember(settings: Settings, pages: Iterable[Page]) -> None:
    """Add pages that queries have found damaged to the result, until the next verification."""
    result = last_result()
    if new := sorted({*pages} - {(path, block) for path, block, _ in result.damaged}):
        added = [(*page, fingerprint(settings, page)) for page in new]
        with suppress(OSError):  # a full disk must not hide the findings
            _save(result._replace(damaged=(*added, *result.damaged)[:MOST]))


def _save(result: Result) -> None:
    files.replace(RESULT, json.dumps(result._asdict()))


def fingerprint(settings: Settings, page: Page) -> str:
    try:
        return hashlib.sha256(_read(settings, page)).hexdigest()
    except OSError:
        return MISSING


def named_pages(data_dir: str, messages: str) -> list[Page]:
    """Return the damaged pages that messages of PostgreSQL name."""
    for link in Path(data_dir).glob("pg_tblspc/*"):
        if link.is_symlink():  # a base backup names its target
            messages = messages.replace(f'"{link.readlink()}/PG_', f'"./pg_tblspc/{link.name}/PG_')
    path = r"(?P<path>(?:base|global|pg_tblspc)/[\w/]+(?:\.\d+)?)"
    patterns = (
        rf'(?:checksum verification failed|verify checksum) in file "\./{path}", block (?P<n>\d+)',
        rf'invalid pages? (?:in block|among blocks) (?P<n>\d+)\S* of relation "?{path}',
    )
    return [(m["path"], int(m["n"])) for each in patterns for m in re.finditer(each, messages)]


def _wrong_checksums(settings: Settings) -> list[Page]:
    done = postgres.run(
        settings,
        ["pg_basebackup", "--target=blackhole", "--wal-method=none", "--no-manifest",
         "--checkpoint=fast", f"--max-rate={settings.mib_per_second}M", "--username=replicator"],
        seconds=None, PGOPTIONS="", PGAPPNAME=VERIFICATION,
    )  # fmt: skip
    pages = named_pages(settings.data_dir, done.stderr)
    if done.returncode and not (pages and "checksum error occurred" in done.stderr):
        raise NoAnswer(postgres.reason(done.stderr))
    return pages


def _wrong_headers(settings: Settings) -> Iterator[Page]:
    """Yield the damaged pages that a base backup skips.

    It skips a page whose header says that it is unused, or newer than the backup. A header that
    was overwritten with zeros says the first, and one with random bytes the second.
    """
    data = Path(settings.data_dir)
    version = (data / "PG_VERSION").read_text().strip()
    formats.require_version(int(version))
    formats.require_size("pages", postgres.value(settings, "SHOW block_size"))
    paths = [p for each in DIRECTORIES for p in data.glob(f"{each.format(version=version)}/[0-9]*")]
    position = postgres.value(settings, POSITION)
    for path in paths:
        with suppress(FileNotFoundError):  # the table was dropped
            for block, content in enumerate(_pages(path, settings.mib_per_second)):
                if is_plausible(content, position):
                    continue
                # PostgreSQL may have been writing it, or a lot of WAL since the last query.
                page = str(path.relative_to(data)), block
                position = postgres.value(settings, POSITION)
                if not is_plausible(_read(settings, page), position):
                    yield page
                    break


def is_plausible(page: bytes, wal_position: int) -> bool:
    """Return whether a header fits its page, and is at most 1 GiB ahead of a position in WAL."""
    if len(page) < PAGE:  # the file is growing, or was truncated by VACUUM
        return True
    high, low, upper = struct.unpack_from("=II6xH", page)
    return bool((high << 32 | low) < wal_position + 1024 * MIB) if upper else page == bytes(PAGE)


def _pages(path: Path, mib_per_second: int) -> Iterator[bytes]:
    with path.open("rb") as file:
        while chunk := file.read(MIB):
            yield from (chunk[start : start + PAGE] for start in range(0, len(chunk), PAGE))
            if len(chunk) < MIB:  # after a partial page, the next read would begin inside of it
                file.seek(-len(chunk) % PAGE, 1)
            time.sleep(len(chunk) / MIB / mib_per_second)


def _read(settings: Settings, page: Page) -> bytes:
    with Path(settings.data_dir, page[0]).open("rb") as file:
        file.seek(page[1] * PAGE)
        return file.read(PAGE)


def _missing(settings: Settings) -> Iterator[Page]:
    for database in postgres.value(settings, DATABASES):
        with suppress(NoAnswer):  # a damaged catalog must not discard the pages found so far
            yield from ((p, 0) for p in postgres.value(settings, MISSING_FILES, database) or ())
