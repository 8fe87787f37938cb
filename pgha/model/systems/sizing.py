"""PostgreSQL's parameters that follow the hardware, unless the settings contain them."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import astuple, dataclass
from typing import Any

from pgha.model.errors import ClusterError

UNITS = {"B": 1 / 1024, "kB": 1, "MB": 1 << 10, "GB": 1 << 20, "TB": 1 << 30}
# How much of the memory PostgreSQL may use at most; the rest is for the system, etcd and its cache.
USABLE = 0.9
# On a small host, that rest would not even do for etcd, Patroni and the exporters. In kB.
RESERVED = 512 << 10
# A smaller change of the hardware, such as another kernel's, changes no parameter.
TOLERANCE = 0.1


@dataclass(frozen=True)
class Hardware:
    """The hardware that all database hosts have at least.

    + memory_mib: or the limit of the control group, if that is lower
    + disk_mib: size of the file system with the WAL
    """

    memory_mib: int
    cores: int
    disk_mib: int

    def __str__(self) -> str:
        memory, disk = self.memory_mib / 1024, self.disk_mib / 1024
        return f"{memory:.0f} GB of memory, {self.cores} cores and a disk of {disk:.0f} GB"


def smallest(hosts: Iterable[Hardware]) -> Hardware:
    return Hardware(*map(min, zip(*map(astuple, hosts), strict=True)))


def settled(measured: Hardware, applied: Hardware | None) -> Hardware:
    """Return the hardware to use: what was applied before, where the difference is small."""
    if applied is None:
        return measured
    return Hardware(
        *(
            old if abs(new - old) <= old * TOLERANCE else new
            for new, old in zip(astuple(measured), astuple(applied), strict=True)
        )
    )


# A size as PostgreSQL reads it: the case of the unit matters.
SIZE = re.compile(r"'?\s*(\d+(?:\.\d+)?)\s*(B|kB|MB|GB|TB)?\s*'?")
# Sizes that others follow, with the unit of a number without one, in kB.
SIZES = {"shared_buffers": 8, "maintenance_work_mem": 1, "max_wal_size": 1024}


# Patroni replaces lower values by PostgreSQL's defaults.
LOWEST = {"max_connections": 25, "max_locks_per_transaction": 32, "max_worker_processes": 2}


def check(settings: Mapping[str, Any]) -> None:
    """Raise ClusterError for a size or number that is none."""
    for name, value in settings.items():
        looks_like_one = re.fullmatch(r"\d+\s*[kmgt]?b", str(value), re.IGNORECASE)
        if (name in SIZES or looks_like_one) and not SIZE.fullmatch(str(value)):
            raise ClusterError(
                f"{name} in postgresql_parameters cannot be {value!r}",
                "Use a number and a unit, written as kB, MB, GB or TB: 512MB.",
            )
    _number(settings, "autovacuum_max_workers", 1)
    for name, lowest in LOWEST.items():
        value = _number(settings, name, lowest)
        if value < lowest:
            raise ClusterError(
                f"{name} in postgresql_parameters cannot be {value}",
                f"Use {lowest} or more. Patroni would ignore a lower value.",
            )


def parameters(hardware: Hardware, settings: Mapping[str, Any]) -> dict[str, str | int]:
    """Return values for the parameters that `settings` lacks.

    If all connections and vacuums use what they may (work_mem, maintenance_work_mem), PostgreSQL
    stays below 90 % of the memory, and leaves 512 MB, unless the settings alone exceed that.
    """
    memory, cores = hardware.memory_mib << 10, hardware.cores  # kB
    connections = max_connections(settings)
    vacuums = _number(settings, "autovacuum_max_workers", 3)  # PostgreSQL's default
    # A sixteenth for all vacuums, and 64 MB to 2 GB for each.
    maintenance = min(max(memory // 16 // vacuums, 64 << 10), 2 << 20)
    buffers = kilobytes(settings.get("shared_buffers", f"{memory // 4}kB"), 8)
    maintenance = kilobytes(settings.get("maintenance_work_mem", f"{maintenance}kB"), 1)
    left = min(int(memory * USABLE), memory - RESERVED) - buffers - vacuums * maintenance
    # A quarter for all connections, and 4 to 64 MB for each. With many connections, it is less.
    work = min(max(memory // 4 // connections, 4 << 10), 64 << 10, left // connections)
    sizes: dict[str, str | int] = {
        "shared_buffers": f"{memory // 4 >> 10}MB",
        "effective_cache_size": f"{memory * 3 // 4 >> 10}MB",
        "maintenance_work_mem": f"{maintenance >> 10}MB",
        "work_mem": f"{max(work, 64)}kB",
        # How much WAL a crash recovery replays at most: a fiftieth of the disk, 1 to 8 GB.
        "max_wal_size": f"{min(max(hardware.disk_mib // 50, 1 << 10), 8 << 10)}MB",
        "max_worker_processes": max(8, cores),
        "max_parallel_workers": cores,
        "max_parallel_workers_per_gather": min(cores // 2, 4),
    }
    return {name: value for name, value in sizes.items() if name not in settings}


def max_connections(settings: Mapping[str, Any]) -> int:
    return _number(settings, "max_connections", 100)  # PostgreSQL's default


def _number(settings: Mapping[str, Any], name: str, default: int) -> int:
    value = str(settings.get(name, default))
    if not value.isdecimal() or value == "0":
        raise ClusterError(
            f"{name} in postgresql_parameters cannot be {value!r}", "Use a number, 1 or more."
        )
    return int(value)


def kilobytes(size: object, unit: int) -> int:
    """Return a size from postgresql.conf in kB, rounded up; raises ClusterError if it is none.

    + unit: of a number without one, in kB; it depends on the parameter
    """
    match = SIZE.fullmatch(str(size))
    if not match:
        raise ClusterError(
            f"postgresql_parameters contains the size {size!r}",
            "Use a number and a unit, as in 2GB.",
        )
    return -int(-float(match[1]) * (UNITS[match[2]] if match[2] else unit) // 1)
