"""What one member's Patroni has instead of the configuration that all members share."""

from dataclasses import replace
from typing import Any

from pgha.model.cluster import Node
from pgha.model.systems import sizing

# A long query holds up the replay on its replica, and not VACUUM on the primary.
LONG_QUERIES = {"max_standby_streaming_delay": "1h", "max_standby_archive_delay": "1h"}
# Another kernel has slightly more or less memory, which must not cause a restart.
MEMORY_STEP_MIB = 256


def tags(node: Node) -> dict[str, Any]:
    """Return Patroni's tags.

    A priority decides only between members with the same WAL, and the gate checks the winner.

    A delayed replica reads the archive. With streaming, it would not reconnect after a restart or a
    failover until it has replayed what it has, and its slot would retain WAL on the primary.
    """
    if node.host in node.cluster.preferred_members:
        return {"failover_priority": 2}  # the default is 1
    if not node.host.is_dedicated:
        return {}
    delayed = {"nostream": True} if node.host.delay_seconds else {}
    return {"nofailover": True, "nosync": True, "noloadbalance": True, **delayed}


def parameters(node: Node) -> dict[str, Any]:
    """Return the parameters in which a dedicated replica differs from the other members."""
    if not node.host.is_dedicated:
        return {}
    settings = node.cluster.postgresql.parameters
    own: dict[str, Any] = {name: settings.get(name, value) for name, value in LONG_QUERIES.items()}
    own["hot_standby_feedback"] = "off"
    if node.host.delay_seconds:  # each attempt logs a line, and may query the repository
        own["wal_retrieve_retry_interval"] = "10s"
    if node.cluster.has_failover_slots:
        own["sync_replication_slots"] = "off"
    return own | (_sizes(node.hardware, settings) if node.hardware else {})


def _sizes(hardware: sizing.Hardware, settings: dict[str, Any]) -> dict[str, Any]:
    """Return sizes for this hardware. shared_buffers in the settings may be for larger hosts."""
    memory_mib = max(1, round(hardware.memory_mib / MEMORY_STEP_MIB)) * MEMORY_STEP_MIB
    if sizing.kilobytes(settings.get("shared_buffers", 0), 8) > (memory_mib << 10) // 4:
        settings = {name: value for name, value in settings.items() if name != "shared_buffers"}
    sizes = sizing.parameters(replace(hardware, memory_mib=memory_mib), settings)
    sizes.pop("max_worker_processes", None)  # a replica needs as many as its primary
    return sizes
