"""Safety rules: examples, and properties of generated clusters."""

from collections.abc import Iterator, Sequence
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.model.errors import ClusterError
from pgha.model.safety import (
    EtcdLocal,
    EtcdMember,
    PatroniMember,
    can_spare,
    etcd_start,
    follows,
    leader,
    next_restart,
    plan_failover,
    plan_switchover,
    require_healthy,
    switchover_candidate,
    would_lose_quorum,
)

# --- etcd -------------------------------------------------------------------------------------

EMPTY = EtcdLocal(has_data=False, formed=False)
STARTING = EtcdLocal(has_data=True, formed=False)
MEMBER = EtcdLocal(has_data=True, formed=True)
WIPED = EtcdLocal(has_data=False, formed=True)
LISTED = [EtcdMember(f"{i}", f"node{i}", f"https://10.0.0.1{i}:2380") for i in (1, 2, 3)]

# situation: (node1, the others, the member list, the expected start)
STARTS = {
    "all_empty": (EMPTY, [EMPTY, EMPTY], None, "first start"),
    "interrupted_first_start_and_no_data_here": (EMPTY, [STARTING, EMPTY], None, "first start"),
    "interrupted_first_start_and_data_here": (STARTING, [EMPTY, EMPTY], None, "keep"),
    "all_running": (MEMBER, [MEMBER, MEMBER], LISTED, "keep"),
    "whole_cluster_down": (MEMBER, [MEMBER, MEMBER], None, "keep"),
    "disk_replaced": (EMPTY, [MEMBER, MEMBER], LISTED, "join"),
    "data_directory_wiped": (WIPED, [MEMBER, MEMBER], LISTED, "join"),
    "new_host": (EMPTY, [MEMBER, MEMBER], LISTED[1:], "join"),
    "empty_member_list": (EMPTY, [MEMBER, MEMBER], [], "join"),
    "the_others_wiped": (MEMBER, [EMPTY, EMPTY], None, "keep"),
}

# situation: (node1, the others)
WITHOUT_QUORUM = {
    "disk_replaced": (EMPTY, [MEMBER, MEMBER]),
    "one_other_was_a_member": (EMPTY, [EMPTY, MEMBER]),
    "only_this_one_was_a_member": (WIPED, [EMPTY, EMPTY]),
    "all_wiped": (WIPED, [WIPED, WIPED]),
}


@pytest.mark.parametrize(("here", "others", "listed", "start"), STARTS.values(), ids=STARTS)
def test_etcd_start(
    here: EtcdLocal, others: list[EtcdLocal], listed: list[EtcdMember] | None, start: str
) -> None:
    assert etcd_start("node1", _local(here, others), listed) == start


@pytest.mark.parametrize(("here", "others"), WITHOUT_QUORUM.values(), ids=WITHOUT_QUORUM)
def test_etcd_start_refuses_without_quorum(here: EtcdLocal, others: list[EtcdLocal]) -> None:
    with pytest.raises(ClusterError, match=r"node1 has no etcd data.*\n    HINT: Start the other"):
        etcd_start("node1", _local(here, others), None)


@pytest.mark.parametrize("here", [EMPTY, STARTING, MEMBER, WIPED])
@pytest.mark.parametrize("listed", [None, LISTED], ids=["no_quorum", "quorum"])
def test_an_empty_member_never_creates_a_second_cluster(
    here: EtcdLocal, listed: list[EtcdMember] | None
) -> None:
    for others in product([EMPTY, STARTING, MEMBER, WIPED], repeat=2):
        local = _local(here, list(others))
        try:
            start = etcd_start("node1", local, listed)
        except ClusterError:
            start = None
        assert (start == "keep") == here.has_data
        if start == "first start":
            assert listed is None
            assert not any(state.formed for state in local.values())


def _local(here: EtcdLocal, others: list[EtcdLocal]) -> dict[str, EtcdLocal]:
    return {"node1": here, "node2": others[0], "node3": others[1]}


# (members, healthy, expected)
QUORUMS = [
    (1, 1, False),  # a single member is never refused
    (3, 3, False),
    (3, 2, True),
    (3, 1, True),
    (5, 5, False),
    (5, 4, False),
    (5, 3, True),
    (7, 4, True),
    (7, 5, False),
]


@pytest.mark.parametrize(("members", "healthy", "lost"), QUORUMS)
def test_would_lose_quorum(members: int, healthy: int, lost: bool) -> None:
    assert would_lose_quorum(members, healthy) is lost


