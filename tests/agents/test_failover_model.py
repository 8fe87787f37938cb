"""The gate loses no commit in tests/agents/failover_model.py, and needs each of its rules."""

import pytest

from tests.agents.failover_model import Hazard, Model, Rule, explore

pytestmark = pytest.mark.slow

# Replicas, and how many of them confirm a commit.
TWO_MEMBERS, THREE_MEMBERS, FIVE_MEMBERS = (1, 1), (2, 1), (4, 2)
NO_GATE = frozenset[Rule]()


@pytest.mark.parametrize("size", [TWO_MEMBERS, THREE_MEMBERS, FIVE_MEMBERS])
def test_no_commit_is_lost_and_survivors_that_can_show_all_commits_pass(
    size: tuple[int, int],
) -> None:
    result = explore(Model(*size))
    assert (result.counterexample, result.outage) == ([], [])
    assert result.can_fail_over


@pytest.mark.parametrize("rule", Rule, ids=lambda rule: rule.name)
def test_a_commit_is_lost_without_a_rule(rule: Rule) -> None:
    assert explore(Model(*THREE_MEMBERS, frozenset(Rule) - {rule})).counterexample


def test_the_election_alone_is_enough_if_nothing_coincides() -> None:
    result = explore(Model(*THREE_MEMBERS, NO_GATE, frozenset()))
    assert (result.counterexample, result.can_fail_over) == ([], True)


@pytest.mark.parametrize("hazard", Hazard, ids=lambda hazard: hazard.name)
def test_each_hazard_loses_a_commit_without_the_gate(hazard: Hazard) -> None:
    assert explore(Model(*THREE_MEMBERS, NO_GATE, frozenset({hazard}))).counterexample


@pytest.mark.parametrize("replicas", [2, 3])
def test_no_commit_is_lost_with_a_dedicated_replica(replicas: int) -> None:
    result = explore(Model(replicas, 1, dedicated=1))
    assert (result.counterexample, result.can_fail_over) == ([], True)


def test_a_commit_is_lost_if_the_gate_ignores_a_dedicated_replica() -> None:
    assert explore(Model(*THREE_MEMBERS, dedicated=1, counts_dedicated=False)).counterexample
