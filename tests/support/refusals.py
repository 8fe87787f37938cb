"""Expect errors in the form that pgha.model.errors promises."""

from typing import Any

import pytest

from pgha.model.errors import ClusterError
from tests.support.clusters import cluster_with


def refusal(**changes: Any) -> ClusterError:
    """Return the error that `cluster_with(**changes)` raises."""
    with pytest.raises(ClusterError) as caught:
        cluster_with(**changes)
    return in_form(caught.value)


def in_form(error: ClusterError) -> ClusterError:
    """Return the error; fail unless it is one line, followed by a hint in full sentences."""
    assert str(error) == f"{error.problem}\n    HINT: {error.hint}"
    assert "\n" not in error.problem
    assert "\n" not in error.hint
    assert error.problem[-1] != "."
    assert error.hint[0].isupper() or error.hint[0] == "`"
    assert error.hint[-1] in ".?"
    return error
