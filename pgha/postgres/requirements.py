"""What PostgreSQL's parameters need from a host, and what its data needs from them.

PostgreSQL would not start otherwise. Each function raises ClusterError.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NotRequired, TypedDict

from pgha.errors import ClusterError
from pgha.systems.extensions import PRELOAD, split


@dataclass(frozen=True)
class HostMemory:
    """A host's memory.

    + commit_limit_mib: how much the kernel allows processes to allocate; None for no limit
      (vm.overcommit_memory)
    + huge_pages: number of reserved huge pages (vm.nr_hugepages)
    """

    total_mib: int
    commit_limit_mib: int | None
    huge_pages: int


def require_memory(
    host: str, memory: HostMemory, needed_mib: int, needed_pages: int, huge_pages: str
) -> None:
    """Require that PostgreSQL can allocate its shared memory on a host.

    + needed_mib, needed_pages: shared_memory_size and shared_memory_size_in_huge_pages
    + huge_pages: the parameter of this name
    """
    if huge_pages != "off" and needed_pages <= memory.huge_pages:
        return
    if huge_pages == "on":
        raise ClusterError(
            f"PostgreSQL needs {needed_pages} huge pages, but {host} has {memory.huge_pages}",
            f"Set vm.nr_hugepages to {needed_pages} or more there, or huge_pages to try.",
        )
    # Sessions, etcd and the kernel need memory, too.
    available = memory.total_mib * 9 // 10
    if memory.commit_limit_mib is not None:
        available = min(available, memory.commit_limit_mib)
    if needed_mib > available:
        raise ClusterError(
            f"PostgreSQL needs {needed_mib} MiB of shared memory, but {host} has {available} MiB"
            " for it",
            "Lower shared_buffers in postgresql_parameters. A quarter of the memory is a good"
            " start.",
        )


class DataNeeds(TypedDict):
    """Replication slots and prepared transactions.

    + logical: the names of logical slots
    + libraries: shared_preload_libraries, if it comes from a file that Patroni's would override
    """

    slots: int
    logical: list[str]
    prepared: int
    libraries: NotRequired[str | None]


def require_for_data(host: str, parameters: Mapping[str, Any], needs: DataNeeds) -> None:
    """Require that parameters allow the libraries, slots and prepared transactions of a host."""
    libraries = needs.get("libraries") or ""
    if {*split(libraries)} - {*split(parameters.get(PRELOAD, ""))}:
        raise ClusterError(
            f"{host} loads {libraries} through postgresql.base.conf, which a deploy overrides",
            f'Add "{PRELOAD}": "{libraries}" to postgresql_parameters.',
        )
    if needs["logical"] and parameters["wal_level"] != "logical":
        slot = needs["logical"][0]
        raise ClusterError(
            f"cannot lower wal_level: {host} has the logical replication slot {slot}",
            'Keep it with "wal_level": "logical" in postgresql_parameters, or drop the slot:'
            f" SELECT pg_drop_replication_slot('{slot}').",
        )
    for name, default, existing, what in (
        ("max_replication_slots", 10, needs["slots"], "replication slots"),
        ("max_prepared_transactions", 0, needs["prepared"], "prepared transactions"),
    ):
        value = str(parameters.get(name, default))
        if value.isdecimal() and int(value) < existing:
            raise ClusterError(
                f"cannot lower {name}: {host} has {existing} {what}",
                f"Set it to {existing} or more in postgresql_parameters.",
            )
