"""After a break-in, root takes the repository's directory, and nothing is sealed or expires.

The account postgres can then neither hide the store nor put another folder in its place. It may
have filled the disk, so each pass keeps a reserve for the folders of a view.
"""

import os
import shutil
from contextlib import suppress
from pathlib import Path

from . import store
from .store import VIEWS, Repository

RESERVE = Path("reserve")  # small files, since a disk can also run out of inodes
BLOCK, LEAST_BLOCKS = 4096, 256


def fill_reserve(blocks_of_a_view: int) -> None:
    """Enlarge the reserve as far as the disk allows."""
    with suppress(OSError):
        RESERVE.mkdir(0o700, exist_ok=True)
        present = sum(each.stat().st_size == BLOCK for each in RESERVE.iterdir())
        for number in range(present, LEAST_BLOCKS + blocks_of_a_view):
            (RESERVE / str(number)).write_bytes(os.urandom(BLOCK))  # zeros would be compressed


def begin(repository: Repository) -> None:
    """Take the directory, and make room for views."""
    with store.opened(repository) as top:
        os.fchown(top, 0, repository.gid)
        with suppress(OSError):  # an access control list could exclude the readers
            os.removexattr(top, "system.posix_acl_access")
        os.fchmod(top, 0o750)
        # If the store was renamed, even its old name may need space.
        for _, found in store.found(top):
            shutil.rmtree(f"/proc/self/fd/{found}/{RESERVE}", ignore_errors=True)
    # A pass may have been running. Earlier readers may have requested all views that are allowed.
    with store.entered(repository):
        for folder in (RESERVE, VIEWS):
            shutil.rmtree(folder, ignore_errors=True)


def has_begun(top: int) -> bool:
    return os.fstat(top).st_uid == 0
