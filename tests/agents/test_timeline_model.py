"""The gate loses no commit in tests/agents/timeline_model.py, as long as it has the evidence."""

import pytest

from pgha.agents.early_failover import gate
from tests.agents.timeline_model import MOST_TIMELINES, Model, explore

pytestmark = pytest.mark.slow
WRONG_RECORDS = [Model(promotes_by_hand=True), Model(goes_back=True)]


@pytest.mark.parametrize("model", [Model(), *WRONG_RECORDS], ids=str)
def test_no_commit_is_lost(model: Model) -> None:
    assert explore(model) == ([], MOST_TIMELINES)


@pytest.mark.parametrize("model", WRONG_RECORDS, ids=str)
def test_a_commit_is_lost_if_a_member_counts_that_contradicts_the_record(model, monkeypatch):
    monkeypatch.setattr(gate, "contradicts", lambda *_: False)
    assert explore(model)[0]


def test_a_primary_that_has_missed_the_same_failover_as_etcd_loses_commits() -> None:
    """Nothing contradicts its record. That is why docs/etcd.md never lets Patroni see old data."""
    *_, back, passage = explore(Model(goes_back=True, is_unnoticed=True))[0]
    assert (back, passage.split()[:2]) == ("etcd goes back", ["a", "passes"])


def test_a_promoted_replica_that_stays_until_a_second_failover_can_lose_commits() -> None:
    """Its timeline is then an earlier one than the record's. docs/limits.md names this case."""
    path = explore(Model(promotes_by_hand=True, is_unnoticed=True))[0]
    assert sum(" passes " in step for step in path) == 2
