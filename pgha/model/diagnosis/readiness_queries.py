"""The verdict of readiness.py in PromQL, for the alert FailoverWouldFail and the live page."""

from typing import NamedTuple

from pgha.agents.findings.model import ARCHIVE, FOLLOW, RETURN, TAKE_OVER
from pgha.model.cluster import Cluster
from pgha.model.diagnosis.readiness import DATA, blocking_replicas


class Queries(NamedTuple):
    """The queries of a cluster.

    + candidates: a sample for each member that would take over
    + verdict: one sample whose label `verdict` has the first words of the status; none without a
      primary
    + alert: one sample if it is "not ready", unless metrics are only missing, as on a busy host
    """

    candidates: str
    verdict: str
    alert: str


def of(cluster: Cluster) -> Queries:
    names = [member.name for member in cluster.promotable_members]
    here = f'cluster="{cluster.general.name}", host=~"{"|".join(names)}"'

    def without(members: str, *stages: str) -> str:
        unmet = f'pgha_failover_ready{{stage=~"{"|".join(stages)}"}} == 0'
        return f"({members} unless on (cluster, host) {unmet})"

    leader = f"(patroni_primary{{{here}}} == 1 or patroni_standby_leader{{{here}}} == 1)"
    others = f"(patroni_postgres_streaming{{{here}}} unless on (cluster, host) {leader})"
    streaming = f"({others} == 1)"
    uncounted = _count(f'{streaming} and on (cluster, host) pgha_failover_need{{need="{DATA}"}}')
    is_blocked = f"({uncounted} >= {blocking_replicas(len(names))})"
    candidates = f"({without(streaming, TAKE_OVER)} unless on (cluster) {is_blocked})"
    followers = f"({without(streaming, FOLLOW)} or {without(leader, FOLLOW, RETURN)})"
    # A candidate can archive, and another member can follow one.
    works = f"{_count(without(candidates, ARCHIVE))} and {_count(followers)}"
    works += f" and {_count(f'{candidates} or on (cluster, host) {followers}')} > 1"
    paused = _count(f"patroni_is_paused == 1 and on (cluster, host) {leader}")
    not_ready = f"({_count(leader)} unless ({works}) unless {paused})"
    unmet = f"pgha_failover_ready{{{here}}} == 0"
    tested = f"({leader} or {streaming}) and on (cluster, host) pgha_failover_ready"
    ready = f"({_count(tested)} == {len(names)} unless {_count(unmet)})"
    by_verdict = {"off": paused, "not ready": not_ready, "ready": ready, "at risk": _count(leader)}
    verdict = " or on (cluster) ".join(
        f'label_replace({query} and {_count(leader)}, "verdict", "{words}", "", "")'
        for words, query in by_verdict.items()
    )
    return Queries(candidates, verdict, f"{not_ready} and {_count(f'{unmet} or {others} == 0')}")


def _count(query: str) -> str:
    return f"count by (cluster) ({query})"
