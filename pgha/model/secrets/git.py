"""Keep private files out of git. Only git itself knows all of its rules."""

import os
import re
import subprocess
from pathlib import Path

from pgha.model.errors import ClusterError


def ignore(path: Path, wildcard: str = "") -> None:
    """Make git ignore a file before it is written; raises ClusterError or OSError.

    The line goes into the .gitignore beside the file, which overrides those above it. That also
    works in a folder that becomes a repository later.

    + wildcard: follows the file's name
    """
    refuse_tracked(path)
    path = path.resolve()
    if _is_encrypted(path) or _git(path, "check-ignore", "--", f"./{path.name}{wildcard}"):
        return
    file = path.with_name(".gitignore")
    line = "/" + re.sub(r"[][*?\\ ]", r"\\\g<0>", path.name) + wildcard
    old = file.read_bytes() if file.exists() else b""
    # In a repository, git has just said that the present lines are not enough.
    if _git(path, "rev-parse", "--git-dir") or os.fsencode(line) not in old.splitlines():
        with file.open("ab") as new:
            new.write(b"\n" if old and not old.endswith(b"\n") else b"")
            new.write(os.fsencode(f"{line}\n"))


def refuse_tracked(path: Path) -> None:
    """Raise ClusterError if git tracks a file in plain text. No .gitignore changes that."""
    resolved = path.resolve()
    is_tracked = _git(resolved, "ls-files", "--", f":(literal){resolved.name}")
    if is_tracked and not _is_encrypted(resolved):
        raise ClusterError(
            f"git tracks {path}, which must stay private",
            f'Run `git rm --cached {path}`. If it was pushed, follow "After a stolen laptop" in'
            " docs/secrets.md.",
        )


def commit(path: Path) -> str:
    """Return the commit of a file's repository, with "-dirty" if tracked files differ from it."""
    return _git(path, "describe", "--always", "--dirty", "--abbrev=12", "--exclude=*")


def _is_encrypted(path: Path) -> bool:
    """Return whether this clone runs the filter of git-crypt or transcrypt for a file."""
    name = _git(path, "check-attr", "filter", "--", path.name).rpartition(": ")[2]
    return "crypt" in name and bool(_git(path, "config", f"filter.{name}.clean"))


def _git(path: Path, *words: str) -> str:
    """Return what git prints in the folder of a file; "" outside of a repository."""
    command = ["git", "-C", str(path.parent), *words]
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except FileNotFoundError:  # git is not installed
        return ""
    return done.stdout.decode(errors="replace").strip()
