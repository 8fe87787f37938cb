"""Which member has all WAL. Lists of records judge the comparison of generated histories."""

import random

import pytest

from pgha.model.errors import ClusterError
from pgha.model.postgres import positions
from pgha.model.postgres.positions import Wal
from pgha.operations.sessions.positions import parse

FIRST = Wal(18, "7", 1, 100, {})
SECOND = FIRST._replace(timeline=2, end=120, forks={1: 100})


def wal_of(records):
    """Return a member from the timeline of each of its records."""
    forks = {each: end for end, each in enumerate(records, 1) if each != records[-1]}
    return Wal(18, "7", records[-1], len(records), forks)


@pytest.mark.parametrize("seed", range(20))
def test_a_member_contains_exactly_those_whose_records_it_has(seed):
    rng, histories = random.Random(seed), [[1] * 6]
    for timeline in range(2, 7):
        parent = rng.choice(histories)
        histories.append(parent[: rng.randint(1, len(parent))] + [timeline] * 3)
    members = [each[:length] for each in histories for length in range(1, len(each) + 1)]
    for own in members:
        for other in members:
            assert wal_of(own).contains(wal_of(other)) == (own[: len(other)] == other)


@pytest.mark.parametrize(
    ("members", "right"),
    [
        ({"a": FIRST, "b": SECOND}, "b"),
        ({"a": FIRST._replace(end=101), "b": FIRST._replace(is_primary=True)}, "b"),
        ({"a": SECOND._replace(version=17, system="6", is_kept=True), "b": FIRST}, "b"),
        ({"dedicated": FIRST, "b": FIRST}, "b"),
    ],
)
def test_the_right_primary(members, right):
    assert positions.right_primary(members, ["dedicated"]) == right


@pytest.mark.parametrize(
    ("members", "problem"),
    [
        ({"a": FIRST._replace(end=101), "b": SECOND}, "a and b each have WAL that the other lacks"),
        ({"a": FIRST._replace(is_primary=True), "b": SECOND}, "a and b each have WAL"),
        ({"a": SECOND, "b": SECOND._replace(forks={1: 90})}, "a and b each have WAL"),
        ({"a": SECOND._replace(promotion="1"), "b": SECOND._replace(promotion="2")}, "each have"),
        (dict.fromkeys("ab", FIRST._replace(is_primary=True)), "both run as a primary"),
        ({"a": SECOND._replace(system="6"), "b": FIRST}, "different database systems"),
        ({"dedicated": SECOND, "b": FIRST}, "only the dedicated replica"),
        ({"a": FIRST._replace(is_kept=True)}, "only the old replica"),
    ],
)
def test_no_member_is_named(members, problem):
    with pytest.raises(ClusterError, match=problem):
        positions.right_primary(members, ["dedicated"])


def test_the_output_of_a_member():
    output = (
        "upgrade\nnode2: timeline 3, position 120 (0/78), running as the primary\nversion 18\n"
        "system 7\n1\t0/50\tno recovery target specified\n\n2\t0/64\tbefore 2026-03-01\n"
        "rmgr: XLOG len (rec/tot): 42/42, desc: END_OF_RECOVERY tli 3"
    )
    assert parse(output) == Wal(18, "7", 3, 120, {1: 80, 2: 100}, "END_OF_RECOVERY tli 3", True)
