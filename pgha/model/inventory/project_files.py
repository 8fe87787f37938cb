"""What the files of a project import and include, found without running them."""

import ast
import re
import sys
from collections.abc import Iterator
from functools import cache
from importlib.machinery import PathFinder
from pathlib import Path

PACKAGE = "pyinfra_pgha"
CONFIGURES = re.compile(rf"(?m)^[^#\n]*\b{PACKAGE}(\.| import )configure")
FULL_NAME = f"{PACKAGE}.deploy_cluster"
# What a file has to import to call deploy_cluster().
CALLABLE = {PACKAGE, FULL_NAME, f"{PACKAGE}.*"}
FOR_CLIENTS = re.compile("connection_url|ca_certificate")
RUN_OTHER_FILES = ("include", "import_module", "__import__", "exec", "run_path")


def is_checkout(folder: Path) -> bool:
    """Return whether a folder has pgha's own config.py and deploy.py."""
    return (folder / "operations" / "preflight").exists()


@cache
def is_configured(folder: Path) -> bool:
    """Return whether a project's config.py has pgha's line, itself or in a file that it imports."""
    files = _reached(folder / "config.py", folder, set())
    return not is_checkout(folder) and any(CONFIGURES.search(text_of(each)) for each in files)


def imports_call(script: Path) -> bool:
    """Return whether a script imports deploy_cluster, itself or in another file of its project."""
    files = _reached(script, script.parent, set())
    return any(CALLABLE & imports(each) or FULL_NAME in text_of(each) for each in files)


def may_call(script: Path) -> bool:
    """Return whether a script can reach pgha in a way that only running it would show."""
    files = [*_reached(script, script.parent, set())]
    if any(name is None for each in files for name in _included(each)):
        return True
    return any(_is_library_for_pgha(name, script.parent) for name in packages(*files))


def may_connect_clients(folder: Path) -> bool:
    """Return whether a project's deploy.py may use `connection_url` or `ca_certificate`."""
    script = folder / "deploy.py"
    if not is_configured(folder):
        return False
    texts = map(text_of, _reached(script, folder, set()))
    return any(map(FOR_CLIENTS.search, texts)) or may_call(script)


def packages(*files: Path) -> set[str]:
    return {name.partition(".")[0] for each in files for name in imports(each)} - {""}


def imports(file: Path) -> set[str]:
    """Return the full names of what a file imports. A relative one begins with dots."""
    names = set[str]()
    for node in _nodes(file):
        if isinstance(node, ast.Import):
            names.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            start = "." * node.level + (f"{node.module}." if node.module else "")
            names.update(start + alias.name for alias in node.names)
    return names


def is_own(module: str, folder: Path) -> bool:
    """Return whether a module belongs to the project in a folder, and not to a library."""
    top = module.partition(".")[0]
    return (folder / top).is_dir() or (folder / f"{top}.py").is_file()


def text_of(file: Path) -> str:
    try:
        return file.read_text(encoding="utf-8-sig", errors="replace")
    except OSError:
        return ""


def _reached(file: Path, folder: Path, seen: set[Path]) -> Iterator[Path]:
    """Yield a file, and each file of the project in a folder that it imports or includes."""
    if not file.is_file() or file.resolve() in seen:
        return
    seen.add(file.resolve())
    yield file
    others = [each / name for name in _included(file) if name for each in (folder, file.parent)]
    for name in imports(file):
        module = name.lstrip(".")
        path = file.joinpath(*[".."] * (len(name) - len(module))) if module != name else folder
        for part in module.split("."):
            path = path.resolve() / part
            others += [path.with_suffix(".py"), path / "__init__.py"]
    for other in others:
        yield from _reached(other, folder, seen)


def _included(file: Path) -> Iterator[str | None]:
    """Yield the files that calls such as `local.include` run; None if a name is computed."""
    for node in _nodes(file):
        if not isinstance(node, ast.Call):
            continue
        function = ast.unparse(node.func).rpartition(".")[2]
        arguments = [*node.args, *(each.value for each in node.keywords)]
        if function in RUN_OTHER_FILES and arguments:
            yield _path(arguments[0]) if function == "include" else None


def _path(node: ast.expr) -> str | None:
    if isinstance(node, ast.Constant):
        return str(node.value)
    if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("path.join"):
        parts = [_path(each) for each in node.args]
        return "/".join(map(str, parts)) if all(parts) else None
    return None


def _is_library_for_pgha(name: str, folder: Path) -> bool:
    if name in ("pyinfra", PACKAGE, *sys.stdlib_module_names) or is_own(name, folder):
        return False
    spec = PathFinder.find_spec(name)
    if spec is None:  # the script may extend the path, and an editable package has its own finder
        return True
    folders = map(Path, spec.submodule_search_locations or ())
    files = [Path(spec.origin or ""), *(file for each in folders for file in each.rglob("*.py"))]
    return any(PACKAGE in text_of(each) for each in files)


def _nodes(file: Path) -> Iterator[ast.AST]:
    try:
        return ast.walk(ast.parse(text_of(file)))
    except (SyntaxError, ValueError):  # a run of the file reports that
        return iter(())
