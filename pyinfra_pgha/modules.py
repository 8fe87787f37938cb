"""pgha's modules beside those of a project, which may also have `operations` or `facts`.

Python knows one module for each name. If the project has one of pgha's names, it keeps that name:
pgha's module takes its place only while a file of pgha runs an import.
"""

import builtins
import sys
from collections.abc import Mapping, Sequence
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any

import pgha_cli
from pgha_cli import PROJECT

NAMES = ("operations", "facts", "agents", "chaos", "pgha")
FOLDERS = (
    PROJECT.resolve(),
    Path(pgha_cli.__file__).resolve().parent,
    Path(__file__).resolve().parent,
)


@cache
def separate(folder: Path) -> None:
    """Let pgha and the project in a folder each import their own modules."""
    ours = [each for each in sys.path if Path(each).resolve() == PROJECT.resolve()]
    if folder.resolve() == PROJECT.resolve():
        sys.path.insert(0, str(PROJECT))
        return
    sys.path[:] = [*(each for each in sys.path if each not in ours), str(folder), *ours]
    importer = _Importer(folder.resolve(), [each for each in sys.path if each not in ours])
    sys.meta_path.insert(0, importer)
    if importer.taken:
        vars(builtins)["__import__"] = importer.run_import


class _Importer:
    """Finds the modules of NAMES.

    + taken: the names that the project, or one of its libraries, has too
    + hidden: the modules with these names of the side that is not importing
    """

    def __init__(self, folder: Path, path: list[str]) -> None:
        self.folder = folder
        self.path = path
        self.taken = {name for name in NAMES if _has_code(PathFinder.find_spec(name, path))}
        self.is_pgha_importing = False
        self.python_import = builtins.__import__
        self.hidden = {
            name: sys.modules.pop(name)
            for name in self._loaded()
            if self._is_ours(vars(sys.modules[name]))
        }

    def find_spec(self, name: str, *_: Any, **__: Any) -> ModuleSpec | None:
        if name not in NAMES:
            return None
        is_ours = self.is_pgha_importing or name not in self.taken
        return PathFinder.find_spec(name, [str(PROJECT)] if is_ours else self.path)

    def run_import(
        self,
        name: str,
        globals: Mapping[str, Any] | None = None,
        locals: Mapping[str, Any] | None = None,
        fromlist: Sequence[str] = (),
        level: int = 0,
    ) -> ModuleType:
        matters = name.partition(".")[0] in self.taken and not self.is_pgha_importing
        if not (matters and self._is_ours(globals or {})):
            return self.python_import(name, globals, locals, fromlist, level)
        self._change_sides()
        try:
            return self.python_import(name, globals, locals, fromlist, level)
        finally:
            self._change_sides()

    def _change_sides(self) -> None:
        visible = {name: sys.modules.pop(name) for name in self._loaded()}
        sys.modules.update(self.hidden)
        self.hidden = visible
        self.is_pgha_importing = not self.is_pgha_importing

    def _loaded(self) -> list[str]:
        return [name for name in sys.modules if name.partition(".")[0] in self.taken]

    def _is_ours(self, names: Mapping[str, Any]) -> bool:
        """The closest folder decides: a project may contain pgha, or lie in a checkout of it."""
        parents = Path(names.get("__file__") or "/").resolve().parents
        closest = next((each for each in parents if each in (*FOLDERS, self.folder)), None)
        return closest in FOLDERS


def _has_code(spec: ModuleSpec | None) -> bool:
    """Python takes any folder for a package, also one with a cluster or without any module."""
    if spec is None or spec.origin:
        return spec is not None
    folders = map(Path, spec.submodule_search_locations or ())
    return any(any(each.rglob("*.py")) and not (each / "inventory.py").exists() for each in folders)
