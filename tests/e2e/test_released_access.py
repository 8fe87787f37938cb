"""One deploy repairs the access to a cluster of release 0.3.0. Each test continues the last one."""

import json
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg
import pytest

from pgha.model.tls import ServiceIdentity
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.testbed import control
from tests.testbed.hosts import gateway, subnet

pytestmark = pytest.mark.long
RELEASE = "c25e9d6c"
SETTINGS = {
    "postgresql_roles": {"app": {}, "hr": {}},
    "postgresql_databases": {"app": {}, "hr": {}},
    "postgresql_access_rules": [
        {"database": "app"},
        {"database": "hr", "networks": [subnet(bed.NAME)]},
        {"database": "app", "method": "cert"},
    ],
}
DATA = [f"--data={name}={json.dumps(value)}" for name, value in SETTINGS.items()]
LOCKED_OUT = "role hr in database hr (connected now)"
ETCD_RESTARTS = "restarts etcd, one member at a time\n    node1, node2 and node3: "
# An election takes up to two seconds, and a request that it interrupts times out after three.
ELECTION_SECONDS = 10


@pytest.fixture(scope="module", autouse=True)
def released() -> None:
    states.enter_installed(PGHA_SHARED="1")
    command = bed.command("deploy.py", "-y", *DATA)
    subprocess.run(command, cwd=control.release(RELEASE), check=True, timeout=deadlines.DEPLOY)


def connect(role: str, port: int = bed.RW, host: str = bed.VIRTUAL_IP) -> psycopg.Connection:
    return psycopg.connect(
        host=host, port=port, user=role, dbname=role, password=bed.secrets()[role],
        sslmode="require", autocommit=True,
    )  # fmt: skip


def accepting(service: str) -> list[str]:
    """Return the members whose peer port accepts the certificate of a service on node1."""
    identity = ServiceIdentity(service, "node1")
    curl = f"{bed.CURL} --http1.1 --cert {identity.certificate} --key {identity.key}"
    urls = {name: f"https://{bed.HOSTS[name].address}:2380/members" for name in bed.NODES}
    return [n for n in urls if "peerURLs" in bed.on("node1", f"{curl} {urls[n]}", check=False)]


def processes(*units: str) -> list[str]:
    show = f"systemctl show -p MainPID --value {' '.join(units)}"
    return [bed.on(name, show) for name in bed.NODES]


@contextmanager
def etcd_keeps_its_quorum() -> Iterator[None]:
    """A read needs the quorum. One of two members runs at any time."""
    read = f"{bed.ETCDCTL} --dial-timeout=1s --command-timeout=3s get quorum && echo yes"
    answers, is_done = [time.monotonic()], threading.Event()

    def watch() -> None:
        while not is_done.wait(0.5):
            if any(bed.on(name, read, check=False) for name in bed.NODES[:2]):
                answers.append(time.monotonic())

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        is_done.set()
        watcher.join()
    longest = max(b - a for a, b in zip(answers, [*answers[1:], time.monotonic()], strict=True))
    print(f"longest time between two answers of etcd: {longest:.1f} s")
    assert longest < ELECTION_SECONDS


def test_the_release_has_these_ways() -> None:
    connect("hr").close()
    assert accepting("pgbouncer") == bed.NODES
    assert "pgbackrest" not in bed.on("node1", "systemd-tmpfiles --cat-config")


def test_a_run_without_a_member_does_not_restart_etcd() -> None:
    """The others would reject the certificate that this member still has."""
    before = processes("etcd")
    run = bed.deploy(*DATA, "--exclude=node3", "--data=phases=certificates,etcd")
    assert "restarts etcd" not in run.stderr
    assert processes("etcd") == before
    assert accepting("etcd") == bed.NODES


def test_one_deploy_closes_them_and_restarts_only_etcd() -> None:
    def others() -> list[str]:
        started = (bed.sql(name, "SELECT pg_postmaster_start_time()") for name in bed.NODES)
        return [bed.primary(), *started, *processes("patroni", "haproxy", "pgbouncer")]

    before = others()
    with connect("hr"), connect("hr", bed.POOLED) as pooled, connect("app") as session:
        pooled.execute("SELECT")
        with etcd_keeps_its_quorum():
            plan = bed.deploy(*DATA).stderr.partition(bed.STARTING)[0]
        session.execute("CREATE TEMP TABLE continues ()")
    print(plan[plan.index("This deploy of") :])
    assert others() == before
    assert ETCD_RESTARTS in plan
    assert LOCKED_OUT in plan
    assert plan.count(" in database ") == 1
    assert "rule 3 of postgresql_access_rules can never match" in plan
    for port in (bed.RW, bed.POOLED):
        with pytest.raises(psycopg.OperationalError, match=r"pg_hba\.conf rejects"):
            connect("hr", port).execute("SELECT")
    connect("hr", 5432, bed.HOSTS[bed.primary()].address).close()
    assert (accepting("pgbouncer"), accepting("etcd")) == ([], bed.NODES)


def test_a_second_deploy_changes_and_announces_nothing() -> None:
    run = bed.deploy(*DATA)
    assert run.changes == []
    assert "has no new settings" in run.stderr


def test_no_other_user_can_take_the_directory_of_pgbackrests_locks() -> None:
    """After a boot, systemd creates it before any user can log in."""
    for name in bed.HOSTS:
        assert bed.on(name, "stat -c '%a %U' /tmp/pgbackrest") == "700 postgres"
    bed.TARGET.control.power("pgbackrest", "stop")
    bed.TARGET.control.power("pgbackrest", "start")
    logins = "systemctl is-active systemd-user-sessions"
    bed.wait_until("logins", lambda: bed.on("pgbackrest", logins, check=False) == "active")
    stop = "runuser -u nobody -- sh -c 'mkdir -p /tmp/pgbackrest && touch /tmp/pgbackrest/all.stop'"
    assert "Permission denied" in bed.on("pgbackrest", f"{stop} 2>&1", check=False)


def test_logs_show_pooled_logins_and_commands_for_replication() -> None:
    connect("app", bed.POOLED, bed.HOSTS["node1"].address).close()
    line = rf"app/app@{gateway(bed.NAME).removesuffix('/32')}:\d+ login attempt"
    log = "journalctl -u pgbouncer -n 200"
    bed.wait_until("the line", lambda: re.search(line, bed.on("node1", log)))
    assert bed.sql(bed.primary(), "SHOW log_replication_commands") == "on"


def test_a_member_that_has_lost_its_data_joins_again() -> None:
    bed.on("node3", f"systemctl stop etcd && rm -r {bed.TARGET.cluster.etcd.data_dir}/member")
    with etcd_keeps_its_quorum():
        bed.deploy(*DATA, "--limit=node3", "--data=phases=etcd")
    assert (accepting("pgbouncer"), accepting("etcd")) == ([], bed.NODES)
