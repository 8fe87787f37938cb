"""Plan a major upgrade, or what follows it. Whatever would make it fail is refused here."""

from collections.abc import Mapping
from datetime import UTC, datetime

from pgha.facts.upgrades import LINKED_WAL, ChangedRows, UpgradableServer
from pgha.model.cluster import Node
from pgha.model.deploy.record import settings
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade.major import (
    COMMITTED,
    MajorPlan,
    UpgradeState,
    at_version,
    choose_keeper,
    open_plan,
)
from pgha.model.safety import leader, suspension
from pgha.model.secrets import Secrets
from pgha.model.systems import versions
from pgha.model.tasks import command, option
from pgha.model.text import fields, some
from pgha.operations import packages, preflight, record, run
from pgha.operations.patroni import additions, next_start
from pgha.operations.postgresql import unlogged
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures.upgrade import readiness
from pgha.operations.procedures.upgrade.major import trial
from pgha.operations.procedures.upgrade.major.members import progress_of, unaccepted_loss
from pgha.operations.procedures.upgrade.major.way_back import absent, discarded_data
from pgha.operations.util.errors import readable, report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once
from pgha.operations.util.screen import confirm

# Stopping PostgreSQL and Patroni, starting both, and HAProxy's health checks.
OTHER_SECONDS = 10


def check() -> tuple[Node, Secrets]:
    return preflight.check_running("an upgrade needs the cluster's passwords", as_applied=True)


@report_errors()
def target_version(node: Node) -> int:
    """Return the version in `--data major=`, or refuse one that this host cannot get."""
    new, old = run.options().major, node.platform.postgresql_version
    if new is None:
        raise ClusterError("no major version given", f"Add one, such as {option('major', '19')}.")
    if new <= old:
        raise ClusterError(
            f"the cluster runs PostgreSQL {old} already",
            f"For minor releases, run {command('upgrade')}. To return from a major upgrade, run"
            f" {command('upgrade --undo')}.",
        )
    installed = packages.versions(node, node.name)
    try:
        versions.refuse_old(node.name, at_version(node, new).platform, installed)
    except ClusterError as error:
        raise ClusterError(error.problem, f"Run {command('upgrade')} first. {error.hint}") from None
    return new


@report_errors()
def plan_upgrade(node: Node) -> MajorPlan:
    """Return the confirmed plan of this run, which may continue an earlier one."""
    plan = _open_plan(node)
    if plan is None or run.options().major not in (None, plan.new):
        new = target_version(node)
        if plan:
            raise ClusterError(
                f"the upgrade to PostgreSQL {plan.new} can still be undone",
                f"Run {command('upgrade --keep')} first.",
            )
        _require_deployed(node)
        return _new_plan(node, new)
    _announce_once(node, plan)
    return plan


@once
def _open_plan(node: Node) -> MajorPlan | None:
    return open_plan(_all_progress(node))


@once
def _announce_once(node: Node, plan: MajorPlan) -> None:
    run.echo(f"\n{_title(node, plan)} continues (begun {plan.began})\n")


def _all_progress(node: Node) -> dict[str, UpgradeState]:
    members = (member.name for member in node.cluster.postgres_members)
    return {name: progress_of(name, node) for name in members if name in run.active_hosts()}


def _require_deployed(node: Node) -> None:
    """Refuse changed settings: the upgrade writes some files, and would apply only part of them."""
    applied = record.applied[node.name].settings
    for name, value in settings(node.cluster).items():
        if applied.get(name) != value:
            raise ClusterError(
                f"cannot upgrade: {name} has changed since the last deploy to {node.name}",
                f"Deploy first, with postgresql_version = {node.platform.postgresql_version}.",
            )


@once
def _new_plan(node: Node, new: int) -> MajorPlan:
    cluster, old = node.cluster, node.platform.postgresql_version
    primary = readiness.require_ready(node, "upgrade")
    for name, progress in _all_progress(node).items():
        if progress.obstacle not in ("", LINKED_WAL if cluster.postgresql.wal_dir else ""):
            raise ClusterError(
                f"cannot upgrade: {cluster.postgresql.data_dir} on {name} {progress.obstacle}",
                'See "Limits" in docs/upgrades.md.',
            )
    next_start.require(*(member.name for member in cluster.postgres_members))
    system = _require_upgradable(node, primary)
    trial.refuse_owners_code(node, primary)
    report = trial.require_passed(node, new)
    if loss := unaccepted_loss(node, primary):
        raise ClusterError(
            "cannot upgrade: unlogged tables would lose their rows, also after an undo",
            "To keep the rows, run ALTER TABLE … SET LOGGED on these tables. Otherwise, add"
            f" {option('lose_unlogged_rows', 'yes')}.",
            [loss],
        )
    began = f"{datetime.now(UTC):%Y-%m-%d %H:%M:%S} UTC"
    plan = MajorPlan(old, new, primary, choose_keeper(cluster, primary), system, began)
    followers = [m.name for m in cluster.promotable_members if m.name not in (primary, plan.keeper)]
    seconds = round((report.seconds or 0) + OTHER_SECONDS)
    undo = f"{plan.keeper} stays stopped on {old}; an undo discards all later commits"
    rows = [
        ("tested", f"{report.old} to {report.new}, on {report.finished:%Y-%m-%d}"),
        ("writes stop", f"for about {seconds} s; pooled clients wait, and other sessions end"),
        ("primary", f"{primary}, upgraded in place"),
        ("replicas", ", ".join(followers) or "none, so there is no failover until you keep it"),
        *(("re-created", f"{m.name}, a delayed replica") for m in cluster.hosts if m.delay_seconds),
        ("undo", undo if plan.keeper else "only from a backup"),
        *suspension(cluster.is_strict_by_default),
    ]
    if cluster.is_strict and len(followers) == 1:
        rows.append(("until kept", f"writes stop while {primary} or {followers[0]} is down"))
    lines = ["", _title(node, plan), *fields(rows), *unlogged.warnings(node, primary)]
    replaced = [member.name for member in cluster.postgres_members if member.name != plan.keeper]
    lines += additions.warnings(cluster, replaced, primary, keeps_altered=True)
    require_confirmation(cluster.general.name, lines)
    return plan


