"""A subscriber of logical replication has exactly the rows of the primary, whatever happens to it.

--changes is how often the primary changes: every second time by a switchover, otherwise because
its host is lost.
"""

import json
import os
from contextlib import ExitStack

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import page
from tests.e2e.support.restores import Writer, fail_over, rows, union, writing
from tests.e2e.support.settings import parameters
from tests.e2e.support.subscriber import START, on_subscriber, received

pytestmark = pytest.mark.long

CHANGES = int(os.environ.get("PGHA_CHANGES", "4"))


def settings(slot: dict[str, str]) -> list[str]:
    """Return the options for a role and a slot of a subscriber."""
    is_dropped = "state" in slot
    cdc = slot if is_dropped else {"replication": True}
    readers = {"schemas": {"public": {"read": [] if is_dropped else ["cdc"]}}}
    database = {**readers, "slots": {"cdc": slot}}
    return [
        "--data",
        parameters(wal_level="logical"),
        *page({"app": {}, "cdc": cdc}, {"app": database}),
    ]


@pytest.fixture(scope="module")
def slot(deployed: None) -> None:
    """A slot from the settings, and an empty PostgreSQL for the subscriber."""
    # PostgreSQL 17 needs the publication for the first change that the slot contains.
    bed.sql(bed.primary(), "\\connect app\nCREATE PUBLICATION cdc")
    bed.deploy(*settings({}))
    on_subscriber(START)


def subscribe() -> None:
    """Subscribe to the table of the writers, through HAProxy."""
    bed.sql(bed.primary(), "\\connect app\nALTER PUBLICATION cdc SET TABLE written")
    connection = (
        f"host={bed.HOSTS['haproxy'].address} port={bed.RW} dbname=app user=cdc"
        f" password={bed.secrets()['cdc']} sslmode=verify-full sslrootcert=/etc/pgha/ca.crt"
    )
    received(
        "CREATE TABLE written (id int);"  # without a primary key, so that it accepts a row twice
        f"CREATE SUBSCRIPTION cdc CONNECTION '{connection}' PUBLICATION cdc"
        " WITH (slot_name = cdc, create_slot = false, failover = true)"
    )
    is_ready = "SELECT srsubstate FROM pg_subscription_rel"
    bed.wait_until("the first copy", lambda: received(is_ready) == ["r"], deadlines.COMMAND)


def replicas_have_copies() -> bool:
    copies = "SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary"
    return all(bed.sql(node, copies) == "1" for node in bed.NODES if node != bed.primary())


def compare(writers: list[Writer]) -> None:
    """Stop writing for a moment, and compare the subscriber's rows with those of the primary."""
    with ExitStack() as held:
        for writer in writers:
            held.enter_context(writer.lock)
        expected = rows()
        assert union(writer.acknowledged for writer in writers) <= expected
        bed.wait_until(
            "the subscriber to catch up",
            lambda: len(received()) >= len(expected),
            deadlines.REJOIN,
        )
        assert sorted(map(int, received())) == sorted(expected)


def test_a_subscriber_misses_nothing_when_the_primary_changes(slot: None, cluster: None) -> None:
    with writing() as writers:
        subscribe()
        for number in range(CHANGES):
            bed.wait_until("copies of the slot", replicas_have_copies, deadlines.REJOIN)
            if number % 2:
                fail_over()
            else:
                run = bed.pyinfra("day2/switchover.py", "-y")
                assert run.code == 0, run.stderr[-3000:]
            compare(writers)
            print(f"{number + 1} changes of the primary, {len(received())} rows")


def test_a_replica_that_lagged_too_far_stops_no_subscriber(slot: None, cluster: None) -> None:
    """Its own slot becomes invalid, and PostgreSQL 17 would still make subscribers wait for it."""
    primary = bed.primary()
    replica = next(node for node in bed.NODES if node != primary)
    senders = "SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE 'node%'"
    write = "SELECT pg_logical_emit_message(true, 'test', repeat('x', 1000000))"
    limits = ("max_slot_wal_keep_size", "wal_keep_size")
    bed.sql(primary, "".join(f"ALTER SYSTEM SET {name} = '64MB';" for name in limits))
    bed.sql(primary, "SELECT pg_reload_conf()")
    bed.docker("pause", bed.container(replica))
    try:
        bed.wait_until("the lag", lambda: bed.sql(primary, senders) == "1", deadlines.REJOIN)
        bed.sql(primary, f"{write} FROM generate_series(1, 150)")
        end = bed.sql(primary, "SELECT pg_current_wal_lsn()")
        # Otherwise, the subscriber's slot would become invalid, too.
        has_read = f"SELECT restart_lsn >= '{end}' FROM pg_replication_slots WHERE plugin <> ''"
        bed.wait_until(
            "the subscriber",
            lambda: bed.sql(primary, f"SELECT pg_log_standby_snapshot(); {has_read}").endswith("t"),
            deadlines.REJOIN,
        )
        bed.sql(primary, "SELECT pg_switch_wal()")
        bed.sql(primary, "CHECKPOINT")
    finally:
        bed.docker("unpause", bed.container(replica))
        bed.sql(primary, "".join(f"ALTER SYSTEM RESET {name};" for name in limits))
        bed.sql(primary, "SELECT pg_reload_conf()")
    bed.wait_until("streaming", bed.healthy, deadlines.REJOIN)
    bed.sql(primary, "\\connect app\nINSERT INTO written VALUES (-1)")
    bed.wait_until("the new row", lambda: "-1" in received(), deadlines.COMMAND)


def test_a_slot_that_retains_wal_is_reported(slot: None, cluster: None) -> None:
    """The subscriber is away, and the slot may retain at most 64 MiB."""
    received("ALTER SUBSCRIPTION cdc DISABLE")
    write = "SELECT pg_logical_emit_message(true, 'test', repeat('x', 1000000))"
    bed.sql(bed.primary(), f"{write} FROM generate_series(1, 40)")
    run = bed.pyinfra(
        "verify.py", "-y", "--data", "verify_format=json", *settings({}),
        "--data", "postgresql_max_slot_wal_keep_mib=64",
    )  # fmt: skip
    results = {check["name"]: check for check in json.loads(run.stdout)["checks"]}
    assert "MiB of WAL, and is lost at 64 MiB" in results["slots"]["evidence"]


def test_the_slot_is_dropped(cluster: None, slot: None) -> None:
    on_subscriber("cd /tmp; pg_ctl -D subscriber -m immediate stop")
    bed.deploy(*settings({"state": "absent"}))
    assert "cdc" not in bed.sql(bed.primary(), "SELECT slot_name FROM pg_replication_slots").split()
