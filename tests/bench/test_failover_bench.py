"""When the benchmark of failovers stops, and when it continues."""

from unittest.mock import Mock

import pytest

from pgha.chaos.trial import INVARIANTS, RECOVERY, Trial
from tests.bench import failover
from tests.bench.deploy import BenchError


@pytest.mark.parametrize("invariant", INVARIANTS)
def test_a_violation_fails_the_run_and_only_a_late_recovery_lets_it_continue(
    invariant, monkeypatch
):
    bad = Trial("primary-killed", ["node1"], "", violations={invariant: ["broken"]})
    good = Trial("primary-killed", ["node1"], "", violations={invariant: []})
    save = Mock()
    monkeypatch.setattr(failover, "run_testbed", Mock())
    monkeypatch.setattr(failover, "archive", Mock(problems=Mock(return_value=[])))
    control = Mock(run_trial=Mock(side_effect=[bad, good]), probe_access=Mock(return_value=[]))
    monkeypatch.setattr(failover, "control", control)
    monkeypatch.setattr(failover, "save", save)
    with pytest.raises(BenchError):
        failover.measure(failover.parser().parse_args(["--only", "primary-killed", "--repeats=2"]))
    assert save.call_count == (2 if invariant == RECOVERY else 1)
