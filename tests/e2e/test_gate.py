"""No member is promoted without every acknowledged commit, unless a person accepts the loss.

tests/e2e/test_faults.py has the four double faults under load.
"""

import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import psycopg
import pytest

from pgha.agents.early_failover import fence
from pgha.chaos import steps
from pgha.chaos.catalogue import CUT_POWER
from pgha.operations.patroni.early_failover import UNIT
from tests.defects import routine
from tests.e2e.support import deadlines, needs
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed

# Whether the rule of the fence is in the kernel: a member's port refuses the user postgres.
IS_BLOCKED = "timeout 2 bash -c ': </dev/tcp/{}/5432' 2>&1 | grep -q refused && echo yes"


def pgha(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pgha", "-c", "inventories/docker.py", *arguments]
    return subprocess.run(
        command, cwd=bed.ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        timeout=deadlines.DEPLOY,
    )  # fmt: skip


def take(step: steps.Step, *hosts: str) -> None:
    step(bed.TARGET, hosts)


def status(node: str) -> str:
    return bed.on(node, f"systemctl show --value --property StatusText {UNIT}", check=False)


def is_fenced(node: str, other: str) -> bool:
    command = IS_BLOCKED.format(bed.HOSTS[other].address)
    return bool(bed.on(node, command, check=False, user="postgres"))


def insert(number: int) -> None:
    with bed.connect(bed.RW) as connection:
        connection.execute("INSERT INTO orders VALUES (%s)", [number])


def orders(node: str) -> list[int]:
    return [int(row) for row in bed.sql(node, "\\c app\nSELECT id FROM orders ORDER BY 1").split()]


def new_primary(old: str) -> str:
    def find() -> str:
        return next((n for n in bed.NODES if n != old and is_primary(n)), "")

    return bed.wait_until("another primary", find, deadlines.FAILOVER)


def is_primary(node: str) -> bool:
    query = "cd / && runuser -u postgres -- psql -XAtc 'SELECT pg_is_in_recovery()'"
    return bed.on(node, query, check=False) == "f"


def wait_for_voters(primary: str, *voters: str) -> None:
    query = "SELECT application_name FROM pg_stat_replication WHERE sync_priority > 0 ORDER BY 1"
    sync = f"{bed.ETCDCTL} get --print-value-only /service/pgha/sync"
    bed.wait_until(
        f"the voters {voters}",
        lambda: (
            bed.sql(primary, query).split() == [*voters]
            and (f'"{",".join(voters)}"' if voters else "null") in bed.on(primary, sync)
        ),
    )


@pytest.fixture
def members(cluster: None) -> Iterator[tuple[str, str, str]]:
    """The primary and its replicas, with an empty table `orders`."""
    bed.wait_until("synchronous standbys", bed.TARGET.is_healthy)
    with bed.connect(bed.RW) as connection:
        connection.execute("DROP TABLE IF EXISTS orders; CREATE TABLE orders (id int PRIMARY KEY)")
    primary = bed.primary()
    first, second = (node for node in bed.NODES if node != primary)
    yield primary, first, second
    for node in bed.NODES:
        take(steps.power("start"), node)
        bed.wait_until("systemd", lambda: bed.on(node, "systemctl show -p Version", check=False))  # noqa: B023
        take(steps.in_order(steps.RECONNECT, steps.shell("systemctl start patroni")), node)


@pytest.fixture
def commits_alone(members: tuple[str, str, str]) -> Iterator[None]:
    """Let the primary continue without replicas."""
    change = "edit-config --force -s synchronous_mode_strict="
    take(steps.patronictl(f"{change}false"), members[1])
    yield
    take(steps.patronictl(f"{change}true"), members[1])


@pytest.mark.el
def test_a_candidate_without_a_commit_gives_way(members) -> None:
    primary, behind, ahead = members
    take(steps.in_order(steps.SCHEDULE_SWITCHOVER, steps.isolate_from_primary), behind)
    insert(1)
    take(steps.send_signal("KILL", steps.POSTMASTER), primary)
    # It has the commit, too, and would win the next election if it recovered quickly enough.
    bed.on(primary, "systemctl stop patroni")
    assert new_primary(primary) == ahead
    assert orders(ahead) == [1]
    refusal = f"promotion refused: node. has WAL that {behind} lacks"
    assert bed.on(behind, f"journalctl -q -u patroni | grep -E '{refusal}'")


@pytest.mark.long
def test_a_replica_that_patroni_has_removed_from_the_voters_still_counts(members) -> None:
    primary, behind, ahead = members
    take(steps.isolate_from_primary, behind)
    insert(1)
    # Not a clean stop, for which Patroni waits; and etcd keeps its quorum.
    bed.on(ahead, "systemctl stop --no-block patroni; systemctl kill --signal=KILL patroni")
    wait_for_voters(primary, behind)
    take(CUT_POWER, primary)
    take(steps.RECONNECT, behind)
    bed.on(ahead, "systemctl start patroni")
    assert orders(new_primary(primary)) == [1]


@pytest.mark.long
@pytest.mark.usefixtures("commits_alone")
def test_a_person_can_accept_the_loss_of_a_primary_that_has_committed_alone(members) -> None:
    primary, *replicas = members
    insert(1)
    take(steps.shell("systemctl stop patroni"), *replicas)
    wait_for_voters(primary)
    insert(2)
    take(CUT_POWER, primary)
    take(steps.shell("systemctl start patroni"), *replicas)
    reason = f"o member is promoted: the last commit may be only on {primary}"
    bed.wait_until("the reason", lambda: reason in status(replicas[0]), deadlines.FAILOVER)
    assert reason in pgha("status").stdout
    assert reason in " ".join(pgha("check").stdout.split())

    pgha("patronictl", "failover", "pgha", "--candidate", replicas[0], "--force")
    refused = f"journalctl -q -u patroni | grep 'promotion refused: the last commit .* {primary}'"
    bed.wait_until("a refusal", lambda: bed.on(replicas[0], refused, check=False))
    unconfirmed = pgha("failover")
    assert f"Commits that are only on {primary} will be lost" in unconfirmed.stderr
    assert (unconfirmed.returncode, [*filter(is_primary, replicas)]) == (1, [])

    done = pgha(*printed("failover", "pgha failover").split()[1:], "--confirm", "pgha")
    assert done.returncode == 0, done.stderr
    assert orders(new_primary(primary)) == [1]


@pytest.mark.long
@pytest.mark.usefixtures("commits_alone")
def test_a_scheduled_switchover_does_not_keep_the_only_copy_from_its_promotion(members) -> None:
    primary, *replicas = members
    take(steps.SCHEDULE_SWITCHOVER, replicas[0])
    take(steps.isolate_from_primary, *replicas)
    wait_for_voters(primary)
    insert(1)
    bed.on(primary, "systemctl stop patroni")
    take(steps.RECONNECT, *replicas)
    bed.on(primary, "systemctl start patroni")
    bed.wait_until("its promotion", lambda: is_primary(primary), deadlines.FAILOVER)
    assert orders(primary) == [1]


@pytest.mark.long
def test_a_replica_is_promoted_without_any_service(members) -> None:
    primary, *replicas = members
    insert(1)
    take(steps.shell(f"systemctl stop {UNIT}"), *replicas)
    try:
        assert f"gate on {replicas[0]} is not running" in pgha("status").stdout
        take(steps.send_signal("KILL", steps.POSTMASTER), primary)
        take(steps.shell(f"systemctl stop {UNIT} patroni"), primary)
        assert orders(new_primary(primary)) == [1]
    finally:
        take(steps.shell(f"systemctl start {UNIT}"), *replicas)


@pytest.mark.long
def test_a_replica_that_was_re_created_without_its_service_counts(members) -> None:
    primary, _, replica = members
    insert(1)
    take(steps.shell(f"systemctl stop {UNIT}"), replica)
    take(routine.REINIT, replica)
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert "pgBackRest" in bed.on(replica, "cat /data/pgdata/backup_label.old")
    take(CUT_POWER, primary)
    try:
        assert orders(new_primary(primary)) == [1]
    finally:
        take(steps.shell(f"systemctl start {UNIT}"), replica)


@pytest.mark.long
@pytest.mark.parametrize("method", ["pgBackRest", "pg_basebackup"])
def test_a_replica_that_is_re_created_from_a_candidate_does_not_vouch_for_it(members, method):
    primary, behind, emptied = members
    take(steps.isolate_from_primary, behind)
    insert(1)
    if method == "pg_basebackup":
        bed.on("pgbackrest", "systemctl stop ssh")
    try:
        frozen = f"{steps.KEEP_FROZEN} kill -STOP {steps.PATRONI}"
        bed.on(emptied, f"{frozen}; pkill -KILL -x postgres; rm -rf /data/pgdata/*")
        take(CUT_POWER, primary)
        take(steps.in_order(steps.THAW, steps.RECONNECT), emptied, behind)

        def has_outcome() -> bool:
            failover = f"patronictl failover --candidate {behind} --force"
            bed.on(behind, f"timeout 5 {failover}", check=False)
            label = bed.on(emptied, "cat /data/pgdata/backup_label.old", check=False)
            return is_primary(behind) or (method in label and is_refused(behind, emptied))

        bed.wait_until("a verdict", has_outcome, deadlines.REJOIN)
        assert not is_primary(behind)
    finally:
        bed.on("pgbackrest", "systemctl start ssh")
    take(steps.power("start"), primary)
    bed.wait_until("its return", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert orders(bed.primary()) == [1]


def is_refused(candidate: str, follower: str) -> bool:
    """Return whether the gate has refused a candidate since another member has started."""
    started = bed.on(follower, "stat -c %Y /data/pgdata/postmaster.opts", check=False)
    log = f"journalctl -q -u patroni --since @{int(started or time.time()) + 3}"
    return bool(bed.on(candidate, f"{log} | grep 'promotion refused'", check=False))


@pytest.mark.long
def test_with_patronis_other_synchronous_mode_its_standby_takes_over(members) -> None:
    primary, *replicas = members
    change = "edit-config --force -s synchronous_mode="
    take(steps.patronictl(f"{change}true"), primary)
    try:
        standby = bed.wait_until(
            "one synchronous standby",
            lambda: [n for n, m in bed.TARGET.members().items() if m["role"] == "sync_standby"],
        )[0]
        (other,) = {*replicas} - {standby}
        bed.wait_until("its need", lambda: ("mode", "take over") in needs.unmet(other))
        insert(1)
        take(CUT_POWER, primary)
        assert (new_primary(primary), orders(standby)) == (standby, [1])
    finally:
        take(steps.patronictl(f"{change}quorum"), replicas[0])


@pytest.mark.long
def test_a_fence_survives_a_flush_and_a_reboot(members) -> None:
    primary, candidate, fenced = members
    bed.on(fenced, f"{steps.KEEP_FROZEN} kill -STOP {steps.PATRONI}")  # it must not follow
    switchover = "switchover {cluster} --leader {primary} --candidate {host} --force"
    take(steps.patronictl(switchover), candidate)
    assert new_primary(primary) == candidate
    assert (is_fenced(fenced, primary), is_fenced(fenced, candidate)) == (True, False)
    bed.on(fenced, steps.nft(f"delete table {fence.TABLE}"))
    bed.wait_until("the fence", lambda: is_fenced(fenced, primary), deadlines.SERVICE_BACK)

    bed.on(fenced, f"systemctl disable {UNIT} && systemctl disable patroni")
    bed.docker("restart", "--time", "0", bed.container(fenced))
    bed.wait_until(
        "systemd", lambda: bed.on(fenced, f"systemctl start {UNIT} && echo up", check=False)
    )
    assert is_fenced(fenced, primary)
    bed.on(fenced, f"systemctl enable --now {UNIT} patroni")
    bed.wait_until("the end of the fence", lambda: not is_fenced(fenced, primary))


@pytest.mark.long
def test_a_primary_whose_patroni_is_frozen_is_stopped(members) -> None:
    primary, *_ = members
    bed.on(primary, f"{steps.KEEP_FROZEN} kill -STOP {steps.PATRONI}")
    try:
        new_primary(primary)
        assert not is_primary(primary)
    finally:
        steps.THAW(bed.TARGET, [primary])


# --- canceled commits -------------------------------------------------------------------------


@contextmanager
def without_confirmations(replicas: list[str]) -> Iterator[None]:
    take(steps.isolate_from_primary, *replicas)
    try:
        yield
    finally:
        take(steps.RECONNECT, *replicas)


def connect(port: int) -> psycopg.Connection[tuple[object, ...]]:
    """Connect twice if necessary: after an outage, PgBouncer repeats its last error once."""

    def attempt() -> psycopg.Connection[tuple[object, ...]] | None:
        with suppress(psycopg.OperationalError):
            return bed.connect(port)
        return None

    connection = bed.wait_until("a connection", attempt)
    assert connection
    return connection


def wait_until_closed(primary: str, since: float) -> None:
    journal = f"journalctl -q -u {UNIT} --since @{since:.3f} | grep 'no replica confirms'"
    bed.wait_until("a closed port", lambda: bed.on(primary, journal, check=False))


@pytest.mark.el
@pytest.mark.parametrize("port", [bed.RW, bed.POOLED])
def test_no_cancel_request_reaches_a_commit_that_no_replica_confirms(members, port: int) -> None:
    primary, *replicas = members
    with connect(port) as connection, ThreadPoolExecutor() as pool:
        warnings = list[object]()
        connection.add_notice_handler(warnings.append)
        connection.execute("SELECT")
        with without_confirmations(replicas):
            began = time.time()
            commit = pool.submit(connection.execute, "INSERT INTO orders VALUES (1)")
            wait_until_closed(primary, began)
            with suppress(psycopg.Error):
                connection.cancel_safe(timeout=2)
            assert not commit.done()
        commit.result(deadlines.COMMAND)
    assert warnings == []
    bed.wait_until("the row on a replica", lambda: [1] in map(orders, replicas))


@pytest.mark.long
def test_readers_fall_back_to_a_primary_that_has_lost_all_replicas(members) -> None:
    primary, *replicas = members
    with bed.connect(bed.RW) as connection, ThreadPoolExecutor() as pool:
        take(steps.lose_replica, *replicas)
        try:
            began = time.time()
            commit = pool.submit(connection.execute, "INSERT INTO orders VALUES (1)")
            wait_until_closed(primary, began)
            with connect(bed.RO) as reader:
                assert [*reader.execute("SELECT pg_is_in_recovery()")] == [(False,)]
            assert not commit.done(), "the reader has connected only after the stall"
        finally:
            take(steps.RECONNECT, *replicas)


@pytest.mark.long
def test_haproxy_on_the_host_of_a_replica_is_a_client(members) -> None:
    primary, *replicas = members
    connect = f"timeout 2 bash -c ': </dev/tcp/{bed.HOSTS[primary].address}/5432' && echo open"
    with ThreadPoolExecutor() as pool, bed.connect(bed.RW) as connection:
        take(steps.shell("pkill -STOP -f '[w]alreceiver'"), *replicas)
        try:
            began = time.time()
            pool.submit(connection.execute, "INSERT INTO orders VALUES (1)")
            wait_until_closed(primary, began)
            assert bed.on(replicas[0], connect, user="postgres") == "open"
            assert bed.on(replicas[0], connect, user="nobody", check=False) == ""
            assert bed.on(primary, connect, user="nobody", check=False) == ""
        finally:
            take(steps.shell("pkill -CONT -u postgres"), *replicas)


@pytest.mark.long
def test_only_the_documented_retry_waits_for_a_replica(members) -> None:
    primary, *replicas = members
    waiting = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    retry = printed("connecting", "ON CONFLICT").encode()
    with bed.connect(bed.RW) as connection, ThreadPoolExecutor() as pool:
        connection.execute("ALTER TABLE orders ADD total int")
        with without_confirmations(replicas):
            first = pool.submit(connection.execute, retry)
            bed.wait_until("a canceled commit", lambda: bed.sql(primary, waiting))
            first.result(deadlines.COMMAND)
            connection.execute("INSERT INTO orders SELECT * FROM orders ON CONFLICT DO NOTHING")
            second = pool.submit(connection.execute, retry)
            bed.wait_until(
                "its wait", lambda: bed.sql(primary, waiting.replace("pg_cancel_backend", ""))
            )
        second.result(deadlines.COMMAND)
