"""Find out how a project's files use pgha, without running them."""

import ast
from collections.abc import Iterator
from pathlib import Path

PACKAGE, FUNCTION = "pyinfra_pgha", "deploy_cluster"
CONFIG_LINE = f"import {PACKAGE}.configure"


def calls_deploy(script: Path, folder: Path) -> bool:
    """Return whether a script calls `deploy_cluster`, itself or in another file of its project."""
    for nodes in _files(script, folder, set()):
        imports = dict(_imports(nodes))
        names = {name for name, full in imports.items() if full == f"{PACKAGE}.{FUNCTION}"}
        names |= {f"{name}.{FUNCTION}" for name, full in imports.items() if full == PACKAGE}
        if any(isinstance(node, ast.Call) and ast.unparse(node.func) in names for node in nodes):
            return True
    return False


def is_configured(folder: Path) -> bool:
    """Return whether the config.py of a project has CONFIG_LINE."""
    files = _files(folder / "config.py", folder, set())
    return any(full == f"{PACKAGE}.configure" for nodes in files for _, full in _imports(nodes))


def _files(path: Path, folder: Path, seen: set[Path]) -> Iterator[list[ast.AST]]:
    """Yield the nodes of a file, and of each file of the project that it imports or includes."""
    if path in seen or not path.is_file():
        return
    seen.add(path)
    nodes = [*ast.walk(ast.parse(path.read_bytes(), path))]
    yield nodes
    for name in _included(nodes):
        for parent in (folder, path.parent):
            yield from _files((parent / name).resolve(), folder, seen)
    for _, full in _imports(nodes):
        for module in filter(None, (full, full.rpartition(".")[0])):
            start = folder.joinpath(*module.split("."))
            yield from _files(start.with_suffix(".py"), folder, seen)
            yield from _files(start / "__init__.py", folder, seen)


def _imports(nodes: list[ast.AST]) -> Iterator[tuple[str, str]]:
    """Yield each name that a file imports, with its full name."""
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from ((alias.asname or alias.name, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            for alias in node.names:
                name = FUNCTION if (node.module, alias.name) == (PACKAGE, "*") else alias.name
                yield alias.asname or name, f"{node.module}.{name}"


def _included(nodes: list[ast.AST]) -> Iterator[str]:
    """Yield the files that `local.include` runs, as far as their names are plain text."""
    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("include"):
            for argument in (*node.args, *(keyword.value for keyword in node.keywords)):
                if isinstance(argument, ast.Constant) and isinstance(argument.value, str):
                    yield argument.value
