"""A service user who plants links cannot make a deploy change or reveal files of root."""

import pytest

from tests.e2e.support import testbed as bed

TRAP = "/usr/local/sbin"  # root runs programs in it
SERVICE_USERS = ("postgres", "etcd", "pgbouncer")


def test_root_keeps_no_files_in_directories_of_service_users(deployed: None) -> None:
    for host in bed.HOSTS:
        users = bed.on(host, f"for u in {' '.join(SERVICE_USERS)}; do id -un $u; done", check=False)
        owned = " -o ".join(f"-user {user}" for user in users.split())
        find = f"find / -xdev -type d '(' {owned} ')' -prune -exec find {{}} -user root ';'"
        assert bed.on(host, find) == "", host
        assert bed.on(host, "find /etc/pgha -type d ! -user root") == "", host


@pytest.mark.long
@pytest.mark.parametrize(
    ("phase", "directory"),
    [("ssh_trust", ".ssh"), ("patroni", ".config")],
)
def test_a_deploy_changes_nothing_behind_a_link(cluster: None, phase: str, directory: str) -> None:
    def trap() -> str:
        return bed.on("node3", f"ls -la {TRAP} && cat {TRAP}/* | sha256sum")

    before = trap()
    plant = f"cd && mv {directory} own && ln -s {TRAP} {directory}"
    bed.on("node3", f"runuser -l postgres -c '{plant}'")
    try:
        run = bed.pyinfra("deploy.py", "-y", "--limit", "node3", "--data", f"phases={phase}")
    finally:
        bed.on("node3", f"runuser -l postgres -c 'rm {directory} && mv own {directory}'")
    assert run.code != 0
    assert trap() == before
