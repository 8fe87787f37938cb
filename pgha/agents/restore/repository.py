"""What a copy needs to know of a repository: its newest backup, and the WAL in its archive."""

import json
import re
from collections.abc import Callable
from typing import NamedTuple

from . import fetch, tools
from .tools import Failure

OTHER_ERROR = 99  # in the output of `info`


class Backup(NamedTuple):
    label: str
    size: int
    stopped: int


class Repository:
    def __init__(self, pgbackrest: list[str], stanza: str, archive_id: str = "") -> None:
        """Read the catalog. The archive is the newest one, unless an ID such as 17-1 is given."""
        # Its messages must not be mixed with its output.
        pgbackrest = [*pgbackrest, "--log-level-console=off", "--log-level-stderr=error"]
        # An error message can quote bytes that pgBackRest could not decrypt.
        (self._info,) = json.loads(tools.output(*pgbackrest, "--output=json", "info"), strict=False)
        # For a repository that it cannot read, pgBackRest lists no backup and reports success.
        for status in (each["status"] for each in self._info.get("repo", ())):
            if status["code"] == OTHER_ERROR:
                error = status["message"].partition("\nHINT")[0].replace("\n", " ")
                raise Failure(f"could not read the repository: {error}")
        newest = self._info["archive"][-1]["id"] if self._info["archive"] else ""
        self._ls, self._path = [*pgbackrest, "repo-ls"], f"archive/{stanza}/{archive_id or newest}"

    def newest_backup(self) -> Backup:
        if not self._info["backup"]:
            raise Failure("the repository holds no backup")
        backup = self._info["backup"][-1]
        try:
            return Backup(backup["label"], backup["info"]["size"], backup["timestamp"]["stop"])
        except KeyError:
            raise Failure(
                f"could not read the size and the end of {backup.get('label', 'the backup')}:"
                " this version of pgBackRest prints another format"
            ) from None

    def segments(self) -> list[str]:
        """Return the segments in the archive as NAME-SHA1, in order."""
        listing = tools.output(*self._ls, "--recurse", self._path)
        # With a later passphrase, the same database is the first one.
        first = f"{self._path.rpartition('-')[0]}-1"
        for later in fetch.with_later_passphrases(self._ls):
            listing += "\n" + tools.output(*later, "--recurse", first)
        if segments := sorted(re.findall("[0-9A-F]{24}-[0-9a-f]{40}", listing)):
            return segments
        raise Failure("the repository holds no WAL")

    def archived_at(self, name: str) -> int | None:
        """Return when a segment was archived; None if it is gone."""
        options = ("--output=json", f"--filter=^{name}-", f"{self._path}/{name[:16]}")
        files = json.loads(tools.output(*self._ls, *options)).values()
        return max((each["time"] for each in files if "time" in each), default=None)


def older_timeline(names: list[str], archived_at: Callable[[str], int | None]) -> int | None:
    """Return the timeline in use, unless it is the newest one of these segments.

    The cluster has probably continued on an older one if its WAL both reaches further and was
    archived later. That guess is good enough for a test, which has no user to ask.
    """
    newest, furthest = max(names), max(names, key=lambda name: (name[8:], name))
    if furthest == newest:
        return None
    later, earlier = archived_at(furthest), archived_at(newest)
    return int(furthest[:8], 16) if later and earlier and later > earlier else None
