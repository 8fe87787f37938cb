"""Changed settings are rolled out member by member, and invalid ones are refused."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.settings import PATRONICTL, parameters, values

# A replica that has lost its primary reads WAL from the archive. It is running, too.
UP = ("running", "streaming", "in archive recovery")


@contextmanager
def watching_members() -> Iterator[list[int]]:
    """Record how many members are down at the same time, until the block ends."""
    down: list[int] = []
    done = threading.Event()

    def watch() -> None:
        while not done.is_set():
            members = bed.members()
            if len(members) == 3:
                states = [member["state"] for member in members.values()]
                down.append(sum(state not in UP for state in states))

    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield down
    finally:
        done.set()
        thread.join()


def lower_while_postmaster_hangs(node: str) -> None:
    """Lower max_connections while a stopped postmaster cannot read its configuration."""
    cached = "cat /data/pgdata/patroni.dynamic.json"
    bed.on(node, "kill -STOP $(head -n 1 /data/pgdata/postmaster.pid)")
    try:
        bed.on(node, f"{PATRONICTL} edit-config --force -p max_connections=100 pgha")
        bed.wait_until(
            "Patroni's reload of PostgreSQL",
            lambda: (
                json.loads(bed.on(node, cached))["postgresql"]["parameters"]["max_connections"]
                == 100
            ),
            deadlines.SERVICE_BACK,
        )
    finally:
        bed.on(node, "kill -CONT $(head -n 1 /data/pgdata/postmaster.pid)")


@pytest.mark.long
def test_a_parameter_that_needs_a_restart_takes_down_one_member_at_a_time(cluster: None) -> None:
    before = bed.primary()
    with watching_members() as down:
        run = bed.deploy("--data", parameters(max_connections=120))
    assert values("max_connections") == {"120"}
    assert max(down) <= 1
    assert bed.primary() != before, "the primary must switch over instead of restarting"
    assert "Restart members with pending restarts" in run.changes
    # When it is lowered, no standby may have a lower value than the primary. The primary has to
    # restart, too, although Patroni does not report a pending restart here.
    lower_while_postmaster_hangs(bed.primary())
    with watching_members() as down:
        bed.deploy()
    assert values("max_connections") == {"100"}
    assert max(down) <= 1
    assert bed.deploy().changes == []


@pytest.mark.long
def test_a_deploy_removes_only_parameters_that_the_settings_had(cluster: None) -> None:
    bed.deploy("--data", parameters(log_min_duration_sample="500ms"))
    assert values("log_min_duration_sample") == {"500ms"}
    bed.on("node1", f"{PATRONICTL} edit-config --force -p log_temp_files=0 pgha")
    run = bed.deploy()
    assert "log_min_duration_sample: '500ms' -> (not set)" in run.stderr
    bed.wait_until(
        "a reload of PostgreSQL", lambda: values("log_min_duration_sample") == {"-1"}, 60
    )
    assert values("log_temp_files") == {"0"}
    bed.on("node1", f"{PATRONICTL} edit-config --force -p log_temp_files=null pgha")
    assert bed.deploy().changes == []


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"shared_preload_libraries": "none"}, 'could not access file "none"'),
        ({"shared_buffers": "900GB"}, "MiB of shared memory, but node"),
    ],
)
def test_parameters_with_which_postgresql_does_not_start_are_refused(
    cluster: None, changes: dict[str, str], message: str
) -> None:
    run = bed.pyinfra("deploy.py", "-y", "--data", parameters(**changes))
    assert run.code == 1
    assert message in run.stderr
    assert "Starting operation" not in run.stderr


def test_a_wrong_parameter_can_be_taken_back(cluster: None) -> None:
    # The record makes this a value of the last deploy, so that the next one has to remove it.
    wrong = {"postgresql": {"parameters": {"shared_preload_libraries": "none"}}}
    patch = json.dumps(wrong | {"pgha_applied": wrong})
    bed.on("node1", f"{PATRONICTL} edit-config --quiet --force --apply -", stdin=patch)
    for node in bed.NODES:
        bed.on(node, "systemctl restart --no-block patroni")
    bed.wait_until(
        "all members to be down",
        lambda: {member["state"] for member in bed.members().values()}.isdisjoint(UP),
        deadlines.FAILOVER,
    )
    assert "shared_preload_libraries: 'none' -> 'pg_stat_statements'" in bed.deploy().stderr
    assert values("shared_preload_libraries") == {"pg_stat_statements"}


@pytest.mark.long
def test_a_logical_slot_keeps_wal_level(cluster: None) -> None:
    bed.deploy("--data", parameters(wal_level="logical"))
    bed.sql(bed.primary(), "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
    run = bed.pyinfra("deploy.py", "-y")
    assert run.code == 1
    assert "has the logical replication slot cdc" in run.stderr
    assert "Starting operation" not in run.stderr
    bed.sql(bed.primary(), "SELECT pg_drop_replication_slot('cdc')")
    bed.deploy()
    assert values("wal_level") == {"replica"}


@pytest.mark.long
def test_etcd_members_restart_one_at_a_time(cluster: None) -> None:
    def start_times() -> list[str]:
        command = "systemctl show -p ExecMainStartTimestampMonotonic --value etcd"
        return [bed.on(node, command) for node in bed.NODES]

    before = start_times()
    run = bed.deploy("--data", "etcd_heartbeat_ms=120")
    assert run.changes.count("Join or restart etcd members, one at a time") == 3
    assert all(old != new for old, new in zip(before, start_times(), strict=True))
    bed.deploy()


@pytest.mark.long
@pytest.mark.parametrize(
    ("data", "message"),
    [
        ("patroni_retry_timeout=9", "patroni_loop_wait + 2 * patroni_retry_timeout (21 s)"),
        ("patroni_tll=30", "Did you mean patroni_ttl?"),
        ("postgresql_version=12", "15 to 19"),
    ],
)
def test_invalid_settings_are_refused(cluster: None, data: str, message: str) -> None:
    run = bed.pyinfra("deploy.py", "-y", "--data", data)
    assert run.code == 1
    assert message in run.stderr
    assert "Starting operation" not in run.stderr
    assert "Traceback" not in run.stderr
