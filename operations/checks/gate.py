"""Whether a failover would find every commit."""

from collections.abc import Mapping

from pgha.agents.early_failover.status import UNIT
from pgha.facts.gate import Gate, GateState
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.patroni.early_failover import BLOCKED_HINT, FAILING_HINT
from pgha.operations.util.reading import read


def collect(node: Node, _: Secrets) -> object:
    return (node.cluster.has_gate and read(GateState, **node.server)) or NOTHING


def evaluate(cluster: Cluster, members: Mapping[str, Gate]) -> CheckResult | None:
    """Each member runs the gate for promotions, and only members confirm commits.

    The service tests every 30 s that this member could pass the gate. Without the service, a
    failover takes longer, and canceled commits are not kept out. A failover does not look for
    commits on other standbys, such as a subscriber with the name of a member. The check runs only
    if commits wait for replicas.
    Do: Deploy to repair the service. If it reports that no member is promoted, see "No member is
    promoted" in docs/failover.md.
    """
    if not members:
        return None
    if obstacles := [gate.obstacle for gate in members.values() if gate.obstacle]:
        return CheckResult("failed", obstacles[0], BLOCKED_HINT)
    problems = [f"{UNIT} on {name} is {g.problem}" for name, g in members.items() if g.problem]
    known = [[member.address, member.name] for member in cluster.postgres_members]
    foreign = [each for gate in members.values() for each in gate.confirming if each not in known]
    if foreign and not problems:
        address, name = foreign[0]
        return CheckResult(
            "warning",
            f"{name!r} at {address or 'a local socket'} confirms commits, but is no member",
            "Only the primary may have these commits. Bring a replica back, or give this standby"
            " an application_name that no member has.",
        )
    return result(
        f"the gate on {', '.join(members)} refuses a promotion that would lose a commit",
        problems,
        FAILING_HINT,
    )
