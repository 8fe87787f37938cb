"""All faults, as one table."""

import time
from collections.abc import Sequence
from dataclasses import replace
from random import Random

from pgha.chaos import fixtures, hanging
from pgha.chaos.choose import (
    active_haproxy,
    all_etcd_members,
    all_hosts,
    all_hosts_in_any_order,
    all_replicas,
    etcd_follower,
    primary,
    primary_and_replica,
    primary_and_replica_without_etcd,
    primary_then_replicas,
    replica,
    replicas_then_primary,
)
from pgha.chaos.fault import Fault
from pgha.chaos.steps import (
    ISOLATE_FROM_ETCD,
    KEEP_FROZEN,
    PATRONI,
    POSTMASTER,
    RECONNECT,
    REFUSE_CLIENTS,
    SCHEDULE_SWITCHOVER,
    THAW,
    delay_replay,
    in_order,
    isolate,
    isolate_from_one_replica,
    isolate_from_primary,
    isolate_from_replicas,
    last,
    on,
    one_by_one,
    patronictl,
    place_etcd_leader,
    power,
    send_signal,
    shell,
    sql,
    stop,
    switch_over,
    wait_for_early_failover,
)
from pgha.chaos.target import Target, wait_until
from pgha.model.diagnosis.why.causes import Cause
from pgha.model.metrics import PORTS

# --- what happens -----------------------------------------------------------------------------

# Longer than the leader lock's TTL: an isolated or frozen primary has lost the lock by then.
BEYOND_TTL = 30.0
BETWEEN_STARTS = 5.0
# Replicas vote 3 to 3.5 s after the loss of the primary, so the outcome differs between trials.
DURING_VOTE = 3.2
# The kernel would close the connections of a container, but a host without power cannot.
CUT_POWER = in_order(isolate(), power("kill"))
FREEZE_PATRONI = shell(f"{KEEP_FROZEN} kill -s STOP {PATRONI}")
STOP_ETCD, START_ETCD = shell("systemctl stop etcd"), shell("systemctl start --no-block etcd")
# For real clusters: a timer on the host starts the member again, even if the drill is killed.
STOP_ETCD_FOR_A_MINUTE = shell(
    "systemd-run --quiet --collect --unit=pgha-drill --on-active=60"
    " --timer-property=AccuracySec=1s systemctl start etcd && systemctl stop etcd"
)
START_ETCD_NOW = shell("systemctl stop pgha-drill.timer; systemctl start --no-block etcd")
STOP_PATRONI, START_PATRONI = stop("patroni")
REINIT = patronictl("reinit --force {cluster} {host}")
FAIL_OVER = patronictl("failover {cluster} --candidate {host} --force || true")
# No client reaches this second primary: only the gate is under test.
PROMOTE_BY_HAND = in_order(patronictl("pause --wait"), REFUSE_CLIENTS, sql("SELECT pg_promote()"))
DEMOTE_BY_HAND = in_order(
    shell(
        "cd /data/pgdata && runuser -u postgres -- sh -c 'touch standby.signal;"
        ' "$(dirname "$(cut -d " " -f 1 postmaster.opts)")/pg_ctl" restart -D "$PWD" -l /dev/null\''
    ),
    RECONNECT,
)


def _stop_etcd_and_kill(target: Target, hosts: Sequence[str]) -> None:
    STOP_ETCD(target, target.names("etcd"))
    power("kill")(target, hosts)


def _start_hosts_and_etcd(target: Target, hosts: Sequence[str]) -> None:
    power("start")(target, hosts)
    START_ETCD(target, [name for name in target.names("etcd") if name not in hosts])


def _stop_after_failover(target: Target, hosts: Sequence[str]) -> None:
    """Let the successor of the first host commit, and then stop Patroni on all other members."""
    new = wait_until("another primary", lambda: target.primary().replace(hosts[0], ""))
    time.sleep(BETWEEN_STARTS)
    STOP_PATRONI(target, sorted(hosts[1:], key=lambda host: host == new))


def _start_one_after_the_other(target: Target, hosts: Sequence[str]) -> None:
    """Start hosts like a data center does after a power failure, without waiting for any."""
    for host in hosts:
        power("start")(target, [host])
        time.sleep(BETWEEN_STARTS)