@given(st.integers(2, 9), st.data())
def test_a_majority_stays_healthy(members: int, data: st.DataObject) -> None:
    healthy = data.draw(st.integers(1, members))
    assert would_lose_quorum(members, healthy) == (2 * (healthy - 1) <= members)


# --- Patroni ----------------------------------------------------------------------------------


def primary(name: str, *, pending: bool = False, state: str = "running") -> PatroniMember:
    return PatroniMember(name, "leader", state, 1, None, pending)


def replica(
    name: str, *, pending: bool = False, state: str = "streaming", lag: int | None = 0
) -> PatroniMember:
    return PatroniMember(name, "replica", state, 1, lag, pending)


ALL = ("node1", "node2", "node3")

# situation: (members, within, expected step)
STEPS: dict[str, tuple[list[PatroniMember], Sequence[str], tuple[str, str] | None]] = {
    "nothing_pending": ([primary("node1"), replica("node2"), replica("node3")], ALL, None),
    "one_replica": (
        [primary("node1"), replica("node2"), replica("node3", pending=True)],
        ALL,
        ("restart", "node3"),
    ),
    "replicas_before_the_primary": (
        [primary("node1", pending=True), replica("node2", pending=True), replica("node3")],
        ALL,
        ("restart", "node2"),
    ),
    "primary_last": (
        [primary("node1", pending=True), replica("node2"), replica("node3")],
        ALL,
        ("switchover", "node1"),
    ),
    "single_member": ([primary("node1", pending=True)], ALL, ("restart", "node1")),
    "replica_outside_this_run_is_pending_too": (
        [primary("node1", pending=True), replica("node2", pending=True), replica("node3")],
        ("node1",),
        ("switchover", "node1"),
    ),
    "only_a_replica_outside_this_run_is_pending": (
        [primary("node1"), replica("node2", pending=True), replica("node3")],
        ("node1",),
        None,
    ),
    "unhealthy_replica_is_restarted": (
        [primary("node1"), replica("node2", pending=True, state="start failed")],
        ALL,
        ("restart", "node2"),
    ),
    "nothing_pending_and_one_is_unhealthy": (
        [primary("node1"), replica("node2", state="stopped")],
        ALL,
        None,
    ),
    "standby_cluster": (
        [PatroniMember("node1", "standby_leader", "running", 1, None, True), replica("node2")],
        ALL,
        ("switchover", "node1"),
    ),
    "lowered_parameter_restarts_the_primary_in_place": (
        [
            PatroniMember("node1", "leader", "running", 1, None, True, True, False),
            PatroniMember("node2", "replica", "streaming", 1, 0, True, True, True),
        ],
        ALL,
        ("restart", "node1"),
    ),
    "replicas_with_other_changes_before_the_primary": (
        [
            PatroniMember("node1", "leader", "running", 1, None, True, True, False),
            PatroniMember("node2", "replica", "streaming", 1, 0, True, True, False),
        ],
        ALL,
        ("restart", "node2"),
    ),
    "lowered_parameter_on_a_replica_after_the_primary": (
        [primary("node1"), PatroniMember("node2", "replica", "streaming", 1, 0, True, True, True)],
        ALL,
        ("restart", "node2"),
    ),
}

# situation: (members, the unhealthy one)
REFUSED_STEPS = {
    "another_replica_stopped": (
        [primary("node1"), replica("node2", pending=True), replica("node3", state="stopped")],
        "node3",
    ),
    "another_replica_not_streaming_yet": (
        [primary("node1"), replica("node2", pending=True), replica("node3", state="running")],
        "node3",
    ),
    "primary_starting": (
        [primary("node1", state="starting"), replica("node2", pending=True)],
        "node1",
    ),
    "no_replica_to_switch_over_to": (
        [primary("node1", pending=True), replica("node2", state="starting")],
        "node2",
    ),
}


@pytest.mark.parametrize(("members", "within", "step"), STEPS.values(), ids=STEPS)
def test_next_restart(
    members: list[PatroniMember], within: Sequence[str], step: tuple[str, str] | None
) -> None:
    for order in (members, members[::-1]):
        result = next_restart(order, within)
        assert (result and (result[0], result[1].name)) == step


@pytest.mark.parametrize(("members", "unhealthy"), REFUSED_STEPS.values(), ids=REFUSED_STEPS)
def test_next_restart_refuses(members: list[PatroniMember], unhealthy: str) -> None:
    with pytest.raises(
        ClusterError, match=rf"while {unhealthy} is not healthy\n    HINT: Repair {unhealthy} first"
    ):
        next_restart(members, ALL)


