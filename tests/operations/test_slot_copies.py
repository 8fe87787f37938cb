"""A member whose replication slots cannot be read."""

from typing import Any

from pgha.operations.patroni import failover_slots
from tests.support import harness


def test_a_new_replica_waits_for_its_copies_beside_a_stopped_member(monkeypatch) -> None:
    """After a major upgrade, node1 is the replica that keeps the old version."""
    looks = iter([False, False, True, True])

    def read(_: object, on: str = "node3", **__: object) -> dict[str, Any] | None:
        if on == "node3":
            return {"in_recovery": True, "slots": {"orders": {"is_copy": next(looks, True)}}}
        slots = {"orders": {"survives": True, "is_lost": False}}
        return {"in_recovery": False, "slots": slots} if on == "node2" else None

    monkeypatch.setattr(failover_slots, "read", read)
    case = {"host": "node3", "cluster": {"postgresql_parameters": {"wal_level": "logical"}}}
    assert harness.run(failover_slots.wait_for_copies, case).refusal is None
    assert [*looks] == []
