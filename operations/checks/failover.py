"""Whether the next failover would work."""

from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Cluster, Node
from pgha.model.diagnosis.readiness import Verdict
from pgha.model.secrets import Secrets
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.findings import readiness
from pgha.operations.util.reading import read


def collect(node: Node, _: Secrets) -> object:
    members = read(PatroniStatus, fresh=True, urls=node.cluster.rest_urls) or []
    verdict = readiness.verdict(node, members, is_new=True)
    return (verdict,) if verdict else NOTHING


def evaluate(_: Cluster, verdict: Verdict) -> CheckResult:
    """Each member has what it needs in the next failover: logins, files, programs and the archive.

    It fails if no member could take over, or only without replicas or backups. Otherwise, it warns.
    Do: Follow the hint. See "The needs of a failover" in docs/readiness.md.
    """
    return CheckResult(verdict.level, "\n".join([verdict.summary, *verdict.problems]), verdict.hint)
