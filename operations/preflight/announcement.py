"""Print what a deploy will change, and what that costs, before it starts."""

from collections.abc import Mapping

from pyinfra.api.exceptions import ConnectError

from pgha.facts.patroni import PatroniConfig, PatroniStatus
from pgha.facts.postgresql import ParameterValues, RestartParameters
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.plan import (
    POOLER_FIX,
    SWITCHOVER,
    Running,
    changes_for_history,
    ends_sessions,
    new_watchdog,
    plan,
)
from pgha.model.inventory import zones
from pgha.model.postgres import logins
from pgha.model.secrets import replaced_passwords
from pgha.model.settings import backup_gaps
from pgha.model.settings.parameters import ON, for_log_files
from pgha.model.settings.types import Effect
from pgha.model.systems import versions
from pgha.model.tasks import RENEWAL, command
from pgha.model.text import listed, some
from pgha.operations import own_steps, packages, pgbouncer, run
from pgha.operations.migrations import etcd_peers, network_rules
from pgha.operations.packages import side_effects
from pgha.operations.patroni.dynamic_config import due_restarts
from pgha.operations.pgbackrest import restore_test
from pgha.operations.postgresql import deleted_roles, unlogged
from pgha.operations.preflight import backup, history
from pgha.operations.preflight.entrance import survey
from pgha.operations.preflight.releases import platform_of
from pgha.operations.record import applied
from pgha.operations.secrets import load_secrets, refuse_empty_rotation, secrets_to_deploy
from pgha.operations.system import adds_watchdog
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import confirm, warn

LOCKS_OUT = "locks out these clients of HAProxy, which only rules with networks have admitted"
_new_watchdogs = per_run(set[str])


def prepare(node: Node) -> None:
    """Read what the plan says about this host alone."""
    if run.includes_phase("system") and adds_watchdog(node):
        _new_watchdogs().add(node.name)
    if run.includes_phase("packages"):
        packages.plan(node)
        if node.is_haproxy and run.includes_phase("haproxy"):
            pgbouncer.plan_fix(node)


def host_changes(cluster: Cluster) -> dict[str, list[str]]:
    """Return what `prepare` has found on all hosts, grouped like the plan."""
    groups = {}
    planned = sorted(side_effects.planned().items())
    if upgrades := [f"{name}: {', '.join(t.upgraded)}" for name, t in planned if t.upgraded]:
        groups["upgrades packages that new ones depend on"] = upgrades
    if _new_watchdogs():
        groups[new_watchdog(cluster)] = [listed(sorted(_new_watchdogs()))]
    return groups


def announce(node: Node) -> None:
    """Print the plan when preflight has passed on all hosts of this run."""
    hosts = {member.name for member in node.cluster.hosts}.intersection(run.active_hosts())
    if applied.keys() < hosts or node.name != [*applied][-1]:
        return
    refuse_empty_rotation()
    own_steps.compare(node)
    later = run.options().restarts == "later"
    records = {m.name: applied[m.name] for m in node.cluster.hosts if m.name in applied}
    secrets = [load_secrets(), *secrets_to_deploy()]
    running = _read_running(node)
    groups = plan(node.cluster, records, running, later, secrets) | host_changes(node.cluster)
    if run.task() is not RENEWAL:
        groups |= deleted_roles.plan(node)
        history.note_settings(changes_for_history(node.cluster, records.values()))
    if fixes := pgbouncer.fixes():
        groups[POOLER_FIX] = [f"{name}: pgbouncer {fixes[name]}" for name in sorted(fixes)]
    if run.options().renew:
        groups.setdefault(Effect.RELOAD, []).append("renews all certificates and keys")
    if run.includes_phase("etcd") and (names := etcd_peers.decide(node).restarting):
        groups.setdefault(Effect.ETCD, []).append(f"{listed(names)}: accept only members as peers")
    if clients := network_rules.locked_out(node):
        groups[LOCKS_OUT] = [*clients, "to keep one, first add a rule without networks for it"]
    lines = [f"This deploy of cluster {node.cluster.general.name}"]
    for cost, changes in groups.items():
        lines += [f"  {cost}", *(f"    {change}" for change in changes)]
    if not groups:
        lines = [f"{lines[0]} has no new settings, and repairs only what differs on the hosts."]
    if any(cost.endswith(SWITCHOVER) for cost in groups):
        lines += unlogged.warnings(node, running.primary)
    risks = (*zones.risks(node.cluster), *logins.warnings(node.cluster), *_untested(node))
    risks += (*_unused_log_files(node, running), *_rare_backups(node.cluster))
    lines += [f"Warning: {risk}" for risk in (*risks, *restore_test.warnings(node))]
    system = node.platform.system
    systems = dict.fromkeys(p.system for name in records if (p := platform_of(node, name)))
    which = "Some" if len(systems) > 1 else "The"
    lines += [f"{which} hosts run {each.name}, which is {each.support}." for each in systems]
    if node.cluster.monitors and not system.has_pgbouncer_exporter:
        lines.append("It has no exporter for PgBouncer, so there are no metrics of the pools.")
    # A preview ends with the plan. pyinfra's table above it lists every operation.
    show = run.report if run.is_preview() else run.echo
    if node.cluster.verify.format != "json":
        show("\n".join(["", *lines, ""]))
    # With TLS, a deploy may also restart pgBackRest's server.
    if ends_sessions(groups) or node.cluster.pgbackrest.transport == "tls":
        with report_errors():
            backup.announce(survey().work)
    roles = node.cluster.password_roles
    _ask(groups, [name for name in replaced_passwords(*secrets[:2]) if name in roles])


