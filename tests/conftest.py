"""Fixtures and settings for all tests."""

import gc
import os

import pytest
from hypothesis import HealthCheck, settings
from patroni.file_perm import pg_perm

from pgha.model.cluster import Cluster
from tests.support.clusters import cluster_with

# Importing Patroni sets the umask 077, which would hide a test's files from other users.
os.umask(pg_perm.orig_umask)

# A failed assert there shows its values.
pytest.register_assert_rewrite(
    "tests.support.refusals", "tests.support.harness", "pyinfra_testing.facts"
)

# Every run tests the same examples, on any machine.
settings.register_profile(
    "default",
    derandomize=True,
    deadline=None,
    database=None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.register_profile("search", deadline=None, max_examples=5000)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "default"))


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda item: not item.get_closest_marker("first"))


def pytest_collection_finish() -> None:
    # The models keep many states in memory, which Python would search for garbage again and again.
    gc.freeze()
    gc.set_threshold(50_000)


@pytest.fixture(scope="session")
def cluster() -> Cluster:
    """Five hosts with the default settings."""
    return cluster_with()
