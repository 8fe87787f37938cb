"""What PostgreSQL's parameters need from a host, and what its data needs from them."""

from typing import Any

import pytest

from pgha.agents.findings.memory import HostMemory, shortage
from pgha.model.errors import ClusterError
from pgha.model.postgres.requirements import DataNeeds, require_for_data
from tests.support.refusals import in_form

HOST = HostMemory(total_mib=1000, commit_limit_mib=None, huge_pages=100)
NO_OVERCOMMIT = HostMemory(total_mib=1000, commit_limit_mib=500, huge_pages=100)


@pytest.mark.parametrize(
    ("memory", "mib", "pages", "huge_pages"),
    [
        (HOST, 900, 450, "try"),
        (HOST, 900, 450, "off"),
        (HOST, 950, 100, "try"),  # huge pages are reserved already
        (HOST, 200, 100, "on"),
        (NO_OVERCOMMIT, 500, 250, "try"),
        (NO_OVERCOMMIT, 600, 100, "on"),
    ],
)
def test_memory_suffices(memory: HostMemory, mib: int, pages: int, huge_pages: str) -> None:
    assert shortage("node1", memory, mib, pages, huge_pages) is None


@pytest.mark.parametrize(
    ("memory", "mib", "pages", "huge_pages", "problem"),
    [
        (HOST, 901, 450, "try", "901 MiB of shared memory, but node1 has 900 MiB"),
        (HOST, 950, 100, "off", "950 MiB of shared memory, but node1 has 900 MiB"),
        (HOST, 202, 101, "on", "needs 101 huge pages, but node1 has 100"),
        (NO_OVERCOMMIT, 501, 250, "try", "501 MiB of shared memory, but node1 has 500 MiB"),
    ],
)
def test_memory_does_not_suffice(
    memory: HostMemory, mib: int, pages: int, huge_pages: str, problem: str
) -> None:
    found = shortage("node1", memory, mib, pages, huge_pages)
    assert found
    assert problem in in_form(ClusterError(*found)).problem


NEEDS = DataNeeds(slots=12, logical=["cdc"], prepared=3)
ENOUGH = {"wal_level": "logical", "max_replication_slots": 12, "max_prepared_transactions": "3"}


def test_data_has_what_it_needs() -> None:
    require_for_data("node1", ENOUGH, NEEDS)
    nothing = DataNeeds(slots=0, logical=[], prepared=0)
    require_for_data("node1", {"wal_level": "replica"}, nothing)


@pytest.mark.parametrize(
    ("change", "problem", "hint"),
    [
        (
            {"wal_level": "replica"},
            "cannot lower wal_level: node1 has the logical replication slot cdc",
            "drop the slot",
        ),
        (
            {"max_replication_slots": "11"},
            "cannot lower max_replication_slots: node1 has 12",
            "12 or more",
        ),
        (
            {"max_prepared_transactions": 0},
            "cannot lower max_prepared_transactions: node1 has 3",
            "3 or more",
        ),
    ],
)
def test_data_needs_a_higher_value(change: dict[str, Any], problem: str, hint: str) -> None:
    with pytest.raises(ClusterError) as caught:
        require_for_data("node1", ENOUGH | change, NEEDS)
    assert problem in in_form(caught.value).problem
    assert hint in caught.value.hint
