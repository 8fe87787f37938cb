"""Whether strict durability is still suspended."""

from collections.abc import Mapping
from typing import Any

from pgha.agents.common.keys import is_suspended
from pgha.facts.patroni import PatroniConfig
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.util.reading import read


def collect(node: Node, _: Secrets) -> object:
    url = node.cluster.rest_url(node.host)
    return (node.cluster.is_strict and read(PatroniConfig, url=url)) or NOTHING


def evaluate(_: Cluster, members: Mapping[str, Mapping[str, Any]]) -> CheckResult | None:
    """Strict durability is in force, if the last deploy has applied it.

    A command that works without a replica suspends it.
    Do: When a replica streams, deploy.
    """
    if not any(map(is_suspended, members.values())):
        return None
    return CheckResult(
        "failed",
        "strict durability is suspended: without a replica, commits have only one copy",
        f"When a replica streams, run {command('deploy')}.",
    )
