"""Whether a procedure was interrupted."""

from collections.abc import Mapping

from facts.unfinished import Unfinished
from operations.checks.result import NOTHING, CheckResult
from operations.util.reading import read
from pgha.cluster import Cluster, Node
from pgha.procedures import states
from pgha.secrets import Secrets
from pgha.tasks import NONE, WAY_BACK


def collect(node: Node, _: Secrets) -> object:
    return read(Unfinished, data_dir=node.cluster.postgresql.data_dir) or NOTHING


def evaluate(_: Cluster, hosts: Mapping[str, states.Work]) -> CheckResult | None:
    """No restore, upgrade, adoption or removal is unfinished. Otherwise, this check warns.

    Do: Run the command in the hint. Until then, some other commands are refused: see
    docs/what-can-run-when.md.
    """
    # The checks `patroni` and `ca` report these two.
    found = [each for each in states.of_hosts(hosts) if each.state not in (WAY_BACK, NONE)]
    return CheckResult("warning", found[0].problem, found[0].hint) if found else None
