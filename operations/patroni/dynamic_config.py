"""Patroni's dynamic configuration: apply changed settings, and restart members that need it.

All members share this configuration, which Patroni keeps in etcd. Patroni itself restarts the
members, on request.
"""

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.site_guard.protocol import KEY, Site
from pgha.facts.patroni import Applied, AppliedConfiguration, PatroniConfig, PatroniStatus
from pgha.facts.pgbouncer import Checkpoint
from pgha.facts.postgresql import AlteredParameters
from pgha.facts.services import LastError
from pgha.facts.together import Request
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.postgres.patroni_config import merge_settings, names_statements
from pgha.model.safety import (
    PatroniMember,
    can_spare,
    leader,
    next_restart,
    promotable,
    switchover_candidate,
)
from pgha.model.systems.logs import Cause
from pgha.model.systems.platforms import Platform
from pgha.operations import Commands, guards, operation, pools, run
from pgha.operations.findings import readiness
from pgha.operations.patroni import failover_slots, next_start
from pgha.operations.patroni.members import HEALTHY_SECONDS, LOOK_HINT, UNIT, wait_for_member
from pgha.operations.util.errors import refuse_or_skip
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say
from pgha.operations.util.wait import Seen, look_at, retry, wait_until

# Patroni reloads in its next loop, and looks for pending restarts a second later.
FLAGGED_SECONDS = 60.0
LOWERS_HINT = "The primary has to apply the lower value first. Run this again without --limit."


@operation("Update Patroni's dynamic configuration")
def reconcile(node: Node) -> Commands:
    """Apply the settings to Patroni's dynamic configuration, and print each change before it.

    Keys that the settings have dropped are removed. Keys that administrators have added stay. A new
    cluster has a dynamic configuration as soon as it has a primary.
    """

    def read_live() -> dict[str, Any] | None:
        return read(PatroniConfig, url=node.cluster.rest_url(node.host))

    live = read_live()
    if live is None:
        wait_for_member(node, "Patroni's dynamic configuration", lambda: read_live() is not None)
        live = read_live()
    if live is None:  # only before the run executes
        host.noop("there is no dynamic configuration yet")
        return
    change = merge_settings(live, node.cluster)
    if not change.patch:
        host.noop("the dynamic configuration is up to date")
        return
    for line in change.lines:
        host.log(f"dynamic configuration: {line}")
    yield patronictl(
        node.platform, "edit-config --quiet --force --apply -", _stdin=json.dumps(change.patch)
    )
    pools.changes().add("parameters")


@operation("Wait until this member applies the configuration")
def wait_applied(node: Node) -> Commands:
    """Wait until this member has applied the configuration, except for what needs a restart.

    Patroni reloads in its next loop. A second later it asks PostgreSQL which parameters need a
    restart. A busy postmaster has not read its files by then, so Patroni sees no pending restart,
    and nothing would ever restart this member. In that case, Patroni has to reload once more.
    """
    applied: Applied | None = None

    def is_applied() -> bool:
        nonlocal applied
        applied = read_applied(node)
        if applied is None or not (applied["reloaded"] and applied["loaded"]):
            return False
        return not merge_settings(applied["configuration"], node.cluster).patch

    def is_flagged() -> bool:
        now = read_applied(node)
        return now is not None and (now["flagged"] or not now["waiting"])

    if node.cluster.other and state.is_executing and _has_other_sites_copy(node):
        touch = patronictl(node.platform, f"edit-config -q --force -s {KEY}.saved=$(date +%s)")
        yield retry(touch, tries=10)  # other members may do the same
    wait_for_member(node, "Patroni to apply the configuration", is_applied)
    if applied is None or applied["flagged"] or not applied["waiting"]:
        host.noop(f"{node.name} has applied the configuration")
        return
    say(
        f"reloading Patroni on {node.name} again: it has missed that a restart is pending"
        f" ({', '.join(applied['waiting'])})"
    )
    scope, name = QuoteString(node.cluster.general.name), QuoteString(node.name)
    yield patronictl(node.platform, "reload --force", scope, name)
    wait_until(
        "Patroni to report a pending restart", is_flagged, FLAGGED_SECONDS, LOOK_HINT,
        look=look_at(UNIT),
    )  # fmt: skip


