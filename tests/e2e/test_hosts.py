"""Hosts with a setup of their own: what would break the cluster is refused by name.

What a deploy has to tolerate is part of the image of the test hosts (tests/testbed/Dockerfile).
"""

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken, verify

SSHD = "/etc/ssh/sshd_config.d/00-aaa.conf"
RELOAD = "systemctl reload ssh"
# A directory of a snapshot cannot be renamed. mv would copy it, and delete the files that etcd has
# open. The copy can be renamed.
COPY_ETCD = (
    "systemctl stop etcd && mv /var/lib/etcd /var/lib/etcd.copy"
    " && mv /var/lib/etcd.copy /var/lib/etcd && systemctl start etcd"
)
SETUPS = {
    "sshd_refuses_postgres": (
        f"echo DenyUsers postgres >{SSHD} && {RELOAD}",
        f"rm {SSHD} && {RELOAD}",
        "which backups need: DenyUsers postgres",
    ),
    "expired_account": (
        "chage -M 30 -d 2020-01-01 postgres",
        "chage -M -1 -d $(date +%F) postgres",
        "the account postgres on node1 has expired",
    ),
    "every_shell_prints_a_banner": (
        "sed -i '1i echo Authorized' /etc/bash.bashrc",
        "sed -i 1d /etc/bash.bashrc",
        "/etc/bash.bashrc on node1 prints text",
    ),
    "data_behind_a_link": (
        f"{COPY_ETCD} && mv /var/lib/etcd /home/etcd && ln -s /home/etcd /var/lib/etcd",
        "rm /var/lib/etcd && mv /home/etcd /var/lib/etcd",
        "etcd_data_dir on node1 is in /home (/home/etcd/pgha)",
    ),
}


@pytest.mark.long
@pytest.mark.parametrize(("setup", "undo", "problem"), SETUPS.values(), ids=SETUPS)
def test_a_setup_that_breaks_the_cluster_is_refused(
    cluster: None, setup: str, undo: str, problem: str
) -> None:
    with broken("node1", setup, undo):
        run = bed.pyinfra("deploy.py", "-y")
    assert problem in run.stderr, run.stderr[-2000:]
    assert run.code != 0
    assert bed.STARTING not in run.stderr
    assert "Traceback" not in run.stderr


@pytest.mark.long
def test_backups_use_the_port_that_sshd_listens_on(cluster: None) -> None:
    """All hosts accept SSH on another port as well, and the deploy connects to that one."""
    for host in bed.HOSTS:
        bed.on(host, f"printf 'Port 22\nPort 2222\n' >{SSHD} && systemctl restart ssh")
    try:
        other = ["--data", "ssh_port=2222", "--data", "ssh_strict_host_key_checking=no"]
        bed.deploy(*other, "--data", "phases=firewall,ssh_trust,pgbackrest")
        assert "Port 2222" in bed.on("node1", "cat /etc/ssh/ssh_config.d/10-pgha.conf")
        assert verify()[1]["backup"] == "ok"
        bed.on("pgbackrest", "cd / && runuser -u postgres -- pgbackrest --stanza=pgha check")
    finally:
        for host in bed.HOSTS:
            bed.on(host, f"rm {SSHD} && systemctl restart ssh")
        bed.deploy()


# A web server with an empty repository, and an entry that trusts it without a key. It replaces the
# entry from the first deploy.
OWN_PGDG = """
mv /etc/apt/sources.list.d/pgha-pgdg.sources /root/ 2>/dev/null
. /etc/os-release; suite=$VERSION_CODENAME-pgdg; folder=/srv/pgdg/dists/$suite
mkdir -p $folder/main/binary-$(dpkg --print-architecture)
touch $folder/main/binary-$(dpkg --print-architecture)/Packages
echo "Suite: $suite" >$folder/Release
echo "deb [trusted=yes] http://127.0.0.1:8098 $suite main" >/etc/apt/sources.list.d/own.list
systemd-run --quiet --unit own-pgdg python3 -m http.server 8098 --bind 127.0.0.1 -d /srv/pgdg
apt-get remove -qy curl
"""


@pytest.mark.long
def test_the_hosts_own_entry_for_pgdg_is_kept(cluster: None) -> None:
    """apt refuses to work if two entries of one repository differ in how it is verified."""
    undo = (
        "systemctl stop own-pgdg; rm -r /srv/pgdg /etc/apt/sources.list.d/own.list;"
        " mv /root/pgha-pgdg.sources /etc/apt/sources.list.d/ 2>/dev/null; apt-get update"
    )
    url = "packages_pgdg_apt_url=http://127.0.0.1:8098"
    pgdg = ["packages_source=pgdg", url, "phases=packages"]
    with broken("haproxy2", OWN_PGDG, undo):
        bed.deploy("--limit", "haproxy2", *(part for item in pgdg for part in ("--data", item)))
        assert bed.on("haproxy2", "command -v curl && ls /etc/apt/sources.list.d") == (
            "/usr/bin/curl\nown.list"
        )


def test_needrestart_leaves_the_clusters_services_alone(cluster: None) -> None:
    library, services = "/usr/lib/x86_64-linux-gnu/libcrypto.so.3", ("haproxy", "pgbouncer", "ssh")

    def processes() -> list[str]:
        return bed.on("haproxy2", f"systemctl show -P MainPID {' '.join(services)}").split()

    bed.on("haproxy2", f"cp -p {library} {library}.new && mv {library}.new {library}")
    before = processes()
    bed.on("haproxy2", "DEBIAN_FRONTEND=noninteractive needrestart -r a")
    after = processes()
    assert [name for name, *pids in zip(services, before, after, strict=True) if len(set(pids)) > 1
            ] == ["ssh"]  # fmt: skip
    assert verify("--limit", "haproxy2")[1]["restarts"] == "warning"
    bed.on("haproxy2", "systemctl restart haproxy pgbouncer keepalived")
    assert verify("--limit", "haproxy2")[1]["restarts"] == "ok"
