"""Users have copied and edited the scripts of releases, so what these call keeps its name."""

from collections.abc import Callable
from types import ModuleType

import pytest

from pgha.operations import checks, record, status
from pgha.operations.procedures import restore, switchover, takeover, upgrade
from pgha.operations.procedures.upgrade import major

RENAMED: dict[ModuleType, Callable[..., None]] = {
    checks: checks.check_cluster,
    record: record.save_settings,
    status: status.show,
    restore: restore.follow_plan,
    switchover: switchover.move_primary,
    takeover: takeover.move_primary,
    upgrade: upgrade.take_steps,
    major: major.upgrade,
}


@pytest.mark.parametrize("module", RENAMED, ids=lambda module: module.__name__)
def test_a_copied_script_can_call_deploy(module: ModuleType) -> None:
    assert module.deploy is RENAMED[module]
