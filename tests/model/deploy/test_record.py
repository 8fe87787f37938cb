"""The record of what a host has applied, and the changes that it refuses."""

from dataclasses import replace

import pytest

from pgha.model.cluster import Cluster
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from tests.support.clusters import DEFAULTS, SECRET_VALUES, SECRETS, cluster_with
from tests.support.refusals import in_form


@pytest.fixture
def applied(cluster: Cluster) -> Record:
    """The record of node1 after a deploy with the default settings."""
    return record.declared(cluster, cluster.host("node1"), SECRETS)


def test_a_record_holds_all_settings_and_no_secret(applied: Record) -> None:
    assert record.parse(applied.text()) == applied
    assert (applied.name, applied.address) == ("node1", "10.0.0.11")
    others = {name for name in DEFAULTS if name.startswith(("secrets_", "verify_"))}
    assert applied.settings.keys() == DEFAULTS.keys() - others
    assert [value for value in SECRET_VALUES.values() if value in applied.text()] == []


@pytest.mark.parametrize("text", ["", "no JSON", "[]", '{"another": "format"}'])
def test_a_text_that_is_no_record_counts_as_none(text: str) -> None:
    assert record.parse(text) is None


def test_settings_that_can_change_are_accepted(applied: Record) -> None:
    changes = {"haproxy_rw_port": 5010, "postgresql_parameters": {}, "cluster_durability": "async"}
    cluster = cluster_with(**changes)
    record.check(applied, record.declared(cluster, cluster.host("node1"), SECRETS))
    record.check(Record(), applied)


OTHER_VALUES = {
    "postgresql_version": 17, "postgresql_port": 5433,
    "postgresql_data_dir": "/data/big/pgdata", "patroni_rest_port": 8009,
    "patroni_namespace": "/db/", "etcd_client_port": 2381, "etcd_peer_port": 2382,
    "etcd_data_dir": "/data/etcd",
}  # fmt: skip


def test_a_host_of_another_cluster_is_refused(applied: Record) -> None:
    """Its secrets are others, too, but that is not the cause."""
    cluster = cluster_with(cluster_name="shop")
    wanted = record.declared(cluster, cluster.host("node1"), SECRETS)
    with pytest.raises(ClusterError) as caught:
        record.check(replace(applied, name="backup", secrets=2), wanted)
    error = in_form(caught.value)
    assert error.problem == "backup belongs to the cluster pgha, but cluster_name is shop"
    assert "A new cluster needs hosts of its own" in error.hint


@pytest.mark.parametrize("name", sorted({*record.fixed_settings()} - {"cluster_name"}))
def test_settings_that_a_running_cluster_keeps_are_refused(name: str, applied: Record) -> None:
    cluster = cluster_with(**{name: OTHER_VALUES[name]})
    with pytest.raises(ClusterError) as caught:
        record.check(applied, record.declared(cluster, cluster.host("node1"), SECRETS))
    error = in_form(caught.value)
    assert error.problem.startswith(f"{name} is {OTHER_VALUES[name]}, but the running cluster uses")
    is_version = name == "postgresql_version"
    assert ("Set postgresql_version = 18" if is_version else "Set it back") in error.hint


def test_older_secrets_are_refused(applied: Record) -> None:
    record.check(applied, replace(applied, secrets=2))
    with pytest.raises(ClusterError, match="these secrets are older"):
        record.check(replace(applied, secrets=2), applied)


@pytest.mark.parametrize(("old", "new"), [("0.2.0", "0.1.9"), ("0.10", "0.9"), ("1.0", "0.99.99")])
def test_an_older_version_of_this_project_is_refused(old: str, new: str, applied: Record) -> None:
    record.check(replace(applied, version=new), replace(applied, version=old))
    with pytest.raises(ClusterError, match=f"with version {old} .* older version {new}"):
        record.check(replace(applied, version=old), replace(applied, version=new))


def test_a_field_that_a_recorded_role_lacks_is_no_change() -> None:
    wanted = record.Record(settings=record.settings(cluster_with()))
    older = wanted.text().replace('"bypassrls": false, ', "")
    assert older != wanted.text()
    assert record.parse(older) == wanted
