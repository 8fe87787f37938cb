"""Whether a procedure was interrupted."""

from collections.abc import Mapping

from pgha.facts.unfinished import OpenImports, Unfinished
from pgha.model.cluster import Cluster, Node
from pgha.model.procedures import states
from pgha.model.secrets import Secrets
from pgha.model.tasks import NONE, WAY_BACK
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.util.reading import read


def collect(node: Node, _: Secrets) -> object:
    cluster = node.cluster
    work = read(Unfinished, data_dir=cluster.postgresql.data_dir)
    imports = {}
    if node.is_postgres:
        imports = read(OpenImports, cluster=cluster.general.name, port=cluster.postgresql.port)
    return (work, imports) if work else NOTHING


def evaluate(
    _: Cluster, hosts: Mapping[str, tuple[states.Work, Mapping[str, bool]]]
) -> CheckResult | None:
    """No restore, upgrade, import, adoption or removal is unfinished. Otherwise, this check warns.

    Do: Run the command in the hint. Until then, some other commands are refused: see
    "What can run when" in docs/what-can-run-when.md.
    """
    work = {name: work for name, (work, _) in hosts.items()}
    # The primary's True sorts after the False of the replicas, and replaces it.
    imports = dict(sorted(item for _, each in hosts.values() for item in each.items()))
    # The checks `patroni` and `ca` report these two.
    found = [each for each in states.of_hosts(work) if each.state not in (WAY_BACK, NONE)]
    found += states.of_imports(imports)
    return CheckResult("warning", found[0].problem, found[0].hint) if found else None
