"""A planned switchover: all running members are healthy before it starts, and before it ends.

PgBouncer pauses the sessions of the pooled port meanwhile, so that their clients see no error.
"""

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.agents.common.keys import SWITCHOVER
from pgha.agents.site_guard.protocol import Site
from pgha.facts.etcd import EtcdValue
from pgha.facts.patroni import PatroniConfig
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError, NotReady
from pgha.model.safety import (
    PatroniMember,
    leader,
    plan_switchover,
    promotable,
    switchover_candidate,
    without_copy,
)
from pgha.model.secrets import Secrets
from pgha.model.sql import literal
from pgha.model.tasks import command
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, guards, haproxy, operation, pools, postgresql, preflight, run
from pgha.operations.findings import readiness
from pgha.operations.internals import steps
from pgha.operations.patroni import durability, failover_slots
from pgha.operations.patroni.dynamic_config import look_at_members, read_members, wait_all_healthy
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.pgbouncer import DRAIN_SECONDS
from pgha.operations.postgresql import unlogged
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import once, per_run
from pgha.operations.util.screen import say, warn
from pgha.operations.util.wait import wait_until

# Patroni makes a replica that has just returned a synchronous standby some loops later. Copies of
# logical replication slots can take a minute.
READY_SECONDS = 90.0
# Patroni answers when the switchover is complete. It gives up after 20 s, or after two loops.
ANSWER_SECONDS = 60
# The old primary writes a shutdown checkpoint, most of which `prepare` has already done.
HEALTHY_SECONDS = 300.0
CHECKPOINT_SECONDS = 120


@dataclass
class Request:
    """What `switch_over` has done, for `wait_healthy`. Both run on the first database host only.

    + old, new: the primary and the candidate
    + is_named: the user has chosen the candidate
    + at: when it was requested (monotonic)
    """

    old: str = ""
    new: str = ""
    is_named: bool = False
    at: float = 0.0


_request = per_run(Request)


@once
@report_errors()
def announce(node: Node) -> None:
    """Continue without the members that are down, and warn of what the switchover costs."""
    members = preflight.survey().members
    run.absent.update(member.name for member in members if member.state == "unreachable")
    for member in promotable(members):
        if not member.is_healthy and member.name not in (*run.absent, run.options().candidate):
            guards.refuse(f"cannot switch over: {member.name} is not streaming", LOOK_HINT)
            run.absent.add(member.name)
    old = preflight.survey().primary
    if warning := without_copy(members, old, node.cluster.general.durability):
        warn(f"The old primary restarts as a replica. {warning}")
    if members[1:] and not _follows(node.cluster) and (warning := unlogged.loss(node, old)):
        warn(warning)


def move_primary(node: Node, secrets: Secrets, candidate: str | None) -> None:
    """Move the primary; without a candidate, to the replica with the least lag."""
    survey = preflight.survey()
    is_last = durability.is_last_replica(node.cluster, survey.members, survey.primary)
    suspends = is_last and run.first_of(node.cluster.postgres_members)
    run.barrier("prepare")
    if run.is_member(node):
        prepare(node=node, candidate=candidate)
    run.barrier("switch over")
    if suspends:
        durability.suspend(node=node)
    if node.is_postgres:
        switch_over(node=node, secrets=secrets, candidate=candidate, suspends=suspends)
    run.barrier("check the cluster")
    if node.is_postgres:
        wait_healthy(node=node, suspends=suspends)
    if suspends:
        durability.enforce(node=node)
    if node.is_haproxy:
        haproxy.check_writes(node=node, secrets=secrets)


@operation("Require a healthy cluster and write a checkpoint")
def prepare(node: Node, candidate: str | None) -> Commands:
    """Require a healthy cluster and a suitable candidate, then write a checkpoint on each member.

    + candidate: the new primary; None for the replica with the least lag
    """

    def is_ready() -> bool:
        try:
            _plan(node, read_members(node.cluster) or [], candidate)
        except NotReady:
            return False
        return True

    wait_until(
        f"{candidate or 'a replica'} to have all commits and replication slots",
        is_ready,
        READY_SECONDS,
        LOOK_HINT,
        look=lambda: look_at_members(node.cluster),
    )
    # What is on disk now need not be written during the switchover, while clients wait.
    problem = literal(f"could not complete a checkpoint within {CHECKPOINT_SECONDS} s")
    hint = literal(f"Try again. If it hangs, run `{command('switchover', force='yes')}`.")
    checkpoint = postgresql.sql(node, [
        f"SET statement_timeout = '{CHECKPOINT_SECONDS}s';",
        "DO $$BEGIN CHECKPOINT; EXCEPTION WHEN query_canceled THEN"
        f" RAISE {problem} USING HINT = {hint}; END$$;",
    ])  # fmt: skip
    # 2 means that psql got no session. A primary without a free connection needs this switchover.
    yield StringCommand(checkpoint, "|| test $? = 2", **steps.arguments_of(checkpoint))


@operation("Switch over")
def switch_over(
    node: Node, secrets: Secrets, candidate: str | None, suspends: bool = False
) -> Commands:
    """Request the switchover on the first database host, while the pools are paused.

    + candidate: the new primary; None for the replica with the least lag
    + suspends: this run has suspended strict durability, which must not outlast a refusal
    """
    if not _is_first(node.cluster):
        host.noop("done by another host")
        return
    try:
        yield from _send_request(node, secrets, candidate)
    except ClusterError:
        if suspends:
            yield from durability.end_suspension(node)
        raise


