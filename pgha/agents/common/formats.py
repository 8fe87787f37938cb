"""The formats of WAL and pages that the agents can read. Any release of PostgreSQL may change them.

CONTRIBUTING.md lists what to compare before a version is added.
"""

VERSIONS, PAGE_BYTES = (15, 16, 17, 18, 19), 8192


class UnknownFormat(Exception):
    """Reading on would give wrong results without an error."""


def require_version(version: int) -> None:
    if version not in VERSIONS:
        raise UnknownFormat(f"this version of pgha cannot read the files of PostgreSQL {version}")


def require_size(what: str, size: int, known: int = PAGE_BYTES) -> None:
    if size != known:
        raise UnknownFormat(f"pgha cannot read {what} of {size} bytes, only those of {known}")