def test_next_restart_refuses_to_lower_a_replica_before_its_primary() -> None:
    members = [
        PatroniMember("node1", "leader", "running", 1, None, True, True, False),
        PatroniMember("node2", "replica", "streaming", 1, 0, True, True, True),
    ]
    with pytest.raises(ClusterError, match=r"cannot lower the parameters of node2(.|\n)*--limit"):
        next_restart(members, ["node2"])


def _replicas() -> Iterator[PatroniMember]:
    yield replica("node2", lag=700)
    yield replica("node3", lag=40)
    yield replica("node4", lag=0, state="running")
    yield replica("node5", lag=None)
    yield primary("node1")


def test_switchover_candidate_is_the_streaming_replica_with_the_least_lag() -> None:
    assert switchover_candidate(list(_replicas())).name == "node3"


@pytest.mark.parametrize("role", ["quorum_standby", "sync_standby"])
def test_switchover_candidate_is_a_synchronous_standby_if_there_is_one(role: str) -> None:
    synchronous = PatroniMember("node2", role, "streaming", 1, 9)
    members = [primary("node1"), synchronous, replica("node3", lag=0)]
    assert switchover_candidate(members) == synchronous


@pytest.mark.parametrize(
    "members",
    [
        [primary("node1")],
        [primary("node1"), replica("node2", state="running")],
        [primary("node1"), replica("node2", lag=None)],
    ],
    ids=["no_replica", "not_streaming", "lag_unknown"],
)
def test_switchover_candidate_refuses(members: list[PatroniMember]) -> None:
    with pytest.raises(ClusterError, match="no replica can take over"):
        switchover_candidate(members)


SYNCHRONOUS = PatroniMember("node3", "quorum_standby", "streaming", 1, 0)


@pytest.mark.parametrize(
    ("members", "candidate", "new"),
    [
        ([primary("node1"), replica("node2", lag=9), replica("node3")], None, "node3"),
        ([primary("node1"), replica("node2", lag=9), replica("node3")], "node2", "node2"),
        ([primary("node1"), replica("node2"), SYNCHRONOUS], None, "node3"),
        ([primary("node1"), replica("node2", pending=True)], None, "node2"),
    ],
    ids=["least_lag", "candidate", "synchronous_standby", "pending_restart"],
)
def test_plan_switchover(members: list[PatroniMember], candidate: str | None, new: str) -> None:
    assert [m.name for m in plan_switchover(members, candidate)] == ["node1", new]


@pytest.mark.parametrize(
    ("members", "candidate", "problem"),
    [
        ([], None, "no primary is running"),
        ([replica("node1"), replica("node2")], None, "no primary is running"),
        ([primary("node1", state="stopping"), replica("node2")], None, "no primary is running"),
        ([primary("node1")], None, "no replica can take over"),
        ([primary("node1"), replica("node2"), replica("node3", state="stopped")], "node2",
         "cannot switch over: node3 is not streaming"),
        ([primary("node1"), replica("node2")], "node9", "there is no member node9"),
        ([primary("node1"), replica("node2")], "node1", "node1 is already the primary"),
        ([primary("node1"), replica("node2"), SYNCHRONOUS], "node2",
         "node2 is not a synchronous standby yet"),
        ([primary("node1"), replica("node2", lag=None)], "node2", "no replica can take over"),
    ],
    ids=["no_answer", "no_primary", "primary_stopping", "no_replica", "another_member_down",
         "unknown_candidate", "already_primary", "not_synchronous", "lag_unknown"],
)  # fmt: skip
def test_plan_switchover_refuses(
    members: list[PatroniMember], candidate: str | None, problem: str
) -> None:
    with pytest.raises(ClusterError, match=problem):
        plan_switchover(members, candidate)


def test_a_replica_lags_above_the_limit() -> None:
    assert [replica("node2", lag=n << 20).lags(16) for n in (16, 17)] == [False, True]


@pytest.mark.parametrize(
    ("replicas", "unhealthy", "is_spare"),
    [(2, ["node2"], False), (3, ["node2"], True), (3, ["node2", "node3"], False),
     (4, ["node1"], False), (1, ["reports"], True), (2, ["reports", "node2"], False)],
)  # fmt: skip
def test_can_spare(replicas: int, unhealthy: list[str], is_spare: bool) -> None:
    members = [primary("node1"), *(replica(f"node{2 + number}") for number in range(replicas))]
    members.append(PatroniMember("reports", "replica", "streaming", purpose="reports"))
    assert can_spare(members, unhealthy) == is_spare


