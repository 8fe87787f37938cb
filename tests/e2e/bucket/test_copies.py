"""Without a repository host, the copy runs beside a member, and still reaches nothing."""

import shlex

import pytest

from tests.e2e.support import copies, deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import BucketCluster
from tests.e2e.support.stores import MINIO

pytestmark = pytest.mark.long
SHOP = BucketCluster("shop", ["node1", "node2", "node3"])


@pytest.fixture(scope="module", autouse=True)
def cluster():
    states.enter_installed(PGHA_SHARED="1")
    MINIO.start()
    SHOP.begin(MINIO)
    SHOP.run("pgha deploy -y")
    jobs = "systemctl list-units --no-legend --state=activating 'pgha-*'"
    bed.wait_until(
        "the first checks", lambda: not any(bed.on(n, jobs) for n in SHOP.nodes), deadlines.REJOIN
    )


def pgha(*arguments):
    return SHOP.run(shlex.join(["pgha", *arguments]))


def test_the_copy_reaches_nothing(tmp_path):
    copies.require_confinement(pgha, SHOP.leader(), tmp_path)


def test_the_copy_yields_to_the_member():
    query = """SELECT split_part(pg_read_file('/proc/self/stat'), ' ', 19),
        pg_read_file('/proc/self/oom_score_adj')::int"""
    assert pgha("psql", "--at=latest", "-Atc", query).endswith("\n19|1000\n")


def test_each_member_reaches_the_bucket_for_a_failover():
    assert "ready, node" in pgha("check")
