"""A replica needs the directories of all tablespaces."""

from typing import Any

import pytest

from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.operations.checks import postgresql as check
from pgha.operations.checks.result import NOTHING
from pgha.operations.patroni import tablespaces
from tests.support import harness
from tests.support.clusters import SECRETS, cluster_with

CLUSTER = cluster_with()
NODE = Node(CLUSTER, CLUSTER.host("node3"), harness.PLATFORMS["debian"])
NO_ANSWER: dict[str, Any] = {"TablespaceDirectories": None, "MissingDirectories": []}
HAS_TABLESPACE: dict[str, Any] = {"TablespaceDirectories": ["/srv/far"], "MissingDirectories": []}


def on_node3(
    function: Any, *arguments: Any, node2: Any, missing: list[str], node1: Any = "unreachable"
) -> Any:
    """Call a function on node3."""
    facts = NO_ANSWER | {"MissingDirectories": missing}
    here = harness.FakeHost("node3", facts, CLUSTER, harness.Outcome())
    case = {"peers": {"node1": node1, "node2": node2}}
    with harness._fake_pyinfra(case, CLUSTER, here):
        return function(NODE, *arguments)


def test_a_missing_directory_is_refused() -> None:
    with pytest.raises(ClusterError, match="node3 does not have /srv/far"):
        on_node3(tablespaces.require_directories, node2=HAS_TABLESPACE, missing=["/srv/far"])


def test_a_replica_that_has_not_replayed_the_tablespace_hides_nothing() -> None:
    behind: dict[str, Any] = {"TablespaceDirectories": [], "MissingDirectories": []}
    with pytest.raises(ClusterError, match="node3 does not have /srv/far"):
        on_node3(
            tablespaces.require_directories,
            node1=behind, node2=HAS_TABLESPACE, missing=["/srv/far"],
        )  # fmt: skip


def test_existing_directories_are_accepted() -> None:
    on_node3(tablespaces.require_directories, node2=HAS_TABLESPACE, missing=[])
    on_node3(tablespaces.require_directories, node2=NO_ANSWER, missing=["/srv/far"])


def test_the_check_names_the_member() -> None:
    found = on_node3(check.collect_tablespaces, SECRETS, node2=HAS_TABLESPACE, missing=["/srv/far"])
    result = check.tablespaces(CLUSTER, *found)
    assert (result.status, result.evidence) == ("failed", "node3 does not have /srv/far")
    assert check.tablespaces(CLUSTER, {"node1": []}).status == "ok"


def test_the_check_is_left_out_without_tablespaces() -> None:
    assert on_node3(check.collect_tablespaces, SECRETS, node2=NO_ANSWER, missing=[]) is NOTHING
