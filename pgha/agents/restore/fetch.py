"""PostgreSQL's restore_command.

To PostgreSQL, a segment that it cannot get is the end of the archive, and a damaged one is the end
of the WAL: it starts with less data, and reports no error. Only an exit status above 125 stops it.
But Python exits with 1 after any exception. So a file that does not exist has a status of its own
here. The launcher turns only that into 1, and every other failure into 200.

This starts once for each segment, so it imports little: `subprocess` or `json` doubles its time.
"""

import os
import sys
import time

NOT_FOUND = 100
TRIES, PAUSE_SECONDS = 5, 5


def for_cluster(pgbackrest: list[str], name: str, path: str, last: str = "") -> bool:
    """Fetch a file, unless pgBackRest does not find it. Any other error is retried.

    + last: the last segment that this recovery needs, without its timeline
    """
    # The target is not after `last`: the recovery of a newer backup has already searched there.
    if last and name[8:] > last and not name.endswith(".history"):
        return False
    # The asynchronous queue belongs to this host's live PostgreSQL.
    return _get([*pgbackrest, "--no-archive-async"], name, path, TRIES)


def for_copy(pgbackrest: list[str], name: str, path: str, work: str) -> bool:
    """Fetch a file. The list `archive` has the segments that the repository held at the start.

    Each of them has to arrive with the SHA-1 that is part of its name there.
    """
    if name.endswith(".history"):
        return _get(pgbackrest, name, path)
    with open(f"{work}/archive", "rb") as archive:
        listed = archive.read()
    if f"{name}-".encode() not in listed:
        return False  # archived later, or missing. `checks` notices a missing one
    with open(f"{work}/fetched", "a") as fetched:
        fetched.write("\n")
    if not _get(pgbackrest, name, path):
        raise _failure(name, "exit status 1")
    if f"{name}-{_sha1(path)}\n".encode() not in listed:
        raise _failure(name, "wrong checksum")
    return True


def with_later_passphrases(pgbackrest: list[str]) -> list[list[str]]:
    """Return the commands that read the WAL which follows that of a former passphrase.

    Only they lead to the time between a rotation and the end of the next backup.
    """
    commands = []
    for later in os.environ.get("PGHA_LATER", "").split():
        options = later.split(",")
        replaced = tuple(option.partition("=")[0] + "=" for option in options)
        commands.append([*(word for word in pgbackrest if not word.startswith(replaced)), *options])
    return commands


def _get(pgbackrest: list[str], name: str, path: str, tries: int = 1) -> bool:
    commands = [pgbackrest, *with_later_passphrases(pgbackrest)]
    return any(_get_with(command, name, path, tries) for command in commands)


def _get_with(pgbackrest: list[str], name: str, path: str, tries: int) -> bool:
    words = [*pgbackrest, "archive-get", name, path]
    while (status := os.spawnvp(os.P_WAIT, words[0], words)) not in (0, 1):  # noqa: S606
        tries -= 1
        if not tries:
            raise _failure(name, f"exit status {status}")
        time.sleep(PAUSE_SECONDS)
    return status == 0


def _sha1(path: str) -> str:
    import hashlib

    checksum = hashlib.sha1(usedforsecurity=False)
    with open(path, "rb") as segment:
        while block := segment.read(1 << 18):
            checksum.update(block)
    return checksum.hexdigest()


def _failure(name: str, reason: str) -> SystemExit:
    return SystemExit(f"could not restore {name} from the repository: {reason}")


def main() -> None:
    """Take the arguments `PGBACKREST... -- get FILE PATH [LAST]` or `... -- wal FILE PATH WORK`."""
    end = sys.argv.index("--")
    pgbackrest, (action, name, path, *more) = sys.argv[1:end], sys.argv[end + 1 :]
    fetch = for_cluster if action == "get" else for_copy
    sys.exit(0 if fetch(pgbackrest, name, path, *more) else NOT_FOUND)
