"""Guards of the structure that CONTRIBUTING.md describes."""

import ast
import inspect
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from graphlib import TopologicalSorter
from pathlib import Path

import pytest
from pyinfra.api import Host, Inventory, State
from pyinfra.api.command import PyinfraCommand
from pyinfra.api.state import StateOperationHostData

from tests.support.clusters import ROOT

# Each floor may import from itself and from the floors below it.
FLOORS = ("agents", "model", "facts", "chaos", "operations", "scripts", "pyinfra_pgha", "cli")
ON_FLOOR = {"__main__": "cli", "project": "pyinfra_pgha", "inventory": "model"}
ON_FLOOR |= {"__init__": "agents"}
ON_FLOOR |= dict.fromkeys(("config", "day2", "deploy", "verify"), "scripts")
OUTSIDE = ("tests", "inventories", "group_data", "operations")  # of the package
# These know the components, which must not know them: their packages would import each other.
ABOVE_COMPONENTS = tuple(
    f"pgha.operations.{name}"
    for name in ("checks", "preflight", "procedures", "sessions", "startup")
)
MAX_LINES, MAX_FUNCTION_LINES = 500, 50

FILES = [
    Path(name)
    for name in subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.py"],
        cwd=ROOT, capture_output=True, text=True, check=True,
    ).stdout.split()
    if not name.startswith(("tests/", "inventories/", "group_data/", "templates/"))
    and (ROOT / name).exists()
]  # fmt: skip


def files_below(*folders: str) -> list[Path]:
    paths = [path for path in FILES if any(map(path.is_relative_to, folders))]
    assert paths
    return paths


