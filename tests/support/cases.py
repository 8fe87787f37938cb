"""The cases of the operations."""

from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import yaml

from tests.support.clusters import ROOT

FOLDER = ROOT / "tests/operations/cases"
CASES = sorted(FOLDER.glob("*/*.yaml"))


def read_case(path: Path) -> Any:
    """Return the case of an operation or a fact. PyYAML's parser in C is faster."""
    return yaml.load(path.read_text(), yaml.CSafeLoader)


def operation_of(path: Path) -> Callable[..., Any]:
    """Return the operation that a case's folder names, such as `etcd.members.start`."""
    module, _, name = path.parent.name.rpartition(".")
    operation: Callable[..., Any] = getattr(import_module(f"pgha.operations.{module}"), name)
    return operation
