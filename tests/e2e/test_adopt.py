"""`pgha adopt` takes over a standalone server that is in use, and gives it back."""

from pathlib import Path

import pytest

from tests.e2e.support import outputs, states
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
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import APT, kill_after, pgha, writing
from tests.e2e.support.sampling import sample

pytestmark = [pytest.mark.adopt, pytest.mark.long]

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


def allow_small_disks(folder: Path) -> None:
    with (folder / "group_data" / "all.py").open("a") as file:
        file.write("postgresql_min_free_mib = 256\n")


def test_a_standalone_server(tmp_path, monkeypatch) -> None:
    states.enter_bare()
    home = make_home(tmp_path, monkeypatch)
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
    privileges = (
        "SELECT has_database_privilege('public', 'template1', 'CONNECT'),"
        " has_function_privilege('rewind_user', 'pg_read_binary_file(text)', 'EXECUTE')"
    )
    assert bed.sql("node1", privileges) == "t|f"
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
