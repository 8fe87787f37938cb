"""The Python files that users write: the inventory, the settings, config.py and deploy.py."""

import runpy
import traceback
import warnings
from collections import defaultdict
from pathlib import Path
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.inventory import project_folder


def check(inventory: Path) -> None:
    """Refuse (ClusterError) a file that Python cannot read, and two addresses for one host."""
    check_files(inventory)
    check_hosts(inventory)


def check_files(inventory: Path) -> None:
    if inventory.is_file():  # pyinfra also accepts names of hosts
        for path in (inventory, *settings(inventory)):
            check_file(path)


def settings(inventory: Path) -> list[Path]:
    """Return the files in group_data/ that a run of an inventory reads."""
    folders = {inventory.parent.absolute(), project_folder.of(inventory)}
    return sorted(path for each in folders for path in each.glob("group_data/*.py"))


def check_hosts(inventory: Path) -> None:
    """This runs the inventory."""
    if not inventory.is_file():
        return
    addresses: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
    for name, data in hosts(inventory):
        for key in {"address", "ssh_hostname"} & data.keys():
            addresses[name, key].add(str(data[key]))
    for (name, key), values in addresses.items():
        if len(values) > 1:
            raise ClusterError(
                f"{name} has two addresses ({key}): {' and '.join(sorted(values))}",
                f"Give it the same one in each group of {inventory}.",
            )


def hosts(inventory: Path) -> list[tuple[str, dict[str, Any]]]:
    """Return the name and the data of each host in each group of an inventory."""
    groups = [group for group in _run(inventory).values() if isinstance(group, list)]
    pairs = [host if isinstance(host, tuple) else (host, {}) for group in groups for host in group]
    return [
        (pair[0], pair[1])
        for pair in pairs
        if len(pair) == 2 and isinstance(pair[0], str) and isinstance(pair[1], dict)
    ]


def _run(inventory: Path) -> dict[str, Any]:
    """Return the names that an inventory defines."""
    try:
        return runpy.run_path(str(inventory))
    except Exception as error:
        if isinstance(error, ClusterError) or type(error).__module__.startswith("pyinfra"):
            raise
        raise mistake(inventory, error) from None


def mistake(path: Path, error: BaseException) -> ClusterError:
    """Return the error for an exception while a file ran."""
    if isinstance(error, SyntaxError) and error.filename:  # in a file that it imports
        problem = f"{error.filename}, line {error.lineno}: {error.msg}"
        return ClusterError(problem, "Correct this line.")
    frames = traceback.extract_tb(error.__traceback__)
    line = next((f.lineno for f in reversed(frames) if Path(f.filename) == path), 1)
    problem = f"{type(error).__name__}: {error}"
    return ClusterError(f"{path.absolute()}, line {line}: {problem}", "Correct this line.")


def check_file(path: Path) -> None:
    """Refuse (ClusterError) a file that Python cannot read. It may be missing."""
    if not path.is_file():
        return
    with warnings.catch_warnings():
        # Python takes two items without a comma between them for a call, and only warns.
        warnings.filterwarnings("error", ".*you missed a comma", SyntaxWarning)
        try:
            compile(path.read_text(encoding="utf-8"), path, "exec")
        except (SyntaxError, ValueError) as error:
            if not (line := getattr(error, "lineno", None)):  # another encoding, or a null byte
                raise ClusterError(f"{path}: {error}", "Save it in the encoding UTF-8.") from None
            problem = getattr(error, "msg", error)
            is_indented = problem == "unexpected indent"
            hint = "Remove this line's indentation." if is_indented else "Correct this line."
            raise ClusterError(f"{path}, line {line}: {problem}", hint) from None
