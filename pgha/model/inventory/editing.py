"""Delete hosts from the inventory's file, if that is certain to change nothing else."""

import ast
import shutil
from collections.abc import Collection
from pathlib import Path
from typing import Any


def without_hosts(path: Path, names: Collection[str]) -> str | None:
    """Return the text of an inventory without the lines of these hosts.

    None means that deleting lines is not enough. An inventory is a program: a host may come from a
    function, or another group may select its hosts by their position.
    """
    text = path.read_bytes().decode()  # with its own line endings
    lines = text.splitlines(keepends=True)
    for node in ast.walk(ast.parse(text)):
        match node:
            case ast.Tuple(elts=[ast.Constant(value=name), _]) if name in names:
                for number in range(node.lineno - 1, node.end_lineno or 0):
                    lines[number] = ""
    shorter = "".join(lines)
    try:
        before, after = _groups(path, text), _groups(path, shorter)
    except Exception:  # whatever the shorter program raises
        return None
    wanted = {
        group: [host for host in hosts if _name(host) not in names]
        for group, hosts in before.items()
    }
    return shorter if after == wanted and shorter != text else None


def write(path: Path, text: str) -> None:
    """Replace an inventory, so that a full disk cannot leave half of it."""
    target = path.resolve()
    new = target.with_name(f".{target.name}.new")
    new.write_bytes(text.encode())
    shutil.copymode(target, new)
    new.replace(target)


def _groups(path: Path, text: str) -> dict[str, list[Any]]:
    values: dict[str, Any] = {"__file__": str(path)}
    exec(compile(text, path, "exec"), values)  # noqa: S102  # as pyinfra runs it
    return {name: [*value] for name, value in values.items() if isinstance(value, list | tuple)}


def _name(host: Any) -> Any:
    return host[0] if isinstance(host, tuple) else host
