"""Which observations violate an invariant, and which do not."""

from collections.abc import Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.chaos import invariants, observations
from pgha.chaos.observations import Observation, Probe, Read, ReplicaCheck, Write

NODES = {"node1": "10.0.0.11", "node2": "10.0.0.12", "node3": "10.0.0.13"}
ONE, TWO, THREE = NODES.values()


def write(number: int, at: float, server: str = ONE, timeline: str = "00000001") -> Write:
    return Write(number, at - 0.01, at, "acknowledged", timeline, server)


def failed(number: int, at: float = 0.0) -> Write:
    return Write(number, at - 0.01, at, "failed", error="refused")


def unknown(number: int, at: float = 0.0) -> Write:
    return Write(number, at - 0.01, at, "unknown", error="connection lost")


def probe(node: str, at: float) -> Probe:
    return Probe(node, at - 0.01, at, "acknowledged")


def test_unknown_writes_may_be_stored_or_not() -> None:
    writes = [write(1, 0.0), failed(2), unknown(3), unknown(4)]
    assert invariants.lost_writes(writes, {1, 3}) == []
    assert invariants.rejected_writes(writes, {1, 3}) == []


def test_lost_write_and_stored_failed_write() -> None:
    writes = [write(1, 0.0), failed(2)]
    (lost,) = invariants.lost_writes(writes, {2})
    assert lost.startswith("write 1 is lost")
    (stored,) = invariants.rejected_writes(writes, {2})
    assert stored.startswith("write 2 is stored")


@given(st.lists(st.sampled_from(["acknowledged", "failed", "unknown"]), max_size=20))
def test_only_acknowledged_writes_can_be_lost(outcomes: list[observations.Outcome]) -> None:
    writes = [Write(number, 0.0, 0.0, outcome) for number, outcome in enumerate(outcomes)]
    assert len(invariants.lost_writes(writes, set())) == outcomes.count("acknowledged")


@pytest.mark.parametrize(
    ("seconds", "violations"), [(0.05, 1), (0.2, 0)], ids=["overlapping", "consecutive"]
)
def test_two_members_acknowledge_writes(seconds: float, violations: int) -> None:
    writes = [write(1, 1.0), write(2, 1.0 + seconds, TWO)]
    assert len(invariants.split_brain(writes, [], NODES)) == violations
    probes = [probe("node1", 1.0), probe("node2", 1.0 + seconds)]
    assert len(invariants.split_brain([], probes, NODES)) == violations
    assert len(invariants.split_brain(writes[:1], probes[1:], NODES)) == violations


def test_clients_and_probes_write_to_the_same_member() -> None:
    assert invariants.split_brain([write(1, 1.0)], [probe("node1", 1.01)], NODES) == []


@pytest.mark.parametrize(
    ("began", "ended", "violations"),
    [(1.0, 3.001, 0), (2.5, 3.001, 2), (1.95, 2.001, 2)],
    ids=["began before the failover", "began after the failover", "not delayed"],
)
def test_delayed_response_of_an_old_primary(began: float, ended: float, violations: int) -> None:
    writes = [write(number, number / 50, TWO) for number in range(100, 200)]  # from 2.0 s on
    response = Probe("node1", began, ended, "acknowledged")
    assert len(invariants.split_brain(writes, [response], NODES)) == violations


def test_write_to_an_older_timeline() -> None:
    before, after = write(1, 1.0), write(2, 2.0, TWO, "00000002")
    late = write(3, 3.0, ONE, "00000001")
    assert invariants.old_timeline_writes([before, after]) == []
    assert len(invariants.old_timeline_writes([before, after, late])) == 1


def test_slow_write_that_began_before_the_failover() -> None:
    slow = Write(3, 1.9, 2.5, "acknowledged", "00000001", ONE)
    assert invariants.old_timeline_writes([write(2, 2.0, TWO, "00000002"), slow]) == []


def checks(node: str, until: float, since: float = 0.0, passed: bool = True) -> list[ReplicaCheck]:
    count = int((until - since) * 2) + 1
    return [ReplicaCheck(node, since + step / 2, passed) for step in range(count)]


def read_from_primary(replica_checks: Sequence[ReplicaCheck]) -> list[str]:
    """Return the violations if node1, the primary, answers a read at second 20."""
    return invariants.routing_errors([], [Read(19.9, 20.0, ONE, True)], replica_checks, NODES)


def test_read_from_the_primary_while_a_replica_is_available() -> None:
    (violation,) = read_from_primary([*checks("node2", 30), *checks("node3", 30, passed=False)])
    assert "node2 had been available" in violation


@pytest.mark.parametrize(
    "replica_checks",
    [
        checks("node2", 30, passed=False),
        checks("node2", 30, since=19),
        checks("node2", 15),
        [*checks("node2", 30), *checks("node1", 18)],
        [
            *checks("node2", 17),
            *checks("node2", 30, since=19)[:-1],
            ReplicaCheck("node2", 18, False),
        ],
    ],
    ids=["no replica", "new replica", "unknown state", "new primary", "one failed check"],
)
def test_read_from_the_primary_is_allowed(replica_checks: list[ReplicaCheck]) -> None:
    assert read_from_primary(replica_checks) == []


def test_read_from_the_primary_is_allowed_if_the_next_check_of_the_replica_fails() -> None:
    failed = checks("node2", 30, since=21, passed=False)
    assert read_from_primary([*checks("node2", 20), *failed]) == []


def test_write_that_is_routed_to_a_replica() -> None:
    read_only = Write(1, 0.0, 0.1, "failed", error="read-only", was_read_only=True)
    assert len(invariants.routing_errors([read_only], [], [], NODES)) == 1


def segment(timeline: int, number: int) -> str:
    return f"{timeline:08X}{number // 256:08X}{number % 256:08X}-{'a' * 40}.zst"


def test_complete_archive() -> None:
    files = [segment(1, number) for number in (254, 255, 256)]
    files += [segment(2, 256), segment(2, 257), "00000002.history", "archive.info"]
    files += [f"00000001{0:08X}{2:08X}.partial-{'a' * 40}.zst"]
    assert invariants.archive_gaps(files) == []


def test_history_of_the_first_timeline_is_not_needed() -> None:
    files = [segment(4, 9), segment(4, 10), segment(5, 10), "00000005.history"]
    assert invariants.archive_gaps(files) == []
    assert invariants.archive_gaps(files[:-1]) == ["timeline 00000005 has no history file"]


@pytest.mark.parametrize(
    ("files", "gap"),
    [
        ([], "no WAL"),
        ([segment(1, 255), segment(1, 257)], "1 missing before 000000010000000100000001"),
        ([segment(1, 1), segment(2, 4), "00000002.history"], "2 missing before 00000002"),
        ([segment(1, 1), segment(3, 2)], "timeline 00000003 has no history file"),
    ],
)
def test_incomplete_archive(files: list[str], gap: str) -> None:
    (violation,) = invariants.archive_gaps(files)
    assert gap in violation


def test_outage_is_the_longest_time_between_acknowledged_writes() -> None:
    writes = [write(1, 1.0), write(2, 1.5), failed(3, 2.0), unknown(4, 3.0), write(5, 4.0)]
    assert invariants.outage(writes) == 2.5
    assert invariants.outage([]) == 0.0


def test_observations_are_read_as_they_were_written() -> None:
    written: list[Observation] = [write(1, 1.0), probe("node1", 2.0), Read(1, 2, ONE, True)]
    written.append(ReplicaCheck("node1", 1, True))
    lines = [observations.to_line(item) + "\n" for item in written]
    assert observations.from_lines([*lines, '{"kind": "Wri']) == written
