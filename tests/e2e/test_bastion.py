"""A control machine that reaches the hosts only through a bastion, with its key in ssh-agent."""

from pathlib import Path

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder
from tests.testbed.hosts import known_hosts, ssh_key

pytestmark = pytest.mark.long
PASSWORD = "a 'secret' $word"


def test_a_cluster_behind_a_bastion(tmp_path: Path) -> None:
    states.enter_bare(is_hardened=False, **states.ONE_NODE)
    bastion, node = bed.HOSTS["pgbackrest"].address, bed.HOSTS["node1"].address
    only_bastion = f"echo AllowUsers deploy@{bastion} >/etc/ssh/sshd_config.d/bastion.conf"
    bed.on("node1", f"{only_bastion} && systemctl reload ssh")
    config = tmp_path / "ssh_config"
    config.write_text(
        f"Host {node}\n    ProxyJump deploy@{bastion}\n"
        f"Host *\n    UserKnownHostsFile {known_hosts(bed.NAME)}\n"
    )
    folder = Folder(tmp_path / "shop")
    folder.create()
    login = {"ssh_hostname": node, "ssh_user": "deploy", "ssh_config_file": str(config)}
    folder.inventory.write_text(f"postgres = etcd = haproxy = pgbackrest = [('node1', {login})]\n")
    commands = "pgha deploy && pgha check && echo SELECT 6001 + 6 | pgha psql"
    output = folder.run(f"ssh-agent sh -c 'ssh-add {ssh_key(bed.NAME)} && {commands}'")
    assert "checks passed" in output
    assert "6007" in output

    # The host gets the inventory's password. The bastion still needs the agent's key.
    passwords = "printf 'PasswordAuthentication yes\\nPubkeyAuthentication no\\n'"
    bed.on("node1", "chpasswd", stdin=f"deploy:{PASSWORD}")
    bed.on("node1", f"{passwords} >/etc/ssh/sshd_config.d/00-a.conf && systemctl reload ssh")
    commands = "pgha status && echo SELECT 6001 + 6 | pgha psql"
    with_agent = f"ssh-agent sh -c 'ssh-add {ssh_key(bed.NAME)} && {commands}'"
    assert "Permission denied" in folder.refused(with_agent)
    login["ssh_password"] = PASSWORD
    folder.inventory.write_text(f"postgres = etcd = haproxy = pgbackrest = [('node1', {login})]\n")
    assert "6007" in folder.run(with_agent)
