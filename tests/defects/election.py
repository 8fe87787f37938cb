"""A failover by Patroni's real election and its real keys, with the gate or without it.

Only etcd and PostgreSQL are stand-ins. The gate's decisions are those of its service.
"""

import json
from dataclasses import replace
from functools import cached_property
from types import SimpleNamespace
from unittest.mock import patch

from patroni import dcs, global_config
from patroni.postgresql.misc import PostgresqlState
from patroni.postgresql.sync import SyncHandler, parse_sync_standby_names
from patroni.tags import Tags

# isort: split
# Patroni's modules import each other, and this one cannot come first.
from patroni.ha import Ha, _MemberStatus

from pgha.agents.common.keys import CONFIG, LOCK, MEMBERS, SYNC, Key, Keys
from pgha.agents.early_failover import gate
from pgha.agents.early_failover.gate import Position, Step

OLD, LSN = "node1", 1000
FAILOVER_LSN, AHEAD_LSN = LSN + 100, LSN + 200


class Etcd:
    """The keys, for Patroni and for the gate."""

    loop_wait, ttl, failsafe = 10, 30, None

    def __init__(self):
        self.keys, self.revision = Keys(), 0

    def write(self, changes):
        self.revision += 1
        keys = dict(self.keys.by_name)
        for name, value in changes.items():
            created = keys.pop(name, Key()).created or self.revision
            if value is not None:
                text = value if isinstance(value, str) else json.dumps(value)
                keys[name] = Key(text, self.revision, 0, created)
        self.keys = Keys(keys)
        vars(self).pop("cluster", None)

    def write_sync_state(self, leader, names, quorum, **_):
        self.write({SYNC: (value := dcs.AbstractDCS.sync_state(leader, names, quorum))})
        return dcs.SyncState.from_node(self.revision, value)

    def delete_sync_state(self, **_):
        self.write({SYNC: None})
        return True

    @cached_property
    def cluster(self):
        keys = self.keys
        members = {
            name: dcs.Member.from_node(1, name, 1, keys[MEMBERS + name].value)
            for name in keys.documents(MEMBERS)
        }
        leader = dcs.Leader(1, 1, members[keys.leader]) if keys.leader in members else None
        config = dcs.ClusterConfig.from_node(1, keys[CONFIG].value)
        sync = dcs.SyncState.from_node(keys[SYNC].revision or None, keys[SYNC].value)
        status = dcs.Status.from_node({"optime": LSN})
        return dcs.Cluster("1", config, leader, status, [*members.values()], None, sync, None, None)


class Daemon(Tags):  # type: ignore[misc]
    """What Patroni's `Ha` needs of its process."""

    tags: dict[str, object] = {}

    def __init__(self, tags, postgresql, etcd):
        self.tags, self.postgresql, self.dcs = tags, postgresql, etcd
        self.watchdog = SimpleNamespace(is_healthy=True)


