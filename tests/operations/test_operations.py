"""Runs every operation with the cases in tests/operations/cases/<operation>/*.yaml."""

from importlib import import_module
from pathlib import Path

import pytest

from tests.support import harness
from tests.support.cases import CASES, operation_of, read_case
from tests.support.clusters import ROOT, SECRET_VALUES


@pytest.mark.parametrize("path", CASES, ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_operation(path: Path) -> None:
    case = read_case(path)
    outcome = harness.run(operation_of(path), case)
    harness.check(outcome, case)
    for command in outcome.commands:
        line = harness.line_of(command)
        assert not [secret for secret in SECRET_VALUES.values() if secret in line]


def test_every_operation_has_cases() -> None:
    modules = ROOT / "operations"
    with_cases = {path.parent.name for path in CASES}
    for path in modules.rglob("*.py"):
        parts = path.relative_to(modules.parent).with_suffix("").parts
        module = import_module(".".join(("pgha", *parts)).removesuffix(".__init__"))
        operations = {
            f"{module.__name__}.{name}".removeprefix("pgha.operations.")
            for name, member in vars(module).items()
            if getattr(member, "__module__", "") == module.__name__ and hasattr(member, "_inner")
        }
        missing = operations - with_cases - WITHOUT_CASES
        assert not missing, (
            f"add cases in {', '.join(f'tests/operations/cases/{m}/' for m in missing)}"
        )


# These only make sense in a whole run: test_deploy.py and the end-to-end tests cover them.
WITHOUT_CASES = {
    "preflight.secrets_id.compare",
    "preflight.secrets_id.remove_from_secrets",
    "preflight.secrets_id.write_to_host",
    "preflight.secrets_id.write_to_secrets",
    "checks.report.print_report",
    "checks.run_checks",
    "procedures.takeover.move_lock",
    "procedures.leaving.backups.set_aside",
    "procedures.leaving.destroy.confirm",
    "procedures.leaving.destroy.finish",
    "procedures.leaving.members.drop_slots",
    "procedures.leaving.members.require_replica",
    "procedures.leaving.remove.announce",
    "procedures.leaving.remove.edit_inventory",
    "procedures.leaving.remove.forget_hosts",
    "procedures.leaving.remove.note_hosts",
    "procedures.quarantine.lock_out",
    "procedures.restore.review.require",  # tests/day2/test_clone.py
    "procedures.restore.roles.carry_over",  # test_restored_roles.py
    "procedures.restore.roles.save",
    "monitoring.export.export_configuration",
    "checks.read_in_advance",
    "record.save",
    "record.save_new_roles",
    "record.save_objects",
    "run.barrier",
    "packaged.wait_for_all",  # tests/pyinfra_pgha/test_project.py
    "secrets.create_file",
    "secrets.create_file_of_second_site",
    "secrets.write_client_certificate",
    "status.check_applications",
    "status.print_note",
    "util.wait.wait_for_all",
}
