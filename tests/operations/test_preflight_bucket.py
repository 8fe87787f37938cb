"""The plan refuses a bucket that the host's pgBackRest cannot use."""

from contextlib import nullcontext

import pytest

from facts.packages import Transaction
from operations import packages
from operations.packages import side_effects
from operations.preflight import bucket
from pgha.cluster import Node
from pgha.errors import ClusterError
from pgha.systems.platforms import Platform
from tests.support.clusters import BUCKET, cluster_with

AZURE = {"type": "azure", "account": "a", "container": "c", "path": "/p", "key_type": "auto"}


@pytest.mark.parametrize("is_installed", [False, True])
@pytest.mark.parametrize(
    ("store", "version", "is_refused"),
    [
        (BUCKET, "2.55.1-1", False),
        (BUCKET | {"bucket": "acme.backups"}, "2.55.1-1", True),
        (BUCKET | {"bucket": "acme.backups"}, "2.58.0-1", False),
        (AZURE, "2.57.0-1", True),
    ],
)
def test_an_old_pgbackrest(monkeypatch, store, version, is_refused, is_installed):
    cluster, versions = cluster_with(pgbackrest_bucket=store), {"pgbackrest": version}
    planned = {} if is_installed else {"pgbackrest": Transaction([], [], [], [], versions)}
    monkeypatch.setattr(packages, "versions", lambda *_: versions if is_installed else {})
    monkeypatch.setattr(side_effects, "planned", lambda: planned)
    node = Node(cluster, cluster.host("pgbackrest"), Platform("debian", "trixie", 17))
    with pytest.raises(ClusterError, match=r"pgBackRest 2\.58") if is_refused else nullcontext():
        bucket.refuse_old_pgbackrest(node)
