"""Decisions of the service for failovers. failover_model.py shows why they are safe."""

import errno
import json
import os
import re
import socket
from dataclasses import replace
from select import select
from threading import Event
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from pgha.agents.common.keys import (
    CONFIG,
    LOCK,
    PRIMARY,
    SWITCHOVER,
    SYNC,
    VOTES,
    Key,
    Keys,
)
from pgha.agents.early_failover import (
    cancels,
    gate,
    pre_promote,
    probes,
    pulse,
    selftest,
    status,
    votes,
)
from pgha.agents.early_failover.candidate import attempt
from pgha.agents.early_failover.gate import (
    REFUSAL,
    REPORTS,
    Candidate,
    Member,
    Position,
    Step,
)
from pgha.agents.early_failover.hangs import Cause, Hang, Stopwatch
from pgha.agents.early_failover.postgres import SESSION, Shutdown
from pgha.agents.early_failover.votes import Rank, Voter

NODE1, NODE2, NODE3 = (f"10.0.0.1{number}" for number in (1, 2, 3))
QUORUM = {"ttl": 20, "synchronous_mode": "quorum"}
VOTERS = {"leader": "node1", "sync_standby": "node2,node3", "quorum": 1}


def keys(leader="node1", config=QUORUM, sync=VOTERS, running=(1, 2, 3)):
    """Return node1 as the recorded primary at position 100; any other leader is a candidate."""
    by_name = {CONFIG: Key(json.dumps(config), 1), SYNC: Key(json.dumps(sync), 5)}
    by_name |= {LOCK: Key(leader, 4 if leader == "node1" else 7)} if leader else {}
    by_name[PRIMARY] = Key(json.dumps({"name": "node1", "position": [1, 100]}), 6)
    for number in running:
        member = {"conn_url": f"postgres://10.0.0.1{number}:5432/postgres", "state": "running"}
        by_name[f"members/node{number}"] = Key(json.dumps(member), 1, lease=number)
    return Keys(by_name)


def after(state, *transactions):
    """Return the keys after some transactions, or after writes of single keys by name."""
    for each in transactions:
        revision = max(key.revision for key in state.by_name.values()) + 1
        changes = each if isinstance(each, dict) else each.changes
        new = {name: Key(value, revision) if value else Key() for name, value in changes.items()}
        state = Keys({**state.by_name, **new})
    return state


def reported(state, **positions):
    return after(state, *(gate.report(state, n, Position(1, lsn)) for n, lsn in positions.items()))


# --- votes ------------------------------------------------------------------------------------

LOST = Voter("node2", replicas=2, lock_age=20, unreachable=3)
SCHEDULED = {SWITCHOVER: '{"leader": "node1", "member": "node2"}'}


def voted(*names, **options):
    return after(keys(**options), *(votes.vote(keys(), replace(LOST, name=name)) for name in names))


@pytest.mark.parametrize(
    ("state", "voter", "step"),
    [
        (keys(), replace(LOST, unreachable=2.5), "WAIT"),
        (keys(config=QUORUM | {"ttl": 45}), replace(LOST, lock_age=45, unreachable=6.5), "WAIT"),
        (keys(), LOST, "VOTE"),
        (voted("node3"), LOST, "VOTE"),
        (voted("node2"), LOST, "WAIT"),
        (voted("node2", "node3"), LOST, "RELEASE"),
        (after(voted("node2", "node3"), {LOCK: "node1"}), LOST, "VOTE"),
        (voted("node2", "node3"), replace(LOST, unreachable=0), "WITHDRAW"),
        (after(keys(""), SCHEDULED), replace(LOST, lock_age=9), "WAIT"),
        (after(keys(""), SCHEDULED), replace(LOST, lock_age=10), "CANCEL_SWITCHOVER"),
        (after(keys(), SCHEDULED), replace(LOST, unreachable=0), "WAIT"),
        (after(keys(""), {SWITCHOVER: '{"member": "node2"}'}), LOST, "WAIT"),
        # Version 0.2.0 has voted here, or on the other replica.
        (after(keys(), {f"{VOTES}node2": "4"}), replace(LOST, unreachable=0), "WITHDRAW"),
        (after(voted("node2"), {f"{VOTES}node3": "4"}), LOST, "WAIT"),
    ],
)
def test_next_step_of_a_voter(state, voter, step):
    assert votes.next_step(state, voter).name == step


