"""The steps of docs/etcd.md for a lost quorum, as printed, while a client writes."""

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import count

import psycopg
import pytest

from pgha.chaos import steps
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import verify
from tests.e2e.support.etcd_page import create_etcd, recorded_timeline, right_primary, run_on
from tests.e2e.support.restores import replace_hosts
from tests.e2e.support.upgrading import pgha

pytestmark = pytest.mark.long


def write(acknowledged: list[int], stopped: threading.Event) -> None:
    numbers = count()
    while not stopped.wait(0.1):
        with suppress(psycopg.OperationalError, psycopg.InternalError), bed.connect(bed.RW) as app:
            while not stopped.wait(0.02):
                app.execute("INSERT INTO written VALUES (%s)", [number := next(numbers)])
                acknowledged.append(number)


def wait_for_a_write(acknowledged: list[int]) -> None:
    before = len(acknowledged)
    bed.wait_until("a write", lambda: len(acknowledged) > before, deadlines.FAILOVER)


@pytest.fixture
def acknowledged(cluster: None) -> Iterator[list[int]]:
    """The numbers that a client has committed so far."""
    numbers: list[int] = []
    stopped = threading.Event()
    with bed.connect(bed.RW) as app:
        app.execute("DROP TABLE IF EXISTS written; CREATE TABLE written (number int)")
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write, numbers, stopped)
        try:
            wait_for_a_write(numbers)
            yield numbers
        finally:
            stopped.set()
    writer.result()


def lose_etcd_data(hosts: list[str]) -> None:
    """Remove the data of some members, and wait for the primary's failsafe mode."""
    primary = bed.primary()
    log = f"journalctl -qu patroni --since @{int(time.time())} -g 'failsafe mode is enabled'"
    for host in hosts:
        run_on(host, "sudo rm -rf /var/lib/etcd/pgha")
    bed.wait_until(
        "failsafe mode", lambda: bed.on(primary, log, check=False), deadlines.SERVICE_BACK
    )


def assert_repaired(acknowledged: list[int]) -> None:
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    wait_for_a_write(acknowledged)
    expected = set(acknowledged)
    with bed.connect(bed.RW) as app:
        assert expected - {number for (number,) in app.execute("TABLE written")} == set()
    assert bed.on("node1", f"{bed.ETCDCTL} member list").count(" started") == len(bed.NODES)
    code, checks = verify()
    assert code == 0, checks


def test_the_only_member_with_data_forms_a_new_cluster(acknowledged: list[int]) -> None:
    primary = bed.primary()
    survivor = next(node for node in bed.NODES if node != primary)
    lose_etcd_data([node for node in bed.NODES if node != survivor])
    assert run_on(survivor, "sudo ls") == "member"
    assert right_primary() == (primary, recorded_timeline(survivor))
    (member,) = run_on(survivor, "sudo systemctl restart etcd").splitlines()
    assert survivor in member
    bed.deploy()
    assert_repaired(acknowledged)
    assert bed.primary() == primary


def miss_a_switchover(acknowledged: list[int], follows: bool) -> tuple[str, str]:
    """Leave only the old primary with etcd's data, from before a switchover. It lacks commits.

    + follows: its PostgreSQL has reached the new timeline
    """
    old = bed.primary()
    new = next(node for node in bed.NODES if node != old)
    bed.on(old, "systemctl stop etcd")
    if follows:
        steps.switch_over(bed.TARGET, [new])
        bed.wait_until("its return", lambda: not bed.TARGET.replication_problem(), deadlines.REJOIN)
    else:
        bed.on(old, "systemctl stop patroni")
        new = bed.wait_until("a failover", lambda: bed.primary().removeprefix(old))
    steps.isolate_from_primary(bed.TARGET, [old])
    wait_for_a_write(acknowledged)
    for node in bed.NODES:
        if node != old:
            run_on(node, "sudo rm -rf /var/lib/etcd/pgha")
    return old, new


@pytest.mark.parametrize("follows", [True, False])
def test_the_data_of_a_member_that_has_missed_a_switchover_is_not_used(
    acknowledged: list[int], follows: bool
) -> None:
    old, new = miss_a_switchover(acknowledged, follows)
    chosen, timeline = right_primary()
    # Without the old member's Patroni, the primary steps down. Its replica then has the same WAL.
    if chosen != new:
        rows = [line.split() for line in pgha("positions").splitlines()]
        own, other = (next(r[1:] for r in rows if r[:1] == [name]) for name in (chosen, new))
        assert (follows, own) == (False, other)
    assert recorded_timeline(old) < timeline
    steps.RECONNECT(bed.TARGET, [old])
    create_etcd(chosen, bed.NODES)
    assert_repaired(acknowledged)
    assert bed.primary() == chosen


def test_if_old_data_is_used_anyway_the_gate_lets_a_person_decide(acknowledged: list[int]) -> None:
    old, _ = miss_a_switchover(acknowledged, follows=True)
    log = f"journalctl -qu patroni --since @{int(time.time())} -g 'refused: .* contradicts'"
    recorded_timeline(old)
    run_on(old, "sudo systemctl restart etcd")
    for node in bed.NODES:  # each would reject an etcd with an earlier term
        bed.on(node, "systemctl kill --kill-whom=main --signal=KILL patroni")
    bed.wait_until(
        "a refusal",
        lambda: any(bed.on(node, log, check=False) for node in bed.NODES),
        deadlines.REJOIN,
    )
    steps.RECONNECT(bed.TARGET, [old])
    chosen, _ = right_primary()
    bed.wait_until("a free lock", lambda: "Leader" not in pgha("patronictl", "list"))
    pgha("failover", chosen, "--confirm", "pgha")
    bed.deploy()
    assert_repaired(acknowledged)


def restart_database_hosts() -> None:
    """Cut their power, and wait for Patroni. Without etcd, a host never finishes its boot."""
    log = f"journalctl -qu patroni --since @{int(time.time())} -g 'waiting on etcd'"
    for action in ("kill", "start"):
        bed.docker(action, *map(bed.container, reversed(bed.NODES)))
    bed.wait_until(
        "the start of Patroni",
        lambda: all(bed.on(node, log, check=False) for node in bed.NODES),
        deadlines.SERVICE_BACK,
    )


@pytest.mark.parametrize("loses_power", [False, True])
def test_without_any_etcd_data_the_last_primary_continues(
    acknowledged: list[int], loses_power: bool
) -> None:
    """The first member stops last, so it has commits that the others lack."""
    if bed.primary() != "node1":
        steps.switch_over(bed.TARGET, ["node1"])
    lose_etcd_data(bed.NODES)
    assert "has no quorum" in bed.pyinfra("deploy.py", "-y").stderr
    wait_for_a_write(acknowledged)
    if loses_power:
        restart_database_hosts()
    create_etcd(right_primary()[0], bed.NODES)
    assert_repaired(acknowledged)
    assert bed.primary() == "node1"


def test_without_any_etcd_data_a_replica_replaces_a_lost_primary(acknowledged: list[int]) -> None:
    lost = bed.primary()
    replicas = [node for node in bed.NODES if node != lost]
    lose_etcd_data(bed.NODES)
    bed.docker("kill", bed.container(lost))
    create_etcd(right_primary(has_all_members=False)[0], replicas, "--exclude", lost)
    wait_for_a_write(acknowledged)
    bed.deploy(*replace_hosts(lost))
    assert_repaired(acknowledged)
