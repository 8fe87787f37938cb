"""One pass: seal what is new in the repository, and set aside the seals of what has left it.

pgBackRest writes WAL, manifests and info files under a temporary name, and never changes them. So
it keeps working when these files belong to root. Only unfinished backups are written in place.

The account postgres can change the repository during a pass. So each name in it is opened once,
relative to its folder and without following a link, and all else is done to that descriptor.
"""

import errno
import fcntl
import math
import os
import re
import stat
import time
from collections.abc import Callable
from pathlib import Path

from . import expiry, store
from .expiry import MANIFEST, Fate
from .store import FOLDER, PRESENT, REPLACED, VANISHED, Repository, closing

MODE = 0o440
MAX_DEPTH = 12  # a file in a tablespace has 9 levels
BATCH_SECONDS, SETTLE_SECONDS = 10, 600
NAMES_PER_BLOCK = 32
FULL_BACKUP = re.compile(r"/backup/[^/]+/([^/]+F)/")
UNFINISHED = ".pgbackrest.tmp"
LAST_PASS = Path("last-pass")  # its mtime is when that began
# The name has changed since its folder was listed.
CHANGED = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)
Listing = dict[str, os.DirEntry[str]]


class Pass:
    def __init__(self, repository: Repository, clock: Callable[[], float] = time.time) -> None:
        self._repository, self._clock = repository, clock
        self._began = clock()
        self._last_pass = LAST_PASS.stat().st_mtime if LAST_PASS.exists() else None
        self._expiry = expiry.Expiry(repository, clock())
        self.blocks = 0  # about as many as the folders of a view would take
        self._problems: list[str] = []
        self._departed: list[Path] = []
        tree, stanza = r"(passphrase-\d+/)?", re.escape(repository.stanza)
        self._is_above = re.compile(rf"passphrase-\d+|{tree}(archive|backup)(/{stanza})?").fullmatch
        self._is_inside = re.compile(rf"{tree}(archive|backup)/{stanza}/").match
        self._is_backup = re.compile(rf"{tree}backup/{stanza}/[^/]+/").fullmatch

    def run(self, top: int) -> list[str]:
        """Return what could not be done. A problem with one file does not stop the pass."""
        self._compare(top, "", is_finished=True)
        # Decided before any is moved: the fate of a segment depends on the other seals.
        fates = {seal: self._expiry.fate(seal) for seal in self._departed}
        for seal, fate in fates.items():
            try:
                self._set_aside(seal, fate)
            except OSError as error:
                self._note(str(seal.relative_to(PRESENT)), error)
        expiry.remove_expired(self._repository, self._clock())
        LAST_PASS.touch()
        os.utime(LAST_PASS, (self._began, self._began))
        return self._problems

    def _compare(self, folder: int, prefix: str, is_finished: bool) -> None:
        """Compare a folder of the repository with its seals. `prefix` is its path and a slash."""
        entries, seals = _list(folder), _list_seals(PRESENT / prefix)
        self.blocks += 1 + len(seals) // NAMES_PER_BLOCK
        if self._is_backup(prefix):
            is_finished = MANIFEST in entries
        self._take_back([seal for seal in seals.values() if seal.is_file()])
        for name in seals.keys() - entries.keys():
            self._departed += _seals_in(PRESENT / prefix / name)
        is_inside = self._is_inside(prefix)
        for name, entry in entries.items():
            seal = seals.get(name)
            if seal and seal.inode() == entry.inode():
                continue
            try:
                if is_inside or self._is_above(prefix + name):
                    self._update(folder, prefix + name, entry, seal, is_finished)
            except OSError as error:
                if error.errno not in CHANGED:
                    self._note(prefix + name, error)

    def _update(
        self, folder: int, path: str, entry: os.DirEntry[str], seal: os.DirEntry[str] | None,
        is_finished: bool,
    ) -> None:  # fmt: skip
        is_folder = entry.is_dir(follow_symlinks=False)
        if seal and not (is_folder and seal.is_dir()):
            if self._is_copy(status := entry.stat(follow_symlinks=False), seal.stat()):
                self._share_if_settled(folder, PRESENT / path, status)
                return
            for old in _seals_in(PRESENT / path):  # they make room for the new file at once
                fate = self._expiry.fate(old, has_successor=True)
                self._set_aside(old, Fate.REPLACED if fate is Fate.DUE_SOON else fate)
        if is_folder and path.count("/") < MAX_DEPTH:
            with closing(os.open(entry.name, FOLDER, dir_fd=folder)) as below:
                self._compare(below, f"{path}/", is_finished)
        elif not self._is_inside(path):
            self._problems.append(f"{path} is not a folder")
        elif is_finished and entry.is_file(follow_symlinks=False) and not path.endswith(UNFINISHED):
            self._seal(folder, entry.name, PRESENT / path)

    def _seal(self, folder: int, name: str, seal: Path) -> None:
        flags = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK
        with closing(os.open(name, flags, dir_fd=folder)) as file:
            status = os.fstat(file)
            is_new = status.st_uid == self._repository.uid
            # Any other file could be a hard link to a secret, which the group must not get to read.
            if not (stat.S_ISREG(status.st_mode) and (is_new or self._is_sealed(status))):
                raise OSError(errno.EPERM, "it does not belong to postgres")
            seal.parent.mkdir(parents=True, exist_ok=True)
            # Files from before the first pass may be copies: only their mtime has their age.
            written = status.st_mtime if self._last_pass is None else status.st_ctime
            if full := FULL_BACKUP.search(str(seal)):
                expiry.note_beginning(full[1], written)
            # postgres can set no ctime. But it can move a folder with old, unsealed files.
            finished = min(max(written, self._last_pass or 0), self._clock())
            if self._last_pass is None and expiry.INFO.fullmatch(name):
                finished = 0  # views of earlier times have no other version
            if is_new or status.st_nlink == 1:
                self._take(file, finished)
                try:
                    _require_no_writer(file)
                    _link(file, seal)
                except OSError:
                    self._copy(file, status, seal, finished)
                    self._share_if_settled(folder, seal, status)
            elif not _has_returned(seal, status):
                # It is sealed under another name, which must keep its time. So both get a copy.
                self._copy(file, status, seal, finished)
                _share(folder, seal)

    def _share_if_settled(self, folder: int, seal: Path, file: os.stat_result) -> None:
        """Link the repository to a copied seal, unless a writer such as `cp` may be active."""
        is_settled = file.st_mtime < self._clock() - SETTLE_SECONDS
        if is_settled and not expiry.INFO.fullmatch(seal.name):  # pgBackRest may just replace these
            _share(folder, seal)

    def _take_back(self, seals: list[os.DirEntry[str]]) -> None:
        """Undo an administrator's `chown -R`. One file stands for its folder, to keep this fast."""
        if seals and not self._is_sealed(seals[0].stat()):
            for seal in seals:
                with closing(os.open(seal, os.O_RDONLY | os.O_NONBLOCK)) as file:
                    self._take(file, seal.stat().st_mtime)

    def _take(self, file: int, finished: float) -> None:
        os.fchown(file, 0, self._repository.gid)
        os.fchmod(file, MODE)
        os.utime(file, (finished, finished))

    def _copy(self, file: int, status: os.stat_result, seal: Path, finished: float) -> None:
        """Seal a copy. It has the size that the file had, even if a writer keeps extending it."""
        if status.st_size > 2 * 512 * status.st_blocks + 2**20:
            raise OSError(errno.EFBIG, "it is a sparse file")
        staged = Path("copy")
        staged.unlink(missing_ok=True)
        try:
            with staged.open("wb", buffering=0) as copy:
                while os.sendfile(copy.fileno(), file, None, status.st_size - copy.tell()):
                    pass
                self._take(copy.fileno(), finished)
                os.fsync(copy)
            staged.rename(seal)
        finally:
            staged.unlink(missing_ok=True)

    def _is_sealed(self, status: os.stat_result) -> bool:
        sealed = (0, self._repository.gid, stat.S_IFREG | MODE)
        return (status.st_uid, status.st_gid, status.st_mode) == sealed

    def _is_copy(self, file: os.stat_result, seal: os.stat_result) -> bool:
        """Return whether a file is unchanged since it or its seal was copied."""
        is_alike = (file.st_size, file.st_mtime_ns) == (seal.st_size, seal.st_mtime_ns)
        return is_alike and self._is_sealed(file)

    def _set_aside(self, seal: Path, fate: Fate) -> None:
        if fate is Fate.DUE_SOON:
            return
        if fate is Fate.RELEASED:
            seal.unlink()
        else:
            kind = VANISHED if fate is Fate.VANISHED else REPLACED
            kind.mkdir(0o700, exist_ok=True)
            # Rounded up, so that the files of one deletion stay together.
            left = math.ceil(self._clock() / BATCH_SECONDS) * BATCH_SECONDS
            while (target := kind / str(left) / seal.relative_to(PRESENT)).exists():
                left += 1
            target.parent.mkdir(parents=True, exist_ok=True)
            seal.rename(target)
        store.remove_empty_folders(seal)

    def _note(self, path: str, error: OSError) -> None:
        self._problems.append(f"could not seal {path!a}: {error.strerror}")


