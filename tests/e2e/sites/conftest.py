"""Each module starts with Paris writing, and Lyon following."""

import pytest

from tests.e2e.support import states


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.TWO_SITES
