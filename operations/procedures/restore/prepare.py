"""Plan a restore: where to restore from, on which host, and what is lost.

Whatever would make the restore fail or overwrite something is refused here, while the cluster runs
unchanged.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, replace
from datetime import UTC, datetime

from pgha.facts.patroni import PatroniStatus
from pgha.facts.restorable import Restorable, RestorableBackups
from pgha.facts.restore import RestoreState
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.procedures import states
from pgha.model.procedures.restore.pitr import (
    RESTORE_BY_HAND,
    RecoveryPath,
    backup_arguments,
    skip_tablespaces,
)
from pgha.model.procedures.restore.targets import TARGET_HINT, parse_target
from pgha.model.safety import leader, suspension
from pgha.model.settings.backups import DirectSource
from pgha.model.settings.repositories import MAIN
from pgha.model.tasks import State
from pgha.model.text import fields
from pgha.operations import guards, preflight, run
from pgha.operations.patroni import additions
from pgha.operations.pgbackrest import claim
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures.restore import passphrases, review, roles
from pgha.operations.procedures.restore.plan import (
    RestorePlan,
    all_progress,
    restored_dir,
    stamp,
    unfinished_plan,
)
from pgha.operations.procedures.restore.source import (
    BackupSource,
    abandoned,
    choose_path,
    ignored,
    own_repository,
    read_repository,
    read_tablespaces,
    target_time,
)
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once

# Why a data directory cannot be moved aside, by `RestoreState.immovable`.
IMMOVABLE = {
    "mount": "is a mount point or a link, which cannot be renamed",
    "tablespace": "has tablespaces, which would be overwritten",
}
NOTES = {
    State.WAY_BACK: "that member stays as it is",
    State.IMPORT: "it cannot continue afterwards, so end it and import again",
}


# --- the plan of this run ---------------------------------------------------------------------


@report_errors()
def plan_of_run(node: Node, find_source: Callable[[], BackupSource]) -> RestorePlan:
    """Return the confirmed plan of this run, which may continue an earlier one.

    + find_source: returns the repository for a new restore; may raise ClusterError
    """
    target = run.options().target
    if not target:
        raise ClusterError("no recovery target", TARGET_HINT)

    def make_plan(hosts: Mapping[str, RestoreState]) -> tuple[RestorePlan, list[str]]:
        if unfinished := unfinished_plan(hosts):
            return _continue_plan(node.cluster, target, unfinished, hosts)
        return new_plan(node.cluster, target, hosts, find_source())

    return confirm_plan(node, make_plan)


@once
def confirm_plan(
    node: Node, make_plan: Callable[[Mapping[str, RestoreState]], tuple[RestorePlan, list[str]]]
) -> RestorePlan:
    """Make the plan for all hosts, print its summary, and ask for confirmation.

    + make_plan: returns the plan and its summary; may raise ClusterError
    """
    found = preflight.survey()
    # Its data is of the old version, and its Patroni stays stopped.
    run.absent.update(name for name, work in found.work.items() if work.upgrade.state == "finished")
    hosts = all_progress(node)
    plan, summary = make_plan(hosts)
    if plan.host:  # "" if an undo only cancels a restore: it stops no member
        _refuse_without_quorum(node.cluster)
        notes = [f"{c.problem}; {NOTES[c.state]}" for c in found.conditions if c.state in NOTES]
        is_unknown = not found.primary or (plan.is_other_database and not plan.is_undo)
        if plan.origin:
            notes.append("roles that only the original has are locked, and lose their passwords")
        elif is_unknown and not unfinished_plan(hosts):
            notes.append(f"no primary has the current roles: {roles.UNKNOWN}")
        summary += fields(("note", note) for note in notes)
        summary += additions.warnings(node.cluster, hosts, found.primary)
    require_confirmation(node.cluster.general.name, ["", *summary])
    return plan


def _continue_plan(
    cluster: Cluster, target: str, plan: RestorePlan, hosts: Mapping[str, RestoreState]
) -> tuple[RestorePlan, list[str]]:
    options = run.options()
    is_same_state = target_time(options.as_of) in ("", plan.as_of)
    if plan.target == target and options.timeline in (None, plan.timeline) and is_same_state:
        summary = [f"{plan.title(cluster)} to {target} continues (begun {plan.stamp})"]
        summary += fields([("as of", plan.as_of)] if plan.as_of else [])
        if plan.is_suspect and hosts[plan.host]["mark"].startswith("promoted"):
            summary += review.summary(cluster, plan)
        return plan, summary
    found = states.of_restore(asdict(plan))
    raise ClusterError(found.problem, found.hint)


def _refuse_without_quorum(cluster: Cluster) -> None:
    """Refuse to stop members while etcd has no quorum: none of them could become primary again."""
    has_etcd = any(member.name in run.active_hosts() for member in cluster.etcd_members)
    if not has_etcd or State.NO_QUORUM in preflight.survey().present:
        found = states.without_quorum()
        raise ClusterError(f"{found.problem} on the hosts of this run", found.hint)


# --- a new restore ----------------------------------------------------------------------------


def new_plan(
    cluster: Cluster, target: str, hosts: Mapping[str, RestoreState], source: BackupSource
) -> tuple[RestorePlan, list[str]]:
    """Return the plan of a new restore and its summary; or raise ClusterError."""
    _refuse_immovable(cluster, hosts)
    recovery_target = parse_target(target)
    if source.config and recovery_target.kind == "latest":
        if isinstance(cluster.clone.source, DirectSource):
            passphrases.refuse_outdated_clone(source, cluster.clone.source.store.path)
        elif source.view:
            passphrases.refuse_outdated_clone(source, source.view)
    source = passphrases.for_target(source, recovery_target)
    backups, archive = read_repository(source, recovery_target)
    path, notes = choose_path(source, recovery_target, backups, archive)
    _refuse_earlier_database(cluster, source, backups)
    is_other = _is_other_database(cluster, backups["system"], hosts)
    notes += _check_main_repository(cluster, source, is_other)
    notes += [*abandoned(recovery_target, path, archive), *ignored(archive)]
    path = skip_tablespaces(path, read_tablespaces(source, path), recovery_target.kind == "name")
    needed_mib = _require_space(cluster, path, hosts)
    directories = [d for progress in hosts.values() for d in progress["directories"].values()]
    plan = RestorePlan(
        target=target,
        stamp=stamp(),
        # Only one host can read the repository of another cluster.
        host=source.host if source.config else _choose_host(cluster),
        source=restored_dir(cluster),
        backups=backup_arguments(path.backups),
        timeline=path.timeline,
        highest=max([archive.newest_timeline, *(d["timeline"] for d in directories)]),
        repository=source.number,
        origin=source.stanza if source.config else "",
        is_other_database=is_other,
        as_of=source.as_of,
        view=source.view,
        stray=max(archive.strays, default=0),
        is_chosen=bool(archive.chosen),
        overlay=source.overlay,
        later=source.later,
    )
    if not plan.replaces_database and (recovery_target.kind != "latest" or plan.is_chosen):
        plan = replace(plan, abandoned=archive.in_use or archive.newest_timeline)
    return plan, _summary(cluster, plan, source, path, needed_mib, notes)


def _summary(
    cluster: Cluster, plan: RestorePlan, source: BackupSource, path: RecoveryPath,
    needed_mib: int, notes: Sequence[str],
) -> list[str]:  # fmt: skip
    recovery_target, backup = parse_target(plan.target), path.backups[0]
    hosts = (each.name for each in cluster.postgres_members if each.name not in run.absent)
    older = f", or one of {len(path.backups) - 1} older backups" if len(path.backups) > 1 else ""
    ended = f"{datetime.fromtimestamp(backup.stop_time, UTC):%Y-%m-%d %H:%M:%S} UTC"
    later = "from this transaction on" if recovery_target.kind == "before" else "after the target"
    lost = "everything in this cluster" if plan.origin else f"everything committed {later}"
    kept = "only the old data still has it"
    if plan.abandoned:
        kept = f"timeline {plan.abandoned} of the archive keeps it"
    rows = [
        ("from", f"backup {backup.label} ({ended}) of {source.name}{older}"),
        ("timeline", str(plan.timeline)),
        ("primary", f"{plan.host}; the replicas are re-created from it"),
        ("disk space", f"{needed_mib} MiB on each of {', '.join(hosts)}"),
        ("", f"the data, a tenth more, and {cluster.postgresql.min_free_mib} MiB that stay free"),
        ("old data", f"kept in {plan.old_data(cluster)} on each of them"),
        ("lost", f"{lost}; {kept}"),
        *suspension(cluster.is_strict_by_default),
    ]
    rows += [("note", note) for note in notes]
    if plan.is_other_database:
        rows.insert(0, ("replaces", "another database, which is running now"))
    return [f"{plan.title(cluster)} to {recovery_target}", *fields(rows)]


def _refuse_immovable(cluster: Cluster, hosts: Mapping[str, RestoreState]) -> None:
    for name, progress in hosts.items():
        if progress["immovable"]:
            problem = IMMOVABLE[progress["immovable"]]
            raise ClusterError(
                f"{cluster.postgresql.data_dir} on {name} {problem}", RESTORE_BY_HAND
            )


def _refuse_earlier_database(cluster: Cluster, source: BackupSource, backups: Restorable) -> None:
    """Refuse backups of another major version, and those of an archive that has been closed."""
    version = backups["version"]
    is_earlier = backups["database"] < len(backups["systems"]) and not source.config
    if is_earlier or version not in (0, cluster.postgresql.version):
        raise ClusterError(
            f"the target belongs to another database, of PostgreSQL {version}",
            'See "Restore a backup from before the upgrade" in docs/upgrades.md.',
        )


def _check_main_repository(cluster: Cluster, source: BackupSource, is_other: bool) -> list[str]:
    """Refuse a restore from any repository if the restored database cannot be backed up.

    Returns notes for the summary.

    + is_other: the restore replaces the empty cluster on new hosts, which has no stanza
    """
    creates_stanza = (is_other or source.as_of or source.is_former) and not source.config
    notes = [f"the repository is read as it was at {source.as_of}"] if source.as_of else []
    if (other := claim.of_other(cluster)) and other.hosts:
        notes.append(f"this cluster takes over the backups from {other.hosts}")
    if source.as_of and not source.config:
        passphrases.refuse_beyond_repair(source)
        notes.append("a damaged stanza is repaired; deleted backups stay deleted")
        if source.number == 1:
            return notes
    main = own_repository(cluster, MAIN).read(RestorableBackups)
    if main is None or not (main["stanza"] or creates_stanza):
        problem = "has no stanza" if main else "could not be read"
        raise ClusterError(
            f"repository {MAIN} {problem}, and the restored database is backed up there first",
            'See "The repository is lost" in docs/backups.md.',
        )
    return notes


def _is_other_database(cluster: Cluster, system: str, hosts: Mapping[str, RestoreState]) -> bool:
    """Return whether a member has another system identifier than the backups."""
    data = cluster.postgresql.data_dir
    directories = [progress["directories"] for progress in hosts.values()]
    return any(d[data]["system"] not in ("", system) for d in directories if data in d)


def _require_space(cluster: Cluster, path: RecoveryPath, hosts: Mapping[str, RestoreState]) -> int:
    """Return the MiB that each host needs for a second copy of the data."""
    size = max(backup.size for backup in path.backups) >> 20
    needed = size + size // 10 + cluster.postgresql.min_free_mib
    data = cluster.postgresql.data_dir
    for name, progress in hosts.items():
        if progress["free_mib"] < needed:
            guards.refuse(
                f"{name} has {progress['free_mib']} MiB free beside {data}, but a second copy of"
                f" the data needs {needed} MiB",
                "Enlarge that file system, or remove the old data of earlier restores:"
                f" {data}.before-*",
            )
    return needed


def _choose_host(cluster: Cluster) -> str:
    """Choose the host for the restore. Prefer a streaming replica, to keep load off the primary.

    It becomes the primary, so it is in the preferred zone if there is one.
    """
    members_in_order = (*cluster.preferred_members, *cluster.promotable_members)
    first = next(member.name for member in members_in_order if member.name not in run.absent)
    allowed = [member.name for member in cluster.preferred_members or cluster.promotable_members]
    members = read(PatroniStatus, on=first, urls=cluster.rest_urls) or []
    replicas = [m.name for m in members if m.name in allowed and m.is_healthy and not m.is_leader]
    return replicas[0] if leader(members) and replicas else first
