"""The commands of the task pages, on one cluster. `make outputs` also writes their output there."""

import os
import re
from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from tests.e2e.support import deadlines, moving, outputs, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import ACCIDENT, adapted, printed
from tests.e2e.support.folder import Folder
from tests.testbed import containers, image
from tests.testbed.hosts import known_hosts
from tests.testbed.system import system_of

pytestmark = pytest.mark.long


class Reader(Folder):
    """A user of the manual.

    + examples: what this user types instead of the texts of the examples
    + shift: from the time of the test to that of the examples
    """

    def __init__(self, path):
        super().__init__(path)
        self.examples, self.shift, self.shown = {}, timedelta(), []

    def follow(self, page, text, answer="", status=0):
        """Run a command of a page; `answer` is the option that answers its question."""
        command = printed(page, text).strip()
        for example, actual in self.examples.items():
            command = command.replace(example, actual)
        done = self.shell(adapted(f"{command} {answer}"))
        assert done.returncode == status, done.stdout
        self.shown.append((page, text, done.stdout))
        return done.stdout

    def wait_ready(self):
        def is_ready():
            status = self.shell("pgha status").stdout
            return "Failover: ready" in status and status.count("Quorum Standby") == 2

        bed.wait_until("a healthy cluster", is_ready, deadlines.REJOIN)


@pytest.fixture(scope="module")
def reader(tmp_path_factory):
    states.enter_bare(is_hardened=False)
    reader = Reader(tmp_path_factory.mktemp("home") / "shop")
    reader.create("cluster_name = 'shop'")
    reader.describe(bed.NODES, haproxy="haproxy", pgbackrest="pgbackrest")
    reader.environment["TZ"] = "CET-1"
    reader.follow("quick-start", "pgha plan")
    reader.follow("quick-start", "pgha deploy")
    yield reader
    names = {own: example for example, own in reader.examples.items() if example != ACCIDENT}
    names |= {f"{reader.path}/state": "~/.local/state", str(reader.path): "~/shop"}
    for page, text, output in reader.shown if os.environ.get("PGHA_WRITE") else ():
        outputs.write(page, text, outputs.as_example(output, reader.shift, names))


def test_the_quick_start_ends_with_a_table_that_is_back(reader):
    assert "checks passed" in reader.follow("quick-start", "pgha check")
    reader.run(printed("quick-start", "CREATE TABLE"))
    reader.run(reader.follow("quick-start", "pgha accidents").strip().splitlines()[-1])
    assert "1000" in reader.follow("quick-start", "count(*)")


def test_look_and_change(reader):
    reader.wait_ready()
    assert "Leader" in reader.follow("monitoring", "pgha status")
    bed.on("haproxy", "echo '# by hand' >>/etc/haproxy/haproxy.cfg")
    reader.run("pgha patronictl edit-config --force -s retry_timeout=4")
    assert "Configure HAProxy" in reader.follow("maintenance", "pgha drift", status=3)
    reader.run("echo 'postgresql_parameters |= {\"max_connections\": 300}' >>group_data/all.py")
    assert "max_connections" in reader.follow("maintenance", "pgha deploy", "-y")
    assert reader.sql("SHOW max_connections") == "300"
    with (reader.path / "group_data/all.py").open("a") as settings:
        settings.write(printed("databases", "analysts"))
    assert "alice" in reader.follow("databases", "pgha deploy", "-y")
    old = reader.run("pgha password app | md5sum")
    reader.follow("secrets", "passwords app")
    assert reader.run("pgha password app | md5sum") != old


def test_a_colleague_gets_a_key(reader):
    reader.run("ssh-keygen -qt ed25519 -N '' -f colleague")
    reader.follow("automation", "colleague.pub")
    login = f"ssh -i colleague -o IdentitiesOnly=yes -o UserKnownHostsFile={known_hosts(bed.NAME)}"
    assert "root" in reader.run(f"{login} deploy@{bed.HOSTS['haproxy'].address} sudo id -un")


def test_find_what_fills_a_disk(reader):
    reader.sql("CREATE TABLE large AS SELECT generate_series(1, 9000000)")
    sizes = bed.on(reader.primary(), printed("troubleshooting", "sudo du"))
    assert re.search(r"^3\d\dM\t/data/pgdata/base$", sizes, re.MULTILINE)
    tables = reader.follow("troubleshooting", "pg_ls_tmpdir")
    assert re.search(r"-\n public\.large +\| 3\d\d MB", tables)
    assert "node" in reader.follow("troubleshooting", "pg_stat_archiver")
    reader.sql("DROP TABLE large")


def test_backups(reader):
    assert "diff" in reader.follow("backups", "pgha backup")
    assert "restored in" in reader.follow("backups", "pgha test-backup")