@pytest.mark.parametrize(
    ("options", "changes", "obstacle"),
    [
        ({}, {"is_on": False}, "it is turned off"),
        ({"config": QUORUM | {"pause": True}}, {}, "Patroni is paused"),
        ({"config": {"synchronous_mode": False}}, {}, "commits do not wait for a quorum"),
        ({"config": QUORUM | {"synchronous_mode": True}}, {}, "commits do not wait for a quorum"),
        ({"sync": VOTERS | {"sync_standby": "node2"}}, {}, "a replica is missing"),
        ({"sync": VOTERS | {"sync_standby": None}}, {}, "a replica is missing"),
        ({"sync": VOTERS | {"leader": "node3"}}, {}, "a replica is missing"),
        ({}, {"name": "node4"}, "a replica is missing"),
        ({}, {"lock_age": 19}, "the leader lock is younger than its TTL"),
    ],
)
def test_an_obstacle_prevents_a_vote_and_withdraws_one(options, changes, obstacle):
    voter = replace(LOST, **changes)
    assert votes.obstacle(keys(**options), voter) == obstacle
    assert votes.next_step(keys(**options), voter) is votes.Step.WAIT
    assert votes.next_step(voted(voter.name, **options), voter) is votes.Step.WITHDRAW


HANGS = Voter("node2", 2, hang=Hang(Cause.DISK_HANGS, 14), rank=Rank(100, 1), now=5000)


def ranked(state, **ranks):
    ballots = (replace(HANGS, name=name, rank=rank) for name, rank in ranks.items())
    return after(state, *(votes.vote(state, each) for each in ballots))


@pytest.mark.parametrize(
    ("state", "voter", "step"),
    [
        (keys(), HANGS, "VOTE"),
        (keys(), replace(HANGS, is_on=False), "VOTE"),
        (keys(sync=VOTERS | {"sync_standby": "node2"}), HANGS, "VOTE"),
        (keys(), replace(HANGS, hang=Hang(Cause.DISK_HANGS, 13)), "WAIT"),
        (keys(), replace(HANGS, replaces_hanging=False), "WAIT"),
        (keys(config=QUORUM | {"pause": True}), HANGS, "WAIT"),
        (keys("node3", sync=VOTERS | {"leader": "node3"}), HANGS, "WAIT"),
        (ranked(keys(), node2=(100, 1)), HANGS, "WAIT"),
        (ranked(keys(), node2=(100, 1), node3=None), HANGS, "RELEASE"),
        (ranked(keys(), node2=None, node3=None), replace(HANGS, rank=None), "WAIT"),
        (ranked(keys(), node2=None, node3=None), HANGS, "VOTE"),
        (ranked(keys(), node2=(100, 1), node3=None), replace(HANGS, hang=Hang()), "WITHDRAW"),
    ],
)
def test_next_step_if_the_primary_hangs(state, voter, step):
    assert votes.next_step(state, voter).name == step


@pytest.mark.parametrize(
    ("second", "third", "lock", "lease"),
    [((100, 2), (101, 1), "node3", 3), ((100, 1), (100, 2), "node3", 3),
     ((100, 1), None, "node2", 2), (None, None, None, 0)],
)  # fmt: skip
def test_the_lock_goes_to_the_most_wal_and_then_the_highest_priority(second, third, lock, lease):
    release = votes.release(ranked(keys(), node2=second, node3=third), LOST)
    assert (release.changes, release.lease) == ({LOCK: lock, SWITCHOVER: None}, lease)


def test_a_third_primary_that_hangs_within_half_an_hour_is_kept():
    state = keys()
    for _ in range(2):
        assert votes.is_hanging(state, HANGS)
        state = after(state, votes.release(state, HANGS), {LOCK: "node1"})
    assert not votes.is_hanging(state, replace(HANGS, now=5000 + 1799))
    assert votes.is_hanging(state, replace(HANGS, now=5000 + 1800))
    assert votes.is_lost(state, replace(LOST, now=5000))


