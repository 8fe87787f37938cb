"""Each module of end-to-end tests starts from a snapshot, and its tests share these hosts."""

import os
from collections.abc import Generator, Iterator

import pytest

from tests.e2e.support import deadlines, positions, sampling, states
from tests.e2e.support import testbed as bed


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark every test in this folder as e2e."""
    for item in items:
        if "e2e" in item.path.parts:
            item.add_marker(pytest.mark.e2e)


def pytest_report_header() -> str:
    return f"--sample={sampling.SEED} selects the same cases again"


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


@pytest.fixture(autouse=True)
def true_positions() -> Iterator[None]:
    yield
    positions.assert_true()


@pytest.fixture(scope="module")
def state() -> states.State:
    """The state that `deployed` starts. A module that needs another one overrides this."""
    return states.DEPLOYED


@pytest.fixture(scope="module")
def deployed(state: states.State) -> None:
    """A cluster for this module alone. --scale adds pgbench tables of that scale."""
    states.enter(state)
    if scale := os.environ.get("PGHA_SCALE"):
        load = f"{bed.platform().postgresql_bin}/pgbench -q -i -s {scale} postgres"
        bed.on(bed.primary(), load, user="postgres", timeout=deadlines.INSTALL)


@pytest.fixture
def cluster(deployed: None) -> Iterator[None]:
    """A cluster that is healthy before and after the test."""
    bed.wait_until("a healthy cluster before the test", bed.healthy, deadlines.REJOIN)
    bed.wait_until("synchronous standbys", lambda: not bed.TARGET.standby_problem())
    yield
    bed.wait_until("a healthy cluster after the test", bed.healthy, deadlines.REJOIN)
