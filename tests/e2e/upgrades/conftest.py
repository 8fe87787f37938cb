"""The cluster starts with nothing but Debian 13's packages, so there is something to upgrade."""

import os

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import change_settings


@pytest.fixture(scope="session")
def fresh() -> None:
    if os.environ.get("PGHA_KEEP") != "1":
        bed.testbed("down")
        bed.up()
        change_settings(packages_source="distribution", postgresql_version=17)
