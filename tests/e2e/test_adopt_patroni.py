"""`pgha adopt` takes over a Patroni cluster that is in use, and gives it back."""

from pathlib import Path

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.adopting import (
    ADDRESS,
    ADOPT,
    DATA,
    FINGERPRINT,
    NETWORK,
    OTHER_HOSTS,
    PASSWORDS,
    PHASES,
    STARTS,
    UNDO,
    assert_is_a_cluster,
    assert_nothing_is_lost,
    client,
    install,
    make_home,
)
from tests.e2e.support.documentation import printed
from tests.e2e.support.moving import APT, kill_after, pgha, writing
from tests.e2e.support.sampling import sample

pytestmark = [pytest.mark.adopt, pytest.mark.long]

UNDO_PHASES = ("stop the replicas", "stop the primary", "put the files back", "start the primary")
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


def test_a_patroni_cluster_with_its_backup_host(tmp_path, monkeypatch) -> None:
    states.enter_bare()
    home = make_home(tmp_path, monkeypatch)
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
