"""Runs with --limit or phases= change only that part, and know the whole cluster."""

import pytest

from tests.e2e.support import testbed as bed


def drift(host: str, path: str) -> str:
    """Edit a file by hand; return its former content."""
    before = bed.on(host, f"cat {path}")
    bed.on(host, f"echo '# drift' >> {path}")
    return before


@pytest.mark.long
def test_a_run_limited_to_a_group_changes_only_that_group(cluster: None) -> None:
    haproxy = drift("haproxy", "/etc/haproxy/haproxy.cfg")
    sysctl = "/etc/sysctl.d/90-pgha.conf"
    drift("node1", sysctl)
    run = bed.deploy("--limit", "haproxy")
    assert run.changes == ["Configure HAProxy"]
    assert bed.on("haproxy", "cat /etc/haproxy/haproxy.cfg") == haproxy
    assert "# drift" in bed.on("node1", f"cat {sysctl}")
    assert bed.deploy().changes == ["Configure the kernel, the journal and automatic updates"]


def test_a_run_limited_to_a_host_keeps_its_lists_of_peers(cluster: None) -> None:
    etcd, trust = "/etc/default/etcd", "/var/lib/postgresql/.ssh/authorized_keys"
    before = [bed.on("node2", f"cat {path}") for path in (etcd, trust)]
    assert bed.deploy("--limit", "node2").changes == []
    assert [bed.on("node2", f"cat {path}") for path in (etcd, trust)] == before


def test_a_run_changes_only_the_selected_phases(cluster: None) -> None:
    drift("haproxy", "/etc/haproxy/haproxy.cfg")
    assert bed.deploy("--data", "phases=etcd,patroni").changes == []
    assert bed.deploy("--data", "phases=haproxy").changes == ["Configure HAProxy"]


def test_a_limit_that_matches_nothing_is_an_error(cluster: None) -> None:
    run = bed.pyinfra("deploy.py", "-y", "--limit", "nodee1")
    assert run.code != 0
    assert "nodee1 matches no host" in run.stderr
    assert "Traceback" not in run.stderr


def test_ssh_keys_between_repository_and_database_hosts_run_only_pgbackrest(cluster: None) -> None:
    ssh = "runuser -u postgres -- ssh postgres@{} hostname 2>&1"
    pgbackrest = "runuser -u postgres -- pgbackrest --stanza=pgha check && echo passed"
    pairs = [(node, "pgbackrest") for node in bed.NODES]
    for source, target in [*pairs, *((target, source) for source, target in pairs)]:
        output = bed.on(source, ssh.format(bed.HOSTS[target].address), check=False)
        assert "this key is for pgBackRest only: another program" in output, (source, target)
        assert target not in output.splitlines()
    for host in ("pgbackrest", *bed.NODES):
        assert bed.on(host, pgbackrest).endswith("passed")


@pytest.mark.long
def test_a_deploy_accepts_a_new_host_key_only_for_a_replaced_host(cluster: None) -> None:
    pinned = "/var/lib/postgresql/.ssh/known_hosts"
    before = bed.on("node2", f"cat {pinned}")
    wrong_key = "$(cut -d' ' -f2 /etc/ssh/ssh_host_ed25519_key.pub)"
    bed.on(
        "node2", f'cp -a {pinned} /root/ && sed -i "s|ed25519 [^ ]*|ed25519 {wrong_key}|" {pinned}'
    )
    try:
        run = bed.pyinfra("deploy.py", "-y")
        assert run.code != 0
        assert "presents another SSH host key than the one pinned on node2" in run.stderr
        assert "== certificates ==" not in run.stderr  # no phase starts after the one that failed
        assert bed.on("node2", f"cat {pinned}") != before
        accepted = bed.deploy("--data", "replaced_hosts=pgbackrest")
        assert bed.on("node2", f"cat {pinned}") == before
    finally:
        bed.on("node2", f"cat /root/known_hosts >{pinned} && rm /root/known_hosts")
    assert accepted.changes == ["Exchange SSH keys"]
