"""Health of the Patroni cluster: one leader, and replicas that stream from it."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from pgha.facts.patroni import PatroniViews, View
from pgha.facts.upgrades import MajorProgress
from pgha.model.cluster import Cluster, Node
from pgha.model.procedures.upgrade.major import MajorPlan
from pgha.model.safety import PatroniMember, leader, promotable
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.model.text import size
from pgha.operations import run
from pgha.operations.checks.etcd import leader_problems, membership_problems
from pgha.operations.checks.result import CheckResult, result
from pgha.operations.util.reading import read, read_if_up

Views = Mapping[str, View | None]
"""By REST URL, how each member sees the cluster; None for a member that does not answer."""


def patience(cluster: Cluster, _: object) -> float:
    """Return the seconds of two loops: Patroni updates some states only once per loop."""
    return 2 * cluster.patroni.loop_wait


def collect(node: Node, _: Secrets) -> tuple[Views, MajorPlan | None]:
    """Return the views, and the plan of a major upgrade whose way back is a stopped member."""
    views, urls = read_views(node.cluster), node.cluster.rest_urls
    down = [name for name in run.active_hosts() if name in urls and not views.get(urls[name])]
    return views, next(filter(None, (way_back_on(node, name) for name in down)), None)


def way_back_on(node: Node, name: str) -> MajorPlan | None:
    """Return the plan of a major upgrade, if a member is stopped to keep its old version."""
    progress = read_if_up(MajorProgress, name, data_dir=node.cluster.postgresql.data_dir)
    return progress.plan if progress and progress.state == "finished" else None


def read_views(cluster: Cluster, fresh: bool = True) -> Views:
    """Return how each member sees the cluster, queried from this host."""
    return read(PatroniViews, fresh=fresh, urls=list(cluster.rest_urls.values())) or {}


def evaluate(cluster: Cluster, views: Views, upgrade: MajorPlan | None = None) -> CheckResult:
    """There is one leader, and every other member streams from it on its timeline.

    No replica may lag more than `verify_max_lag_mib`, and no restart may be pending. One replica
    must be synchronous, unless `cluster_durability` is `async`. It warns while Patroni is paused.
    Do: For a pending restart, deploy. Otherwise, see "A replica does not stream" in
    docs/failover.md.
    """
    if upgrade is None:
        return _evaluate(cluster, views)
    others = tuple(member for member in cluster.hosts if member.name != upgrade.keeper)
    outcome = _evaluate(replace(cluster, hosts=others), views)
    if outcome.status != "ok":
        return outcome
    return CheckResult(
        "warning",
        f"{upgrade.keeper} is stopped, and keeps PostgreSQL {upgrade.old}; {outcome.evidence}",
        f"When your applications work with PostgreSQL {upgrade.new}, run"
        f" {command('upgrade --keep')}.",
    )


def _evaluate(cluster: Cluster, views: Views) -> CheckResult:
    hint = "Look at `patronictl list` and `journalctl -u patroni` there."
    answers = {name: views.get(url) for name, url in cluster.rest_urls.items()}
    problems = [f"Patroni on {name} does not answer" for name in answers if answers[name] is None]
    faulty = [name for name in answers if answers[name] is None]
    view = leader_view(cluster, views)
    if view is None:
        return result("", problems, hint, faulty)
    members = view["members"]
    leaders = {
        m.name for answer in answers.values() if answer for m in answer["members"] if m.is_leader
    }
    problems += membership_problems([*answers], [member.name for member in members])
    problems += leader_problems(sorted(leaders))
    primary = leader(members)
    for member in members:
        problems += _member_problems(member, primary, cluster.verify.max_lag_mib)
    healthy = [member.name for member in members if member.is_healthy]
    faulty += [name for name in answers if name not in healthy]
    replicas = [member for member in promotable(members) if not member.is_leader]
    synchronous = [member.name for member in replicas if member.is_synchronous]
    follows = primary is not None and primary.role == "standby_leader"
    if replicas and not (synchronous or follows) and cluster.general.durability != "async":
        problems.append("no replica is synchronous: none takes over if the primary fails")
    lag = size(max((member.lag or 0 for member in replicas), default=0))
    title = "standby leader" if follows else "primary"
    evidence = f"{title} {primary.name} on timeline {primary.timeline}, " if primary else ""
    expected = len(cluster.promotable_members) - 1
    evidence += f"{len(replicas)} of {expected} replicas streaming, lag {lag}"
    if synchronous:
        evidence += f", synchronous: {', '.join(synchronous)}"
    if dedicated := [member.name for member in cluster.postgres_members if member.is_dedicated]:
        evidence += f", dedicated: {', '.join(dedicated)}"
    if view["paused"] and not problems:
        return CheckResult(
            "warning",
            f"Patroni is paused, so there is no automatic failover; {evidence}",
            "Run `patronictl resume`.",
        )
    pending = [member for member in members if member.pending_restart]
    if pending and len(pending) == len(problems):  # these are the only problems
        hint = (
            "Deploy: this restarts PostgreSQL, one member at a time. If ALTER SYSTEM has set the"
            f" parameter, reset it: {command('drift')} names it."
        )
    return result(evidence, problems, hint, faulty)


def leader_view(cluster: Cluster, views: Views) -> View | None:
    """Return how the leader sees the cluster; without a leader, any member's view."""
    first = None
    for host_ in cluster.postgres_members:
        if view := views.get(cluster.rest_url(host_)):
            first = first or view
            if any(m.name == host_.name and m.is_leader for m in view["members"]):
                return view
    return first


def answering_members(cluster: Cluster, views: Views) -> list[PatroniMember]:
    """Return the members whose REST API answers; etcd lists a dead member for a while."""
    view = leader_view(cluster, views)
    members = view["members"] if view else []
    return [m for m in members if views.get(cluster.rest_urls.get(m.name, ""))]


def healthy_replicas(members: Sequence[PatroniMember]) -> list[str]:
    return [m.name for m in promotable(members) if m.is_healthy and not m.is_leader]


def _member_problems(
    member: PatroniMember, primary: PatroniMember | None, max_lag_mib: int
) -> list[str]:
    problems = []
    if not member.is_healthy:
        problems.append(f"{member.name} is {member.state}")
    elif member.is_delayed:
        pass  # the check "delay" judges its position
    elif primary and member.timeline != primary.timeline:
        problems.append(f"{member.name} is on timeline {member.timeline}, not {primary.timeline}")
    elif not member.is_leader and (member.lag is None or member.lag > max_lag_mib << 20):
        lag = "unknown" if member.lag is None else size(member.lag)
        problems.append(f"lag of {member.name} is {lag}, limit {size(max_lag_mib << 20)}")
    if member.pending_restart:
        problems.append(f"{member.name} has a pending restart")
    return problems
