"""Replicas replace a lost primary before its lock expires, and nothing else makes them try.

--minutes repeats the disturbances for this long.
"""

import os
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from pgha.chaos import clients, disks, invariants, steps
from pgha.operations.patroni.early_failover import UNIT
from tests.e2e.support import deadlines, prometheus, states
from tests.e2e.support import testbed as bed
from tests.testbed import control

MINUTES = float(os.environ.get("PGHA_MINUTES", 0))


def status(node: str) -> str:
    return bed.on(node, f"systemctl show --value --property StatusText {UNIT}", check=False)


def wait_status(nodes: list[str], start: str) -> None:
    bed.wait_until(start, lambda: all(status(n).startswith(start) for n in nodes), deadlines.REJOIN)


def logged(since: float, start: str) -> list[str]:
    """Return the lines of all services that start with a text."""
    journal = f"journalctl -q -o cat -u {UNIT} --since @{since:.3f}"
    lines = (line for node in bed.NODES for line in bed.on(node, journal).splitlines())
    return [line for line in lines if line.startswith(start)]


def promotions(since: float, nodes: list[str]) -> list[str]:
    journal = f"journalctl -q -o cat -u patroni --since @{since:.3f} | grep 'promotion allowed'"
    return [line for node in nodes for line in bed.on(node, journal, check=False).splitlines()]


@pytest.fixture
def watched(cluster: None) -> tuple[str, list[str]]:
    """The primary, and the replicas that watch it."""
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)  # this also queries PostgreSQL
    primary = bed.primary()
    steps.wait_for_early_failover(bed.TARGET, [primary])
    return primary, [node for node in bed.NODES if node != primary]


@contextmanager
def partition(isolate: steps.Step, primary: str) -> Iterator[None]:
    isolate(bed.TARGET, [primary])
    try:
        yield
    finally:
        steps.RECONNECT(bed.TARGET, [primary])


@pytest.mark.el
@pytest.mark.smoke
def test_replicas_release_the_lock_of_a_lost_primary(watched) -> None:
    (primary, replicas), began = watched, time.time()
    with partition(steps.isolate(), primary):
        bed.wait_until("a release", lambda: logged(began, "released"), deadlines.REJOIN)
        bed.wait_until("a promotion", lambda: promotions(began, replicas), deadlines.FAILOVER)
    assert len(logged(began, f"voted: {primary}")) == len(replicas)
    assert promotions(began, replicas)[0].endswith(f"has all WAL of {', '.join(replicas)}")
    bed.wait_until("another primary", lambda: bed.primary() in replicas, deadlines.REJOIN)


@pytest.mark.long
@pytest.mark.parametrize("is_early", [True, False], ids=["early", "after the TTL"])
def test_an_isolated_primary_steps_down_by_itself(watched, is_early: bool) -> None:
    """Print for how long it answers as a primary."""
    primary, _ = watched
    if not is_early:
        steps.set_early_failover(False)(bed.TARGET, [])
    role = "cd / && runuser -u postgres -- psql -XAtc 'SELECT pg_is_in_recovery()'"
    try:
        with partition(steps.isolate(), primary):
            began = time.time()
            bed.wait_until("its last answer", lambda: bed.on(primary, role, check=False) != "f")
            print(f"it answered as a primary for {time.time() - began:.1f} s")
            bed.wait_until("a replica", lambda: bed.on(primary, role, check=False) == "t")
    finally:
        steps.set_early_failover(True)(bed.TARGET, [])


@pytest.mark.long
def test_a_firewall_that_drops_only_new_connections_causes_no_vote(watched) -> None:
    """firewalld does that while it reloads. Without writes, no WAL arrives meanwhile."""
    (primary, replicas), began = watched, time.time()
    rule = "type filter hook input priority -10; iifname != lo ct state new drop;"
    with partition(
        steps.shell(steps.nft(f"table {steps.TABLE} {{ chain new {{ {rule} }}; }}")), primary
    ):
        connect = f"timeout 12 bash -c ': </dev/tcp/{bed.HOSTS[primary].address}/8008'; echo $?"
        assert bed.on(replicas[0], connect) == "124"
    assert logged(began, "voted") == []


@pytest.mark.el
@pytest.mark.debian_smoke
def test_probes_and_health_checks_do_not_flood_the_log_of_patroni(watched) -> None:
    """Patroni 4.0 logs a traceback for each client that disconnects before the response."""
    (primary, replicas), began = watched, time.time()
    opened = "nstat -asz TcpActiveOpens | awk 'NR > 1 { print $2 }'"
    before = int(bed.on(replicas[0], opened))
    bed.wait_until("100 probes", lambda: int(bed.on(replicas[0], opened)) > before + 100)
    journal = f"journalctl -q -o cat -u patroni --since @{began:.3f}"
    tracebacks = {node: bed.on(node, journal).count("Traceback") for node in bed.NODES}
    assert [tracebacks[node] for node in replicas] == [0] * len(replicas)
    assert tracebacks[primary] < 5  # a probe that has to wait for the CPU can reach Patroni


