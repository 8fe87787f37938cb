"""No guard refuses a command during an outage that this command is there to end."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from pgha.chaos import steps
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken
from tests.e2e.support.needs import roles
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster", "foreign_server")]
SSH = "systemctl stop ssh.socket ssh", "systemctl start ssh"
FULL_TMP = (
    "mount -t tmpfs -o size=4k,mode=1777 tmpfs /tmp; cat /dev/zero >/tmp/full 2>/dev/null; true",
    "umount -l /tmp",
)
SESSIONS = (
    "systemd-run --unit test-sessions -p User=postgres sh -c"
    " 'while :; do psql -c \"SELECT pg_sleep(600)\" & sleep 0.05; done';"
    " while runuser -u postgres -- psql -c '' 2>/dev/null; do sleep 1; done",
    "systemctl stop test-sessions",
)
# By outage: how to break the primary and the repository host, and how to repair them.
OF_PRIMARY = {
    "no SSH": {"primary": SSH},
    "no SSH and no repository": {"primary": SSH, "pgbackrest": SSH},
    "no free connection": {"primary": SESSIONS},
    "full /tmp": {"primary": FULL_TMP},
}


@pytest.fixture(scope="module")
def foreign_server(deployed: None) -> None:
    """With it, each member looks for files that no host has."""
    create = "CREATE EXTENSION postgres_fdw; CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw"
    bed.sql(bed.primary(), create)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as repairs:
        yield repairs


def started(node: str) -> str:
    return bed.sql(node, "SELECT pg_postmaster_start_time()")


def cut_off(stack: ExitStack, replicas: list[str]) -> None:
    steps.isolate_from_primary(bed.TARGET, replicas)
    stack.callback(steps.RECONNECT, bed.TARGET, replicas)
    bed.wait_until(
        "the end of their streaming",
        lambda: all(bed.members()[name]["state"] != "streaming" for name in replicas),
        deadlines.SERVICE_BACK,
    )


@pytest.mark.parametrize("outage", OF_PRIMARY)
def test_a_switchover_leaves_a_primary_in_trouble(stack: ExitStack, outage: str) -> None:
    primary, replicas = roles()
    for host, commands in OF_PRIMARY[outage].items():
        stack.enter_context(broken(host.replace("primary", primary), *commands))
    # Without a connection, the pools cannot be paused, so their clients may get errors.
    options = ["--anyway"] if outage == "no free connection" else []
    output = pgha("switchover", "-y", *options)
    assert "cannot switch over" not in output
    assert bed.primary() in replicas


def test_a_member_with_a_full_disk_restarts(stack: ExitStack) -> None:
    _, (replica, _) = roles()
    before = started(replica)
    stack.enter_context(broken(replica, *FULL_TMP))
    pgha("restart", replica, "-y")
    assert started(replica) != before


def test_a_replica_that_does_not_stream_reboots(stack: ExitStack) -> None:
    _, (replica, _) = roles()
    cut_off(stack, [replica])
    bed.on(replica, "touch /run/before")
    pgha("reboot", replica, "-y")
    assert not bed.on(replica, "ls /run/before", check=False)


def test_the_override_keeps_the_pooled_sessions(stack: ExitStack) -> None:
    primary, (candidate, _) = roles()
    stack.enter_context(broken(primary, "systemctl disable patroni", "systemctl enable patroni"))
    assert "add --anyway" in pgha("switchover", candidate, "-y", status=1)
    session = stack.enter_context(bed.connect(bed.POOLED))
    session.execute("SELECT 1")
    assert "would not start after a reboot" in pgha("switchover", candidate, "--anyway", "-y")
    assert session.execute("SELECT pg_is_in_recovery()").fetchone() == (False,)
    assert bed.primary() == candidate
