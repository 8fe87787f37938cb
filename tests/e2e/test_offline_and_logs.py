"""docs/offline.md and docs/logs.md, with two clusters of one host. node2 has no internet access."""

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import adapted, printed, run
from tests.e2e.support.folder import Folder

pytestmark = pytest.mark.long

LOG_HOST = "pgbackrest"


def one_host(path, name, settings=""):
    folder = Folder(path)
    folder.create(settings)
    folder.describe([name], haproxy="_nodes", pgbackrest="_nodes")
    return folder


@pytest.fixture(scope="module")
def online(tmp_path_factory):
    states.enter_bare(False, PGHA_SHARED="1")
    folder = one_host(tmp_path_factory.mktemp("online"), "node1")
    folder.run("pgha deploy -y")
    return folder


def test_a_wheel_deploys_a_host_without_a_route(online, tmp_path):
    folder = one_host(tmp_path, "node2", printed("offline", "packages_source ="))
    folder.run(printed("offline", "pip wheel").replace("'.[", f"'{bed.ROOT}["))
    folder.run(printed("offline", "--no-index"))
    bed.on("node1", printed("offline", "apt-ftparchive"), timeout=deadlines.INSTALL)
    first, second = map(bed.container, ("node1", "node2"))
    run(f"docker cp {first}:/srv/pgha-packages - | docker cp - {second}:/srv")
    bed.on("node2", "ip route delete default && rm -f /etc/apt/sources.list{,.d/*}")
    bed.on("node2", printed("offline", "offline.list"))
    output = folder.run("pgha-venv/bin/pgha deploy -y && pgha-venv/bin/pgha check")
    assert "checks passed" in output
    assert folder.run("pgha-venv/bin/pgha docs changelog").startswith("# Changelog")


def test_a_line_of_postgresql_arrives_after_an_outage_of_the_log_host(online, tmp_path):
    new = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=logs.example.com"
    run(f"{new} -keyout host.key -out host.crt && cp host.crt ca.crt", tmp_path)
    for host, module in {LOG_HOST: "imtcp", "node1": "omfwd"}.items():
        install = f"apt-get -q update && {printed('logs', 'apt-get')}"
        bed.on(host, install, timeout=deadlines.INSTALL)
        (tmp_path / "10-tls.conf").write_text(printed("logs", "global("))
        (tmp_path / "20-cluster.conf").write_text(adapted(printed("logs", module)))
        for file in tmp_path.iterdir():
            bed.on(host, f"cat >/etc/rsyslog.d/{file.name}", stdin=file.read_text())
    bed.on("node1", printed("logs", "systemctl restart"))
    online.run(printed("logs", "RAISE LOG"))
    bed.on(LOG_HOST, printed("logs", "systemctl restart"))
    found = bed.wait_until("the line", lambda: bed.on(LOG_HOST, printed("logs", "grep"), False), 90)
    assert " node1 patroni" in found
    assert "changed nothing" in online.run("pgha deploy -y")