class Node:
    """A member with its Patroni. Its name is also its address."""

    def __init__(self, name, tags, cluster):
        self.name, self.tags, self.cluster = name, tags, cluster
        self.position, self.is_primary = Position(1, LSN), name == OLD
        self.standby_names, self.fence = "", frozenset[str]()
        config = SimpleNamespace(
            set_synchronous_standby_names=self.set_standby_names, synchronous_standby_names=""
        )
        server = SimpleNamespace(
            name=name, state=PostgresqlState.RUNNING, config=config, cancellable=None,
            supports_multiple_sync=True, supports_quorum_commit=True, major_version=180000,
            is_primary=lambda: self.is_primary, last_operation=lambda: self.position.lsn,
            replica_cached_timeline=lambda _: 1, synchronous_commit=lambda: "on",
            synchronous_standby_names=lambda: self.standby_names, pg_stat_replication=self.senders,
            is_starting=lambda: False, query=lambda _: None,
            reset_cluster_info_state=lambda _: None,
        )  # fmt: skip
        server.sync_handler = SyncHandler(server)
        self.patroni = Ha(Daemon(tags, server, cluster.etcd))
        self.patroni.fetch_nodes_statuses = cluster.statuses

    def set_standby_names(self, names):
        self.standby_names = names or ""

    def senders(self):
        """Return pg_stat_replication."""
        wanted = parse_sync_standby_names(self.standby_names)
        state = "quorum" if wanted.sync_type == "quorum" else "sync"
        return [
            {"pid": 1, "application_name": name, "flush_lsn": node.position.lsn,
             "sync_state": state if name in wanted.members or wanted.has_star else "async"}
            for name, node in self.cluster.nodes.items() if node.source() == self.name
        ]  # fmt: skip

    def load(self):
        """Begin a loop of Patroni."""
        self.patroni.cluster = self.patroni.old_cluster = self.cluster.etcd.cluster
        global_config.update(self.patroni.cluster)
        return self.patroni

    def wanted_source(self):
        member = not self.is_primary and self.load()._get_node_to_follow(self.patroni.cluster)
        return member.name if member else ""

    def source(self):
        """Return the member that it streams from, or ""."""
        wanted = self.wanted_source()
        return "" if wanted in self.fence else wanted

    def status(self):
        return {
            "conn_url": f"postgres://{self.name}", "api_url": f"https://{self.name}",
            "state": "running", "role": "primary" if self.is_primary else "replica",
            "timeline": self.position.timeline, "tags": self.tags,
            "xlog": {"replayed_location": self.position.lsn},
        }  # fmt: skip

    def serve(self):
        """Take a step of the gate's service."""
        etcd, others = self.cluster.etcd, frozenset(self.cluster.names) - {self.name}
        member = gate.Member(
            self.name, others, self.fence, self.is_primary, self.position.timeline, self.source()
        )
        match gate.next_step(etcd.keys, member):
            case Step.RECORD:
                etcd.write(gate.record(etcd.keys, self.name, self.position).changes)
            case Step.REPORT:
                etcd.write(gate.report(etcd.keys, self.name, self.position).changes)
            case Step.FENCE:
                self.fence = gate.fence_of(etcd.keys, member)
            case Step.LIFT:
                self.fence = frozenset()


class Cluster:
    """Members whose primary has recorded their state, by name with their tags."""

    def __init__(self, config, tags, has_gate):
        self.etcd, self.names, self.has_gate = Etcd(), [*tags], has_gate
        self.nodes = {name: Node(name, own, self) for name, own in tags.items()}
        self.etcd.write({CONFIG: config, LOCK: OLD})
        self.settle()

    def statuses(self, members):
        return [
            _MemberStatus.from_api_response(each, self.nodes[each.name].status())
            if each.name in self.nodes
            else _MemberStatus.unknown(each)
            for each in members
        ]

    def settle(self):
        """Let the replicas get the primary's WAL, and all programs take their steps."""
        primary = self.nodes[self.etcd.keys.leader]
        for _ in range(5):
            self.etcd.write({MEMBERS + name: node.status() for name, node in self.nodes.items()})
            with patch("time.sleep"):
                primary.patroni._promote_timestamp = 0
                primary.load().process_sync_replication()
            self.serve()
            for node in self.nodes.values():
                node.position = self.nodes.get(node.source(), node).position

    def serve(self):
        for node in [*self.nodes.values()] * 2 * self.has_gate:
            node.serve()

    def fail_over(self, ahead):
        """Lose the primary while one replica has more WAL. Return the new primary, or ""."""
        del self.nodes[OLD]
        for name, node in self.nodes.items():
            node.position = Position(1, AHEAD_LSN if name == ahead else FAILOVER_LSN)
        self.etcd.write({MEMBERS + OLD: None})
        for name, node in self.nodes.items():
            self.etcd.write({LOCK: None})
            if node.load().is_healthiest_node() and self.promote(node):
                self.settle()
                return name
        return ""

    def promote(self, node):
        self.etcd.write({LOCK: node.name})
        node.load().process_sync_replication_prepromote()
        if self.has_gate:
            self.serve()
            candidate = gate.Candidate(node.name, node.position, len(self.names))
            if not gate.verdict(self.etcd.keys, replace(candidate, waited=3600)).passes:
                return False
            self.etcd.write(gate.passage(self.etcd.keys, node.name, node.position).changes)
        node.is_primary, node.position = True, Position(2, AHEAD_LSN + 100)
        return True

    def streaming(self):
        return {name for name, node in self.nodes.items() if node.source()}