def _has_other_sites_copy(node: Node) -> bool:
    """Return whether pg_rewind has copied the other site's patroni.dynamic.json to this member.

    Patroni writes this file again only when the configuration changes.
    """
    applied = read_applied(node)
    others = Site(applied["configuration"] if applied else {}).settings.get("members", [])
    return f"{node.host.address}:{node.cluster.patroni.rest_port}" in others


@operation("Restart members with pending restarts")
def restart_pending(node: Node) -> Commands:
    """Restart the members of this run that have a pending restart, one at a time.

    `safety.next_restart` picks each step: usually the replicas first, then a switchover, since the
    old primary restarts as a replica. All members have to be healthy before the next step, so at
    most one of them is down at any time.
    """
    if run.options().restarts == "later":
        pending = [m.name for m in read_members(node.cluster) or [] if m.pending_restart]
        if pending:
            say(f"postponed: the restart of PostgreSQL on {', '.join(pending)}")
        host.noop("this run restarts no member")
        return
    restarted: list[str] = []
    while True:
        members = read_members(node.cluster)
        if members is None:
            refuse_or_skip("could not read the status of the members from Patroni", LOOK_HINT)
            return
        members, altered = due_restarts(node, members)
        members = _without_spare(members)
        # A delayed replica cannot lower a parameter until it has replayed the primary's change.
        later = [m.name for m in members if m.is_delayed and m.only_lowers and m.name in restarted]
        step = next_restart(members, [name for name in run.active_hosts() if name not in later])
        if step is None:
            break
        action, member = step
        if restarted.count(member.name) > 1:
            hint = LOWERS_HINT if member.only_lowers else LOOK_HINT
            raise ClusterError(
                f"{member.name} still has a pending restart after two restarts",
                hint,
                hosts=[member.name],
            )
        restarted.append(member.name)
        name, scope = QuoteString(member.name), QuoteString(node.cluster.general.name)
        if action == "restart":
            progress = f"restarting PostgreSQL on {member.name}"
            # Without --pending, which relies on flags in etcd that are up to a loop old.
            command = patronictl(node.platform, "restart --force", scope, name)
        else:
            candidate = _successor(node, members)
            progress = f"switching over from {member.name} to {candidate}"
            command = switchover_command(node, member.name, candidate)
        yield from stopping(node, member, members, progress, command)
    for text in altered:
        say(f"not restarting PostgreSQL for a parameter that ALTER SYSTEM has set: {text}")
    if not restarted:
        host.noop("nothing to restart")


def _without_spare(members: list[PatroniMember]) -> list[PatroniMember]:
    """Leave out the unhealthy members outside this run, if the user accepts that and it is safe."""
    active = run.active_hosts()
    unhealthy = [m.name for m in members if not m.is_healthy and m.name not in active]
    is_due = any(member.pending_restart and member.name in active for member in members)
    if is_due and unhealthy and can_spare(members, unhealthy):
        guards.refuse(f"cannot restart PostgreSQL while {unhealthy[0]} is not healthy", LOOK_HINT)
        run.absent.update(unhealthy)
    return [member for member in members if member.name not in run.absent]


def stopping(
    node: Node,
    member: PatroniMember,
    members: Sequence[PatroniMember],
    progress: str,
    command: StringCommand,
) -> Commands:
    """Run a command that stops a member, and wait for its return. Pooled clients see no error."""
    if not state.is_executing:  # the plan of a preview lists the restarts
        yield command
        return
    next_start.require(member.name)
    say(progress)
    if member.is_leader:
        read_if_up(Checkpoint, member.name, fresh=True, **node.server)
    with pools.away_from(node, member, members):
        yield command
        wait_all_healthy(node.cluster)


