"""Whether PostgreSQL can allocate its shared memory on a host."""

import re
from pathlib import Path
from typing import NamedTuple


class HostMemory(NamedTuple):
    """A host's memory.

    + commit_limit_mib: how much the kernel allows processes to allocate; None for no limit
      (vm.overcommit_memory)
    + huge_pages, page_kib: the reserved huge pages of the default size (vm.nr_hugepages)
    """

    total_mib: int
    commit_limit_mib: int | None
    huge_pages: int
    page_kib: int = 2048

    @classmethod
    def here(cls) -> "HostMemory":
        values = dict(re.findall(r"(\w+): +(\d+)", Path("/proc/meminfo").read_text()))
        is_strict = Path("/proc/sys/vm/overcommit_memory").read_text().strip() == "2"
        limit = int(values["CommitLimit"]) >> 10 if is_strict else None
        pages, page_kib = int(values.get("HugePages_Total", 0)), int(values.get("Hugepagesize", 0))
        return cls(int(values["MemTotal"]) >> 10, limit, pages, page_kib)


class Shortage(NamedTuple):
    problem: str
    hint: str


def shortage(
    host: str, memory: HostMemory, needed_mib: int, needed_pages: int, huge_pages: str
) -> Shortage | None:
    """Return what a host lacks.

    + needed_mib, needed_pages: shared_memory_size and shared_memory_size_in_huge_pages
    + huge_pages: the parameter of this name
    """
    if huge_pages != "off" and needed_pages <= memory.huge_pages:
        return None
    # With a larger huge_page_size, the number of the host's pages is unknown.
    if huge_pages == "on" and needed_pages * memory.page_kib >= needed_mib << 10:
        return Shortage(
            f"PostgreSQL needs {needed_pages} huge pages, but {host} has {memory.huge_pages}",
            f"Set vm.nr_hugepages to {needed_pages} or more there, or huge_pages to try.",
        )
    # Sessions, etcd and the kernel need memory, too.
    available = memory.total_mib * 9 // 10
    if memory.commit_limit_mib is not None and huge_pages != "on":
        available = min(available, memory.commit_limit_mib)
    if needed_mib > available:
        return Shortage(
            f"PostgreSQL needs {needed_mib} MiB of shared memory, but {host} has {available} MiB"
            " for it",
            "Lower shared_buffers in postgresql_parameters. A quarter of the memory is a good"
            " start.",
        )
    return None