def imports(path: Path) -> Iterator[str]:
    """Yield the modules that a file imports."""
    for node in ast.walk(ast.parse((ROOT / path).read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield from (f"{node.module}.{alias.name}" for alias in node.names)


def floor(name: str) -> int | None:
    """Return the floor of a module, or None for a module of another project."""
    top = name.removeprefix("pgha.").partition(".")[0]
    top = ON_FLOOR.get(top, top)
    return FLOORS.index(top) if top in FLOORS else None


@pytest.mark.parametrize("path", FILES, ids=str)
def test_imports_go_down_only(path: Path) -> None:
    module = "pgha." + ".".join(path.with_suffix("").parts).removeprefix("pgha.")
    own = floor(module)
    assert own is not None, "give it a floor"
    for name in imports(path):
        assert name.partition(".")[0] not in OUTSIDE, name
        assert (floor(name) or 0) <= own, name
        if own == FLOORS.index("model"):
            assert not name.startswith(("pyinfra", "paramiko")), "the model is plain Python"
        if own == FLOORS.index("operations") and not module.startswith(ABOVE_COMPONENTS):
            assert not name.startswith(ABOVE_COMPONENTS), name


@pytest.mark.parametrize("path", files_below("pgha/agents"), ids=str)
def test_an_agent_imports_only_what_its_host_has(path: Path) -> None:
    known = sys.stdlib_module_names - {"tomllib"}  # Python 3.10 lacks it
    for node in ast.walk(ast.parse((ROOT / path).read_text(), feature_version=(3, 10))):
        if isinstance(node, ast.Import):
            assert {alias.name.partition(".")[0] for alias in node.names} <= known
        elif isinstance(node, ast.ImportFrom) and node.level != 1:
            assert (node.module or "").partition(".")[0] in ({"common"} if node.level else known)


def attributes_of_pyinfra() -> set[str]:
    """Return the names of the data in the objects of a run, from the installed pyinfra."""
    names = set()
    for kind in (State, StateOperationHostData, Host, Inventory, PyinfraCommand):
        names |= {*inspect.get_annotations(kind)}
        names |= {*re.findall(r"self\.(\w+)(?::.*)? = ", inspect.getsource(kind))}
    return names


def uses_of_internals(path: Path) -> Iterator[str]:
    for name in imports(path):
        is_private = name.startswith("pyinfra.") and "._" in name
        if is_private or name.startswith(("paramiko", "pyinfra_cli", "pyinfra.connectors")):
            yield name
    for node in ast.walk(ast.parse((ROOT / path).read_text())):
        if isinstance(node, ast.Call) and PATCH.match(ast.unparse(node)):
            yield ast.unparse(node)
        if isinstance(node, ast.Attribute) and node.attr in ATTRIBUTES:
            owner = ast.unparse(node.value)
            # Other objects also have short names, such as `results`.
            is_of_pyinfra = (
                "_" in node.attr or node.attr in ("connector", "ops") or owner in OBJECTS
            )
            is_public = node.attr in READABLE and isinstance(node.ctx, ast.Load)
            if is_of_pyinfra and not is_public and owner != "run":
                yield ast.unparse(node)


OBJECTS = ("state", "host", "inventory")
PATCH = re.compile(r"(vars|setattr)\((ctx_|state\b|inventory\b|sys.modules..pyinfra)")
ATTRIBUTES = attributes_of_pyinfra()
# What the rest of the code may read. Public methods are allowed, too.
READABLE = {
    *("activated_hosts", "config", "cwd", "failed_hosts", "inventory", "is_executing"),
    *("connected", "data", "groups", "hosts", "name", "state", "group_data", "host_data"),
}
EXCEPTIONS = {
    "pgha/facts/__init__.py": ["pyinfra.api.facts._MISSING_COMMAND_MARKER"],  # on a lower floor
    "pgha/__main__.py": ["pyinfra_cli"],  # gevent has to patch Python before any other import
}


def test_one_package_knows_the_internals_of_pyinfra_and_paramiko() -> None:
    users = {*FILES} - {*files_below("pgha/agents", "pgha/model", "pgha/chaos")}
    found = {str(path): [*uses_of_internals(path)] for path in users}
    assert "host.op_hash_order" in found["operations/internals/steps.py"]
    elsewhere = {
        name: uses
        for name, uses in found.items()
        if uses and not name.startswith("operations/internals/")
    }
    assert elsewhere == EXCEPTIONS


@pytest.mark.parametrize("path", files_below("operations/sessions"), ids=str)
def test_a_task_without_a_script_has_no_operation(path: Path) -> None:
    assert not {"pgha.operations.operation", "pyinfra.api.operation"} & set(imports(path))


@pytest.mark.parametrize("path", files_below("operations/procedures"), ids=str)
def test_a_task_with_a_script_starts_no_session(path: Path) -> None:
    assert [name for name in imports(path) if name.startswith("pgha.operations.sessions")] == []


def test_no_module_of_tests_imports_another() -> None:
    """What several of them need belongs to tests/support or tests/e2e/support."""
    paths = [path.relative_to(ROOT) for path in (ROOT / "tests").rglob("*.py")]
    imported = [(str(path), name) for path in paths for name in imports(path)]
    assert [each for each in imported if each[1].startswith("tests.") and ".test_" in each[1]] == []


@pytest.mark.parametrize("path", FILES, ids=str)
def test_modules_and_functions_are_short(path: Path) -> None:
    text = (ROOT / path).read_text()
    assert text.count("\n") <= MAX_LINES
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.FunctionDef) and node.end_lineno:
            assert node.end_lineno - node.lineno < MAX_FUNCTION_LINES, node.name


def test_the_wheel_has_every_folder_and_script() -> None:
    build = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["hatch"]["build"]
    included = build["targets"]["wheel"]["force-include"].keys()
    needed = {path.parts[0] for path in FILES} | {
        "CHANGELOG.md",
        "docs",
        "group_data",
        "templates",
        "pyproject.toml",
    }
    assert included == needed - {"pgha", "pyinfra_pgha", "inventory.py"}


def test_the_folders_of_the_model_do_not_import_each_other() -> None:
    uses: dict[str, set[str]] = {}
    for path in files_below("pgha/model"):
        own = path.parts[2].removesuffix(".py")
        others = {name.split(".")[2] for name in imports(path) if name.startswith("pgha.model.")}
        uses.setdefault(own, set()).update(others - {own})
    TopologicalSorter(uses).prepare()  # raises CycleError
    assert len(uses) <= 22