def test_a_slow_patroni_queues_more_than_five_connections(watched) -> None:
    """Otherwise, the kernel would drop HAProxy's health checks."""
    primary, _ = watched
    burst = f"for _ in {{1..20}}; do : <>/dev/tcp/{bed.HOSTS[primary].address}/8008; done"
    dropped = "nstat -asz TcpExtListenOverflows | awk 'NR > 1 { print $2 }'"
    waiting = "ss -Hltn sport = :8008 | awk '{ print $2 }'"
    before = bed.on(primary, dropped)
    delay = (
        f"id={steps.PATRONI}; kill -s STOP $id;"
        f" timeout 2 bash -c '{burst}'; {waiting}; kill -s CONT $id"
    )
    assert int(bed.on(primary, delay)) >= 20
    assert int(bed.on(primary, dropped)) == int(before)


@pytest.mark.long
def test_the_settings_turn_the_votes_and_the_gate_off(cluster: None) -> None:
    bed.deploy("--data", "phases=patroni", "--data", "cluster_early_failover=False")
    wait_status([node for node in bed.NODES if node != bed.primary()], "off: it is turned off")
    bed.deploy("--data", "phases=patroni", "--data", "cluster_durability=async")
    calls = "grep pre_promote /etc/patroni/*.yml"
    assert [bed.on(node, calls, check=False) for node in bed.NODES] == ["", "", ""]
    bed.deploy("--data", "phases=patroni")
    steps.wait_for_early_failover(bed.TARGET, [bed.primary()])


def lose_packets(primary: str) -> None:
    """Drop all packets for two seconds, which the kernel counts."""
    rules = f"""
    table {steps.TABLE} {{
        set own {{ type ipv4_addr; timeout 2s; elements = {{ {bed.HOSTS[primary].address} }}; }}
        chain input {{ type filter hook input priority -300; iifname != lo ip daddr @own drop; }}
        chain output {{ type filter hook output priority -300; oifname != lo ip saddr @own drop; }}
    }}"""
    bed.on(primary, steps.nft(rules))
    bed.on("haproxy", f": </dev/tcp/{bed.HOSTS[primary].address}/5432")  # waits for the network
    steps.RECONNECT(bed.TARGET, [primary])


def slow_disk(primary: str) -> None:
    """Stop what a disk that hangs would stop, while it also writes as fast as it can."""
    write = "timeout 8 dd if=/dev/zero of=/data/slow bs=1M count=500 oflag=dsync; rm /data/slow"
    bed.on(primary, f"pkill -STOP -x postgres; sleep 4; pkill -CONT -x postgres; {write}")


def stall_disk(primary: str) -> None:
    bed.on(primary, f"{disks.OWN} | grep -x /data && fsfreeze -f /data && sleep 10; {disks.THAW}")


def overload(primary: str) -> None:
    bed.on(primary, "for _ in $(seq 16); do timeout 8 sh -c 'while :; do :; done' & done; wait")


def restart(primary: str) -> None:
    bed.on(primary, f"cd / && runuser -u postgres -- patronictl restart pgha {primary} --force")


def switch_over(primary: str) -> None:
    steps.switch_over(bed.TARGET, [next(node for node in bed.NODES if node != primary)])


def back_up(_: str) -> None:
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff", timeout=deadlines.DEPLOY)


def rolling_deploy(_: str) -> None:
    for parameters in ('{"max_files_per_process": 1001}', "{}"):
        bed.deploy("--data", "phases=patroni", "--data", f"postgresql_parameters={parameters}")


@pytest.mark.long
def test_disturbances_cause_no_vote_and_no_alert(tmp_path) -> None:
    states.enter(states.MONITORED)
    disks.provide(bed.TARGET)
    began, counts = time.time(), Counter[str]()
    harmless = [lose_packets, slow_disk, lose_packets, overload, stall_disk, restart, back_up]
    plan = replace(control.load_plan(bed.NAME), nodes={}, read=None)
    with clients.load(plan, tmp_path / "observations.jsonl") as result:
        while not counts or time.time() < began + 60 * MINUTES:
            for disturb in (*harmless, switch_over, rolling_deploy):
                primary = bed.wait_until("a primary", bed.primary)
                steps.wait_for_early_failover(bed.TARGET, [primary])
                disturb(primary)
                bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)
                assert disturb not in harmless or bed.primary() == primary, disturb.__name__
                counts[disturb.__name__] += 1
    print(f"{(time.time() - began) / 60:.0f} minutes: {dict(counts)}")
    assert logged(began, "voted") == []
    assert invariants.lost_writes(result.writes, result.stored) == []
    period = f"[{time.time() - began:.0f}s]"
    assert len(prometheus.query(f"max by (host) (max_over_time(pgha_failover_ready{period}))")) == 3
    alerts = 'ALERTS{alertname=~"Failover.*", alertstate="firing"}'
    assert not prometheus.query(f"max_over_time({alerts}{period})")
