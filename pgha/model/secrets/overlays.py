"""Where a host that takes backups has the passphrases of a repository, once one was rotated.

An overlay is a directory for pgBackRest's option config-include-path. It replaces the path and the
passphrase of one repository in any configuration, and keeps its number and its keys.
"""

from pgha.model.secrets import passphrase_folder

DIRECTORY, SUFFIX = "/etc/pgha/pgbackrest-passphrases", ".d"


def path(repository: str, number: int | str) -> str:
    return f"{DIRECTORY}/{repository}-{number}{SUFFIX}"


def name(overlay: str) -> str:
    """Return what selects an overlay in `--repository`, such as main-1."""
    return overlay.rpartition("/")[2].removesuffix(SUFFIX)


def number(overlay: str) -> int:
    return int(name(overlay).rpartition("-")[2])


def folder(overlay: str) -> str:
    """Return what an overlay adds to the path of its repository; "" without an overlay."""
    return passphrase_folder(number(overlay)) if overlay else ""