SINGLE: dict[str, Fault] = {
    fault.name: fault
    for fault in (
        Fault(
            "patroni-killed", "Patroni on the primary is killed (SIGKILL)",
            primary, send_signal("KILL", PATRONI),
            duration=5, expected="no write fails", drill=True,
        ),
        Fault(
            "postmaster-killed", "PostgreSQL on the primary is killed (SIGKILL)",
            primary, send_signal("KILL", POSTMASTER), drill=True, cause=Cause.CRASH,
        ),
        Fault(
            "patroni-and-postmaster-killed", "Patroni and PostgreSQL on the primary are killed",
            primary, send_signal("KILL", PATRONI, POSTMASTER), drill=True, cause=Cause.BOTH_CRASHED,
        ),
        Fault(
            "patroni-stays-frozen", "Patroni on the primary is frozen, and cannot be restarted",
            primary, FREEZE_PATRONI, THAW,
            duration=BEYOND_TTL, changes_primary=True, cause=Cause.PATRONI_HUNG,
        ),
        *hanging.FAULTS,
        Fault(
            "primary-killed", "the primary's host loses power; etcd's leader is on another host",
            primary, CUT_POWER, power("start"),
            prepare=in_order(place_etcd_leader(False), wait_for_early_failover),
            changes_primary=True, cause=Cause.POWER,
        ),
        Fault(
            "primary-and-etcd-leader-killed",
            "the primary's host loses power; etcd's leader is on the same host",
            primary, CUT_POWER, power("start"),
            prepare=in_order(place_etcd_leader(True), wait_for_early_failover),
            changes_primary=True, cause=Cause.POWER,
        ),
        Fault(
            "primary-paused", "the primary's host is frozen until its leader lock has expired",
            primary, power("pause"), power("unpause"), duration=BEYOND_TTL, changes_primary=True,
            cause=Cause.FROZEN,
        ),
        Fault(
            "primary-shut-down", "the primary's host shuts down cleanly and starts again",
            primary, power("stop"), power("start"), changes_primary=True, cause=Cause.SHUTDOWN,
        ),
        Fault(
            "primary-isolated", "the primary is isolated from all other hosts",
            primary, isolate(), RECONNECT,
            prepare=wait_for_early_failover, duration=BEYOND_TTL, changes_primary=True,
            cause=Cause.NETWORK,
        ),
        Fault(
            "primary-receives-nothing", "the primary can send to other hosts, but receives nothing",
            primary, isolate(["input"]), RECONNECT,
            prepare=wait_for_early_failover, duration=BEYOND_TTL, changes_primary=True,
            cause=Cause.NETWORK,
        ),
        Fault(
            "primary-sends-nothing", "the primary receives from other hosts, but cannot send",
            primary, isolate(["output"]), RECONNECT,
            prepare=wait_for_early_failover, changes_primary=True, cause=Cause.NETWORK,
        ),
        Fault(
            "primary-suspended",
            "the primary's host freezes with its network, and continues just after the failover",
            primary, in_order(isolate(), power("pause")), in_order(power("unpause"), RECONNECT),
            prepare=wait_for_early_failover, changes_primary=True, cause=Cause.FROZEN,
        ),
        Fault(
            "primary-back-during-vote", "the primary is isolated until the replicas vote",
            primary, isolate(), RECONNECT, prepare=wait_for_early_failover, duration=DURING_VOTE,
            cause=Cause.NETWORK,
        ),
        Fault(
            "primary-cut-from-one", "one replica loses the primary, and the others do not",
            primary, isolate_from_one_replica, RECONNECT,
            prepare=wait_for_early_failover, duration=8, expected="no write fails",
        ),
        Fault(
            "primary-cut-from-all", "all replicas lose the primary, which still reaches etcd",
            primary, isolate_from_replicas, RECONNECT, prepare=wait_for_early_failover, duration=8,
            cause=Cause.NETWORK,
        ),
        Fault(
            "primary-cut-from-etcd", "the primary reaches no etcd member, but all replicas",
            primary, ISOLATE_FROM_ETCD, RECONNECT, duration=BEYOND_TTL, expected="no write fails",
        ),
        Fault(
            "replica-postmaster-killed", "PostgreSQL on a replica is killed (SIGKILL)",
            replica, send_signal("KILL", POSTMASTER), duration=5, expected="no write fails",
        ),
        Fault(
            "replica-patroni-frozen", "Patroni on a replica is frozen, and cannot be restarted",
            replica, FREEZE_PATRONI, THAW,
            duration=BEYOND_TTL, expected="no write fails",
        ),
        Fault(
            "replica-cut-from-etcd", "a replica reaches no etcd member",
            replica, ISOLATE_FROM_ETCD, RECONNECT, duration=BEYOND_TTL, expected="no write fails",
        ),
        Fault(
            "replica-killed", "a replica's host loses power",
            replica, power("kill"), power("start"), duration=10, expected="no write fails",
        ),
        Fault(
            "replica-isolated", "a replica is isolated from all other hosts",
            replica, isolate(), RECONNECT, duration=BEYOND_TTL, expected="no write fails",
        ),
        Fault(
            "etcd-member-isolated", "an etcd follower is isolated from the other members",
            etcd_follower, isolate(ports=(2379, 2380, PORTS["etcd"])), RECONNECT,
            duration=15, expected="no write fails",
        ),
        Fault(
            "etcd-member-lost", "an etcd follower is stopped",
            etcd_follower, STOP_ETCD_FOR_A_MINUTE, START_ETCD_NOW,
            duration=15, expected="no write fails", drill=True,
        ),
        Fault(
            "etcd-lost", "all etcd members are stopped",
            all_etcd_members, STOP_ETCD, START_ETCD, duration=60, expected="no write fails",
        ),
        Fault(
            "etcd-and-a-replica-lost", "all etcd members stop, and a replica's host loses power",
            replica, _stop_etcd_and_kill, _start_hosts_and_etcd,
            duration=45, expected="writes stop", cause=Cause.ETCD,
        ),
        Fault(
            "two-hosts-killed", "the hosts of the primary and of a replica lose power at once",
            primary_and_replica, power("kill"), power("start"), duration=10, cause=Cause.POWER,
        ),
        Fault(
            "two-of-five-killed",
            "of five members, the hosts of the primary and of a replica lose power at once",
            primary_and_replica_without_etcd, power("kill"), power("start"),
            changes_primary=True, members=5, cause=Cause.POWER,
        ),
        Fault(
            "all-hosts-killed", "all hosts lose power, and start again in any order",
            all_hosts_in_any_order, power("kill"), _start_one_after_the_other,
            duration=15, expected="writes stop", cause=Cause.POWER,
        ),
        Fault(
            "haproxy-killed", "HAProxy on the host with the virtual IP is killed (SIGKILL)",
            active_haproxy, shell("systemctl kill --signal=KILL haproxy"), duration=5, drill=True,
        ),
        Fault(
            "haproxy-host-killed", "the HAProxy host with the virtual IP loses power",
            active_haproxy, power("kill"), power("start"), duration=10,
        ),
        Fault(
            "etcd-member-set-back",
            "an etcd follower is set back to a snapshot; the next deploy replaces it",
            etcd_follower, fixtures.RESTORE_ETCD_SNAPSHOT, fixtures.replace_etcd_member,
            prepare=fixtures.TAKE_ETCD_SNAPSHOT, clean_up=fixtures.REMOVE_ETCD_SNAPSHOT,
            duration=15, expected="no write fails", is_slow=True,
        ),
        Fault(
            "switchover", "a replica becomes the primary by a switchover (day2/switchover.py)",
            replica, switch_over, drill=True, cause=Cause.SWITCHOVER,
        ),
        Fault(
            "switchover-to-each", "each member in turn becomes the primary by a switchover",
            replicas_then_primary, switch_over, is_slow=True, cause=Cause.SWITCHOVER,
        ),
        Fault(
            "rolling-restart", "all hosts restart, one after the other",
            all_hosts, one_by_one(power("stop"), power("start")), is_slow=True,
            cause=Cause.SHUTDOWN,
        ),
        Fault(
            "wal-disk-full", "the primary's disk for WAL is full",
            primary, fixtures.FILL_WAL_DISK, fixtures.EMPTY_WAL_DISK,
            prepare=fixtures.mount_small_wal_disk, clean_up=fixtures.UNMOUNT_SMALL_WAL_DISK,
            duration=20, is_slow=True, cause=Cause.DISK_FULL,
        ),
        Fault(
            "clock-stepped", "the clock that the primary's Patroni reads jumps an hour ahead",
            primary, shell("echo +3600 >/run/pgha-clock"), shell("echo +0 >/run/pgha-clock"),
            prepare=fixtures.INSTALL_TEST_CLOCK, clean_up=fixtures.REMOVE_TEST_CLOCK,
            duration=BEYOND_TTL, is_slow=True,
        ),
    )
}  # fmt: skip

