"""The service for early failovers follows the rules of tests/early_failover_model.py."""

import json
import socket
from dataclasses import replace
from random import Random

import pytest

from pgha.early_failover import probes, protocol
from pgha.early_failover.protocol import CONFIG, LOCK, SYNC, VOTES, Key, Keys, Member, Step

OLD = "10.0.0.11"
QUORUM = {"ttl": 20, "synchronous_mode": "quorum"}
VOTERS = {"leader": "node1", "sync_standby": "node2,node3", "quorum": 1}
LOST = Member("node2", replicas=2, lock_age=20, unreachable=3)
FENCED = replace(LOST, fenced=OLD)


def keys(leader="node1", config=QUORUM, sync=VOTERS, **votes):
    values = {CONFIG: json.dumps(config), SYNC: json.dumps(sync)}
    values |= {LOCK: leader} if leader else {}
    values |= {VOTES + name: vote for name, vote in votes.items()}
    for number in (1, 2, 3):
        url = f"postgres://10.0.0.1{number}:5432/postgres"
        values[f"members/node{number}"] = json.dumps({"conn_url": url})
    return Keys({name: Key(value, 7) for name, value in values.items()})


@pytest.mark.parametrize(
    ("state", "member", "step"),
    [
        (keys(), replace(LOST, unreachable=2.5), Step.WAIT),
        (keys(config=QUORUM | {"ttl": 45}), replace(LOST, lock_age=45, unreachable=6.5), Step.WAIT),
        (keys(), LOST, Step.FENCE),
        (keys(node2="7", node3="7"), LOST, Step.FENCE),
        (keys(node3="7"), FENCED, Step.VOTE),
        (keys(node2="6", node3="7"), FENCED, Step.VOTE),
        (keys(node2="7"), FENCED, Step.WAIT),
        (keys(node2="7", node3="6"), FENCED, Step.WAIT),
        (keys(node2="7", node3="7"), FENCED, Step.RELEASE),
        (keys(node2="7", node3="7"), replace(FENCED, unreachable=0), Step.WITHDRAW),
        (keys(leader=""), replace(FENCED, unreachable=0, follows_leader=True), Step.WAIT),
        (keys(leader="node3"), FENCED, Step.WAIT),
        (keys(leader="node3"), replace(FENCED, follows_leader=True), Step.LIFT),
    ],
)
def test_next_step(state, member, step):
    assert protocol.next_step(state, member) is step


@pytest.mark.parametrize(
    ("state", "changes", "obstacle"),
    [
        (keys(config=QUORUM | {"pause": True}), {}, "Patroni is paused"),
        (keys(config={"synchronous_mode": False}), {}, "commits do not wait for a quorum"),
        (keys(config=QUORUM | {"synchronous_mode": True}), {}, "commits do not wait for a quorum"),
        (keys(sync=VOTERS | {"sync_standby": "node2"}), {}, "a replica is missing"),
        (keys(sync=VOTERS | {"sync_standby": None}), {}, "a replica is missing"),
        (keys(sync=VOTERS | {"leader": "node3"}), {}, "a replica is missing"),
        (keys(), {"name": "node4"}, "a replica is missing"),
        (keys(), {"lock_age": 19}, "the leader lock is younger than its TTL"),
    ],
)
def test_an_obstacle_prevents_a_fence_and_withdraws_a_vote(state, changes, obstacle):
    assert protocol.obstacle(state, replace(LOST, **changes)) == obstacle
    assert protocol.next_step(state, replace(LOST, **changes)) is Step.WAIT
    assert protocol.next_step(state, replace(FENCED, **changes)) is Step.WITHDRAW


class World:
    """Two services and an etcd that receives their transactions late, in any order."""

    def __init__(self, random):
        self.random, self.stored, self.revision = random, dict(keys().by_name), 7
        self.fenced, self.on_the_way = set(), []

    def commit(self, transaction, read):
        if any(Keys(self.stored)[name].revision != read[name].revision for name in transaction[0]):
            return False
        self.revision += 1
        for name, value in transaction.changes.items():
            self.stored[name] = Key() if value is None else Key(value, self.revision)
        return True

    def act(self, name):
        read, fenced = Keys(dict(self.stored)), OLD if name in self.fenced else ""
        unreachable = self.random.choice([0, 3, 3, 3])
        step = protocol.next_step(read, Member(name, 2, 20, fenced, unreachable))
        if step is Step.FENCE:
            self.fenced.add(name)
        elif step is Step.VOTE:
            self.on_the_way.append((protocol.vote(read, name), read))
        elif step is Step.RELEASE:
            self.on_the_way.append((protocol.release(read), read))
        elif step is Step.WITHDRAW:
            self.deliver()  # between the read and the transaction
            if self.commit(protocol.withdrawal(name), read):
                self.fenced.remove(name)

    def deliver(self):
        if self.on_the_way:
            self.commit(*self.on_the_way.pop(self.random.randrange(len(self.on_the_way))))


def test_the_lock_is_gone_only_while_all_replicas_are_fenced():
    released = 0
    for seed in range(300):
        world = World(Random(seed))
        for _ in range(60):
            name = world.random.choice(["node2", "node3", ""])
            world.act(name) if name else world.deliver()
            assert world.stored[LOCK].value or world.fenced == {"node2", "node3"}, seed
        released += not world.stored[LOCK].value
    assert released > 100


def test_a_release_and_a_primary_that_drops_its_replicas_exclude_each_other():
    drop, read = protocol.Transaction([SYNC], {SYNC: "{}"}), keys()
    for first, second in [(drop, protocol.release(read)), (protocol.release(read), drop)]:
        world = World(Random(0))
        assert (world.commit(first, read), world.commit(second, read)) == (True, False)


def test_a_host_that_accepts_or_refuses_is_alive_and_one_that_drops_is_not(monkeypatch):
    monkeypatch.setattr(socket, "SO_MARK", socket.SO_KEEPALIVE)  # a mark needs root
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server:
        address, port = server.getsockname()
        assert probes.answers(address, [port])
        assert not probes.answers(address, [port])  # the kernel drops it: the backlog is full
    assert probes.answers(address, [port])