def due_restarts(
    node: Node, members: Sequence[PatroniMember]
) -> tuple[list[PatroniMember], list[str]]:
    """Return the members with the restarts of a deploy, and what only ALTER SYSTEM has changed.

    Patroni passes max_connections and others on the command line. So no restart applies another
    value from ALTER SYSTEM, and each deploy would restart the member again.
    """
    kept, causes = list[PatroniMember](), list[str]()
    for member in members:
        own = member.pending_restart and member.reasons
        altered = read_if_up(AlteredParameters, member.name, **node.server) if own else None
        if altered and {*member.reasons} <= {*altered}:
            causes.append(f"{', '.join(member.reasons)} on {member.name}")
            member = replace(member, pending_restart=False)
        if member.awaits_statements and names_statements(node.cluster):
            member = replace(member, pending_restart=True)
        kept.append(member)
    return kept, causes


def _successor(node: Node, members: list[PatroniMember]) -> str:
    candidates = [each for each in promotable(_with_slots(node, members)) if not each.is_leader]
    if state.is_executing and candidates:
        ready = readiness.require(node, members, [each.name for each in candidates])
        candidates = [each for each in candidates if each.name in ready]
    return switchover_candidate(candidates).name


def _with_slots(node: Node, members: list[PatroniMember]) -> list[PatroniMember]:
    """Wait until a replica has copies of all replication slots; return the members with them."""
    found = failover_slots.with_copies(node, members)

    def is_found() -> bool:
        if len(found) < 2:
            found[:] = failover_slots.with_copies(node, read_members(node.cluster) or [])
        return len(found) > 1

    wait_until(
        "a replica with copies of all replication slots", is_found, failover_slots.COPIED_SECONDS,
        LOOK_HINT,
    )  # fmt: skip
    return found


def read_applied(node: Node) -> Applied | None:
    """Return the configuration that this member runs with, or None if it does not answer."""
    fact, arguments = applied_request(node)
    applied: Applied | None = read(fact, **arguments)
    return applied


def applied_request(node: Node) -> Request:
    """Return the fact that `read_applied` reads."""
    return AppliedConfiguration, {
        "url": node.cluster.rest_url(node.host),
        "patroni_config": node.platform.patroni_config,
        "data_dir": node.cluster.postgresql.data_dir,
        **node.server,
    }


def read_members(cluster: Cluster) -> list[PatroniMember] | None:
    """Return the status of every member from its own REST API, or None if that fails."""
    urls = {name: url for name, url in cluster.rest_urls.items() if name not in run.absent}
    return read(PatroniStatus, fresh=bool(state.is_executing), urls=urls)


def wait_all_healthy(cluster: Cluster) -> None:
    """Wait until there is a primary and all other members stream."""
    wait_until(
        "a healthy cluster", lambda: all_healthy(cluster), HEALTHY_SECONDS, LOOK_HINT,
        look=lambda: look_at_members(cluster),
    )  # fmt: skip


def look_at_members(cluster: Cluster) -> Seen:
    """Return which members are not healthy, and the last error on the host of the first one."""
    unhealthy = [member for member in read_members(cluster) or [] if not member.is_healthy]
    active = run.active_hosts()
    errors = (
        read(LastError, on=member.name, unit=UNIT) for member in unhealthy if member.name in active
    )
    return Seen(
        ", ".join(f"{member.name} is {member.state}" for member in unhealthy),
        next(filter(None, errors), Cause()),
    )


def all_healthy(cluster: Cluster) -> bool:
    """Return whether there is a primary and all other members stream."""
    members = read_members(cluster) or []
    return leader(members) is not None and all(member.is_healthy for member in members)


def switchover_command(node: Node, old: str, new: str) -> StringCommand:
    return patronictl(
        node.platform, "switchover --force --leader", QuoteString(old),
        "--candidate", QuoteString(new), QuoteString(node.cluster.general.name),
    )  # fmt: skip


def patronictl(platform: Platform, *words: object, _stdin: str = "") -> StringCommand:
    """Return a patronictl command that runs as the user postgres."""
    return StringCommand(
        "cd / && runuser -u postgres -- patronictl -c", QuoteString(platform.patroni_config),
        *words, _stdin=_stdin,
    )  # fmt: skip
