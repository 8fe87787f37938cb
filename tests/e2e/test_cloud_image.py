"""A host of Debian 13 from which version 0.2 has removed cloud-init. Each test continues."""

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.firewalls import INSTALL, can_connect
from tests.e2e.support.folder import Folder
from tests.testbed import control

pytestmark = pytest.mark.long
HOST = "node1"
# With its default list, cloud-init would query the metadata addresses of clouds.
NO_CLOUD = "install -D /dev/stdin /etc/cloud/cloud.cfg.d/99.cfg <<<'datasource_list: [NoCloud]'"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Folder:
    states.enter_bare(is_hardened=False, PGHA_BASE="debian13-pg17", **states.ONE_NODE)
    bed.on(HOST, f"set -e; {NO_CLOUD}; {INSTALL} cloud-init", timeout=deadlines.INSTALL)
    folder = Folder(tmp_path_factory.mktemp("shop"))
    folder.create()
    folder.describe([HOST], haproxy="_nodes", pgbackrest="_nodes")
    return folder


def test_a_deploy_refuses_to_remove_a_package(folder: Folder) -> None:
    error = folder.refused("""pgha deploy --set 'postgresql_packages=["firewalld"]'""")
    assert "apt would remove cloud-init" in error


def test_an_older_cluster_keeps_firewalld_and_the_check_warns(folder: Folder) -> None:
    released = control.release("f4a13fa9")
    # The previous run can hold the lock for another second, and version 0.2 does not wait.
    bed.on(HOST, "flock /run/pgha.lock true")
    folder.run(f"cd {released} && python -m pyinfra {folder.inventory} deploy.py -y")
    assert "cloud-init was removed from node1" in folder.run("pgha deploy -y && pgha check")
    assert bed.on(HOST, "firewall-cmd --state") == "running"


def test_the_runbook_brings_cloud_init_back(folder: Folder) -> None:
    bed.on(HOST, "systemctl disable --now firewalld")
    folder.run("pgha deploy --phases firewall")
    bed.on(HOST, f"{INSTALL} cloud-init", timeout=deadlines.INSTALL)
    assert "cloud_init" not in folder.run("pgha check")
    assert [can_connect("pgbackrest", HOST, port) for port in (bed.RW, 2379)] == [True, False]