@pytest.mark.parametrize(
    ("members", "name"),
    [
        ([replica("node2"), primary("node1")], "node1"),
        ([replica("node2"), primary("node1", state="stopping")], None),
        ([replica("node2")], None),
        ([], None),
    ],
    ids=["running", "stopping", "no_primary", "no_members"],
)
def test_leader(members: list[PatroniMember], name: str | None) -> None:
    member = leader(members)
    assert (member and member.name) == name


@pytest.mark.parametrize(
    ("members", "within", "problem"),
    [
        ([primary("node1"), replica("node2")], None, None),
        ([primary("node1"), replica("node2", state="stopped")], ["node1"], None),
        ([primary("node1"), replica("node2", state="stopped")], None, "node2 is neither"),
        ([primary("node1"), replica("node2")], ["node2"], "no primary is running on the hosts"),
        ([replica("node1"), replica("node2")], None, "no primary is running"),
        ([], None, "no primary is running"),
    ],
    ids=["healthy", "lost_host_excluded", "replica_down", "primary_excluded", "no_primary",
         "no_answer"],
)  # fmt: skip
def test_require_healthy(
    members: list[PatroniMember], within: list[str] | None, problem: str | None
) -> None:
    if problem is None:
        require_healthy(members, "rotate the CA", within)
        return
    with pytest.raises(ClusterError, match=f"cannot rotate the CA: {problem}"):
        require_healthy(members, "rotate the CA", within)


states = st.sampled_from(["running", "streaming", "starting", "stopped", "start failed"])


@st.composite
def patroni_clusters(draw: st.DrawFn) -> list[PatroniMember]:
    """Return a leader and up to five replicas in any state, with or without a pending restart."""
    others = draw(st.lists(st.tuples(states, st.booleans()), max_size=5))
    first = primary("node0", pending=draw(st.booleans()), state=draw(states))
    return [first] + [
        replica(f"node{i}", state=state, pending=pending)
        for i, (state, pending) in enumerate(others, 1)
    ]


@given(patroni_clusters())
def test_restarts_end_and_never_stop_a_second_member(members: list[PatroniMember]) -> None:
    names = [member.name for member in members]
    for _ in range(len(members) + 1):
        try:
            step = next_restart(members, names)
        except ClusterError:
            return
        if step is None:
            break
        _, target = step
        assert all(m.is_healthy for m in members if m.name != target.name)
        if target.is_leader:
            assert not any(m.pending_restart for m in members if not m.is_leader)
        members = [_restarted(m) if m == target else m for m in members]
    assert not any(member.pending_restart for member in members)


def _restarted(member: PatroniMember) -> PatroniMember:
    return primary(member.name) if member.is_leader else replica(member.name)


def test_a_failover_between_different_timelines_needs_a_name() -> None:
    members = [
        PatroniMember("node1", "replica", "running", timeline=1, replayed=900),
        PatroniMember("node2", "replica", "running", timeline=2, replayed=100),
    ]
    with pytest.raises(ClusterError, match="on different timelines"):
        plan_failover(members, None)
    assert plan_failover(members, "node1").name == "node1"


@pytest.mark.parametrize(
    ("earlier", "now", "expected"),
    [
        ({}, {"replayed": 100}, True),
        ({"replayed": 50}, {"replayed": 60}, True),
        ({"replayed": 60}, {"replayed": 60}, False),
        ({"replayed": 50, "state": "in archive recovery"}, {"replayed": 60}, False),
        ({"replayed": 50}, {"replayed": 101}, False),
        ({}, {"replayed": 100, "timeline": 1}, False),
        ({}, {"replayed": 100, "state": "in archive recovery"}, False),
        ({}, {"purpose": "delayed", "state": "in archive recovery"}, True),
    ],
)
def test_a_replica_follows_only_if_it_replays_the_primarys_wal(earlier, now, expected) -> None:
    primary = PatroniMember("node1", "leader", "running", 2, written=100)
    replica = {"name": "node2", "role": "replica", "state": "streaming", "timeline": 2}
    statuses = (PatroniMember(**replica | each) for each in (now, earlier))
    assert follows(primary, *statuses) is expected
