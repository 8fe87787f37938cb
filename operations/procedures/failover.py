"""A promotion that the gate refuses, because a person accepts that commits may be lost."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.early_failover.pre_promote import ACCEPTED, ACCEPTED_SECONDS
from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.safety import PatroniMember, leader, plan_failover
from pgha.model.text import sentence, size
from pgha.operations import Commands, operation, run
from pgha.operations.patroni.dynamic_config import look_at_members, patronictl, read_members
from pgha.operations.patroni.early_failover import obstacle
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once
from pgha.operations.util.wait import wait_until


@once
@report_errors()
def plan(cluster: Cluster, candidate: str | None) -> tuple[PatroniMember, list[PatroniMember]]:
    """Return the new primary and all members, as they were when this run began."""
    active = run.active_hosts()
    name = next((m.name for m in cluster.postgres_members if m.name in active), None)
    if name is None:
        raise ClusterError("cannot fail over: no database host answers", "Bring one back.")
    members = read(PatroniStatus, name, fresh=True, urls=cluster.rest_urls) or []
    return plan_failover(members, candidate), members


def is_candidate(node: Node, candidate: str | None) -> bool:
    return plan(node.cluster, candidate)[0].name == node.name


def consequences(node: Node, candidate: str | None) -> list[str]:
    """Return what a person accepts."""
    new, members = plan(node.cluster, candidate)
    down = [member.name for member in members if member.replayed is None]
    lines = [sentence(reason)] if (reason := obstacle(node)) else []
    lines.append(f"{new.name} will become the primary.")
    if node.cluster.is_strict_by_default:
        lines.append("Until a replica streams from it, new commits have only one copy.")
    lines += [
        f"{member.name} has {size((member.replayed or 0) - (new.replayed or 0))} more WAL,"
        " whose commits will be lost."
        for member in members
        if (member.replayed or 0) > (new.replayed or 0) and member.timeline == new.timeline
    ]
    lines += [
        f"{member.name} is on timeline {member.timeline}, and may have commits that"
        f" {new.name} lacks. `pgha positions` compares them."
        for member in members
        if member.replayed is not None and member.timeline != new.timeline
    ]
    if down:
        lines.append(f"Commits that are only on {' or '.join(down)} will be lost permanently.")
        lines.append("If a lost host returns, copy its data directory before Patroni rewinds it.")
    return lines


@operation("Promote the member, and accept the loss of commits")
def promote(node: Node, candidate: str | None) -> Commands:
    """Let the candidate pass the gate once, and ask Patroni to choose it."""
    if not is_candidate(node, candidate):
        host.noop("another member becomes the primary")
        return
    names = map(QuoteString, (node.cluster.general.name, f"--candidate={node.name}"))
    # patronictl fails if the candidate holds the lock already, or has to wait after a refusal.
    request = patronictl(node.platform, "failover --force", *names)
    yield StringCommand(f"runuser -u postgres -- touch {ACCEPTED} && {{", request, "|| true; }")
    wait_until(
        "a primary", lambda: leader(read_members(node.cluster) or []) is not None,
        ACCEPTED_SECONDS, LOOK_HINT, look=lambda: look_at_members(node.cluster),
    )  # fmt: skip
