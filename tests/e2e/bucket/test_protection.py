"""A deploy refuses keys that can destroy backups, but repairs. The tests build on each other."""

import json
import re

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import BucketCluster
from tests.e2e.support.stores import BUCKET, MINIO, SECRET, USER

pytestmark = pytest.mark.long
SHOP = BucketCluster("shop", ["node1"])
METRICS = "/var/lib/pgha/metrics"
UNLIMITED = {"key": USER, "key_secret": SECRET}
PROBLEM = f"could destroy the backups in s3://{BUCKET}/pgha: the keys can delete versions"


@pytest.fixture(scope="module", autouse=True)
def _hosts() -> None:
    states.enter_installed(PGHA_SHARED="1")
    MINIO.start()
    SHOP.begin(MINIO)


def probes() -> int:
    return MINIO.client(f"ls --recursive --versions store/{BUCKET}").count("/pgha-probe")


def protection() -> str:
    checks = json.loads(SHOP.shell("pgha check --json 2>/dev/null").stdout)["checks"]
    (check,) = (each for each in checks if each["name"] == "protection")
    return f"{check['status']}: {check['evidence']}"


def test_a_new_cluster_is_refused_and_works_with_the_printed_policy() -> None:
    SHOP.add_keys("main", UNLIMITED)
    listing = "ls -lR /etc/pgha"  # has what the installation of the packages has recorded
    before = bed.on("node1", listing)
    assert PROBLEM in SHOP.refused("pgha plan")
    refusal = SHOP.refused("pgha deploy -y")
    assert PROBLEM in refusal
    assert 'pgbackrest_unprotected = ["main"]' in refusal
    assert (bed.on("node1", listing), probes()) == (before, 0)
    (policy,) = re.findall(r"(?ms)^    \{$.*^    \}$", refusal)
    MINIO.add_policy("printed", policy)
    MINIO.add_user("printed", SECRET, "printed")
    SHOP.add_keys("main", {"key": "printed", "key_secret": SECRET})
    assert "WARNING" not in SHOP.run("pgha deploy -y")
    assert "This deploy changed nothing." in SHOP.run("pgha deploy -y")
    assert re.match("ok: .*protected back to .* never expire", protection())
    assert probes() == 1


def test_an_early_expiry_is_reported_even_if_its_history_is_deleted() -> None:
    def due() -> dict[str, str]:
        command = f"systemctl start pgha-check@archive; cat {METRICS}/pgha_check_archive.prom"
        return dict(re.findall(r'backup_due.*backup="(.*)"} (.*)', bed.on("node1", command)))

    SHOP.run("pgha backup full")
    before = due()
    first, second = sorted(before)
    assert (before[first].isdigit(), before[second]) == (True, "+Inf")
    assert protection().endswith("never expire")
    bed.on("node1", "flock /data/pgha-restore-test true")  # the first restore test
    SHOP.pgbackrest(f"expire --set={first}")
    SHOP.pgbackrest("--recurse repo-rm backup/shop/backup.history")
    assert [*due()] == [second]
    assert protection() == f"warning: 1 backup deleted early, the last one {first}"


def test_another_bucket_is_refused() -> None:
    SHOP.configure(pgbackrest_bucket=MINIO.settings | {"path": "/pgha/other"})
    SHOP.add_keys("main", UNLIMITED)
    refusal = SHOP.refused("pgha deploy -y --new-repository")
    SHOP.configure(pgbackrest_bucket=MINIO.settings)
    SHOP.add_keys("main", {"key": "printed", "key_secret": SECRET})
    assert "/pgha/other: the keys can delete versions" in refusal
    assert "/pgha/other" not in bed.on("node1", "cat /etc/pgbackrest.conf")


def test_an_additional_bucket_is_refused_before_any_change() -> None:
    more = {"name": "offsite", "path": "/second", "retention_days": 7, "full_schedule": "weekly"}
    SHOP.configure(pgbackrest_repositories=[MINIO.settings | more])
    SHOP.add_keys("offsite", UNLIMITED)
    refusal = SHOP.refused("pgha deploy -y")
    SHOP.configure(pgbackrest_repositories=[])
    assert f'"arn:aws:s3:::{BUCKET}/second/*"' in refusal
    assert 'pgbackrest_unprotected = ["offsite"]' in refusal
    assert "/second" not in bed.on("node1", "cat /etc/pgbackrest.conf")


def test_a_running_cluster_gets_its_changes_and_then_the_error() -> None:
    MINIO.client("admin policy detach store printed --user printed")
    MINIO.client("admin policy attach store readwrite --user printed")
    bed.on("node1", "systemctl stop haproxy")
    output = SHOP.refused("pgha deploy -y")
    assert PROBLEM in output
    assert output.count('"Statement"') == 1
    assert bed.on("node1", "systemctl is-active haproxy") == "active"
    assert re.match("failed: .*the keys can delete versions", protection())


def test_neither_a_repair_nor_a_renewal_waits() -> None:
    assert PROBLEM not in SHOP.run("pgha rotate certificates -y")
    bed.on("node1", "systemctl stop patroni")
    assert PROBLEM in SHOP.refused("pgha deploy -y")
    SHOP.wait_writing()


def test_an_unreachable_bucket_stops_no_repair() -> None:
    bed.on("node1", "systemctl stop haproxy")
    with MINIO.away():
        output = SHOP.refused("pgha deploy -y")
    assert "could not read repository main" in output
    assert re.search("WARNING: .* protected: the bucket does not answer", output)
    assert bed.on("node1", "systemctl is-active haproxy") == "active"


def test_the_setting_accepts_the_risk() -> None:
    SHOP.configure(pgbackrest_unprotected=["main"])
    assert PROBLEM not in SHOP.run("pgha deploy -y")
    assert re.match("warning: .*pgbackrest_unprotected", protection())