def _list(folder: int | Path) -> Listing:
    with os.scandir(folder) as entries:
        return {entry.name: entry for entry in entries}


def _list_seals(folder: Path) -> Listing:
    return _list(folder) if folder.is_dir() else {}


def _seals_in(path: Path) -> list[Path]:
    return [path / name for name in store.files(path)] if path.is_dir() else [path]


def _share(folder: int, seal: Path) -> None:
    """Replace a file of the repository by a link to its seal."""
    os.link(seal, seal.name + UNFINISHED, dst_dir_fd=folder)
    os.rename(seal.name + UNFINISHED, seal.name, src_dir_fd=folder, dst_dir_fd=folder)


def _has_returned(seal: Path, file: os.stat_result) -> bool:
    """Give a file its seal back if it was only moved away for a while."""
    for batch in store.batches(VANISHED, REPLACED):
        former = batch / seal.relative_to(PRESENT)
        if former.is_file() and os.path.samestat(file, former.stat()):
            former.rename(seal)
            store.remove_empty_folders(former)
            return True
    return False


def _require_no_writer(file: int) -> None:
    """Raise OSError if a process can still write, since it has opened the file earlier."""
    fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
    fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)


def _link(file: int, target: Path) -> None:
    with closing(os.open("/proc/self/fd", FOLDER)) as descriptors:
        os.link(str(file), target, src_dir_fd=descriptors)