# Two things at once. Each of these loses acknowledged commits with Patroni alone.
CANCELING = ("cancels", "cancels pooled", "cancels directly")
DOUBLE: dict[str, Fault] = {
    fault.name: replace(fault, count=2)
    for fault in (
        Fault(
            "candidate-behind",
            "a switchover is scheduled, its candidate lags, and the primary's host loses power",
            primary_then_replicas,
            in_order(on(1, SCHEDULE_SWITCHOVER), on(1, isolate_from_primary), last(1),
                     on(0, CUT_POWER), on(1, RECONNECT)),
            on(0, power("start")), prepare=on(0, wait_for_early_failover), changes_primary=True,
            cause=Cause.POWER,
        ),
        Fault(
            "only-copy-crashed",
            "the only replica with the last commits crashes while the primary's host loses power",
            primary_then_replicas,
            in_order(on(2, delay_replay), last(2), on(1, isolate_from_primary), last(1),
                     on(0, CUT_POWER), on(1, RECONNECT), on(2, shell("pkill -KILL -x postgres"))),
            on(0, power("start")), prepare=on(0, wait_for_early_failover), changes_primary=True,
            cause=Cause.POWER,
        ),
        Fault(
            "commits-canceled",
            "the primary reaches no replica, clients cancel their commits, and it loses power",
            primary, in_order(isolate_from_replicas, last(2), CUT_POWER), power("start"),
            prepare=wait_for_early_failover, changes_primary=True, clients=CANCELING,
            cause=Cause.POWER, earlier_cause=Cause.NETWORK,
        ),
        Fault(
            "replica-keeps-confirming",
            "Patroni on the primary is frozen, and a replica reaches no etcd member",
            primary_then_replicas,
            in_order(on(1, ISOLATE_FROM_ETCD), on(0, FREEZE_PATRONI)),
            in_order(on(0, THAW), on(1, RECONNECT)),
            duration=BEYOND_TTL + 5, cause=Cause.PATRONI_HUNG,
        ),
        Fault(
            "primary-resumes-alone",
            "the primary's host is suspended, and continues when its successor has stopped",
            primary_then_replicas,
            in_order(on(0, isolate()), on(0, power("pause")), _stop_after_failover,
                     on(0, power("unpause")), on(0, RECONNECT)),
            in_order(on(1, START_PATRONI), on(2, START_PATRONI)),
            prepare=on(0, wait_for_early_failover), duration=15, is_slow=True,
            cause=Cause.PATRONI_STOPPED, earlier_cause=Cause.FROZEN,
        ),
        Fault(
            "only-copy-re-created",
            "the only replica with the last commits is re-created, and the primary loses power",
            primary_then_replicas,
            in_order(on(1, isolate_from_primary), last(1), on(2, REINIT), last(2),
                     on(0, CUT_POWER), on(1, RECONNECT)),
            on(0, power("start")), duration=BEYOND_TTL + 10, is_slow=True, cause=Cause.POWER,
        ),
        Fault(
            "all-replicas-stopped", "Patroni stops on all replicas, while etcd keeps its quorum",
            all_replicas, STOP_PATRONI, START_PATRONI, duration=20, expected="writes stop",
            members=3, is_slow=True,
        ),
        Fault(
            "replica-promoted-by-hand",
            "a replica is promoted by hand, and is chosen after the primary's host has lost power",
            primary_then_replicas,
            in_order(on(1, PROMOTE_BY_HAND), last(1), on(0, CUT_POWER), on(1, DEMOTE_BY_HAND),
                     last(BEYOND_TTL - 5), on(1, FAIL_OVER)),
            in_order(on(1, patronictl("resume")), on(0, power("start"))),
            # After pg_ctl, PostgreSQL runs outside Patroni's unit.
            clean_up=on(1, one_by_one(STOP_PATRONI, START_PATRONI)),
            duration=5, is_slow=True, cause=Cause.POWER,
        ),
    )
}  # fmt: skip
FAULTS = SINGLE | DOUBLE


# --- schedules --------------------------------------------------------------------------------


def possible(members: int, with_slow: bool = False) -> list[Fault]:
    """Return the faults that a cluster with this number of database hosts can have."""
    faults = (fault for fault in FAULTS.values() if fault.members <= members)
    return [fault for fault in faults if with_slow or not fault.is_slow]


def schedule(seed: int, count: int, candidates: Sequence[Fault]) -> list[Fault]:
    """Return random faults; none comes twice before all have come once."""
    random, faults = Random(seed), list[Fault]()
    while len(faults) < count:
        faults += random.sample(candidates, min(count - len(faults), len(candidates)))
    return faults
