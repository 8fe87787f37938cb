"""Restores and upgrades wait for HAProxy, so that the checks after them need no leniency."""

import pytest

from pgha.operations import checks
from pgha.operations.checks.result import NOTHING, Check, CheckResult
from tests.support import harness


@pytest.mark.parametrize("late", checks.PORTS)
def test_it_waits_until_each_port_leads_to_its_members(monkeypatch, late: str) -> None:
    answers = ["ok", "failed", "failed"]

    def port(name: str) -> Check:
        def collect(*_: object) -> object:
            return (answers.pop(),) if name == late else NOTHING

        return Check(name, "haproxy", "each", collect, lambda _, status: CheckResult(status, ""))

    monkeypatch.setattr(checks, "CHECKS", [port(check.name) for check in checks.CHECKS])
    harness.run(checks.wait_for_haproxy, {"host": "haproxy"})
    assert not answers