@pytest.mark.parametrize(
    ("more", "name"),
    [({}, "node2"), ({"scheduled_at": "2030-01-01"}, ""), ({"leader": "node3"}, ""),
     ({"member": None}, ""), ({"member": "node4"}, "")],
)  # fmt: skip
def test_only_a_due_switchover_to_a_voter_is_handed_over(more, name):
    request = json.dumps({"leader": "node1", "member": "node2"} | more)
    assert votes.requested_successor(after(keys(), {SWITCHOVER: request})) == name


# --- hangs ------------------------------------------------------------------------------------


def test_a_test_that_does_not_return_is_a_hang_until_it_does():
    seen, released = [], Event()

    def tick():
        seen.append(stopwatch.hang)
        if seen[1:]:
            released.set()

    def hang():
        released.wait()

    stopwatch = Stopwatch(tick)
    stopwatch.until_passed(hang, Cause.DISK_HANGS)
    assert (seen[1], stopwatch.hang) == (Hang(Cause.DISK_HANGS, 0.5), Hang())


@pytest.mark.parametrize(
    ("error", "cause"),
    [(errno.EIO, Cause.DISK_FAILS), (errno.ENOSPC, Cause.DISK_FULL), (errno.EMFILE, None)],
)
def test_only_errors_of_the_disk_fail_the_self_test(tmp_path, monkeypatch, error, cause):
    def fail(_):
        raise OSError(error, "")

    assert selftest.write_to(tmp_path) is None
    monkeypatch.setattr(os, "fdatasync", fail)
    assert selftest.write_to(tmp_path) is cause
    assert [*tmp_path.iterdir()] == []


@pytest.mark.parametrize(("error", "cause"), [(errno.EIO, Cause.DISK_FAILS), (errno.ENOSPC, None)])
def test_a_tablespace_may_be_full_but_must_not_fail(tmp_path, monkeypatch, error, cause):
    def fail(_):
        raise OSError(error, "")

    monkeypatch.setattr(os, "fdatasync", fail)
    assert selftest.write_to_tablespaces(tmp_path) is None
    (tmp_path / "pg_tblspc").mkdir()
    (tmp_path / "pg_tblspc/16400").symlink_to(tmp_path)
    assert selftest.write_to_tablespaces(tmp_path) is cause


@pytest.mark.parametrize(
    ("before", "now", "has_lock", "is_stuck"),
    [
        (Shutdown(), None, True, False),
        (Shutdown(written=8), Shutdown(written=8), False, True),
        (Shutdown(written=8), Shutdown(written=9), True, False),
        (Shutdown(written=8), Shutdown(written=8, waits_for_disk=True), True, False),
        (Shutdown(has_checkpoint=True), Shutdown(has_checkpoint=True), True, True),
        (Shutdown(has_checkpoint=True), Shutdown(has_checkpoint=True), False, False),
    ],
)
def test_only_a_shutdown_without_progress_is_a_hang(before, now, has_lock, is_stuck):
    assert selftest.shutdown_is_stuck(before, now, has_lock) is is_stuck


@pytest.mark.parametrize(
    ("title", "is_session"),
    [
        (b"postgres: shop: app app 10.0.0.21(40312) idle", True),
        (b"postgres: shop: postgres postgres [local] idle", True),
        (b"postgres: shop: walsender replicator 10.0.0.12(5012) streaming 0/3000000", False),
        (b"postgres: shop: checkpointer performing shutdown checkpoint", False),
    ],
)
def test_sessions_are_known_by_their_title(title, is_session):
    assert bool(re.search(SESSION, title)) is is_session


def test_a_pulse_counts_only_if_it_is_recent_and_from_the_primary(monkeypatch):
    settings: Any = SimpleNamespace(name="node2")
    listener = pulse.Listener(lambda: settings)
    listener.update(state := after(keys(), pulse.beat("node3", HANGS.hang)))
    assert listener.hang == Hang()
    listener.update(state := after(state, pulse.beat("node1", HANGS.hang)))
    assert listener.hang == HANGS.hang
    monkeypatch.setattr(pulse, "SILENT_SECONDS", 0)
    listener.update(state)
    assert listener.hang == Hang()


