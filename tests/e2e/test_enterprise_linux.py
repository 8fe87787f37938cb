"""A host with an older image of Enterprise Linux behind a proxy. Each test continues."""

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder

pytestmark = [pytest.mark.el, pytest.mark.long]
HOST, REPOSITORIES = "node1", "/etc/yum.repos.d/pgdg-redhat-all.repo"
# Nothing listens there. Only the proxy has these files: a web server that takes URLs for paths.
MIRROR = "http://127.0.0.1:1"
START_PROXY = (
    f"mkdir -p /srv/proxy/http: && ln -s /srv/mirror /srv/proxy/{MIRROR}"
    " && systemd-run -q -u proxy python3 -m http.server -b 127.0.0.1 -d /srv/proxy 3128"
)


def make_old(name: str, version: str, file: str = "") -> None:
    """Register an older package in the database of rpm, perhaps with a configuration file."""
    spec = (
        f"Name: {name}\nVersion: {version}\nRelease: 0\nSummary: old\nLicense: MIT\n%description\n"
    )
    if file:
        spec += f"%install\ninstall -D /dev/null %{{buildroot}}{file}\n"
    spec += f"%files\n{file and '%config(noreplace)'} {file}\n"
    build = "cd $(mktemp -d) && cat >spec && rpmbuild -bb --quiet -D '_rpmdir .' spec"
    bed.on(HOST, f"{build} && rpm -U --justdb --force --nodeps --nosignature */*.rpm", stdin=spec)


def version(name: str) -> str:
    return bed.on(HOST, f"rpm -q --qf '%{{VERSION}}' {name}")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Folder:
    if not states.base().startswith("el"):
        pytest.skip("the hosts do not run Enterprise Linux")
    states.enter_bare(is_hardened=False, **states.ONE_NODE)
    folder = Folder(tmp_path_factory.mktemp("shop"))
    folder.create(f"packages_epel_url = '{MIRROR}/epel'\npackages_pgdg_yum_url = '{MIRROR}/pgdg'")
    bed.on(HOST, START_PROXY)
    folder.describe([HOST], haproxy="_nodes", pgbackrest="_nodes")
    return folder


def test_the_plan_refuses_monitoring_without_its_packages(folder: Folder) -> None:
    error = folder.refused("""pgha plan --set 'monitoring_networks=["192.0.2.0/24"]'""")
    assert "cannot monitor node1: its package repositories lack node_exporter" in error


def test_a_deploy_without_the_proxy_says_what_to_set(folder: Folder) -> None:
    assert "Set proxy in /etc/dnf/dnf.conf" in " ".join(folder.refused("pgha deploy").split())


def test_a_first_deploy_upgrades_sshd_with_openssl_as_planned(folder: Folder) -> None:
    bed.on(HOST, "echo 'proxy = http://127.0.0.1:3128' >>/etc/dnf/dnf.conf; ! command -v tar")
    make_old("openssl-libs", "3.0")
    make_old("openssh-server", "3.0")
    assert "node1: openssh-server, openssl-libs" in folder.run("pgha deploy && pgha check")
    assert version("openssh-server") == "3.5"
    assert "GNU tar" in bed.on(HOST, "tar --version")


def test_postgresql_logs_to_the_journal(folder: Folder) -> None:
    bed.on(HOST, "psql -Xc 'SELECT 1/0'", check=False, user="postgres")
    assert "division by zero" in bed.on(HOST, "journalctl --sync && journalctl -u patroni")


def test_an_edited_list_of_repositories_is_renewed(folder: Folder) -> None:
    """The old list lacks PostgreSQL 18, so only a second plan can name what that needs."""
    make_old("pgdg-redhat-repo", "41", REPOSITORIES)
    make_old("openssl-libs", "3.0")
    bed.on(HOST, f"cat >{REPOSITORIES}", stdin="[pgdg-common]\nname=old\nbaseurl=file:///gone\n")
    bed.on(HOST, "rpm -e --justdb postgresql18-contrib")
    deploy = "pgha deploy --phases packages"
    output = folder.refused(deploy)
    assert "node1: pgdg-redhat-repo" in output
    assert "has not named: openssl-libs" in output
    assert version("openssl-libs") == "3.0"
    assert "node1: openssl-libs" in folder.run(deploy)
    assert "gone" in bed.on(HOST, f"cat {REPOSITORIES}.rpmsave")


def test_an_upgrade_installs_several_parts_on_one_host(folder: Folder) -> None:
    for name in ("pgbackrest", "postgresql18-contrib"):
        make_old(name, version(name))
    make_old("openssl-libs", "3.0")
    make_old("openssh-server", "3.0")
    folder.run("pgha upgrade -y")
    assert bed.on(HOST, "rpm -qa release=0") == ""
