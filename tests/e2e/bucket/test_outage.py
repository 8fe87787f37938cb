"""Three members with small disks outlast an outage of their bucket, which has limited keys."""

import re
import time
from datetime import UTC, datetime

import pytest

from pgha.chaos import disks
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import BucketCluster
from tests.e2e.support.stores import LIMITED_USER, MINIO

pytestmark = pytest.mark.long
NODES = ["node1", "node2", "node3"]
SHOP = BucketCluster("shop", NODES)
DOWN_SECONDS = 60  # without any write; each member has tried to take over by then
RESERVE = "/data/pgdata/pg_wal/pgsql_tmp.pgha-reserve"


@pytest.fixture(scope="module", autouse=True)
def cluster():
    states.enter_installed(PGHA_SHARED="1")
    MINIO.start()
    for node in NODES:
        script = f"apt-get -q update; {disks.INSTALL}; mkdir /data; {disks.MOUNT}; disk /data 900M"
        bed.on(node, script, timeout=deadlines.INSTALL)
    SHOP.begin(MINIO)
    SHOP.set("postgresql_min_free_mib = 100")
    SHOP.set("postgresql_parameters |= {'archive_timeout': '60s', 'max_wal_size': '512MB'}")
    assert "too small for a restore test" in SHOP.run("pgha plan")
    SHOP.set("pgbackrest_restore_test_path = '/srv/restore-test'")
    SHOP.set("postgresql_parameters['max_wal_size'] = '256MB'")
    assert "too small" not in SHOP.run("pgha deploy -y")


def write(node, text):
    """Return whether a member has acknowledged a note. Each one uses up a segment."""
    insert = f"INSERT INTO notes (note) VALUES ('{text}')"
    psql = "timeout -s KILL 10 psql -X app -c"
    # Without a replica, the commit waits until psql is killed. The last disk must still fill.
    script = f'{psql} "{insert}" 2>&1; {psql} "SELECT pg_switch_wal()"'
    output = bed.on(node, script, check=False, user="postgres")
    return output.startswith("INSERT 0 1")


def free_mib(node):
    return int(bed.on(node, "df -m --output=avail /data").split()[1])


def wait_for_timeout(value):
    def has_it():
        return SHOP.query("SHOW archive_timeout") == value

    bed.wait_until(f"archive_timeout = {value}", has_it, deadlines.REJOIN)


def test_full_disks_lose_no_acknowledged_row():
    first, acknowledged = SHOP.leader(), dict[str, str]()
    SHOP.note("before")
    SHOP.wait_archived()
    bed.on(first, "fallocate -l 200M /data/other")  # so that it is full before the replicas

    def are_full():
        for node in NODES:
            if write(node, text := f"{time.time():.3f}"):
                acknowledged[text] = node
        idle = time.time() - float(max(acknowledged, default=time.time()))
        return idle > DOWN_SECONDS and max(map(free_mib, NODES)) < 17

    with MINIO.away():
        SHOP.note("the outage begins")
        wait_for_timeout("999d")
        forecast = re.compile(rf"disk of {first} is full in about [\d.]+ hours")
        bed.wait_until("hours", lambda: forecast.search(SHOP.run("pgha status")), deadlines.REJOIN)
        bed.wait_until("full disks", are_full, deadlines.DEPLOY)
        assert len({*acknowledged.values()}) > 1, "there was no failover"
        moment = datetime.now(UTC).isoformat()
    bed.wait_until("a write", lambda: any(write(n, "after") for n in NODES), deadlines.DEPLOY)
    SHOP.wait_writing()
    SHOP.wait_archived()
    wait_for_timeout("1min")
    SHOP.run(f"pgha restore-table public.notes --at {moment} --put-back -y")
    restored = {*SHOP.query("SELECT note FROM notes").splitlines()}
    assert (acknowledged.keys() - restored, "after" in restored) == (set(), False)
    assert not any(bed.on(node, f"ls {RESERVE}", check=False) for node in NODES)


def test_the_keys_reach_neither_versions_nor_other_paths():
    file = "pgha/archive/shop/archive.info"
    listing = MINIO.request(f"?prefix={file.replace('/', '%2F')}&versions=")
    version = re.findall("<VersionId>(.*?)<", listing)[0]
    for path, options in ((f"/{file}?versionId={version}", "-X DELETE"), ("/other", "-X PUT -d x")):
        assert "AccessDenied" in MINIO.request(path, options, LIMITED_USER)


def test_deleted_backups_return_from_a_bucket_with_thousands_of_versions():
    """The claim adds a version every minute, and a page of a listing has a thousand."""
    claim = f"/pgha/archive/shop/{SHOP.pgbackrest('repo-ls archive/shop').split()[0]}/pgha-claim"
    for _ in range(21):
        MINIO.request(f"{claim}?n=[1-100]", "-X PUT -d x")
    assert MINIO.client(f"ls --versions store/backups{claim}").count("claim") > 2000
    SHOP.note("before the intruder")
    moment = SHOP.intrude(MINIO, "backup")
    SHOP.query("DROP TABLE notes")
    SHOP.run(f"pgha restore-table public.notes --at latest --as-of {moment} --put-back -y")
    assert SHOP.last_note() == "before the intruder"