# --- the gate ---------------------------------------------------------------------------------

REPLICA = Member("node3", frozenset({NODE1, NODE2}))
FENCED = replace(REPLICA, fence=frozenset({NODE1}))
OLD = Member("node1", frozenset({NODE2, NODE3}), is_primary=True, timeline=1)
ELECTED, PAUSED = keys("node2"), QUORUM | {"pause": True}
HAS_PASSED = after(ELECTED, gate.passage(ELECTED, "node2", Position(1, 150)))
PROMOTED = after(HAS_PASSED, gate.record(HAS_PASSED, "node2", Position(2, 200)))
RETURNED = after(
    PROMOTED,
    {
        LOCK: "node1",
        "members/node1": json.dumps(keys().member("node1") | {"role": "primary", "timeline": 1}),
    },
)
FOLLOWING = keys("node2", QUORUM | {"standby_cluster": {"host": "a"}})


@pytest.mark.parametrize(
    ("state", "member", "step"),
    [
        (keys(), REPLICA, Step.WAIT),
        (keys(""), REPLICA, Step.WAIT),
        (keys(""), replace(FENCED, source=NODE2), Step.WAIT),
        (ELECTED, REPLICA, Step.FENCE),
        (keys("node2", running=(1, 3)), REPLICA, Step.WAIT),
        (keys("node2", sync={}), REPLICA, Step.WAIT),
        (FOLLOWING, REPLICA, Step.WAIT),
        (ELECTED, FENCED, Step.REPORT),
        (reported(ELECTED, node3=100), replace(FENCED, source=NODE2), Step.WAIT),
        (reported(ELECTED, node3=100), replace(FENCED, was_unfenced=True), Step.REPORT),
        (after(reported(ELECTED, node3=100), {LOCK: "node2"}), FENCED, Step.REPORT),
        (ELECTED, replace(FENCED, may_report=False), Step.WAIT),
        (HAS_PASSED, FENCED, Step.WAIT),
        (HAS_PASSED, replace(FENCED, source=NODE2), Step.LIFT),
        (HAS_PASSED, Member("node2", frozenset(), is_primary=True), Step.RECORD),
        (PROMOTED, FENCED, Step.WAIT),
        (PROMOTED, replace(FENCED, source=NODE1), Step.WAIT),
        (PROMOTED, replace(FENCED, source=NODE2), Step.LIFT),
        # The old primary has its lock back, so the fence must let it pass.
        (keys(), FENCED, Step.FENCE),
        (keys("node3"), FENCED, Step.WAIT),
        (keys("node3"), replace(FENCED, is_primary=True), Step.RECORD),
        (keys("node3", FOLLOWING.document(CONFIG)), FENCED, Step.RECORD),
        (after(keys("node3"), gate.record(keys("node3"), "node3", None)), FENCED, Step.LIFT),
        (keys(), OLD, Step.WAIT),
        (after(keys(), {SYNC: json.dumps(VOTERS)}), OLD, Step.RECORD),
        (keys(""), OLD, Step.WAIT),
        (ELECTED, OLD, Step.STOP),
        (after(HAS_PASSED, {LOCK: "node1"}), OLD, Step.STOP),
        (after(PROMOTED, {LOCK: "node1"}), OLD, Step.STOP),
        (after(PROMOTED, {LOCK: None}), OLD, Step.STOP),
        (after(PROMOTED, {LOCK: "node1", CONFIG: json.dumps(PAUSED)}), OLD, Step.STOP),
        (
            after(ELECTED, {gate.RELEASED_PASSAGE: '{"name": "node2"}', LOCK: "node1"}),
            OLD,
            Step.STOP,
        ),
        # A person has promoted it in a pause.
        (after(PROMOTED, {LOCK: "node1"}), replace(OLD, timeline=3), Step.RECORD),
        # A restore or an upgrade has deleted /sync, and Patroni has created it again.
        (Keys({**RETURNED.by_name, SYNC: Key(json.dumps(VOTERS), 99, 0, 99)}), OLD, Step.RECORD),
        (keys("node2", PAUSED), replace(OLD, fence=frozenset({NODE3})), Step.WAIT),
        (ELECTED, replace(OLD, fence=frozenset({NODE3}), is_primary=False), Step.REPORT),
    ],
)
def test_next_step_of_a_member(state, member, step):
    assert gate.next_step(state, member) is step


