"""`pgha adopt` takes over servers that are in use, and gives them back. Each test has new hosts."""

from pathlib import Path

import pytest

from tests.e2e.support import deadlines, outputs, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.adopting import (
    ADDRESS,
    ADOPT,
    DATA,
    NETWORK,
    OTHER_HOSTS,
    UNDO,
    assert_nothing_is_lost,
    client,
    install,
    make_home,
)
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import APT, kill_after, pgha, writing
from tests.e2e.support.sampling import sample

pytestmark = pytest.mark.long

PHASES = (
    "try the packages", "save the old setup", "packages", "certificates", "etcd",
    "restart the primary", "haproxy", "open the primary", "restart the replicas",
)  # fmt: skip
UNDO_PHASES = ("stop the replicas", "stop the primary", "put the files back", "start the primary")
LOCALE = f"{APT} locales >/dev/null && localedef -i en_US -f UTF-8 en_US.UTF-8"
STANDALONE = f"""
{LOCALE}
{APT} postgresql >/dev/null
version=$(ls /usr/lib/postgresql)
pg_dropcluster --stop $version main
pg_createcluster --locale en_US.UTF-8 $version main
cd /etc/postgresql/*/main
echo "listen_addresses = '*'" >conf.d/own.conf && chmod 644 conf.d/own.conf
echo 'host shop shop {NETWORK} scram-sha-256' >>pg_hba.conf
systemctl restart postgresql@$version-main
"""
OLD_HAPROXY = f"""
{APT} haproxy >/dev/null
cat >/etc/haproxy/haproxy.cfg <<END
listen primary
    bind *:5000
    option httpchk GET /master
    default-server inter 1s fall 3 rise 1 check port 8008 on-marked-down shutdown-sessions
    {"; ".join(f"server {node} {ADDRESS[node]}:5432" for node in bed.NODES)}
END
sed -i 's/; /\\n    /g' /etc/haproxy/haproxy.cfg
systemctl restart haproxy
"""
OLD_BACKUP_HOST = f"""
umask 022
{APT} pgbackrest openssh-client >/dev/null
install -d -o postgres -g postgres -m 750 /data/pgbackrest
mkdir /etc/pgbackrest
exec >/etc/pgbackrest/pgbackrest.conf
printf '%s\\n' [global] repo1-path=/data/pgbackrest start-fast=y [pg-ha-cluster]
for address in {" ".join(ADDRESS[node] for node in bed.NODES)}; do
    printf "pg$((++number))-%s\\n" host=$address host-user=postgres path=/data/pgdata \
        user=postgres socket-path=/run/postgresql
done
"""
OLD_PGBACKREST = "pgbackrest --stanza=pg-ha-cluster"
# As Pigsty has it on Debian.
OTHER_HOME = "useradd --system -m -d /var/lib/pgsql -s /bin/bash postgres"
# All that an adoption changes of the old services.
FINGERPRINT = """
cd /; sha256sum /etc/postgresql/*/main/*.conf /var/lib/postgresql/*/main/*.conf /etc/default/etcd \
    /etc/patroni/postgres.yml /etc/systemd/system/patroni.service /data/pgdata/pg_hba.conf
sha256sum /etc/pgbackrest/pgbackrest.conf; patroni --version
systemctl is-active patroni etcd pgha-firewall
"""
PASSWORDS = "SELECT rolname, md5(rolpassword) FROM pg_authid WHERE rolpassword <> '' ORDER BY 1"
STARTS = "journalctl -o cat -u patroni | grep -c 'LOG:  starting PostgreSQL'"


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Bare hosts, and the home directory of their user."""
    states.enter_bare()
    return make_home(tmp_path, monkeypatch)


def allow_small_disks(folder: Path) -> None:
    with (folder / "group_data" / "all.py").open("a") as file:
        file.write("postgresql_min_free_mib = 256\n")


def assert_is_a_cluster(folder: Path) -> None:
    assert "checks passed" in pgha("check", folder=folder)
    assert "This deploy changed nothing" in pgha("deploy", folder=folder)


def test_a_standalone_server(home: Path) -> None:
    folder, others = home / "shop", ("node2", "node3", "pgbackrest")
    assert "runs no PostgreSQL" in pgha(
        "adopt", "shop", "--from", ADDRESS["node1"], *OTHER_HOSTS, folder=home, status=1
    )
    install({"node1": STANDALONE})
    bed.sql("node1", DATA)
    before = bed.on("node1", FINGERPRINT, check=False), bed.sql("node1", PASSWORDS)
    replicas = f"{ADDRESS['node2']},{ADDRESS['node3']}"
    describe = ("adopt", "shop", "--from", ADDRESS["node1"], "--database", replicas, *OTHER_HOSTS)
    assert "lacks the locale en_US.UTF-8" in pgha(*describe, folder=home, status=1)
    install(dict.fromkeys(others, LOCALE))
    allow_small_disks(folder)
    difference = " ".join(outputs.follow(Folder(folder), "adopt", "adopt --preview").split())
    for text in ("shop-node2: becomes a new replica", "limits end: host shop shop", "no checksums"):
        assert text in difference
    assert "was not confirmed" in pgha("adopt", folder=folder, status=1)

    direct = client("node1", 5432)
    with writing(direct):
        outputs.follow(Folder(folder), "adopt", "pgha adopt\n", "--confirm shop")
        direct.wait_for_write()
    print(f"the adoption stopped writes for {direct.longest_pause():.1f} s")
    assert bed.on("node1", STARTS) == "1"
    assert bed.sql("node2", "SHOW random_page_cost") == "1.5"
    assert_is_a_cluster(folder)

    pooled = client("haproxy", bed.POOLED)
    with writing(pooled):
        pgha("switchover", "node2", folder=folder)
        pooled.wait_for_write()
        assert "pgha switchover shop-node1" in pgha(*UNDO, folder=folder, status=1)
        pgha("switchover", "node1", folder=folder)
    last = client("node1", 5432)
    with writing(last):
        outputs.follow(Folder(folder), "adopt", "adopt --undo", "--confirm shop")
        last.wait_for_write()
    print(f"the undo stopped writes for {last.longest_pause():.1f} s")
    assert_nothing_is_lost("node1", direct, pooled, last)
    after = bed.on("node1", FINGERPRINT, check=False), bed.sql("node1", PASSWORDS)
    assert ({*before[0].splitlines()} - {*after[0].splitlines()}, before[1]) == (set(), after[1])
    assert bed.sql("node1", "TABLE pg_replication_slots") == ""
    assert "was undone" in pgha("deploy", "-y", folder=folder, status=1)
    with writing(last):  # removes what the undo has left, and nothing of the old service
        pgha("destroy", "--confirm", "shop", folder=folder)
        last.wait_for_write()
    assert {*before[0].splitlines()} <= {*bed.on("node1", FINGERPRINT, check=False).splitlines()}
    assert_nothing_is_lost("node1", direct, pooled, last)
    install(dict.fromkeys(others, LOCALE))

    with writing(last):  # a second time, which is killed in some phases
        for phase in sample(PHASES):
            kill_after(phase, *ADOPT, folder=folder)
        pgha(*ADOPT, folder=folder)
        last.wait_for_write()
    assert_is_a_cluster(folder)
    assert_nothing_is_lost("node3", last)


def old_members() -> list[str]:
    """Return role and state of the members of the old cluster."""
    listing = "patronictl -c /etc/patroni/postgres.yml list -f tsv | tail -n +2 | cut -f 4,5"
    return sorted(bed.on("node1", listing, check=False, user="postgres").splitlines())


def wait_for_old_cluster() -> str:
    """Return the primary."""
    healthy = ["Leader\trunning", "Replica\tstreaming", "Replica\tstreaming"]
    bed.wait_until("the old cluster", lambda: old_members() == healthy, deadlines.REJOIN)
    return next(node for node in bed.NODES if bed.sql(node, "SELECT pg_is_in_recovery()") == "f")


def copy_ssh_keys(source: str, *targets: str) -> None:
    """Do what ssh-keygen and ssh-copy-id do for postgres."""
    addresses = " ".join(ADDRESS[target] for target in targets)
    create = (
        "cd && mkdir -pm 700 .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519"
        f" && ssh-keyscan -T 60 {addresses} >.ssh/known_hosts && cat .ssh/id_ed25519.pub"
    )
    key = bed.on(source, create, user="postgres")
    for target in targets:
        authorize = "cd && mkdir -pm 700 .ssh && cat >>.ssh/authorized_keys"
        bed.on(target, authorize, stdin=f"{key}\n", user="postgres")


def has_a_shell_on_the_backup_host(node: str) -> bool:
    login = f"ssh {ADDRESS['pgbackrest']} whoami"
    return bed.on(node, login, check=False, user="postgres").endswith("postgres")


def build_old_cluster() -> str:
    """Return the primary of three members, which have an HAProxy host and a backup host."""
    script = Path(__file__).with_name("old_patroni.sh").read_text()
    peers = ",".join(f"{node}=http://{ADDRESS[node]}:2380" for node in bed.NODES)
    shared = f"network={NETWORK} peers={peers} backup={ADDRESS['pgbackrest']}"
    members = {
        node: f"address={ADDRESS[node]} name={node} {shared}\n{script}" for node in bed.NODES
    }
    bed.on("node2", OTHER_HOME)
    install({**members, "haproxy": OLD_HAPROXY, "pgbackrest": OLD_BACKUP_HOST})
    copy_ssh_keys("pgbackrest", *bed.NODES)
    for node in bed.NODES:
        copy_ssh_keys(node, "pgbackrest")
    primary = wait_for_old_cluster()
    bed.sql(primary, f"{DATA}CREATE UNLOGGED TABLE carts AS SELECT 1 AS id;")
    for command in ("stanza-create", "backup"):
        bed.on("pgbackrest", f"{OLD_PGBACKREST} {command}", user="postgres")
    return primary


def assert_mistakes_leave_the_old_cluster_alone(folder: Path) -> None:
    file = folder / "group_data" / "all.py"
    settings = file.read_text()
    for mistake, error in (
        ('postgresql_packages = ["no-such-package"]', "do not have no-such-package"),
        ('postgresql_parameters["timezone"] = "Mars"', "does not start with the new parameters"),
    ):
        file.write_text(f"{settings}{mistake}\n")
        assert error in pgha("adopt", "--preview", folder=folder, status=1)
        assert error in pgha(*ADOPT, folder=folder, status=1)
    file.write_text(settings)


def test_a_patroni_cluster_with_its_backup_host(home: Path) -> None:
    folder, primary = home / "shop", build_old_cluster()
    before = {node: bed.on(node, FINGERPRINT, check=False) for node in bed.NODES}
    passwords = bed.sql(primary, PASSWORDS)
    inodes = {node: bed.on(node, "stat -c %i.%W /data/pgdata/PG_VERSION") for node in bed.NODES}
    difference = pgha("adopt", "shop", "--from", ADDRESS["node3"], *OTHER_HOSTS, folder=home)
    assert difference.count("keeps its data") == 3
    for text in ("replaces its haproxy", "backups of pg-ha-cluster stay", "public.carts in shop"):
        assert text in difference

    def assert_is_as_before() -> None:
        assert wait_for_old_cluster() == primary
        assert {node: bed.on(node, FINGERPRINT, check=False) for node in bed.NODES} == before
        assert bed.sql(primary, PASSWORDS) == passwords
        assert "pause" not in bed.on(primary, "patronictl -c /etc/patroni/postgres.yml show-config")
        assert has_a_shell_on_the_backup_host("node2")
        bed.on("pgbackrest", f"{OLD_PGBACKREST} check", user="postgres")

    application = client("haproxy", bed.RW)
    with writing(application):
        assert_mistakes_leave_the_old_cluster_alone(folder)
        assert_is_as_before()
        kill_after("etcd", *ADOPT, folder=folder)
        assert "is unfinished" in pgha("deploy", "-y", folder=folder, status=1)
        pgha(*UNDO, folder=folder)
        assert_is_as_before()
        pgha(*ADOPT, folder=folder)
        application.wait_for_write()
    print(f"the adoption stopped writes for {application.longest_pause():.1f} s")
    assert [bed.on(node, STARTS) for node in bed.NODES] == ["2"] * 3  # the old one, and ours
    assert {
        node: bed.on(node, "stat -c %i.%W /data/pgdata/PG_VERSION") for node in inodes
    } == inodes
    assert bed.sql(primary, "SHOW work_mem") == "12MB"
    assert bed.sql(primary, "SHOW random_page_cost") == "1.5"
    assert not has_a_shell_on_the_backup_host("node2")
    assert "full backup" in bed.on("pgbackrest", printed("adopt", "--no-config"))
    assert_is_a_cluster(folder)

    with writing(application):
        for phase in sample(UNDO_PHASES):
            kill_after(phase, *UNDO, folder=folder)
        pgha(*UNDO, folder=folder)
        application.wait_for_write()
        assert_is_as_before()
        for phase in sample(PHASES, always=["restart the primary"]):
            kill_after(phase, *ADOPT, folder=folder)
        pgha(*ADOPT, folder=folder)
        application.wait_for_write()
    assert_is_a_cluster(folder)
    assert_nothing_is_lost(primary, application)
