"""One of two sites accepts writes, and the other one could take over."""

from collections.abc import Sequence
from typing import Any

from pgha.agents.site_guard.lag import Lag
from pgha.facts.sites import Sites
from pgha.model import sites
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.model.sites import site_report
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.patroni.site import missing_slots, read_sites

HINT = 'See "A site does not follow" in docs/sites.md.'


def patience(cluster: Cluster, facts: Any) -> float:
    """Return how long a lag may last: the check `archiving` sends a whole segment of WAL.

    Any other problem, such as a lost site, counts at once.
    """
    found = facts[0] if cluster.other else None
    if found is None or site_report.problems(cluster, found.own, found.other, Lag()):
        return 0
    return 2 * site_report.MAX_LAG_SECONDS


def collect(node: Node, secrets: Secrets) -> object:
    if not node.cluster.other:
        return NOTHING
    found = read_sites(node.cluster)
    return found, secrets.ca.certificate, missing_slots(node, found.own) if found else []


def evaluate(
    cluster: Cluster, found: Sites | None, own_ca: str, lacking: Sequence[str] = ()
) -> CheckResult:
    """One site accepts writes, and the other one streams from it.

    It may lag by 10 seconds. Both must have the same roles and
    databases, and trust each other's CA. The standby must have copies of the logical slots. It
    runs only with a second site.
    Do: See "A site does not follow" in docs/sites.md.
    """
    if found is None:
        return CheckResult("failed", "no member could read the state of the sites", HINT)
    own, other, lag = found
    if problems := site_report.problems(cluster, own, other, lag):
        return result("", problems, HINT)
    if lacking:
        evidence = f"this site has no complete copy of the slot {lacking[0]}"
        return CheckResult("warning", evidence, "Start its subscriber: a copy needs its progress.")
    if names := site_report.outdated_trust(cluster, own, other, own_ca):
        evidence = f"{names[0]} does not have the other site's current CA"
        return CheckResult("warning", evidence, f"Deploy {names[0]}.")
    if settings := sites.differences(cluster):
        evidence = f"{', '.join(settings)} differs between the sites"
        return CheckResult("warning", evidence, "Use the same value in both folders, and deploy.")
    writing, following = site_report.names(cluster)[:: -1 if own.follows else 1]
    evidence = f"{writing} accepts writes, {following} follows, lag {site_report.lag_text(lag)}"
    return CheckResult("ok", evidence)