def with_sync(**changes):
    """Return a candidate after the primary has changed /sync, and has not recorded its position."""
    return after(keys(), {SYNC: json.dumps(VOTERS | changes)}, {LOCK: "node2"})


ONE_VOTER, ALONE = {"sync_standby": "node2", "quorum": 0}, {"sync_standby": None, "quorum": 0}


@pytest.mark.parametrize(
    ("state", "lsn", "waited", "passes", "reason"),
    [
        (reported(ELECTED, node3=150), 150, 0, True, "node2 has all WAL of node2, node3"),
        (reported(ELECTED, node3=150, node1=151), 150, 0, True, "all WAL of node2, node3"),
        (reported(ELECTED, node1=150), 150, 0, True, "all WAL of node1, node2"),
        (reported(ELECTED, node3=151), 150, 0, False, "node3 has WAL that node2 lacks"),
        (reported(ELECTED, node1=151), 150, 1, None, "node1 has WAL that node2 lacks"),
        (reported(ELECTED, node1=151), 150, 2, False, "node1 has WAL that node2 lacks"),
        (ELECTED, 150, 19, None, "the last commit may be only on node1 and node3"),
        (ELECTED, 150, 20, False, "the last commit may be only on node1 and node3"),
        (keys("node2", sync=VOTERS | ONE_VOTER), 100, 0, True, "all WAL of node2"),
        (keys("node2", sync=VOTERS | ONE_VOTER), 99, 0, None, "may be only on node1"),
        (with_sync(**ONE_VOTER), 150, 0, None, "may be only on node1"),
        (reported(with_sync(**ONE_VOTER), node3=150), 150, 0, True, "node2, node3"),
        (reported(with_sync(**ONE_VOTER), node3=151), 150, 0, False, "node3 has WAL"),
        (reported(with_sync(**ALONE), node3=150), 150, 0, None, "may be only on node1"),
        (reported(with_sync(**ALONE), node1=150), 150, 0, True, "node1, node2"),
        (keys("node2", sync={}), 0, 0, True, "commits have not waited for a quorum"),
        (HAS_PASSED, 150, 0, True, "node2 has all WAL of node2"),
        (PROMOTED, 0, 0, True, "has been the primary since it took the leader lock"),
        (ELECTED, 0, 2, False, "the WAL of node2 is unreadable or incomplete"),
        (keys("node3"), 150, 0, False, "node2 does not hold the leader lock"),
    ],
)
def test_verdict(state, lsn, waited, passes, reason):
    verdict = gate.verdict(state, Candidate("node2", Position(1, lsn) if lsn else None, 3, waited))
    assert (verdict.passes, reason in verdict.reason) == (passes, True), verdict


def test_a_later_timeline_is_ahead_of_more_wal_on_an_earlier_one():
    state = after(PROMOTED, {LOCK: "node1"})
    state = after(state, gate.report(state, "node3", Position(2, 220)))
    assert gate.verdict(state, Candidate("node1", Position(1, 900), 3, 2)) == (
        False, "node3 has WAL that node1 lacks",
    )  # fmt: skip


def passes(state, name="node2", position=(1, 150), members=3, **more):
    return gate.verdict(state, Candidate(name, Position(*position), members, **more)).passes


def test_the_last_primary_needs_no_other_member_unless_one_has_passed():
    assert passes(after(ELECTED, {LOCK: "node1"}), "node1")
    assert not passes(after(HAS_PASSED, {LOCK: "node1"}), "node1")


@pytest.mark.parametrize("members", [2, 3])
@pytest.mark.parametrize("sync", [None, VOTERS | ALONE, VOTERS | {"sync_standby": "node3"}])
@pytest.mark.parametrize("third", [None, (1, 100), (2, 200)])
@pytest.mark.parametrize("name", ["node1", "node3"])
def test_no_write_of_an_overtaken_primary_hides_the_commits_of_its_successor(
    members, sync, third, name
):
    """node2 has committed alone. node1 has woken up, and may have written /sync before its stop."""
    state = after(PROMOTED, {SYNC: json.dumps({"leader": "node2"})})
    state = after(state, gate.record(state, "node2", Position(2, 300)))
    state = after(state, {SYNC: json.dumps(sync)} if sync else {}, {LOCK: name})
    state = reported(state, node1=500)
    if third:
        state = after(state, gate.report(state, "node3", Position(*third)))
    position = third if name == "node3" and third else (1, 500)
    assert not passes(state, name, position, members)


