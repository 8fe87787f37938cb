"""A cluster finds the folder of its other site."""

from pathlib import Path

import pytest
from pyinfra.api import State
from pyinfra.context import ctx_state

from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import store
from pgha.model.systems.platforms import Platform
from pgha.operations import packages
from pgha.operations.preflight import site
from pgha.operations.util import other_site as folders
from tests.support.clusters import SECRETS, cluster_with
from tests.support.sites import FIRST, OWN, SECOND


@pytest.fixture(autouse=True)
def state():
    """pyinfra needs one to read an inventory."""
    with ctx_state.use(State()):
        yield


def lyon(parent: Path, settings: str) -> Path:
    (parent / "lyon" / "group_data").mkdir(parents=True)
    (parent / "lyon" / "inventory.py").write_text(
        'postgres = etcd = haproxy = pgbackrest = [("far", {"ssh_hostname": "10.1.0.11"})]\n'
    )
    (parent / "lyon" / "group_data" / "all.py").write_text(f'cluster_name = "lyon"\n{settings}\n')
    return parent / "paris"


@pytest.mark.parametrize("given", ["../lyon", " ../lyon/ ", "../lyon/inventory.py"])
def test_a_folder_finds_the_other_one(tmp_path: Path, given):
    paris = lyon(tmp_path, 'cluster_standby_of = "../paris"')
    store.create(SECRETS, tmp_path / "lyon" / "secrets.yml")
    linked = folders.linked(cluster_with(cluster_standby=given), paris)
    assert linked.other is not None
    assert (linked.other.backup_hosts[0].name, linked.other_ca) == ("far", OWN)


@pytest.mark.parametrize(
    ("cluster", "settings", "problem"),
    [
        (SECOND, "", 'Add cluster_standby = "../paris" to ../lyon/group_data/all.py'),
        (FIRST, 'cluster_standby_of = "../rome"', "lyon does not name this cluster"),
        (SECOND, 'cluster_standby = "../paris"', "which has the database's passwords"),
        (FIRST, "patroni_ttl = 1", "cluster_standby: patroni_ttl cannot be 1"),
        (cluster_with(cluster_standby="../rome"), "", "cluster_standby: there is no .*rome"),
    ],
)
def test_a_wrong_folder_is_refused(tmp_path: Path, cluster, settings, problem):
    with pytest.raises(ClusterError, match=problem):
        folders.linked(cluster, lyon(tmp_path, settings))


def test_an_old_patroni_is_refused_before_any_change(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(packages, "versions", lambda *_: {"patroni": "4.0.7-3"})
    node = Node(FIRST, FIRST.host("node1"), Platform("debian", "trixie", 18))
    with pytest.raises(ClusterError, match=r"needs Patroni 4\.1"):
        site.refuse_deploy(node, SECRETS, has_data=False)
