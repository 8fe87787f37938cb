"""Print a line for each backup of a repository: its label, its end, and any damage.

The exit status is 2 if the repository cannot be read, 3 if the newest backup is damaged, and 4
if the WAL after it has a gap.
"""

import re
import sys
import time
from contextlib import suppress
from pathlib import Path

from ..common import files
from . import damage, memory
from .repository import Damage, Repository, Unreadable

# An expiry removes files before their entry in the catalog, and WAL can arrive out of order.
SETTLE_SECONDS = 2
CONFIG = Path("/etc/pgbackrest.conf")


def main(stanza: str, number: str, directory: str, verification: str) -> int:
    """Inspect a repository, whose `directory` is "" if it is not on this host.

    + verification: the metrics of the last run of `pgbackrest verify`, which may not exist
    """
    repository, metrics = Repository(stanza, number, _in_use(directory)), Path(verification)
    text = metrics.read_text() if metrics.exists() else ""
    invalid = set(re.findall(r'^pgha_check_damaged\{.*part="(.+)"', text, re.MULTILINE))
    backups = repository.backups()
    if problems := damage.find(repository, backups, invalid):
        time.sleep(SETTLE_SECONDS)
        backups = repository.backups()
        problems = dict(problems.items() & damage.find(repository, backups, invalid).items())
    report = "".join(
        f"{backup.label} {backup.stopped} {problems.get(backup.label, '')}".strip() + "\n"
        for backup in backups
    )
    with suppress(OSError):
        files.replace(memory.report_path(number), f"{time.time()}\n{report}")
    print(report, end="")
    for problem in repository.closed_folders():
        print(f"repository 0 {problem}")
    if not backups or backups[-1].label not in problems:
        return 0
    return 4 if damage.has_gap(repository, backups[-1]) else 3


def _in_use(directory: str) -> str:
    """Return the folder of the present passphrase, which only the first one does not have."""
    pattern = rf"(?m)^repo\d+-path=({re.escape(directory)}/passphrase-\d+)$"
    match = re.search(pattern, CONFIG.read_text()) if directory and CONFIG.exists() else None
    return match[1] if match else directory


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except (Unreadable, Damage) as error:
        print(f"repository 0 {error}")
        sys.exit(2)