def test_members_fence_themselves_from_an_overtaken_primary_that_has_the_lock():
    assert gate.fence_of(RETURNED, REPLICA) == {NODE1, NODE2}


def test_the_record_never_goes_back_to_an_earlier_timeline():
    state = after(RETURNED, gate.passage(RETURNED, "node1", Position(0, 1)))
    state = after(state, gate.record(state, "node1", Position(1, 100)))
    assert gate.last_primary(state).timeline == 2


def test_a_passage_without_a_promotion_does_not_block_the_next_candidate():
    """Of five members, the primary and another one are lost."""
    sync = {"leader": "node1", "sync_standby": "node2,node3,node4,node5", "quorum": 2}
    state = keys("node2", sync=sync)
    state = after(state, gate.passage(state, "node2", Position(1, 160)), {LOCK: "node3"})
    assert passes(reported(state, node4=150, node5=150), "node3", members=5)


def test_a_member_on_a_later_timeline_than_the_record_does_not_count():
    state = after(ELECTED, gate.report(ELECTED, "node3", Position(2, 120)))
    assert gate.verdict(state, Candidate("node2", Position(1, 150), 3, 20)) == (
        False, "the last commit may be only on node1 and node3",
    )  # fmt: skip


@pytest.mark.parametrize("state", [keys(), after(keys(), {LOCK: "node1"})])
@pytest.mark.parametrize("position", [(2, 600), (1, 99)])
def test_a_recorded_primary_that_contradicts_its_record_is_refused(state, position):
    """It still holds the lock, or has taken it again."""
    assert passes(state, "node1")
    assert gate.verdict(state, Candidate("node1", Position(*position), 3)) == (
        False, "the WAL of node1 contradicts the record of the last primary",
    )  # fmt: skip


@pytest.mark.parametrize("config", [QUORUM, FOLLOWING.document(CONFIG)])
def test_the_record_follows_the_timeline_that_patroni_reports(config):
    member = json.dumps(keys().member("node1") | {"timeline": 3})
    state = after(keys(config=config), {"members/node1": member})
    assert gate.next_step(state, OLD) is Step.RECORD
    state = after(state, gate.record(state, "node1", None))
    assert (gate.last_primary(state).timeline, gate.next_step(state, OLD)) == (3, Step.WAIT)


def test_a_last_primary_with_older_data_does_not_count():
    assert passes(reported(keys("node2", sync=VOTERS | ALONE), node1=100))
    assert not passes(reported(keys("node2", sync=VOTERS | ALONE), node1=99))


@pytest.mark.parametrize(("timeline", "fence"), [(1, {NODE1}), (2, set())])
def test_a_cascading_replica_may_stream_from_a_member_on_the_last_timeline(timeline, fence):
    upstream = json.dumps(keys().member("node1") | {"timeline": timeline})
    tagged = json.dumps({"tags": {"replicatefrom": "node1"}})
    state = after(PROMOTED, {"members/node1": upstream, "members/node3": tagged})
    assert gate.fence_of(state, REPLICA) == fence
    assert gate.fence_of(after(state, {LOCK: "node2"}), REPLICA) == {NODE1}


def test_a_member_that_streams_from_the_candidate_needs_no_report():
    assert passes(ELECTED, followers={"node3": Position(1, 150)})
    assert not passes(ELECTED, followers={"node3": Position(1, 151)})


def test_a_passage_depends_on_sync_and_changes_it():
    assert SYNC in gate.passage(ELECTED, "node2", None).unchanged
    assert HAS_PASSED[SYNC].revision == HAS_PASSED[PRIMARY].revision
    assert HAS_PASSED[SYNC].value == ELECTED[SYNC].value


