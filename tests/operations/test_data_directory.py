"""A deploy refuses to create an empty cluster while it cannot rule out that there are backups."""

from types import SimpleNamespace
from typing import Any

import pytest
from pyinfra.api.exceptions import ConnectError

from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.operations import run
from pgha.operations.preflight import data
from tests.support.clusters import cluster_with
from tests.support.harness import PLATFORMS


@pytest.mark.parametrize("bootstrap", [None, "empty"])
def test_an_unreachable_repository_may_have_backups(
    bootstrap: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read(fact: type, **_: Any) -> dict[str, str]:
        if fact is PgbackrestInfo:
            raise ConnectError("no route to host")
        return {"data": "absent"}

    cluster = cluster_with()
    node = Node(cluster, cluster.host("node1"), PLATFORMS["debian"], cores=4, ssh_port=22)
    monkeypatch.setattr(data, "read", read)
    monkeypatch.setattr(data, "_refuse_former_state", lambda _: None)
    monkeypatch.setattr(run, "options", lambda: SimpleNamespace(bootstrap=bootstrap))
    if bootstrap:
        data._refuse_empty_cluster(node)
        return
    with pytest.raises(ClusterError, match=r"pgbackrest, which may have backups of pgha"):
        data._refuse_empty_cluster(node)


@pytest.mark.parametrize("down", [(), ("node1",), ("node1", "node2")])
def test_any_etcd_host_can_tell_whether_there_was_a_cluster(
    down: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    def read(_: type, on: str, **__: Any) -> str:
        if on in down:
            raise ConnectError("no route to host")
        return "7300000000000000000"

    monkeypatch.setattr(data, "read", read)
    with pytest.raises(ClusterError, match="etcd has the state of the former cluster"):
        data._refuse_former_state(cluster_with())
