"""A service user who plants links cannot make a deploy change or reveal files of root."""

import pytest

from tests.e2e.support import testbed as bed

TRAP = "/usr/local/sbin"  # root runs programs in it
SERVICE_USERS = ("postgres", "etcd", "pgbouncer")
REPOSITORY = "/data/pgbackrest"
# Root owns the seals and each sealed file on purpose. It follows no link to reach them.
SEALED = (
    f"-path {REPOSITORY}/sealed -type d -user root -perm 750 -prune"
    f" -o '(' -path '{REPOSITORY}/archive/*' -o -path '{REPOSITORY}/backup/*' ')'"
    " -type f -user root -group postgres -perm 440"
)


def test_root_keeps_only_seals_in_directories_of_service_users(deployed: None) -> None:
    for host in bed.HOSTS:
        users = bed.on(host, f"for u in {' '.join(SERVICE_USERS)}; do id -un $u; done", check=False)
        owned = " -o ".join(f"-user {user}" for user in users.split())
        of_root = f"{SEALED} -o -user root -print" if host == "pgbackrest" else "-user root"
        find = f"find / -xdev -type d '(' {owned} ')' -prune -exec find {{}} {of_root} ';'"
        assert bed.on(host, find) == "", host
        assert bed.on(host, "find /etc/pgha -type d ! -user root") == "", host
    assert bed.on("pgbackrest", f"stat -c '%a %U' {REPOSITORY}/sealed") == "750 root"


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
