"""What the tests of a cluster whose hosts join and leave require after each change."""

from collections.abc import Sequence

from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder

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


def is_stable(names: Sequence[str] = ("node1", "node2", "node3")) -> bool:
    """Return whether some hosts are healthy, and there is a primary that answers."""
    members = bed.members()
    states = {members.get(name, {}).get("state") for name in names}
    leaders = [name for name, member in members.items() if member["role"] == "leader"]
    answers = any(bed.on(name, "echo up", check=False) for name in leaders)
    return answers and states <= {"running", "streaming"}