def _send_request(node: Node, secrets: Secrets, candidate: str | None) -> Commands:
    cluster = node.cluster
    members = read_members(cluster) or []
    old, new = _plan(node, members, candidate)
    others = [] if candidate else [m.name for m in members if _is_possible(node, members, m.name)]
    ready = readiness.require(node, members, [new.name, *others])
    if new.name not in ready:
        old, new = _plan(node, read_members(cluster) or [], ready[0])
    readiness.require_caught_up(cluster, new)
    with pools.away_from(node, old, members, DRAIN_SECONDS, must_pause=True):
        say(f"switching over from {old.name} to {new.name}")
        request = _request()
        request.old, request.new = old.name, new.name
        request.is_named, request.at = bool(candidate), time.monotonic()
        yield _command(node, secrets, old, new)


def _command(node: Node, secrets: Secrets, old: PatroniMember, new: PatroniMember) -> StringCommand:
    cluster = node.cluster
    identity = ServiceIdentity("postgres", node.name)
    # Not patronictl: it takes a second to start, while clients wait.
    options = {
        "url": f"{cluster.rest_url(cluster.host(old.name))}/switchover",
        "user": f"patroni:{secrets.rest_api}",
        "data": json.dumps({"leader": old.name, "candidate": new.name}),
        "cacert": CA_FILE,
        "cert": identity.certificate,
        "key": identity.key,
    }
    return StringCommand(
        # A frozen Patroni never answers. `wait_healthy` finds out whether the switchover worked.
        "curl --silent --show-error --fail --noproxy '*' --output /dev/null"
        f" --max-time {ANSWER_SECONDS} --config - || true",
        _stdin="".join(f"{name} = {json.dumps(value)}\n" for name, value in options.items()),
    )


@operation("Wait until all members are healthy")
def wait_healthy(node: Node, suspends: bool = False) -> Commands:
    """Wait until the candidate is the primary and all other members stream.

    Fails as soon as the switchover has ended otherwise. Only the first database host waits.
    """
    cluster = node.cluster
    if not _is_first(cluster):
        host.noop("done by another host")
        return
    request = _request()
    primary = _wait_for_outcome(cluster, request)
    if primary == request.old:
        if suspends:
            yield from durability.end_suspension(node)
        raise ClusterError(
            f"could not switch over to {request.new}: {primary} is still the primary",
            f"`journalctl -u patroni` on both says why. Try again when {request.new} streams.",
            hosts=[primary, request.new],
        )
    if primary != request.new:
        other = f"{primary} has become the primary instead of {request.new}"
        if request.is_named:
            raise ClusterError(
                other,
                f"`{command('why')}` says why. Try again when {request.new} streams.",
                hosts=[primary, request.new],
            )
        warn(other)
    wait_all_healthy(cluster)
    host.noop("all members are healthy")
    seconds = time.monotonic() - request.at
    say(f"{primary} is the primary; all members were healthy again after {seconds:.0f} s")


def _wait_for_outcome(cluster: Cluster, request: Request) -> str:
    """Return the primary when the switchover has ended. The gate can refuse its candidate."""
    outcome = ""

    def has_ended() -> bool:
        nonlocal outcome
        outcome = _primary(cluster)
        # The old primary stays, unless it has stopped just before the request ended.
        if outcome == request.old:
            outcome = "" if _is_pending(cluster) else _primary(cluster)
        return bool(outcome)

    wait_until(
        f"{request.new} to become the primary", has_ended, HEALTHY_SECONDS, LOOK_HINT,
        look=lambda: look_at_members(cluster),
    )  # fmt: skip
    return outcome


def _primary(cluster: Cluster) -> str:
    primary = leader(read_members(cluster) or [])
    return primary.name if primary else ""


def _is_pending(cluster: Cluster) -> bool:
    """Return whether etcd still has the request. Without a host to read it on, it may have."""
    names = [each.name for each in cluster.etcd_members if each.name in run.active_hosts()]
    key, endpoints = cluster.key_prefix + SWITCHOVER, cluster.etcd_endpoints
    values = (read_if_up(EtcdValue, on, fresh=True, endpoints=endpoints, key=key) for on in names)
    return next((bool(value) for value in values if value is not None), True)


def _follows(cluster: Cluster) -> bool:
    urls = cluster.rest_urls.values() if cluster.other else ()
    configs = (read(PatroniConfig, url=url) for url in urls)
    return any(Site(config).follows for config in configs if config)


def _is_first(cluster: Cluster) -> bool:
    """Return whether this is the database host that acts for all, in a run that executes."""
    return bool(state.is_executing) and run.first_of(cluster.postgres_members)


def _is_possible(node: Node, members: Sequence[PatroniMember], candidate: str) -> bool:
    try:
        _, new = _plan(node, members, candidate)
    except ClusterError:
        return False
    return not new.lags(node.cluster.verify.max_lag_mib)


def _plan(
    node: Node, members: Sequence[PatroniMember], candidate: str | None
) -> tuple[PatroniMember, PatroniMember]:
    """Return the old and the new primary; raises ClusterError if a switchover is not safe."""
    old, new = plan_switchover(members, candidate)
    ready = failover_slots.with_copies(node, members)
    if new not in ready and candidate is None and len(ready) > 1:
        old, new = plan_switchover(members, switchover_candidate(ready).name)
    if new not in ready:
        raise NotReady(
            f"{new.name} does not have copies of all replication slots yet",
            'See "Replicate changes to other systems" in docs/cdc.md.',
            hosts=[new.name],
        )
    return old, new
