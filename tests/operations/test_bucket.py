"""A cluster without a repository host: its settings, its files, and who does the work."""

import runpy
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from pgha.cli import new
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import store
from pgha.operations.pgbackrest import hosts, repositories
from tests.support import harness
from tests.support.clusters import BUCKET, READER, SECRETS, WITH_BUCKET, cluster_with

NAS = {
    "name": "nas",
    "type": "posix",
    "path": "/a/b",
    "retention_days": 1,
    "full_schedule": "daily",
}
AZURE = {"type": "azure", "account": "acme", "container": "backups", "path": "/pgha"}
GCS = {"type": "gcs", "bucket": "backups", "path": "/a/b"}


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"pgbackrest_bucket": None}, "pgbackrest_bucket is not set"),
        ({"pgbackrest_bucket": "s3://backups"}, "pgbackrest_bucket has no known type"),
        ({"pgbackrest_bucket": BUCKET | {"key": "hidden"}}, "belong in the secrets file"),
        ({"pgbackrest_repositories": [NAS]}, "repository nas is a directory"),
        ({"clone_readers": [READER]}, "clone_readers has no effect"),
        ({"clone_source": {"stanza": "a", "store": {"type": "s3"}}}, "store has no bucket"),
    ],
)
def test_settings_that_cannot_work_are_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(ClusterError, match=problem) as error:
        cluster_with(**WITH_BUCKET | settings)
    assert "hidden" not in str(error.value)


@pytest.mark.parametrize("bucket", [BUCKET, AZURE, GCS])
def test_a_role_needs_no_keys(bucket: dict[str, str]) -> None:
    """Only the text is tested: pgBackRest would query the metadata service of a cloud."""
    cluster = cluster_with(**WITH_BUCKET | {"pgbackrest_bucket": bucket | {"key_type": "auto"}})
    repositories.require_keys(cluster, SECRETS)
    node = Node(cluster, cluster.host("node2"), harness.PLATFORMS["debian"])
    lines = hosts.repository_config(node, SECRETS).splitlines()
    assert [line for line in lines if "-key" in line] == [f"repo1-{bucket['type']}-key-type=auto"]
    assert [line for line in lines if "-host=" in line] == [
        "pg2-host=10.0.0.11",
        "pg3-host=10.0.0.13",
    ]


@pytest.mark.parametrize(
    ("url", "bucket"),
    [
        ("S3://backups/", BUCKET | {"endpoint": "s3.eu.amazonaws.com"}),
        ("azure://acme/backups", AZURE | {"key_type": "sas"}),
        ("gs://backups/a/b/", GCS),
    ],
)
def test_new_describes_three_hosts_and_a_bucket(url: str, bucket: object, tmp_path: Path) -> None:
    folder = tmp_path / "shop"
    new.create(folder, {"backup": url, "region": "eu"}, asks=False)
    groups = runpy.run_path(str(folder / "inventory.py"))
    assert (groups["pgbackrest"], groups["haproxy"]) == ([], groups["postgres"])
    assert runpy.run_path(str(folder / "group_data/all.py"))["pgbackrest_bucket"] == bucket
    with pytest.raises(ClusterError, match="a text for each key"):
        store.is_new(store.Source("", folder / "secrets.yml"))


def test_the_first_deploy_completes_a_file_with_only_keys(tmp_path: Path) -> None:
    path = tmp_path / "secrets.yml"
    store.write_private(path, "repositories: {main: {key: mine}}")
    source = store.Source("", path)
    assert store.is_new(source)
    store.create(replace(SECRETS, repositories=store.first_keys(source)), path)
    assert (store.is_new(source), store.read_file(path).key("main", "key")) == (False, "mine")
