"""Durability of commits, writes without etcd, and the re-creation of replicas."""

import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from pgha.chaos import steps
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha

WRITE = "SELECT pg_logical_emit_message(true, 'test', 'write')"
STANDBYS = "SHOW synchronous_standby_names"


def replicas() -> list[str]:
    primary = bed.primary()
    return [node for node in bed.NODES if node != primary]


def set_durability(durability: str) -> None:
    """Deploy `cluster_durability`, and wait until the primary applies it."""
    bed.deploy("--data", f"cluster_durability={durability}", "--data", "phases=patroni")
    expected = "" if durability == "async" else f"ANY 1 ({','.join(replicas())})"
    bed.wait_until(
        f"{durability} commits",
        lambda: bed.sql(bed.primary(), STANDBYS) == expected,
        deadlines.SERVICE_BACK,
    )


@contextmanager
def stopped(unit: str, nodes: list[str]) -> Iterator[None]:
    """Stop a unit on some nodes until the block ends."""
    for node in nodes:
        bed.on(node, f"systemctl stop {unit}")
    try:
        yield
    finally:
        for node in nodes:
            # An etcd member waits for the others when it starts.
            bed.on(node, f"systemctl start --no-block {unit}")


def wait_for_loops(node: str, count: int) -> None:
    """Wait until Patroni on a node has completed `count` more loops."""
    seen = {_last_loop(node)}

    def is_done() -> bool:
        seen.add(_last_loop(node))
        return len(seen) > count

    bed.wait_until(f"{count} loops of Patroni", is_done, deadlines.SERVICE_BACK)


def _last_loop(node: str) -> int:
    status = bed.on(node, f"{bed.CURL} https://{bed.HOSTS[node].address}:8008/patroni")
    return int(json.loads(status)["dcs_last_seen"])


def timeline() -> int:
    return int(bed.members()[bed.primary()]["timeline"])


def test_quorum_durability_lets_a_primary_without_replicas_continue(cluster: None) -> None:
    """Patroni alone would let commits wait until a replica returns."""
    primary, lost = bed.primary(), replicas()
    with stopped("patroni", lost):
        bed.wait_without_voters(primary)
        bed.deploy(
            "--data", "cluster_durability=quorum", "--data", "phases=patroni", "--limit", primary
        )
        with bed.connect(bed.RW) as connection:
            connection.execute(WRITE)
    bed.wait_until("streaming on the replicas", bed.healthy, deadlines.REJOIN)
    assert "enforces strict durability" in bed.deploy("--data", "phases=patroni").stderr
    assert (bed.primary(), bed.is_strict(primary)) == (primary, True)


def test_a_suspension_that_a_killed_run_leaves_is_reported_and_ended(cluster: None) -> None:
    bed.on("node1", "patronictl edit-config --force -s synchronous_mode_strict=false")
    assert "strict durability is suspended" in pgha("check", status=1)
    assert "Enforce strict durability" in pgha("drift", status=3)
    bed.deploy("--data", "phases=patroni")
    assert bed.is_strict("node1")


@pytest.mark.long
def test_commits_wait_for_a_replica_by_default(cluster: None) -> None:
    done = threading.Event()

    def write() -> None:
        with bed.connect(bed.RW) as connection:
            connection.execute(WRITE)
        done.set()

    writer = threading.Thread(target=write)
    primary = bed.primary()
    try:
        with stopped("patroni", replicas()):
            writer.start()
            waits = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
            bed.wait_until(
                "a commit that waits for a replica",
                lambda: int(bed.sql(primary, waits)) > 0,
                deadlines.SERVICE_BACK,
            )
            wait_for_loops(primary, 3)
            assert not done.is_set()
        assert done.wait(deadlines.REJOIN)
        writer.join()
    finally:
        bed.wait_until("streaming on the replicas", bed.healthy, deadlines.REJOIN)


@pytest.mark.long
def test_commits_wait_for_no_replica_with_async_durability(cluster: None) -> None:
    set_durability("async")
    set_durability("auto")
    assert bed.deploy().changes == []


@pytest.mark.long
def test_writes_continue_while_all_etcd_members_are_down(cluster: None) -> None:
    """The last member stops while Patroni waits for its answer. Writes last for twice the TTL."""
    before, primary = timeline(), bed.primary()
    log = f"journalctl -qu patroni --since @{int(time.time())} -g 'failsafe mode is enabled'"
    with stopped("etcd", replicas()), bed.connect(bed.RW) as connection:
        bed.wait_until(
            "failsafe mode", lambda: bed.on(primary, log, check=False), deadlines.SERVICE_BACK
        )
        with stopped("etcd", [primary]):
            end = time.monotonic() + 40
            while time.monotonic() < end:
                connection.execute(WRITE)
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    assert (timeline(), bed.primary()) == (before, primary)


def recreate_replica(node: str) -> str:
    """Re-create a replica and return the method that Patroni used."""
    since = bed.on(node, "date '+%F %T'")
    bed.on(node, f"runuser -u postgres -- patronictl reinit pgha {node} --force")
    log = f"journalctl -u patroni --since '{since}' -o cat | grep 'replica has been created using'"
    line = bed.wait_until(
        "re-creation of the replica", lambda: bed.on(node, log, check=False), deadlines.REJOIN
    )
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)
    return str(line.split()[-1])


def test_a_replica_is_recreated_from_the_repository(cluster: None) -> None:
    """The backup is from an older timeline, whose history file the primary no longer has."""
    steps.switch_over(bed.TARGET, replicas())  # each one adds a history file
    remove_old = "ls /data/pgdata/pg_wal/*.history | sort | head -n -1 | xargs -r rm"
    bed.on(bed.primary(), remove_old, check=False)
    assert recreate_replica(replicas()[0]) == "pgbackrest"


@pytest.mark.long
def test_a_replica_is_recreated_from_the_primary_without_access_to_the_repository(
    cluster: None,
) -> None:
    keys = "/var/lib/postgresql/.ssh/authorized_keys"
    bed.on("pgbackrest", f"mv {keys} {keys}.away")
    try:
        assert recreate_replica(replicas()[0]) == "basebackup"
    finally:
        bed.on("pgbackrest", f"mv {keys}.away {keys}")


@pytest.mark.long
def test_a_replica_reads_wal_from_the_archive_that_the_primary_has_removed(cluster: None) -> None:
    primary, replica = bed.primary(), replicas()[0]
    with stopped("patroni", [replica]):
        missed = bed.sql(primary, "SELECT pg_walfile_name(pg_current_wal_lsn())")
        # Patroni re-creates the slot within seconds, so it is dropped before each checkpoint.
        drop_slot = (
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
            f" WHERE slot_name = '{replica}'"
        )
        removed = f"SELECT count(*) = 0 FROM pg_ls_waldir() WHERE name = '{missed}'"

        def is_removed() -> bool:
            bed.sql(primary, f"{WRITE}; SELECT pg_switch_wal();" * 8)  # wal_keep_size is 32 of them
            bed.sql(primary, f"{drop_slot}; CHECKPOINT")
            return bed.sql(primary, removed) == "t"

        bed.wait_until("removal of the WAL segment", is_removed, deadlines.ARCHIVED)
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)
    log = f"journalctl -u patroni -o cat | grep 'restored log file \"{missed}\"'"
    assert bed.on(replica, log)


def test_the_wal_for_a_lost_replica_is_limited(cluster: None) -> None:
    assert bed.sql(bed.primary(), "SHOW max_slot_wal_keep_size") == "4GB"
