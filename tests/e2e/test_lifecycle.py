"""The life of a cluster: it starts on one host, grows to five, shrinks, and is destroyed.

Each test continues with the cluster that the one before has left.
"""

import re
from collections.abc import Iterator, Sequence

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder, writing
from tests.e2e.support.sampling import sample

pytestmark = pytest.mark.long

PROXIES = {"haproxy": "haproxy haproxy2", "pgbackrest": "pgbackrest"}
# What a host has, except for logs, caches, and the state of systemd and the package manager.
SURVEY = """
{ dpkg-query -W -f '${Package}\\n' || rpm -qa --qf '%{NAME}\\n'; } 2>/dev/null | sed 's/^/package /'
dpkg-divert --list; apt-mark showhold
cut -d : -f 1 /etc/passwd | sed 's/^/user /'; cut -d : -f 1 /etc/group | sed 's/^/group /'
systemctl list-unit-files --no-legend | awk '$2 != "transient" { print "unit", $1, $2 }'
systemctl list-units --failed --no-legend
ss -Hlnt | awk '$4 !~ /^127.0.0.11:/ { print "port", $4 }'; ip -o -4 address | awk '{ print $4 }'
find /etc /usr/local /data /root /var/lib /var/spool /var/log /run/pgha* 2>/dev/null | grep -vE \\
  '^/var/(lib/(apt|dpkg|systemd|ucf|rpm|dnf)|log/(apt|journal|dpkg|alternatives|dnf|hawkey))'
"""


def survey(host: str) -> set[str]:
    return {*bed.on(host, SURVEY, check=False).splitlines()}


@pytest.fixture(scope="module")
def bare() -> dict[str, set[str]]:
    """What each host has before the first deploy."""
    states.enter_bare(PGHA_NODES="5")
    return {host: survey(host) for host in bed.HOSTS}


@pytest.fixture(scope="module")
def folder(bare: object, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Folder]:
    cluster = Folder(tmp_path_factory.mktemp("clusters") / "pgha")
    cluster.create(f"haproxy_virtual_ip = '{bed.VIRTUAL_IP}'")
    yield cluster
    print(cluster.inventory.read_text())


def changes(bare: dict[str, set[str]], host: str) -> list[str]:
    """Return what a host has gained or lost since before the first deploy."""
    return sorted(survey(host) ^ bare[host])


def etcd_members(host: str) -> list[str]:
    """Return the names of etcd's members, all of which have a vote."""
    rows = [row.split(", ") for row in bed.on(host, f"{bed.ETCDCTL} member list").splitlines()]
    assert {row[-1] for row in rows} == {"false"}, "a learner is left"
    return sorted(row[2] for row in rows)


def deploy(folder: Folder) -> str:
    """Return the output of a deploy, which its preview has predicted."""
    preview, output = folder.run("pgha plan"), folder.run("pgha deploy")
    assert ("would change nothing" in preview) == ("changed nothing" in output)
    return output


def refusal(folder: Folder) -> str:
    """Return the error with which both a deploy and its preview end."""
    preview, error = (folder.refused(f"pgha {c}").split("Error:")[1] for c in ("plan", "deploy"))
    assert preview.splitlines()[:2] == error.splitlines()[:2]
    return error


def require_settled(folder: Folder) -> None:
    """Require that all checks pass, and that a deploy changes nothing."""
    bed.wait_until("all checks", lambda: folder.shell("pgha check").returncode == 0, 120)
    assert "This deploy changed nothing." in deploy(folder)


def require_forgotten(folder: Folder, host: str, *staying: str) -> None:
    """Require that no firewall, login rule or slot of the hosts that stay is for a host."""
    files = "/etc/patroni /etc/haproxy /etc/pgha /etc/pgbackrest.conf ~postgres/.ssh"
    files += " /data/pgdata/pg_hba.conf /usr/local/sbin/pgha-firewall"
    mentions = f"grep -rlw {bed.HOSTS[host].address} {files}"
    for name in staying:
        assert bed.on(name, mentions, check=False) == "", name
        if name in bed.NODES:
            assert host not in bed.sql(name, "SELECT slot_name FROM pg_replication_slots").split()


# --- one host ---------------------------------------------------------------------------------


def test_one_host_has_a_database_a_pooler_and_backups(folder: Folder) -> None:
    only = "_nodes[:1]"
    folder.describe(["node1"], haproxy=only, pgbackrest=only, monitoring=only)
    deploy(folder)
    status = folder.run("pgha status")
    assert "This cluster is not highly available" in status
    assert "if node1 is lost, so are all backups" in status
    assert "Last backup: full" in status
    with writing(folder, bed.VIRTUAL_IP) as writes:
        require_settled(folder)
    assert writes.errors == []
    assert "no replica can take over" in folder.refused("pgha switchover")
    assert "it is the repository host" in folder.refused("pgha remove node1 -y")


