"""HAProxy on the database hosts: the inventory that `pgha new` writes, and what follows from it."""

import runpy
from pathlib import Path

import pytest

from pgha.cli import new
from pgha.model.inventory.validation import build_cluster
from pgha.model.postgres.access import pg_hba
from tests.support.clusters import inventory_of

DATABASE = "10.0.0.11,10.0.0.12,10.0.0.13"


@pytest.mark.parametrize(
    ("haproxy", "names"),
    [
        (DATABASE, ["shop-node1", "shop-node2", "shop-node3"]),
        ("10.0.0.12,10.0.0.31", ["shop-node2", "shop-haproxy2"]),
    ],
)
def test_a_new_cluster_can_have_haproxy_on_its_database_hosts(
    tmp_path: Path, haproxy: str, names: list[str]
) -> None:
    given = {"database": DATABASE, "haproxy": haproxy}
    inventory, *_ = new.create(tmp_path / "shop", given, asks=False)
    groups = runpy.run_path(str(inventory))
    assert [name for name, _ in groups["haproxy"]] == names
    shared = [host for host in groups["haproxy"] if "node" in host[0]]
    assert all(host in groups["postgres"] for host in shared)


def test_system_roles_can_log_in_although_clients_of_haproxy_cannot_use_them() -> None:
    nodes = (1, 2, 3)
    lines = pg_hba(build_cluster(inventory_of(nodes, nodes, nodes, 4)))
    lines = tuple(line for line in lines if " 10.1.0.2/32 " in line)
    reject = next(i for i, line in enumerate(lines) if line.endswith("reject"))
    for login in ("replication replicator", "postgres rewind_user", "postgres pgbouncer"):
        own = next(i for i, line in enumerate(lines) if line.startswith(f"hostssl {login} "))
        assert own < reject, lines
