"""A cluster moves from its repository host to a bucket, upgrades, and gets a site in Azure."""

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import SPARE, BucketCluster
from tests.e2e.support.deadlines import REJOIN
from tests.e2e.support.stores import AZURITE, BUCKET, KMS_KEY, MINIO, Store
from tests.e2e.support.upgrading import WITHOUT_ATTVER
from tests.testbed.system import system_of

pytestmark = pytest.mark.long
PARIS, LYON = BucketCluster("paris", ["node1", "node2"]), BucketCluster("lyon", ["node3"])


@pytest.fixture(scope="module", autouse=True)
def store() -> Store:
    states.enter_bare(PGHA_SHARED="1")
    MINIO.start()
    AZURITE.start()
    return MINIO


def test_a_repository_host_reads_any_repository(store: Store) -> None:
    azure = AZURITE.settings | {"name": "azure", "retention_days": 7, "full_schedule": "yearly"}
    PARIS.begin(store, etcd="_nodes[:1]", pgbackrest=SPARE)
    PARIS.set(f"pgbackrest_bucket = None\npgbackrest_repositories = [{azure}]")
    PARIS.set("postgresql_version -= 1")
    PARIS.add_keys("azure", AZURITE.keys)
    PARIS.configure(pgbackrest_unprotected=["azure"])
    PARIS.run("pgha deploy -y")
    assert PARIS.query("SHOW archive_mode") == "on"
    assert "cipher-pass" not in bed.on("node1", "cat /etc/pgbackrest.conf")
    PARIS.note("on the host")
    PARIS.query("SELECT pg_create_restore_point('old')")
    PARIS.note("later")
    bed.on(SPARE, "flock /data/pgha-restore-test true")  # the first restore test
    assert "restored in" in PARIS.run("pgha test-backup --repository azure")
    assert "no gap in" in PARIS.run("pgha check")


def test_the_backups_move_to_the_bucket(store: Store) -> None:
    backups = PARIS.backups()
    PARIS.set(f"pgbackrest_bucket = {store.settings}")
    MINIO.client(f"encrypt set sse-kms {KMS_KEY} store/{BUCKET}")
    PARIS.set(f"pgbackrest_bucket['kms_key'] = '{KMS_KEY}'")
    assert "would not have them" in PARIS.refused(f"pgha remove {SPARE} -y")
    PARIS.run("pgha deploy -y")
    PARIS.note("through the host")
    PARIS.run(f"pgha remove {SPARE} -y")
    bed.docker("stop", bed.container(SPARE))
    assert PARIS.backups() == backups
    PARIS.run("pgha restore-table public.notes --at name:old --put-back -y")
    assert PARIS.last_note() == "on the host"


def test_a_major_upgrade() -> None:
    version = system_of(bed.NAME).postgresql_version
    for database in ("postgres", "template1", "app"):
        PARIS.query(f"\\c {database}\n{WITHOUT_ATTVER}")
    assert ": passed" in PARIS.run(f"pgha upgrade --major {version} --test")
    PARIS.run(f"pgha upgrade --major {version} --confirm paris")
    PARIS.set(f"postgresql_version = {version}")
    PARIS.run("pgha upgrade --keep -y")
    assert PARIS.query("SHOW server_version").startswith(str(version))


def test_a_second_site_backs_up_to_azure_and_restores_from_it() -> None:
    LYON.begin(AZURITE)
    LYON.set("cluster_standby_of = '../paris'")
    PARIS.set("cluster_standby = '../lyon'")
    PARIS.run("pgha deploy -y")
    LYON.run("pgha deploy -y")
    LYON.wait_following(REJOIN)
    assert (LYON.logged("created using other_site", 0), len(LYON.backups())) == (True, 1)
    PARIS.power("kill")
    LYON.run("pgha site promote --confirm lyon")
    moment = LYON.note("early")
    LYON.note("late")
    LYON.run(f"pgha backup && pgha restore-table public.notes --at '{moment}' --put-back -y")
    assert LYON.last_note() == "early"
