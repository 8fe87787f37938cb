"""A repository as it was at some time, made of hard links. pgBackRest reads it as it is."""

import os
import re
import shutil
import sys
import time
from contextlib import suppress
from pathlib import Path

from . import store
from .expiry import SEGMENT
from .store import PRESENT, REPLACED, VANISHED, VIEWS, Problem

# Belongs to pgha-reader. A host of a clone requests a view with an empty file there.
REQUESTS = Path("/var/lib/pgha-reader/requests")
MAX_REQUESTED = 10
TOO_MANY = (
    f"there are already {MAX_REQUESTED} views. They expire after some days, except in quarantine:"
    " there, run `pgha quarantine` again, which removes them"
)


def build(at: int) -> Path:
    """Return the view of a time. It is removed some days after the last call."""
    if at > time.time():  # this view would lack files that are still to come
        raise Problem("this time is in the future on the repository host")
    view, staged = VIEWS / str(at), VIEWS / "unfinished"
    if not view.exists():
        shutil.rmtree(staged, ignore_errors=True)
        staged.mkdir(parents=True)
        for below, versions in _versions(at).items():
            # A name may have been both a file and a folder, but only after a break-in.
            with suppress(FileExistsError, NotADirectoryError):
                (staged / below).mkdir(parents=True, exist_ok=True)
            for _, seal in versions.values():
                with suppress(FileExistsError, NotADirectoryError):
                    os.link(seal, f"{staged}/{below}/{seal.rpartition('/')[2]}")
        staged.rename(view)
    view.touch()
    return view


def serve_requests(number: int) -> None:
    """Build the views that clones have requested of a repository."""
    for request in REQUESTS.glob(f"{number}-*"):
        match = re.fullmatch(r"[0-9]+-([1-9][0-9]{9})", request.name)
        try:
            if match:
                if not (VIEWS / match[1]).exists() and len(store.batches(VIEWS)) >= MAX_REQUESTED:
                    raise Problem(TOO_MANY)
                build(int(match[1]))
        except (Problem, OSError) as error:  # that does not stop the sealing
            print(f"could not build the view {request.name!a}: {error}", file=sys.stderr)
        with suppress(OSError):
            request.unlink()


def _versions(at: int) -> dict[Path, dict[str, tuple[float, str]]]:
    """Return the last version of each file until a time, by folder and name: its time and seal.

    This includes what had vanished by then. Without it, a restore would silently end too early.
    """
    later = (batch for batch in store.batches(REPLACED) if store.time_of(batch) > at)
    folders: dict[Path, dict[str, tuple[float, str]]] = {}
    for top in (*later, *store.batches(VANISHED), PRESENT):
        for parent, _, names in os.walk(top):
            below = Path(parent).relative_to(top)
            for name in names:
                seal = f"{parent}/{name}"  # with a million files, Path would take a minute
                if (finished := os.lstat(seal).st_mtime) <= at:
                    versions = folders.setdefault(below, {})
                    # A segment that was archived again can have another checksum in its name.
                    key = segment[0] if (segment := SEGMENT.match(name)) else name
                    versions[key] = max(versions.get(key, (0, "")), (finished, seal))
    return folders
