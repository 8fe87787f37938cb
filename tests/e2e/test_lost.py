"""Recovery after the loss of the repository host, or of every database host."""

import json

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal, info, switch_wal
from tests.e2e.support.checks import verify
from tests.e2e.support.restores import CONFIRM, OLD, replace_hosts, rows, writing

pytestmark = [pytest.mark.backup, pytest.mark.long]
SYSTEM = (
    "cd / && runuser -u postgres -- psql -XAtqc 'SELECT system_identifier FROM pg_control_system()'"
)


def test_a_deploy_recreates_a_lost_repository(cluster: None) -> None:
    replaced = replace_hosts("pgbackrest")
    bed.deploy(*replaced)
    assert [backup["type"] for backup in info()["backup"]] == ["full"]
    archive_wal()
    bed.on("pgbackrest", "systemctl start pgha-check@verify pgha-check@restore-test")
    code, checks = verify()
    assert code == 0, checks
    assert bed.deploy().changes == []


def test_a_deploy_refuses_to_create_a_new_repository_when_its_disk_is_not_mounted(
    cluster: None,
) -> None:
    bed.on("pgbackrest", "mv /data/pgbackrest /data/unmounted")
    try:
        refused = bed.pyinfra("deploy.py", "-y")
        assert refused.code != 0
        assert "the repository /data/pgbackrest on pgbackrest is missing" in refused.stderr
        assert bed.on("pgbackrest", "ls -d /data/pgbackrest", check=False) == ""
    finally:
        bed.on("pgbackrest", "mv /data/unmounted /data/pgbackrest")
    assert bed.deploy().changes == []


def test_a_deploy_without_any_data_is_refused_while_etcd_remembers_the_cluster(
    cluster: None,
) -> None:
    """Patroni would wait forever for the member that has the data."""
    for node in bed.NODES:
        bed.on(node, "systemctl stop patroni && mv /data/pgdata /data/unmounted")
    try:
        refused = bed.pyinfra("deploy.py", "-y", "--data", f"new_data={','.join(bed.NODES)}")
        assert refused.code != 0
        assert "no database host has data, but etcd has the state of" in refused.stderr
    finally:
        for node in bed.NODES:
            bed.on(node, "mv /data/unmounted /data/pgdata && systemctl start --no-block patroni")


def test_the_cluster_is_restored_after_the_loss_of_every_database_host(cluster: None) -> None:
    with writing() as writers:
        bed.wait_until("writes", lambda: len(writers[0].acknowledged) > 50, deadlines.SERVICE_BACK)
    committed = {row for writer in writers for row in writer.acknowledged}
    archive_wal()
    backups = len(info()["backup"])
    replaced = replace_hosts(*bed.NODES)
    refused = bed.pyinfra("deploy.py", "-y", *replaced)
    assert refused.code != 0
    assert "no database host has data, but pgbackrest has backups of pgha" in refused.stderr
    bed.deploy(*replaced, "--data", "bootstrap=empty")
    # The new, empty cluster does not change the repository.
    switch_wal()
    assert len(info()["backup"]) == backups
    run = bed.pyinfra("day2/restore.py", "-y", "--data", "target=latest", *CONFIRM)
    assert run.code == 0, run.stderr[-6000:]
    assert "another database, which is running now" in run.stderr
    assert rows() == committed
    assert json.loads(bed.on(bed.primary(), SYSTEM)) == info()["db"][-1]["system-id"]
    assert bed.deploy().changes == []
    for node in bed.NODES:
        bed.on(node, f"rm -rf {OLD}")