def _title(node: Node, plan: MajorPlan) -> str:
    return f"Upgrade of {node.cluster.general.name} from PostgreSQL {plan.old} to {plan.new}"


def _require_upgradable(node: Node, primary: str) -> str:
    """Return the system identifier; refuse what pg_upgrade would find only after the stop."""
    server = readable(read(UpgradableServer, on=primary, **node.server), "PostgreSQL's state")
    if node.platform.postgresql_version < 17 and server["replication"]:
        raise ClusterError(
            f"cannot upgrade: {some(server['replication'])} would lose their position, which"
            " pg_upgrade keeps only from PostgreSQL 17 on",
            "Drop them, and create them again after the upgrade.",
        )
    if server["idle_slots"]:
        raise ClusterError(
            f"cannot upgrade: no subscriber reads the replication slot {server['idle_slots'][0]}",
            "Start its subscriber, or drop the slot: pg_upgrade refuses a slot that lags.",
        )
    if server["prepared"]:
        raise ClusterError(
            "cannot upgrade: there are prepared transactions",
            "Commit them or roll them back. pg_prepared_xacts lists them.",
        )
    return server["system"]


# --- after the upgrade ------------------------------------------------------------------------


@once
@report_errors()
def plan_keep(node: Node) -> MajorPlan:
    """Return the confirmed plan of the upgrade whose way back this run gives up."""
    members = _all_progress(node)
    plan = open_plan(members) or _require_plan(members)
    if not plan.keeper or members[plan.keeper].state != "finished":
        raise ClusterError(
            f"the upgrade to PostgreSQL {plan.new} is not finished",
            f"Continue it with {command('upgrade --major', major=plan.new)}.",
        )
    primary = leader(readiness.read_members(node.cluster))
    if primary is None or members[primary.name].version != plan.new:
        raise ClusterError(
            f"cannot keep the upgrade: no primary runs PostgreSQL {plan.new}",
            f"Run {command('check')} to see why.",
        )
    lines = [f"{plan.keeper} loses its data of PostgreSQL {plan.old}, and becomes a replica."]
    lines += additions.warnings(node.cluster, [plan.keeper], "")
    run.echo("\n".join(["", *lines, ""]))
    if not run.is_preview():
        confirm("After that, only backups have the old version")
    return plan


@once
@report_errors()
def plan_undo(node: Node) -> MajorPlan:
    """Return the plan of the upgrade that this run takes back, and say what that discards."""
    members = _all_progress(node)
    plan = _require_plan(members)
    if members.get(plan.primary, UpgradeState()).is_running:
        raise ClusterError(
            f"{plan.primary} is still working on the upgrade",
            f"Wait until it has ended: see `journalctl -fu pgha-upgrade` on {plan.primary}.",
        )
    first = members.get(plan.keeper or plan.primary, UpgradeState())
    if first.version != plan.old or (not plan.keeper and first.state in COMMITTED):
        raise ClusterError(
            f"no member of this run has the data of PostgreSQL {plan.old} for an undo",
            'See "Restore a backup from before the upgrade" in docs/upgrades.md.',
        )
    title = f"Return of {node.cluster.general.name} to PostgreSQL {plan.old}"
    rows = _undo_rows(node, plan, members)
    rows += [("without", f"{name}: if it returns, run this again") for name in absent(node)]
    upgraded = [name for name, progress in members.items() if progress.version == plan.new]
    lost = additions.warnings(node.cluster, upgraded, plan.primary)
    require_confirmation(node.cluster.general.name, ["", title, *fields(rows), *lost])
    return plan


def _undo_rows(
    node: Node, plan: MajorPlan, members: Mapping[str, UpgradeState]
) -> list[tuple[str, str]]:
    upgraded = [name for name, progress in members.items() if progress.version == plan.new]
    if not (upgraded or any(progress.state in COMMITTED for progress in members.values())):
        return [("discards", f"nothing: PostgreSQL {plan.new} has not accepted any write")]
    return [
        ("discards", f"everything committed on PostgreSQL {plan.new} (begun {plan.began})"),
        *(("", line) for line in _changed_rows(node, upgraded)),
        ("kept in", f"{discarded_data(node, plan)}, until you remove it"),
        ("primary", f"{plan.keeper}; the other members are re-created from it"),
        *suspension(node.cluster.is_strict_by_default),
    ]


def _require_plan(members: Mapping[str, UpgradeState]) -> MajorPlan:
    for progress in members.values():
        if progress.plan:
            return progress.plan
    raise ClusterError(
        "no member of this run takes part in a major upgrade",
        "The last one was kept or taken back already. Nothing was changed.",
    )


def _changed_rows(node: Node, members: list[str]) -> list[str]:
    """Return the tables with the most writes, as far as a running member has counted them."""
    rows = [row for name in members for row in read(ChangedRows, on=name, **node.server) or ()]
    rows.sort(reverse=True)
    more = [f"more tables with writes: {len(rows) - 5}"] if len(rows) > 5 else []
    return [*(f"written rows of {name}: {count:,} or more" for count, name in rows[:5]), *more]