def test_one_host_says_that_it_hangs(folder: Folder) -> None:
    bed.on("node1", "pkill -STOP -o -x postgres")
    hangs = "node1 cannot work: its PostgreSQL answers no new connection"
    bed.wait_until(hangs, lambda: hangs in bed.on("node1", "journalctl -u pgha-early-failover"))
    assert hangs in folder.refused("pgha status")
    bed.on("node1", "pkill -CONT -x postgres")
    bed.wait_until("its recovery", lambda: folder.shell("pgha status").returncode == 0)


def test_one_host_is_restored(folder: Folder) -> None:
    folder.sql("CREATE TABLE orders AS SELECT 7 AS id")
    before = folder.sql("SELECT clock_timestamp()")
    folder.sql("DROP TABLE orders")
    folder.run(f'pgha restore "{before}" --confirm pgha')
    assert folder.sql("SELECT id FROM orders") == "7"


# --- growing ----------------------------------------------------------------------------------


def test_a_deploy_grows_one_host_to_three(folder: Folder) -> None:
    proxies = "_nodes[:1] + _nodes[1:2]"
    folder.describe(
        bed.NODES[:3], haproxy=proxies, pgbackrest="pgbackrest", monitoring="pgbackrest"
    )
    folder.run("pgha plan")
    broken = "/etc/systemd/system/etcd.service.d/broken.conf"
    bed.on("node2", f"install -D /dev/stdin {broken}", stdin="[Service]\nExecStartPre=false\n")
    with writing(folder, bed.VIRTUAL_IP) as writes:
        folder.kill_when(
            lambda: bed.on("node2", "systemctl show -P NRestarts etcd") not in ("", "0"), "deploy"
        )
        bed.on("node1", f"{bed.ETCDCTL} endpoint health")  # although the second member is down
        bed.on("node2", f"rm {broken} && systemctl daemon-reload && systemctl restart etcd")
        deploy(folder)
    assert writes.errors == []
    assert etcd_members("node1") == ["node1", "node2", "node3"]
    timers = bed.on("node1", "systemctl list-timers --no-legend 'pgbackrest*' 'pgha*'")
    assert re.findall(r"\S+\.timer", timers) == ["pgha-verify-pages.timer"], "each member has it"
    bed.on("node1", "test -e /data/pgbackrest/backup/pgha/latest && rm -r /data/pgbackrest")
    assert "not highly available" not in folder.run("pgha status")
    require_settled(folder)


def test_haproxy_moves_to_hosts_of_its_own(folder: Folder) -> None:
    folder.describe(bed.NODES[:3], **PROXIES)
    command = "pgha remove node1,node2 --from haproxy"
    assert f"`{command}`" in refusal(folder)
    assert "cannot remove the last HAProxy host" in folder.refused(f"{command} -y")
    folder.inventory.write_text(f"{folder.inventory.read_text()}haproxy += _nodes[:2]\n")
    deploy(folder)
    with writing(folder, bed.VIRTUAL_IP):
        assert "Now delete it from that group" in folder.run(f"{command} -y")
    folder.describe(bed.NODES[:3], **PROXIES)
    assert bed.on("node1", "systemctl is-active haproxy patroni", check=False).split() == [
        "inactive", "active",
    ]  # fmt: skip


def test_a_deploy_grows_three_hosts_to_five(folder: Folder) -> None:
    folder.describe(bed.NODES, **PROXIES)
    with writing(folder, bed.VIRTUAL_IP) as writes:
        deploy(folder)
    assert writes.errors == []
    assert etcd_members("node1") == bed.NODES
    assert folder.sql("SHOW synchronous_standby_names").startswith("ANY 2")
    require_settled(folder)


# --- shrinking --------------------------------------------------------------------------------

SWITCHOVER = ("Switch over", bed.SWITCHING)
REMOVAL = (
    "Record the hosts that leave", *SWITCHOVER,
    "Stop HAProxy and PostgreSQL", "Drop the replication slots", "Remove etcd members",
    "Delete the data", "deploy.py | Configure the firewall", "deploy.py | Configure Patroni",
    "deploy.py | Configure HAProxy",
    "Remove the files of the services", "Remove the packages", "Remove the users",
)  # fmt: skip


def is_stable(names: Sequence[str] = ("node1", "node2", "node3")) -> bool:
    """Return whether some hosts are healthy, and there is a primary that answers."""
    members = bed.members()
    states = {members.get(name, {}).get("state") for name in names}
    leaders = [name for name, member in members.items() if member["role"] == "leader"]
    answers = any(bed.on(name, "echo up", check=False) for name in leaders)
    return answers and states <= {"running", "streaming"}


