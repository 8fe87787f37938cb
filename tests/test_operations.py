"""Runs every operation with the cases in tests/operations/<operation>/*.yaml."""

from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests import harness
from tests.clusters import SECRET_VALUES

FOLDER = Path(__file__).parent / "operations"
CASES = sorted(FOLDER.glob("*/*.yaml"))


def operation_of(path: Path) -> Callable[..., Any]:
    """Return the operation that a case's folder names, such as `etcd.members.start`."""
    module, _, name = path.parent.name.rpartition(".")
    operation: Callable[..., Any] = getattr(import_module(f"operations.{module}"), name)
    return operation


@pytest.mark.parametrize("path", CASES, ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_operation(path: Path) -> None:
    case = yaml.safe_load(path.read_text())
    outcome = harness.run(operation_of(path), case)
    harness.check(outcome, case)
    for command in outcome.commands:
        line = harness.line_of(command)
        assert not [secret for secret in SECRET_VALUES.values() if secret in line]


def test_every_operation_has_cases() -> None:
    modules = Path(__file__).parent.parent / "operations"
    with_cases = {path.parent.name for path in CASES}
    for path in modules.rglob("*.py"):
        parts = path.relative_to(modules.parent).with_suffix("").parts
        module = import_module(".".join(parts).removesuffix(".__init__"))
        operations = {
            f"{module.__name__}.{name}".removeprefix("operations.")
            for name, member in vars(module).items()
            if getattr(member, "__module__", "") == module.__name__ and hasattr(member, "_inner")
        }
        missing = operations - with_cases - WITHOUT_CASES
        assert not missing, f"add cases in {', '.join(f'tests/operations/{m}/' for m in missing)}"


# These only make sense in a whole run: test_deploy.py and the end-to-end tests cover them.
WITHOUT_CASES = {
    "checks.report.print_report",
    "checks.run_checks",
    "leaving.backups.set_aside",
    "leaving.destroy.confirm",
    "leaving.destroy.finish",
    "leaving.members.drop_slots",
    "leaving.members.require_replica",
    "leaving.remove.announce",
    "leaving.remove.edit_inventory",
    "leaving.remove.forget_hosts",
    "leaving.remove.note_hosts",
    "monitoring.server.export_configuration",
    "record.save",
    "record.save_objects",
    "run.barrier",
    "secrets.create_file",
    "secrets.create_file_of_second_site",
    "secrets.write_client_certificate",
    "status.print_note",
    "util.wait.wait_for_all",
}
