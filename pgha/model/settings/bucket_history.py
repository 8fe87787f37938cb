"""Which backups and WAL a bucket in S3 should still have. Limited keys cannot hide that.

pgBackRest puts a copy of each backup's manifest into backup.history, and never expires it. Even if
an intruder deletes such a file, the bucket lists its versions.
"""

import re
from collections.abc import Collection
from datetime import datetime, timedelta
from urllib.parse import quote

from pgha.model.settings.bucket_protection import Send
from pgha.model.settings.bucket_requests import Request, Response

LABEL = r"\d{8}-\d{6}F(?:_\d{8}-\d{6}[DI])?"
# A store may send a listing in chunks, which end anywhere. OpenSSL prints the line between them.
CHUNK_SIZE = re.compile(r"\r?\n[0-9A-Fa-f]+\r?\n")


def completed(folder: str, stanza: str, send: Send) -> set[str] | None:
    """Return the labels of all backups that a repository's folder ever had; None if unknown."""
    listing = _versions(f"{folder[1:]}/backup/{stanza}/backup.history/", "", send)
    return None if listing is None else {*re.findall(rf"/({LABEL})\.manifest", listing)}


def deleted_wal(archive: str, segment: str, send: Send) -> list[tuple[float, str]] | None:
    """Return when each file of WAL after a segment was deleted, and its name; None if unknown.

    + archive: the path in the bucket
    """
    listing = _versions(f"{archive[1:]}/0", f"{archive[1:]}/{segment[:16]}/{segment}~", send)
    if listing is None:
        return None
    markers = map(Response, re.findall("<DeleteMarker>(.*?)</DeleteMarker>", listing, re.DOTALL))
    return [
        (datetime.fromisoformat(marker.first("<LastModified>([^<]*)")).timestamp(), name)
        for marker in markers
        if (name := marker.first(r"/(\w{24}(?=-)|\w{8}\.history)[^/]*</Key>"))
    ]


def _versions(prefix: str, after: str, send: Send) -> str | None:
    """Return all pages of a listing of versions, from behind a key on."""
    prefix, pages = quote(prefix, safe=""), []
    while True:
        marker = f"key-marker={quote(after, safe='')}&" if after else ""
        response = send(Request("GET", query=f"{marker}prefix={prefix}&versions="))
        page = Response(CHUNK_SIZE.sub("", response))
        if page.status != "200" or not page.first("(</ListVersionsResult>)"):
            return None
        pages.append(page)
        if not page.first("<IsTruncated>(true)"):
            return "".join(pages)
        previous, after = after, page.first("<NextKeyMarker>([^<]*)")
        if after <= previous:
            return None


def not_expired(labels: Collection[str], retention_days: int, now: datetime) -> set[str]:
    """Return the backups from the last full one before the retention period on."""
    # A label is the time at which a backup began, in any zone.
    limit = f"{now - timedelta(days=retention_days - 1):%Y%m%d-%H%M%S}"
    first = max((each for each in labels if each.endswith("F") and each < limit), default="")
    return {each for each in labels if each >= first}
