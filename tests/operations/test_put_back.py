"""What `restore-table` does if the newest WAL has not arrived in the repository."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import parse_target
from pgha.model.tasks import TASKS
from pgha.operations import guards
from pgha.operations.sessions import put_back

NOTE = "the newest transactions may be missing: no primary answers"


@pytest.fixture
def restore(monkeypatch):
    """Return a function that runs the command, and returns its warnings."""
    warnings = list[str]()
    live = SimpleNamespace(name="app", neighbors=lambda: ["app"], other=Mock())
    for name in ("sessions", "database", "_restore"):
        monkeypatch.setattr(put_back, name, Mock())
    monkeypatch.setattr(put_back, "on_primary", lambda *_: live)
    monkeypatch.setattr(put_back, "suffix", str)
    monkeypatch.setattr(put_back, "archive_now", lambda *_: [NOTE])
    for module in (put_back, guards):
        monkeypatch.setattr(module, "tell", warnings.append)

    def run(target, tables, puts_back=True, anyway=None):
        task, options = TASKS["restore-table --put-back"], SimpleNamespace(anyway=anyway)
        monkeypatch.setattr(guards, "run", Mock(task=lambda: task, options=lambda: options))
        request = put_back.Request(parse_target(target), "app", tables, False, puts_back, Path())
        put_back.restore(Mock(), request)
        return warnings

    return run


@pytest.mark.parametrize("tables", [["orders"], []])
def test_latest_is_put_back_only_with_anyway(restore, tables):
    with pytest.raises(ClusterError, match=NOTE):
        restore("latest", tables)
    (warning,) = restore("latest", tables, anyway="yes")
    assert NOTE in warning


@pytest.mark.parametrize(("target", "puts_back"), [("0/3000060", True), ("latest", False)])
def test_a_fixed_target_and_a_copy_only_warn(restore, target, puts_back):
    assert restore(target, [], puts_back) == [f"Warning: {NOTE}."]
