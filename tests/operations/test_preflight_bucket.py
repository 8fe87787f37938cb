"""The plan refuses a bucket that the host's pgBackRest cannot use, or cannot decrypt."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest

from pgha.facts.packages import Transaction
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.systems.platforms import Platform
from pgha.operations import packages, run
from pgha.operations.packages import side_effects
from pgha.operations.preflight import bucket
from tests.support.clusters import BUCKET, SECRETS, cluster_with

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


@pytest.mark.parametrize(
    ("bootstrap", "keys", "is_refused"),
    [("empty", {}, True), ("empty", {"passphrase": "x" * 40}, False), (None, {}, False)],
)
def test_new_secrets_for_a_restore(monkeypatch, bootstrap, keys, is_refused):
    monkeypatch.setattr(run, "options", lambda: SimpleNamespace(bootstrap=bootstrap))
    new = replace(SECRETS, repositories={"main": keys})
    with pytest.raises(ClusterError, match="passphrase") if is_refused else nullcontext():
        bucket.refuse_restore_without_passphrase(cluster_with(pgbackrest_bucket=BUCKET), new)
