"""Whether git would commit a secrets file. Only git itself knows all of its rules."""

import subprocess
from pathlib import Path

PATTERN = "secrets*.yml"


def would_commit(path: Path) -> bool | None:
    """Return whether `git add` would store a file in plain text; None outside of a repository."""
    path = path.resolve()
    ignored = _git(path, "check-ignore")
    if ignored is None or ignored.returncode > 1:
        return None
    if ignored.returncode == 0:
        return False
    # git-crypt and transcrypt encrypt a file in a filter.
    attribute = _git(path, "check-attr", "filter")
    return not (attribute and b"crypt" in attribute.stdout.rpartition(b": ")[2])


def _git(path: Path, *words: str) -> "subprocess.CompletedProcess[bytes] | None":
    folder = next(each for each in path.parents if each.is_dir())
    command = ["git", "-C", str(folder), *words, "--", str(path)]
    try:
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError:  # git is not installed
        return None
