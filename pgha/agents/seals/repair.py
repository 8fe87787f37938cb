"""Give postgres the files that it cannot use, such as after an administrator has copied them.

`chown -R` would also give it the seals. And since postgres can rename the store at any moment, no
command that goes by names can leave the store out.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path

from . import quarantine, store
from .sealing import MODE
from .store import PRESENT, Problem, Repository, closing


def give_back(repository: Repository) -> None:
    with store.entered(repository) as top:
        if quarantine.has_begun(top):
            raise Problem("it is in quarantine")
        for parent, folders, names, folder in os.fwalk(dir_fd=top):
            if os.path.samestat(os.fstat(folder), Path().stat()):  # the store
                folders.clear()
                continue
            _give(folder, repository, stat.S_IRWXU)
            for name in names:
                flags = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK
                with suppress(OSError), closing(os.open(name, flags, dir_fd=folder)) as file:
                    _repair(file, PRESENT / parent / name, repository)


def _repair(file: int, seal: Path, repository: Repository) -> None:
    status = os.fstat(file)
    # A seal can also be a copy. A file with another link could be a seal, or a file of the system.
    is_alone = status.st_nlink == 1
    if seal.is_file() and (is_alone or os.path.samestat(status, seal.stat())):
        os.fchown(file, 0, repository.gid)
        os.fchmod(file, MODE)
    elif is_alone:
        _give(file, repository, stat.S_IRUSR | stat.S_IWUSR)


def _give(descriptor: int, repository: Repository, permissions: int) -> None:
    os.fchown(descriptor, repository.uid, repository.gid)
    os.fchmod(descriptor, os.fstat(descriptor).st_mode & 0o777 | permissions)
