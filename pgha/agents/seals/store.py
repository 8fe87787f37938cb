"""Root's folder in a repository. Hard links need the same disk, so it lies inside the repository.

    sealed/present/         a link to each finished file; its mtime is when it was finished
    sealed/vanished/TIME/   backups and WAL that have left the repository before their time
    sealed/replaced/TIME/   other files that have left it, such as the last backup.info
    sealed/as-of/TIME/      views, which the group postgres can read
    sealed/begun/           when each full backup began
    sealed/reserve/         space for views on a full disk

The account postgres can rename this folder within the repository, but cannot change or remove it.
So it is made the working directory, and all paths below are relative.
"""

import fcntl
import os
import stat
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

NAME = "sealed"
PRESENT, VANISHED, REPLACED, VIEWS = map(Path, ("present", "vanished", "replaced", "as-of"))
FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


class Problem(Exception):
    """The repository cannot be protected, or read as requested."""


@dataclass(frozen=True)
class Repository:
    """A repository in a directory. `uid` and `gid` are those of postgres."""

    name: str
    number: int
    directory: str
    retention_days: int
    stanza: str
    uid: int
    gid: int

    @property
    def retention_seconds(self) -> int:
        return self.retention_days * 86400


@contextmanager
def closing(descriptor: int) -> Iterator[int]:
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def opened(repository: Repository) -> Iterator[int]:
    """Yield the descriptor of the repository's directory. Root owns one that is in quarantine."""
    with closing(os.open(repository.directory, FOLDER & ~os.O_NOFOLLOW)) as top:
        # Wherever a link above it has led, root then changes only what postgres could change.
        status = os.fstat(top)
        is_taken = (status.st_uid, status.st_gid) == (0, repository.gid) and any(found(top))
        if status.st_uid != repository.uid and not is_taken:
            raise Problem(f"{repository.directory} does not belong to postgres")
        yield top


@contextmanager
def entered(repository: Repository, may_create: bool = False) -> Iterator[int]:
    """Lock the store and work in it; yield the descriptor of the repository's directory.

    Only a deploy creates a store. Otherwise, an empty one could silently replace a hidden one.
    """
    with ExitStack() as stack:
        top = stack.enter_context(opened(repository))
        store = _find(top)
        if store is None and not may_create:
            raise Problem(f"{repository.directory}/{NAME} is missing, or does not belong to root")
        store = stack.enter_context(closing(_create(top, repository) if store is None else store))
        # postgres can open the store itself, and could hold a lock on it forever.
        lock = stack.enter_context(closing(os.open(PRESENT, FOLDER, dir_fd=store)))
        fcntl.flock(lock, fcntl.LOCK_EX)
        stack.callback(os.chdir, Path.cwd())
        os.fchdir(store)
        yield top


def batches(*kinds: Path) -> list[Path]:
    """Return the folders in some of VANISHED, REPLACED and VIEWS, oldest first."""
    return sorted((path for kind in kinds for path in kind.glob("*[0-9]")), key=time_of)


def time_of(batch: Path) -> int:
    return int(batch.name)


def files(folder: Path) -> Iterator[Path]:
    """Yield the files below a folder of the store, relative to it."""
    for parent, _, names in os.walk(folder):
        below = Path(parent).relative_to(folder)
        yield from (below / name for name in names)


def remove_empty_folders(path: Path) -> None:
    """Remove the folders above a seal that has gone, except for PRESENT, VANISHED and REPLACED."""
    with suppress(OSError):  # until one is not empty
        for folder in list(path.parents)[:-2]:
            folder.rmdir()


def _find(top: int) -> int | None:
    """Open the store, and give it its name back if it was renamed."""
    for name, store in found(top):
        if name != NAME:
            _vacate(top)
            os.rename(name, NAME, src_dir_fd=top, dst_dir_fd=top)
        return os.dup(store)
    return None


def found(top: int) -> Iterator[tuple[str, int]]:
    """Yield the name that the store has now and a descriptor, if the repository has one."""
    for name in sorted(os.listdir(top), key=lambda name: name != NAME):
        with suppress(OSError), closing(os.open(name, FOLDER, dir_fd=top)) as folder:
            if _is_roots(folder) and os.access(PRESENT, os.F_OK, dir_fd=folder):
                yield name, folder


def _create(top: int, repository: Repository) -> int:
    _vacate(top)
    os.mkdir(NAME, 0o700, dir_fd=top)
    with closing(os.open(NAME, FOLDER, dir_fd=top)) as store:
        if not _is_roots(store):
            os.rmdir(NAME, dir_fd=top)
            raise Problem(f"root cannot own files in {repository.directory}")
        for kind in ("access", "default"):  # inherited, they could let postgres change the views
            with suppress(OSError):
                os.removexattr(store, f"system.posix_acl_{kind}")
        os.fchown(store, 0, repository.gid)
        os.fchmod(store, 0o750)
        os.mkdir(PRESENT, 0o700, dir_fd=store)
        return os.dup(store)


def _vacate(top: int) -> None:
    with suppress(FileNotFoundError):
        aside = f"not-{NAME}-{time.time_ns()}"
        os.rename(NAME, aside, src_dir_fd=top, dst_dir_fd=top)
        print(f"{NAME} did not belong to root, and is now {aside}", file=sys.stderr)


def _is_roots(folder: int) -> bool:
    status = os.fstat(folder)
    return status.st_uid == 0 and not status.st_mode & (stat.S_IWGRP | stat.S_IWOTH)