@pytest.mark.parametrize(
    ("config", "ttl", "is_paused", "is_synchronous"),
    [
        ({"ttl": "30s", "synchronous_mode": "Quorum", "pause": "off"}, 45, False, True),
        ({"ttl": "25", "synchronous_mode": "false", "pause": "yes"}, 25, True, False),
        ({"ttl": 5, "synchronous_mode": "on", "standby_cluster": {"slot": "a"}}, 20, False, False),
        ({"synchronous_mode": "quorum", "standby_cluster": {"slot": "a"}}, 30, False, True),
        ({"synchronous_mode": "quorum", "standby_cluster": {"host": "a"}}, 30, False, False),
        ([], 45, False, True),
    ],
)
def test_patronis_values_are_read_as_patroni_reads_them(config, ttl, is_paused, is_synchronous):
    state = replace(keys(config=config), last_valid=QUORUM | {"ttl": 45})
    assert (state.ttl, state.is_paused, state.is_synchronous) == (ttl, is_paused, is_synchronous)


@pytest.mark.parametrize(
    ("state", "obstacle"),
    [
        (keys(), ""),
        (keys("", running=(2, 3)), ""),
        (keys("", running=(2,)), "the last commit may be only on node1 and node3"),
        (keys("", sync=VOTERS | ALONE, running=(2, 3)), "the last commit may be only on node1"),
        (after(keys(""), {REFUSAL: "because"}), "because"),
        (after(ELECTED, {REFUSAL: "because"}, gate.passage(ELECTED, "node2", None)), ""),
        (after(keys(), {REFUSAL: "because"}), ""),
    ],
)
def test_why_no_member_is_promoted(state, obstacle):
    assert gate.obstacle(state, members=3) == obstacle


def test_reports_of_removed_members_and_earlier_locks_do_not_count():
    state = after(ELECTED, {f"{REPORTS}node9": json.dumps({"lock": 3, "position": [1, 1]})})
    assert gate.reports(reported(state, node3=7)) == {"node3": (1, 7)}


def test_metrics_have_the_reason_only_while_no_member_is_promoted():
    shown = status.Status()
    shown.set(status.GATE, f'{status.BLOCKED}a "b"')
    assert 'pgha_gate_blocked{reason="a \\"b\\""} 1\n' in shown.metrics(7)
    shown.set(status.GATE, "")
    assert "} 1" not in shown.metrics(7)


@pytest.mark.parametrize(
    ("applied", "live", "expected"),
    [
        ({"synchronous_mode_strict": True}, False, 1),
        ({"synchronous_mode_strict": True}, True, 0),
        ({"synchronous_mode_strict": False}, False, 0),
        ("edited by hand", False, 0),
    ],
)
def test_metrics_show_a_suspension_of_strict_durability(applied, live, expected):
    shown = status.Status()
    shown.config = {"pgha_applied": applied, "synchronous_mode_strict": live}
    assert f"\npgha_durability_suspended {expected}\n" in shown.metrics(7)


def test_an_error_of_a_part_is_shown_until_that_part_works_again(monkeypatch):
    shown, texts = status.Status(), list[str]()
    monkeypatch.setattr(status, "notify", texts.append)
    shown.set(status.VOTES, "on: watching node1")
    with shown.surviving("the guard"):
        raise KeyError("port")
    assert "pgha_gate_failing{reason=\"the guard: 'port'\"} 1" in shown.metrics(7)
    with shown.surviving("the guard"):
        pass
    assert texts[1:] == ["STATUS=failing: the guard: 'port'", "STATUS=on: watching node1"]


# --- probes and cancels -----------------------------------------------------------------------


def test_a_host_that_accepts_or_refuses_is_alive_and_one_that_drops_is_not(monkeypatch):
    monkeypatch.setattr(socket, "SO_MARK", socket.SO_KEEPALIVE)  # a mark needs root
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server:
        address, port = server.getsockname()
        assert probes.answers(address, [port])
        with socket.socket() as client:
            client.setblocking(False)
            client.connect_ex((address, port))
            select([server], [], [])
            assert not probes.answers(address, [port])  # the kernel drops it: the backlog is full
    assert probes.answers(address, [port])


