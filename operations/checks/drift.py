"""What differs between the running cluster and its settings.

pyinfra prepares the operations of deploy.py for every host, but none of them runs: each one is only
advanced to its first command. If it has one, the next deploy would change this host.
"""

import json

from pyinfra import host, inventory

from facts.postgresql import AlteredParameters
from operations import preview, run
from operations.patroni import failover_slots
from operations.util.reading import read
from pgha.cluster import Cluster, Node

# The exit status if something differs; pyinfra ends with 1 after an error.
DRIFT_STATUS = 3

_differences: dict[str, list[str]] = {}
"""By host name: the operations that would change it, and what they would not."""


def collect(node: Node | None) -> None:
    """Collect what differs on this host. The last host prints the result of all.

    + node: None for a host that only the user's own steps change
    """
    differences = preview.pending_operations(host)
    # A drift check only compares, so no operation may run.
    host.op_hash_order.clear()
    _differences[host.name] = differences + (_altered_parameters(node) if node else [])
    if _differences.keys() >= {each.name for each in inventory.get_active_hosts()}:
        _print(run.cluster())


def _altered_parameters(node: Node) -> list[str]:
    """Return the parameters that ALTER SYSTEM has set: they win over the settings."""
    if not node.is_postgres:
        return []
    names = read(AlteredParameters, **node.server) or []
    return [f"ALTER SYSTEM has set {name}" for name in names if name != failover_slots.PARAMETER]


def _print(cluster: Cluster) -> None:
    hosts = {m.name: _differences[m.name] for m in inventory if _differences.get(m.name)}
    if hosts:
        run.exit_with(DRIFT_STATUS)
    if cluster.verify.format == "json":
        run.report(json.dumps({"cluster": cluster.general.name, "drift": hosts}, indent=2))
        return
    width = max(map(len, hosts), default=0)
    lines = [
        f"  {name:<{width}}  {line}" for name, differing in hosts.items() for line in differing
    ]
    title = "differs from its settings" if hosts else "matches its settings"
    run.report("\n".join(["", f"Cluster {cluster.general.name} {title}", *lines]))