def _rare_backups(cluster: Cluster) -> list[str]:
    limit = cluster.verify.max_backup_age_hours
    return backup_gaps.warnings(cluster.pgbackrest.all_repositories, limit)


def _untested(node: Node) -> list[str]:
    """Return a warning for each untested version that a host has, or will get."""
    installed = [packages.versions(node, name) for name in applied]
    planned = [transaction.versions for transaction in side_effects.planned().values()]
    newer = (
        text for each in installed + planned for text in versions.untested(node.platform, each)
    )
    return [f"{sentence}. {versions.UNTESTED_HINT}" for sentence in dict.fromkeys(newer)]


def _unused_log_files(node: Node, running: Running) -> list[str]:
    """Return a warning if the settings describe log files that PostgreSQL does not write."""
    settings, name = node.cluster.postgresql.parameters, "logging_collector"
    if not (unused := for_log_files(settings)):
        return []
    collector = settings.get(name)
    if collector is None and running.primary:  # older clusters on Enterprise Linux have it on
        values = read_if_up(ParameterValues, running.primary, **node.server, names=[name])
        collector = values and values["server"].get(name)
    if str(collector).lower() in ON:
        return []
    return [
        f"{listed(unused)} {'have' if unused[1:] else 'has'} no effect, since {name} is off."
        f" PostgreSQL logs to the journal of each member: see `{command('logs')} HOST`."
    ]


def _ask(groups: Mapping[str, list[str]], roles: list[str]) -> None:
    """Let the user of `pgha` confirm what ends sessions or deletes data.

    + roles: those whose passwords change
    """
    if run.is_preview():
        return
    options = run.options()
    deletes = options.drop or options.new_data or options.bootstrap or options.new_repository
    with report_errors():
        if roles and options.rotate == "all":
            warn(
                f"Applications that log in as {some(roles)} need their new passwords at once."
                " All other roles of yours keep theirs"
            )
        if deletes:
            confirm("This deploy deletes data, or replaces it")
        elif ends_sessions(groups):
            confirm("Sessions of clients will end")
        # The settings of a colleague may be older than those that the cluster has.
        if deleted_roles.ENDS in groups:
            warn(f"This deploy ends the access of {groups[deleted_roles.ENDS][0]}")
        if deleted_roles.REJECTS in groups:
            warn(f"Dedicated replicas will reject {groups[deleted_roles.REJECTS][0]}")
        if deleted_roles.RETURNS in groups:
            warn(f"This deploy restores the access of {groups[deleted_roles.RETURNS][0]}")
        if LOCKS_OUT in groups:
            warn("The clients above cannot log in through HAProxy after this deploy")


def _read_running(node: Node) -> Running:
    """Return what the first member reports that answers."""
    cluster = node.cluster
    active = run.active_hosts()
    for member in cluster.postgres_members:
        if member.name not in active:
            continue
        try:
            configuration = read(PatroniConfig, on=member.name, url=cluster.rest_url(member))
            if configuration:
                status = read(PatroniStatus, on=member.name, urls=cluster.rest_urls) or []
                members, _ = due_restarts(node, status)
                parameters = read(RestartParameters, on=member.name, **node.server) or ()
                pending = [m.name for m in members if m.pending_restart]
                in_place = any(m.is_leader and m.lowers for m in members)
                primary = next((m.name for m in members if m.is_leader), "")
                purposes = {m.name: m.purpose for m in members if m.state != "unreachable"}
                return Running(
                    configuration, parameters, pending, in_place, primary, purposes=purposes
                )
        except ConnectError:
            continue
    return Running()
