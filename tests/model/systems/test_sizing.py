"""PostgreSQL's parameters follow the hardware."""

from typing import Any

import pytest

from pgha.model.errors import ClusterError
from pgha.model.systems.sizing import Hardware, check, kilobytes, parameters, settled, smallest
from tests.support.refusals import in_form

GB = 1 << 10


def used(hardware: Hardware, settings: dict[str, Any]) -> float:
    """Return which part of the memory PostgreSQL uses at most."""
    values = settings | parameters(hardware, settings)
    total = (
        kilobytes(values["shared_buffers"], 8)
        + values["max_connections"] * kilobytes(values["work_mem"], 1)
        + 3 * kilobytes(values["maintenance_work_mem"], 1)
    )
    return float(total) / (hardware.memory_mib << 10)


@pytest.mark.parametrize("memory", [2, 4, 8, 16, 64, 256, 1024])
@pytest.mark.parametrize(
    "settings",
    [{"max_connections": 20}, {"max_connections": 200}, {"max_connections": 3000},
     {"max_connections": 200, "maintenance_work_mem": "128MB"}],
    ids=str,
)  # fmt: skip
def test_memory_is_enough_for_all_connections(memory: int, settings: dict[str, Any]) -> None:
    assert used(Hardware(memory * GB, 4, 100 * GB), settings) < 0.9


def test_settings_win_and_change_the_others() -> None:
    hardware = Hardware(64 * GB, 16, 1000 * GB)
    usual = parameters(hardware, {"max_connections": 200})
    assert usual["shared_buffers"] == "16384MB"
    assert usual["max_wal_size"] == "8192MB"
    assert usual["max_parallel_workers"] == 16
    given = {"max_connections": 200, "shared_buffers": "52GB", "max_wal_size": "1GB"}
    changed = parameters(hardware, given)
    assert given.keys().isdisjoint(changed)
    assert kilobytes(changed["work_mem"], 1) < kilobytes(usual["work_mem"], 1)
    assert used(hardware, given) < 0.9


def test_small_changes_of_the_hardware_change_nothing() -> None:
    applied = Hardware(64000, 8, 100000)
    assert settled(Hardware(60000, 8, 109000), applied) == applied
    assert settled(Hardware(50000, 8, 109000), applied) == Hardware(50000, 8, 100000)
    assert settled(Hardware(60000, 8, 109000), None) == Hardware(60000, 8, 109000)
    hosts = [Hardware(4, 16, 10), Hardware(8, 2, 20)]
    assert smallest(hosts) == Hardware(4, 2, 10)


@pytest.mark.parametrize(
    ("size", "unit", "kib"),
    [("2GB", 8, 2 << 20), ("512MB", 1, 512 << 10), (16384, 8, 131072), ("'1 GB'", 8, 1 << 20),
     ("1.5GB", 8, 1536 << 10), ("1025B", 1, 2), ("1TB", 1, 1 << 30)],
)  # fmt: skip
def test_sizes_are_read_as_postgresql_reads_them(size: object, unit: int, kib: int) -> None:
    assert kilobytes(size, unit) == kib


def test_a_small_host_keeps_memory_for_the_other_services() -> None:
    settings = {"max_connections": 200}
    assert used(Hardware(1 * GB, 1, 20 * GB), settings) <= 0.5


@pytest.mark.parametrize(
    ("name", "value"), [("shared_buffers", "25%"), ("shared_buffers", "4gb"), ("work_mem", "64mb")]
)
def test_a_size_that_postgresql_does_not_read_is_refused_by_name(name: str, value: str) -> None:
    with pytest.raises(ClusterError) as caught:
        check({name: value})
    assert in_form(caught.value).problem == f"{name} in postgresql_parameters cannot be '{value}'"
    check({name: "64MB", "log_line_prefix": "%m [%p] ", "wal_compression": "lz4"})


@pytest.mark.parametrize("name", ["max_connections", "max_worker_processes"])
def test_values_that_patroni_ignores_are_refused(name: str) -> None:
    with pytest.raises(ClusterError) as caught:
        check({name: 1})
    assert in_form(caught.value).problem == f"{name} in postgresql_parameters cannot be 1"
    check({name: 25})


@pytest.mark.parametrize(
    ("settings", "problem"),
    [({"shared_buffers": "plenty"}, "the size 'plenty'"),
     ({"max_connections": "many"}, "max_connections in postgresql_parameters cannot be 'many'"),
     ({"autovacuum_max_workers": 0}, "cannot be '0'")],
)  # fmt: skip
def test_invalid_values_are_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(ClusterError) as caught:
        parameters(Hardware(8 * GB, 4, 100 * GB), settings)
    assert problem in in_form(caught.value).problem
