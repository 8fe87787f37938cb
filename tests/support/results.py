"""Assertions on the results of health checks."""

from pgha.operations.checks.result import CheckResult


def expect(outcome: CheckResult | None, status: str, *evidence: str) -> None:
    """Assert the status and parts of the evidence. Failures and warnings must have a hint."""
    assert outcome is not None
    assert outcome.status == status, outcome
    assert all(part in outcome.evidence for part in evidence), outcome
    assert outcome.hint or status in ("ok", "skipped")
