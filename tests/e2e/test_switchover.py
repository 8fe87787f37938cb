"""A switchover moves the primary if all members that answer are healthy, or is refused."""

import json
import socket

from pgha.chaos import steps
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import pgha


def switchover(*arguments: str) -> bed.Run:
    return bed.pyinfra("day2/switchover.py", "-y", *arguments)


def replicas() -> list[str]:
    primary = bed.primary()
    return [node for node in bed.NODES if node != primary]


def test_a_switchover_moves_the_primary_to_the_candidate(cluster: None) -> None:
    old, new = bed.primary(), replicas()[-1]
    bed.sql(old, "CREATE UNLOGGED TABLE carts AS SELECT 1; CREATE UNLOGGED TABLE unused ()")
    run = switchover("--data", f"candidate={new}")
    assert run.code == 0, run.stderr[-4000:]
    assert "lose their rows: public.carts in postgres." in run.stderr
    assert f"switching over from {old} to {new}" in run.stderr
    assert bed.primary() == new
    # A switchover ends when both replicas stream. `patronictl list` may be a few seconds old.
    assert bed.sql(new, "SELECT count(*) FROM pg_stat_replication") == "2"
    with bed.connect(bed.RW) as connection:
        connection.execute("SELECT pg_logical_emit_message(true, 'test', 'write')")
    assert bed.deploy().changes == []
    assert bed.primary() == new


def test_the_history_and_why_name_who_has_asked(cluster: None) -> None:
    new = replicas()[0]
    assert switchover("--data", f"candidate={new}").code == 0
    run = json.loads(pgha("history", "--json"))["runs"][-1]
    assert (run["task"], run["result"]) == ("switchover", "succeeded")
    assert f"--data candidate={new}" in run["command"]
    assert {*bed.NODES} <= {*run["hosts"]}
    assert run["id"] in bed.on(new, "journalctl -t pgha-history _UID=0 -o cat")
    assert f"@{socket.gethostname()}`started" in "".join(pgha("why").split())

    pgha("psql", "-c", "SELECT 'hunter2'")
    run = json.loads(pgha("history", "--json"))["runs"][-1]
    assert (run["command"], run["result"]) == ("pgha psql ...", "succeeded")


def test_a_switchover_is_refused_while_a_replica_does_not_stream(cluster: None) -> None:
    primary, behind = bed.primary(), replicas()[0]
    steps.isolate_from_primary(bed.TARGET, [behind])
    try:
        bed.wait_until(
            "the end of its streaming",
            lambda: bed.members()[behind]["state"] != "streaming",
            deadlines.SERVICE_BACK,
        )
        run = switchover()
        assert run.code == 1
        assert f"cannot switch over: {behind} is not streaming" in run.stderr
        assert "HINT" in run.stderr
        assert bed.primary() == primary
    finally:
        steps.RECONNECT(bed.TARGET, [behind])
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)


def test_a_switchover_warns_and_continues_while_a_replica_is_down(cluster: None) -> None:
    old, (lost, *others) = bed.primary(), replicas()
    bed.on(lost, "systemctl stop patroni")
    try:
        run = switchover()
        assert run.code == 0, run.stderr[-4000:]
        assert f"While {old} is down, commits have no second copy" in run.stderr
        assert bed.primary() in others
        assert ("suspending strict durability" in run.stderr, bed.is_strict(old)) == (True, True)
    finally:
        bed.on(lost, "systemctl start patroni")
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)


def test_a_switchover_to_an_unknown_candidate_is_refused(cluster: None) -> None:
    primary = bed.primary()
    run = switchover("--data", "candidate=node9")
    assert run.code == 1
    assert "there is no member node9" in run.stderr
    assert bed.primary() == primary
