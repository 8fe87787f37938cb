"""All health checks pass on a healthy cluster, and each one can fail."""

import json
import re

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken, verify

pytestmark = pytest.mark.el


@pytest.mark.smoke
def test_all_checks_pass_on_a_healthy_cluster(cluster: None) -> None:
    code, checks = verify()
    assert code == 0
    assert set(checks.values()) <= {"ok", "warning"}
    assert {"etcd", "patroni", "writes", "reads", "archiving", "backup", "firewall"} <= set(checks)
    assert checks["certificates"] == "ok"


def test_results_are_printed_as_a_table(cluster: None) -> None:
    run = bed.pyinfra("verify.py", "-y")
    assert run.code == 0
    assert re.search("CHECK +RESULT +EVIDENCE", run.stdout)
    assert bed.secrets()["app"] not in run.stdout + run.stderr


FAULTS = {
    "etcd": ("node2", "systemctl stop etcd", "systemctl start etcd"),
    "backup": (
        "pgbackrest",
        "systemctl stop pgbackrest-backup@full.timer",
        "systemctl start pgbackrest-backup@full.timer",
    ),
    "firewall": (
        "node1",
        "systemctl stop pgha-firewall && nft delete table inet pgha",
        "systemctl start pgha-firewall",
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("check", FAULTS)
def test_a_check_fails_when_its_component_is_broken(cluster: None, check: str) -> None:
    with broken(*FAULTS[check]):
        code, checks = verify()
    assert code != 0
    assert checks[check] == "failed"


@pytest.mark.long
def test_a_lost_replica_does_not_hide_the_other_results(cluster: None) -> None:
    victim = next(node for node in bed.NODES if node != bed.primary())
    bed.docker("kill", "-s", "KILL", bed.HOSTS[victim].container)
    try:
        code, checks = verify()
    finally:
        bed.docker("start", bed.HOSTS[victim].container)
    assert code != 0
    assert checks["hosts"] == checks["patroni"] == "failed"
    assert checks["writes"] == checks["archiving"] == "ok"
    bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)


@pytest.mark.long
def test_a_missing_directory_of_a_tablespace_is_named(cluster: None) -> None:
    directory = "install -d -o postgres -g postgres -m 700 /srv/far"
    primary = bed.primary()
    bed.on(primary, directory)
    # The replicas may crash before they confirm this commit.
    bed.sql(primary, "SET synchronous_commit = local; CREATE TABLESPACE far LOCATION '/srv/far'")
    replicas = [node for node in bed.NODES if node != primary]
    try:
        bed.wait_until("replicas that are down", lambda: not bed.healthy(), deadlines.FAILOVER)
        run = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json")
    finally:
        for node in replicas:
            bed.on(node, directory)
    evidence = {check["name"]: check["evidence"] for check in json.loads(run.stdout)["checks"]}
    assert 'directory "/srv/far" does not exist' in evidence["patroni"]
    assert f"{replicas[0]} does not have /srv/far" in evidence["tablespaces"]
    bed.wait_until("streaming replicas", bed.healthy, deadlines.REJOIN)
    bed.sql(primary, "DROP TABLESPACE far")


@pytest.mark.long
def test_commits_of_a_role_that_do_not_wait_are_reported(cluster: None) -> None:
    bed.sql(bed.primary(), "ALTER ROLE app SET synchronous_commit = off")
    try:
        code, checks = verify("--limit", "postgres")
    finally:
        bed.sql(bed.primary(), "ALTER ROLE app RESET synchronous_commit")
    assert (code, checks["parameters"]) == (1, "failed")
