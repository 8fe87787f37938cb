"""Members that leave the inventory, were set back, or have settings of their own."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.restores import replace_hosts
from tests.e2e.support.settings import parameters, values

ETCD_DATA = "/var/lib/etcd/pgha/member"


def replica() -> str:
    """Return the last database host that is not the primary."""
    return next(node for node in reversed(bed.NODES) if node != bed.primary())


def healthy_etcd_members() -> int:
    health = bed.on("node1", f"{bed.ETCDCTL} endpoint health --cluster 2>&1", check=False)
    return health.count("is healthy")


def deploy_with(folder: Path, inventory: str, *arguments: str) -> bed.Run:
    """Deploy with another inventory; `_group` in it returns the hosts of a group."""
    shutil.copytree(bed.ROOT / "inventories" / "group_data", folder / "group_data")
    (folder / "docker.py").write_text(f"from inventories.docker import _group\n{inventory}")
    run = subprocess.run(
        [sys.executable, "-m", "pyinfra", str(folder / "docker.py"), "deploy.py", "-y", *arguments],
        cwd=bed.ROOT, capture_output=True, text=True, timeout=deadlines.DEPLOY,
    )  # fmt: skip
    return bed.Run(run.returncode, run.stdout, run.stderr)


def test_a_user_postgres_with_an_ordinary_uid_keeps_its_shared_memory(cluster: None) -> None:
    """The state `deployed` has this user."""
    assert bed.on("node3", "id -u postgres") == "1500"
    bed.on("node3", "runuser -l postgres -c true")
    bed.wait_until(
        "the end of the session",
        lambda: "postgres" not in bed.on("node3", "loginctl list-users --no-legend"),
        deadlines.SERVICE_BACK,
    )
    assert bed.sql("node3", "SELECT 1") == "1"


def test_an_inventory_without_the_primary_is_refused(cluster: None, tmp_path: Path) -> None:
    inventory = (
        "etcd, haproxy, pgbackrest = map(_group, ('etcd', 'haproxy', 'pgbackrest'))\n"
        f"postgres = [host for host in _group('postgres') if host[0] != {bed.primary()!r}]\n"
    )
    for name, limit in {"all": [], "proxies": ["--limit", "haproxy"]}.items():
        run = deploy_with(tmp_path / name, inventory, *limit)
        assert f"{bed.primary()} is the primary, but is not in the group postgres" in run.stderr
        assert bed.STARTING not in run.stderr
        assert run.code != 0


@pytest.mark.long
def test_a_rule_reaches_the_other_hosts_while_an_etcd_member_is_down(cluster: None) -> None:
    rules = 'postgresql_access_rules=[{}, {"role": "app", "networks": ["10.9.0.0/16"]}]'
    victim = replica()
    bed.on(victim, "systemctl stop etcd")
    try:
        bed.deploy("--exclude", victim, "--data", rules)
        for node in bed.NODES:
            has_rule = "10.9.0.0/16" in bed.on(node, "cat /data/pgdata/pg_hba.conf")
            assert has_rule == (node != victim), node
    finally:
        bed.deploy()
    assert healthy_etcd_members() == 3


@pytest.mark.long
def test_an_etcd_member_that_was_set_back_is_replaced(cluster: None) -> None:
    victim = replica()
    bed.on(victim, f"systemctl stop etcd && cp -a {ETCD_DATA} /root/old && systemctl start etcd")
    put = f"{bed.ETCDCTL} --endpoints https://{bed.HOSTS[victim].address}:2379 put /test/set-back"
    bed.on(victim, f"for i in $(seq 20); do {put} $i; done")
    bed.on(victim, f"systemctl stop etcd && rm -r {ETCD_DATA} && mv /root/old {ETCD_DATA}")
    bed.on(victim, "systemctl start --no-block etcd")
    bed.wait_until(
        "etcd's panic",
        lambda: bed.on(victim, "journalctl -qu etcd -g 'raft log corrupted' -n 1", check=False),
        deadlines.SERVICE_BACK,
    )
    run = bed.deploy()
    assert run.changes == [
        "Remove outdated etcd data", "Join or restart etcd members, one at a time",
        "Wait for a healthy etcd",
    ]  # fmt: skip
    assert healthy_etcd_members() == 3
    bed.on("node1", f"{bed.ETCDCTL} del /test/set-back")


@pytest.mark.long
def test_timeouts_and_foreign_parameters_leave_the_cluster_alone(cluster: None) -> None:
    primary = bed.primary()
    started = bed.sql(primary, "SELECT pg_postmaster_start_time()")
    bed.sql(primary, "ALTER SYSTEM SET max_connections = 50")
    try:
        run = bed.deploy("--data", parameters(idle_session_timeout="5s"))
        assert "ALTER SYSTEM has set: max_connections" in run.stderr
        assert bed.sql(primary, "SELECT pg_postmaster_start_time()") == started
        assert values("idle_session_timeout") == {"0"}
        with bed.connect(bed.RW) as session:
            assert session.execute("SHOW idle_session_timeout").fetchone() == ("5s",)
        assert bed.deploy("--data", parameters(idle_session_timeout="5s")).changes == []
    finally:
        bed.sql(primary, "ALTER SYSTEM RESET max_connections")
        bed.deploy()
    assert bed.primary() == primary


@pytest.mark.long
def test_a_host_with_another_name_replaces_a_lost_one(cluster: None, tmp_path: Path) -> None:
    lost, new = replica(), bed.OUTSIDER
    inventory = f"""
def _with_new(group):
    data = {{"address": {new.address!r}, "ssh_hostname": {new.address!r}}}
    return [
        ({new.name!r}, values | data) if name == {lost!r} else (name, values)
        for name, values in _group(group)
    ]

etcd, postgres = _with_new("etcd"), _with_new("postgres")
haproxy, pgbackrest = _group("haproxy"), _group("pgbackrest")
"""
    bed.docker("kill", bed.container(lost))
    bed.wait_until("the end of its TTL", lambda: lost not in bed.members(), deadlines.FAILOVER)
    try:
        run = deploy_with(tmp_path / "new", inventory)
        assert run.code == 0, run.stderr[-4000:]
        assert healthy_etcd_members() == len(bed.NODES)
        bed.wait_until("streaming on the new host", bed.healthy, deadlines.REJOIN)
        assert new.name in bed.members()
    finally:
        replaced = replace_hosts(lost)
        bed.on(new.name, "systemctl disable --now patroni etcd", check=False)
    bed.deploy(*replaced)
    assert healthy_etcd_members() == len(bed.NODES)
    bed.docker("rm", "-f", new.container)
    bed.up()
