"""The protocol of tests/early_failover_model.py loses no commit, and needs each of its rules."""

import pytest

from tests.early_failover_model import Model, Rule, explore

# Replicas, and how many of them confirm a commit.
THREE_MEMBERS, FIVE_MEMBERS = (2, 1), (4, 2)


@pytest.mark.parametrize("size", [(1, 1), THREE_MEMBERS, (3, 1), (3, 2), FIVE_MEMBERS])
def test_no_acknowledged_commit_is_lost(size: tuple[int, int]) -> None:
    result = explore(Model(*size))
    assert result.counterexample == []
    assert result.can_fail_over


@pytest.mark.parametrize("rule", [rule for rule in Rule if rule is not Rule.ALL_VOTE])
def test_a_commit_is_lost_without_a_rule(rule: Rule) -> None:
    assert explore(Model(*THREE_MEMBERS, frozenset(Rule) - {rule})).counterexample


def test_a_quorum_of_votes_is_not_enough_with_five_members() -> None:
    """The old primary still counts what a fenced replica has confirmed before its fence.

    The candidate does not reach that replica, and the one without a fence completes the quorum.
    """
    steps = explore(Model(*FIVE_MEMBERS, frozenset(Rule) - {Rule.ALL_VOTE})).counterexample
    assert sum(step.endswith("fences itself") for step in steps) == 3
    assert steps[-3:] == [
        "replica 1 is promoted",
        "replica 4 confirms the commit",
        "the old primary acknowledges the commit",
    ]