def test_two_hosts_with_the_primary_leave_although_steps_are_killed(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    if folder.primary() != "node5":
        folder.run("pgha switchover node5")
    assert "etcd would have 4 members" in folder.refused("pgha remove node5 -y")
    assert "nothing was changed" in folder.refused("pgha remove node4 node5")
    folder.describe(bed.NODES[:3], **PROXIES)
    assert "`pgha remove node5,node4`" in refusal(folder)
    with writing(folder, bed.VIRTUAL_IP):
        for operation in sample(REMOVAL, always=["Remove etcd members", "Delete the data"]):
            bed.wait_until("a primary, and replicas on the rest", is_stable, deadlines.REJOIN)
            if operation not in SWITCHOVER or bed.primary() == "node5":
                folder.kill_at(operation, "day2/remove.py", "leaving=node4,node5")
        folder.run("pgha remove node4 node5 -y")
    assert etcd_members("node1") == bed.NODES[:3]
    for host in ("node4", "node5"):
        require_forgotten(folder, host, "node1", "node2", "node3", "haproxy", "pgbackrest")
        assert changes(bare, host) == []
    assert "30min" in folder.run("pgha patronictl show-config | grep ^member_slots_ttl")
    require_settled(folder)


def test_an_haproxy_host_leaves_with_the_virtual_ip(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    (holder,) = (n for n in ("haproxy", "haproxy2") if bed.VIRTUAL_IP in bed.on(n, "ip address"))
    with writing(folder, bed.VIRTUAL_IP):
        assert "Its line in inventory.py is deleted" in folder.run(f"pgha remove {holder} -y")
    require_forgotten(folder, holder, "node1", "node2", "node3")
    assert changes(bare, holder) == []


def test_a_lost_primary_leaves_and_the_repository_host_joins_etcd(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    if folder.primary() != "node3":
        folder.run("pgha switchover node3")
    remove = printed("hosts", "pgha remove node3").strip()
    assert "`etcd = etcd + pgbackrest`" in folder.refused(remove)
    listed = f"{folder.inventory.read_text()}etcd = etcd + pgbackrest\n"
    folder.inventory.write_text(listed)
    with writing(folder, bed.VIRTUAL_IP):
        bed.docker("kill", bed.container("node3"))
        bed.wait_until("a failover", lambda: is_stable(["node1", "node2"]), deadlines.FAILOVER)
        assert "It was unreachable" in folder.run(f"{remove} -y")
    assert etcd_members("node1") == ["node1", "node2", "pgbackrest"]
    require_forgotten(folder, "node3", "node1", "node2", "pgbackrest")
    # It returns with its old disk.
    bed.docker("start", bed.container("node3"))
    bed.wait_until("SSH", lambda: bed.on("node3", "ss -Hlnt sport 22", check=False))
    require_settled(folder)
    folder.inventory.write_text(listed)
    folder.run(f"{remove} -y")
    assert changes(bare, "node3") == []


def test_the_primary_leaves_without_an_error_for_pooled_clients(folder: Folder) -> None:
    primary = folder.primary()
    other = "node1" if primary == "node2" else "node2"
    folder.inventory.write_text(folder.inventory.read_text().replace("etcd + pgbackrest", "etcd"))
    with writing(folder, bed.VIRTUAL_IP) as writes:
        output = folder.run(f"pgha remove {primary} -y")
    assert writes.errors == []
    assert "takes pgbackrest" in output
    assert etcd_members(other) == [other]
    assert "This cluster is not highly available" in output
    require_settled(folder)


# --- destroying -------------------------------------------------------------------------------

DESTRUCTION = (
    "Stop HAProxy, monitoring", "Stop PostgreSQL", "Set the backups aside", "Delete the data",
    "Remove the firewall rules", "Remove the files of the services", "Remove the packages",
    "Remove the users",
)  # fmt: skip


def test_destroy_leaves_only_the_backups_although_steps_are_killed(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    assert "was not confirmed" in folder.refused("pgha destroy")
    assert "was not confirmed" in folder.refused("pgha destroy --delete-backups --confirm pgha")
    assert "which is reachable" in folder.refused("pgha destroy --exclude pgbackrest")
    folder.sql("INSERT INTO orders VALUES (8)")
    for operation in sample(DESTRUCTION, always=["Set the backups aside", "Delete the data"]):
        folder.kill_at(operation, "day2/destroy.py", "confirm=pgha")
    assert "The backups stay in /data/pgbackrest/destroyed-" in folder.run(
        "pgha destroy --confirm pgha"
    )
    for host in bed.HOSTS:
        left = [line for line in changes(bare, host) if not line.startswith("/data")]
        assert left == (["group postgres", "user postgres"] if host == "pgbackrest" else []), host


def test_a_deploy_follows_a_destroy(folder: Folder) -> None:
    deploy(folder)
    assert folder.sql("SELECT count(*) FROM pg_tables WHERE tablename = 'orders'") == "0"
    folder.run("pgha destroy --confirm pgha")


def test_the_backups_of_a_destroyed_cluster_have_its_last_commit(folder: Folder) -> None:
    oldest = bed.on("pgbackrest", "cd /data/pgbackrest && ls -d destroyed-* | head -n 1")
    move = re.sub(r"destroyed-\w+", oldest, printed("leaving", "sudo -u postgres mv"))
    bed.on("pgbackrest", move)
    folder.run(printed("leaving", "--bootstrap empty").strip() + " --confirm pgha")
    assert folder.sql("SELECT sum(id) FROM orders") == "15"


def test_destroy_deletes_the_backups_if_told_twice(
    folder: Folder, bare: dict[str, set[str]]
) -> None:
    folder.run('pgha destroy --delete-backups --confirm "pgha and its backups"')
    for host in bed.HOSTS:
        assert changes(bare, host) == [], host