def test_probes_do_not_reach_the_program_that_listens(monkeypatch):
    """This one accepts nothing, so complete connections would fill its queue."""
    monkeypatch.setattr(socket, "SO_MARK", socket.SO_KEEPALIVE)
    with socket.create_server(("127.0.0.1", 0), backlog=10) as server:
        address, port = server.getsockname()
        assert all(probes.answers(address, [port]) for _ in range(100))


def test_a_connection_is_alive_until_it_has_to_repeat_a_packet():
    with socket.create_server(("127.0.0.1", 0)) as server:
        address, port = server.getsockname()
        assert not probes.is_acknowledged(probes.CONNECTIONS.read_text(), address, port)
        with socket.create_connection((address, port)):
            table = probes.CONNECTIONS.read_text()
    assert probes.is_acknowledged(table, address, port)
    repeating = f"9: 0:1 0100007F:{port:04X} 01 22:0 01:14 00000002 {os.getuid()}"
    assert not probes.is_acknowledged(f"{table}{repeating}\n", address, port)


@pytest.mark.parametrize(
    ("confirmed", "seconds"),
    [([-1, -1, -1], 0), ([-1, 7, 7, 7], 2), ([7, 7, 8], 0), ([7, 0, 0], 2), ([7, 1, 2], 0)],
)
def test_a_stall_lasts_until_more_is_confirmed(confirmed, seconds):
    stall = cancels.Stall()
    assert [stall.seconds(each, now) for now, each in enumerate(confirmed)][-1] == seconds


def test_a_replica_receives_wal_unless_packets_wait_for_its_kernel():
    listing = (
        "0 0 10.0.0.11:5432 10.0.0.12:1 timer:(keepalive,5sec,0)\n\t cubic bytes_acked:5\n"
        "0 90 10.0.0.11:5432 10.0.0.13:1 timer:(on,180ms,1)\n\t cubic bytes_acked:6 unacked:1\n"
        "0 90 10.0.0.11:5432 10.0.0.14:1 timer:(persist,300ms,0)\n\t cubic bytes_acked:7\n"
        "0 90 10.0.0.11:5432 10.0.0.15:1 timer:(persist,2sec,3)\n\t cubic bytes_acked:8\n"
        "0 90 local 10.0.0.16:1 timer:(persist,384ms,1)\n\t mss:1448 bytes_acked:9 snd_wnd:65536\n"
        "0 9000 local 10.0.0.17:1 timer:(persist,384ms,0)\n\t mss:1448 bytes_acked:9 snd_wnd:1024\n"
    )
    assert [*cancels.acknowledged(listing).values()] == ["", "6", "", "8", "9", ""]


def test_a_delayed_replica_lifts_its_fence_without_streaming():
    member = Member("node3", frozenset({NODE1, NODE2}), fence=frozenset({NODE2}))
    delayed = after(keys(), {"members/node3": json.dumps({"tags": {"nostream": True}})})
    assert [gate.next_step(each, member) for each in (keys(), delayed)] == [Step.WAIT, Step.LIFT]


def test_a_late_first_look_at_replicas_that_acknowledge_nothing_closes_the_port(monkeypatch):
    """On an overloaded host, a cancel request can arrive before the second look."""
    guard = cancels.Guard(Mock(), Mock())
    monkeypatch.setattr(guard, "_psql", Mock())
    monkeypatch.setattr(guard, "_query", Mock(side_effect=["7", "1 replica"] * 2))
    monkeypatch.setattr(cancels.Stall, "seconds", lambda *_: 0.5)
    monkeypatch.setattr(cancels, "_look_at", Mock(side_effect=[{"replica": "8"}, {"replica": "9"}]))
    assert [guard._is_stalled(), guard._is_stalled()] == [True, False]


def test_an_accepted_loss_is_also_reported_after_its_passage(monkeypatch):
    before, position = keys("node2", sync={"leader": "node1"}, running=(2, 3)), Position(1, 90)
    state = after(before, gate.passage(before, "node2", position))
    monkeypatch.setattr(pre_promote, "is_accepted", lambda: True)
    settings: Any = SimpleNamespace(name="node2")
    answer = attempt(settings, Mock(), state, Candidate("node2", position, 3), 3)
    assert answer == "allowed: a loss of commits was accepted"