def test_restore_a_table_and_the_cluster(reader):
    now = reader.sql("SELECT date_trunc('second', now())")
    reader.examples[ACCIDENT] = now
    reader.shift = datetime.fromisoformat(ACCIDENT) - datetime.fromisoformat(now)
    reader.sql("DELETE FROM orders")
    assert "replaced_" in reader.follow("restore", "restore-table public.orders --at")
    assert reader.sql("DELETE FROM orders") == "DELETE 1000"
    reader.follow("restore", '+01:00" --preview')
    reader.follow("restore", f'pgha restore "{ACCIDENT}"\n', "--confirm shop")
    assert reader.sql("SELECT count(*) FROM orders") == "1000"


def test_switch_over_and_drill(reader):
    reader.wait_ready()
    if reader.primary() == "node2":
        reader.run("pgha switchover")
        reader.wait_ready()
    reader.follow("failover", "switchover node2")
    assert reader.primary() == "node2"
    reader.follow("failover", "pgha reinit node3", "-y")
    reader.wait_ready()
    reader.follow("failover", "pgha drill patroni-killed", "--confirm shop")


def test_replace_a_member_of_etcd(reader):
    bed.on("node3", printed("etcd", "sudo rm -rf"))
    reader.follow("etcd", "pgha deploy", "-y")
    assert bed.on("node3", f"{bed.ETCDCTL} member list").count(" started") == 3


def test_accept_a_loss(reader):
    reader.wait_ready()
    old = reader.primary()
    replicas = [node for node in bed.NODES if node != old]
    for node in replicas:
        bed.on(node, "systemctl stop patroni")
    bed.wait_without_voters(old)
    bed.docker("kill", bed.container(old))
    for node in replicas:
        bed.on(node, "systemctl start patroni")
    bed.wait_until("a refusal", lambda: "may be only on" in reader.shell("pgha status").stdout)
    reader.follow("failover", "pgha failover\n", "--confirm shop")
    assert "a loss of commits was accepted" in " ".join(reader.run("pgha why").split())
    bed.up()
    reader.wait_ready()
    assert reader.primary() in replicas


def test_import(reader):
    source = moving.start_small_source("pgbackrest")
    reader.examples["postgresql://admin@192.0.2.61/shop"] = source
    reader.examples["192.0.2.61:5432"] = source.split("@")[1].removesuffix("/shop")
    assert "prevents this import" in reader.follow("moving-in", "shop --preview")
    settings = reader.follow("moving-in", "61/shop\n", "-y")
    with (reader.path / "group_data/all.py").open("a") as file:
        file.writelines(re.findall(r"(?ms)^postgresql_\w+ \|?= \{.*?^}\n", settings))
    reader.run("pgha deploy -y")
    reader.follow("moving-in", "import --status")
    reader.follow("moving-in", "import --switch", "-y")
    reader.run(printed("moving-in", "import --finish").strip() + " -y")
    assert reader.run("pgha psql shop -Atc 'SELECT count(*) FROM items'").split()[-1] == "1000"
    bed.on("pgbackrest", "kill $(head -n 1 ~postgres/source/postmaster.pid)")


def test_upgrade_and_reboot(reader):
    reader.wait_ready()
    # As the update of a library does.
    bed.on("node3", "cd /usr/lib/*-linux-gnu && cp libssl.so.3 new && mv new libssl.so.3")
    assert "node3" in reader.follow("upgrades", "pgha upgrade --preview")
    reader.follow("upgrades", "pgha reboot node3", "-y")


def test_replace_a_host_by_one_with_another_address(reader):
    reader.wait_ready()
    old = bed.HOSTS["node2"]
    new = replace(old, address=adapted("192.0.2.22"))
    tag = image.ensure_image(system_of(bed.NAME), is_hardened=False)
    bed.docker("rm", "--force", "--volumes", old.container)
    containers.ensure_running(bed.NAME, [new], lambda _: tag)
    containers.ensure_reachable(
        bed.NAME, [bed.HOSTS[n] if n != old.name else new for n in bed.HOSTS]
    )
    reader.inventory.write_text(reader.inventory.read_text().replace(old.address, new.address))
    reader.run(printed("hosts", "--replaced-hosts").splitlines()[-1] + " -y")
    reader.wait_ready()
    assert new.address in bed.on("node1", f"{bed.ETCDCTL} member list")
    assert "checks passed" in reader.run("pgha check")


def test_remove_a_host_and_destroy_the_cluster(reader):
    reader.wait_ready()
    with reader.inventory.open("a") as inventory:
        inventory.write(printed("hosts", "etcd + pgbackrest"))
    reader.follow("hosts", "pgha remove node3", "-y")
    assert "node3" not in reader.inventory.read_text()
    reader.follow("leaving", "pgha destroy", "--confirm shop")
    assert bed.on("node1", "pgrep postgres", check=False) == ""
