"""An action that cannot be undone requires the cluster's name."""

from types import SimpleNamespace
from typing import Any

import pytest
from pyinfra.api.exceptions import DeployError
from pyinfra.context import ctx_host, ctx_inventory

from pgha.operations import run
from pgha.operations.preflight import confirm


def confirm_run(
    monkeypatch: pytest.MonkeyPatch, data: dict[str, Any], typed: str | None = None
) -> int:
    """Confirm, and return the number of prompts; `typed` is None without a terminal."""
    prompts: list[str | None] = []

    def read_line() -> str | None:
        prompts.append(typed)
        return typed

    monkeypatch.setattr("builtins.input", read_line)
    monkeypatch.setattr("sys.stdin", SimpleNamespace(isatty=lambda: typed is not None))
    inventory = SimpleNamespace(get_override_data=lambda: data)
    with ctx_host.use(SimpleNamespace(get_deploy_data=dict)), ctx_inventory.use(inventory):
        confirm.require_confirmation("pgha", ["this happens"])
    return len(prompts)


def test_shows_what_will_happen_and_prompts_for_the_name(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert confirm_run(monkeypatch, {}, "pgha") == 1
    assert "this happens" in capsys.readouterr().err


def test_does_not_prompt_if_the_option_has_the_name(monkeypatch: pytest.MonkeyPatch) -> None:
    assert confirm_run(monkeypatch, {"confirm": "pgha"}) == 0
    assert confirm_run(monkeypatch, {"confirm": "pgha"}, "no prompt") == 0


@pytest.mark.parametrize(
    ("data", "typed"),
    [({}, ""), ({}, "PGHA"), ({}, "yes"), ({}, None), ({"confirm": "shop"}, "pgha")],
    ids=str,
)
def test_refuses_any_other_answer(
    monkeypatch: pytest.MonkeyPatch, data: dict[str, Any], typed: str | None
) -> None:
    with pytest.raises(DeployError, match="nothing was changed"):
        confirm_run(monkeypatch, data, typed)


def test_dry_run_needs_no_confirmation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(run.command_line, "dry", True)
    assert confirm_run(monkeypatch, {}, "no prompt") == 0
