"""One testbed for all end-to-end tests. Each test starts and ends with a healthy cluster."""

import os
from collections.abc import Generator, Iterator

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark every test in this folder as e2e."""
    for item in items:
        if "e2e" in item.path.parts:
            item.add_marker(pytest.mark.e2e)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Print a failure at once, while the hosts are still in the state that caused it."""
    report = yield
    if report.failed:
        terminal = item.config.pluginmanager.getplugin("terminalreporter")
        terminal.write_line(f"\n{report.longreprtext}")
    return report


@pytest.fixture(scope="session")
def fresh() -> None:
    """Six bare hosts without any deploy, and one host outside the cluster.

    One of them has a user postgres already, which is no system user.
    """
    if os.environ.get("PGHA_KEEP") != "1":
        bed.testbed("down")
    bed.up()
    home = bed.platform().postgres_home
    bed.on("node3", f"id postgres 2>/dev/null || useradd -m -u 1500 -d {home} postgres")


@pytest.fixture(scope="session")
def deployed(fresh: None) -> bed.Run:
    """The first deploy of the bare hosts. PGHA_SCALE adds pgbench tables of that scale."""
    run = bed.deploy()
    if scale := os.environ.get("PGHA_SCALE"):
        load = f"{bed.platform().postgresql_bin}/pgbench -q -i -s {scale} postgres"
        bed.on(bed.primary(), load, user="postgres", timeout=deadlines.INSTALL)
    return run


@pytest.fixture(scope="session")
def monitored(deployed: bed.Run) -> Iterator[None]:
    """The cluster with the repository host in the group monitoring."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PGHA_MONITORING", "1")
        bed.deploy()
        yield
    bed.deploy()
    assert (
        bed.on("node1", "systemctl is-active prometheus-node-exporter", check=False) == "inactive"
    )


@pytest.fixture
def cluster(deployed: bed.Run) -> Iterator[None]:
    """A cluster that is healthy before and after the test."""
    bed.wait_until("a healthy cluster before the test", bed.healthy, deadlines.REJOIN)
    yield
    bed.wait_until("a healthy cluster after the test", bed.healthy, deadlines.REJOIN)
