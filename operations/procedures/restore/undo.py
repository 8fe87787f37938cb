"""Undo a restore: put the old data back, or cancel a restore that has not stopped the primary.

The old primary's data cannot simply be started. Patroni would promote it to the next timeline ID,
which the archive has already, from the restore. So the restore script promotes it to an unused one
first.
"""

from collections.abc import Iterable, Mapping

from pyinfra.api import StringCommand

from pgha.facts.patroni import PatroniStatus
from pgha.facts.restorable import RestorableBackups
from pgha.facts.restore import DataDir, RestoreState
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.safety import leader, suspension
from pgha.model.settings.repositories import MAIN
from pgha.model.tasks import command
from pgha.model.text import fields
from pgha.operations import Commands, operation, run
from pgha.operations.procedures.restore.finish import remove_plan
from pgha.operations.procedures.restore.members import START
from pgha.operations.procedures.restore.plan import UNDO, RestorePlan, stamp, unfinished_plan
from pgha.operations.procedures.restore.prepare import confirm_plan
from pgha.operations.procedures.restore.source import own_repository
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read

# What pg_controldata prints after the clean shutdown of a primary. For a replica, it prints "shut
# down in recovery".
PRIMARY_SHUT_DOWN = "shut down"


@report_errors()
def plan_of_run(node: Node) -> RestorePlan:
    """Return the confirmed plan of this undo. Its host is "" if it only cancels a restore."""
    cluster = node.cluster

    def make_plan(hosts: Mapping[str, RestoreState]) -> tuple[RestorePlan, list[str]]:
        plan = unfinished_plan(hosts)
        if plan is None or not plan.is_undo:
            plan = new_plan(cluster, hosts, plan, _has_primary(cluster), run.options().target or "")
            _require_known_database(cluster, plan, hosts)
        return plan, _summary(cluster, plan)

    return confirm_plan(node, make_plan)


def new_plan(
    cluster: Cluster,
    hosts: Mapping[str, RestoreState],
    unfinished: RestorePlan | None,
    has_primary: bool,
    target: str,
) -> RestorePlan:
    """Return the plan of a new undo; raises ClusterError if it could lose commits.

    + unfinished: the plan of a restore that is not finished
    + target: selects `<data directory>.before-<target>` if no restore is unfinished
    """
    data = cluster.postgresql.data_dir
    directories = {name: progress["directories"] for name, progress in hosts.items()}
    timelines = [d["timeline"] for paths in directories.values() for d in paths.values()]
    if unfinished is None:
        paths = set[str]().union(*directories.values())
        source = _select_old_data(f"{data}.before-", target, paths)
    else:
        source = _find_old_data(cluster, unfinished, directories)
        if source == data and has_primary:
            return RestorePlan(UNDO, stamp(), "", data, (), 0, 0)
    # Only the data that was shut down as the primary is sure to have every commit.
    primaries = [
        name for name in hosts
        if source in directories[name] and directories[name][source]["state"] == PRIMARY_SHUT_DOWN
    ]  # fmt: skip
    if len(primaries) != 1:
        raise ClusterError(
            f"{len(primaries)} hosts have a {source} that was shut down as the primary, instead of"
            " one: it is unknown which data has every commit",
            "Compare `pg_controldata` of these directories, and put one back by hand.",
        )
    own = directories[primaries[0]]
    _require_newest(primaries[0], source, directories)
    systems = {own[path]["system"] for path in (source, data) if path in own}
    return RestorePlan(
        target=UNDO,
        stamp=stamp(),
        host=primaries[0],
        source=source,
        backups=(),
        timeline=own[source]["timeline"],
        highest=max(timelines),
        is_other_database=len(systems - {""}) > 1,
    )


def _require_newest(
    primary: str, source: str, directories: Mapping[str, Mapping[str, DataDir]]
) -> None:
    """Refuse a former primary that was shut down before another host took over."""
    timelines = {
        n: paths[source]["timeline"] for n, paths in directories.items() if source in paths
    }
    newest = max(timelines, key=lambda name: timelines[name])
    if timelines[newest] > timelines[primary]:
        raise ClusterError(
            f"{source} on {primary} was shut down as the primary, but that of {newest} is newer",
            "Compare `pg_controldata` of these directories, and put the newest one back by hand.",
        )


def _require_known_database(
    cluster: Cluster, plan: RestorePlan, hosts: Mapping[str, RestoreState]
) -> None:
    """Refuse to start a database that the repository has never seen.

    That is the empty one of a new cluster that was created to restore the backups of a lost one.
    PostgreSQL could not read the archive, and would stop.
    """
    repository = own_repository(cluster, MAIN).read(RestorableBackups) if plan.host else None
    if repository and repository["systems"]:
        system = hosts[plan.host]["directories"][plan.source]["system"]
        if system not in ("", *repository["systems"]):
            raise ClusterError(
                f"{plan.source} on {plan.host} has a database without backups, which cannot be"
                " started again",
                "Complete the restore. For an earlier state, restore again with another target.",
            )


def _find_old_data(
    cluster: Cluster, unfinished: RestorePlan, directories: Mapping[str, Mapping[str, DataDir]]
) -> str:
    """Return where every host has its old data, which may not have been moved yet."""
    old_data = unfinished.old_data(cluster)
    in_place = [name for name, paths in directories.items() if old_data not in paths]
    if len(in_place) == len(directories):
        return cluster.postgresql.data_dir
    if in_place:
        raise ClusterError(
            f"the restore to {unfinished.target} is incomplete: {in_place[0]} still has its old"
            " data in place",
            f"Complete it with {command('restore', target=unfinished.target)}, then undo it.",
        )
    return old_data


def _select_old_data(prefix: str, target: str, paths: Iterable[str]) -> str:
    """Return the old data to put back.

    It must be selected even if there is only one: otherwise the same command, repeated, would put
    back the data that the first undo has replaced.
    """
    targets = sorted(path.removeprefix(prefix) for path in paths if path.startswith(prefix))
    if not targets:
        raise ClusterError(f"no host has a {prefix}*", "There is no restore to undo.")
    if target not in targets:
        problem = f"no host has {prefix}{target}" if target else "no restore is unfinished"
        commands = " or ".join(command("restore --undo", target=each) for each in targets)
        raise ClusterError(problem, f"To undo a finished restore, run {commands}.")
    return f"{prefix}{target}"


def _summary(cluster: Cluster, plan: RestorePlan) -> list[str]:
    title = plan.title(cluster)
    if not plan.host:
        return [
            title,
            "  The primary was not stopped. This only starts the replicas again, and removes the"
            " files of the restore.",
        ]
    if plan.source == cluster.postgresql.data_dir:
        primary = "primary", f"{plan.host}, with its data from before the restore"
        return [title, *fields([primary, *suspension(cluster.is_strict_by_default)])]
    rows = [
        ("from", f"{plan.source} on {plan.host}"),
        ("primary", f"{plan.host}; the replicas get their old data back, or are re-created"),
        ("old data", f"the current data is kept in {plan.old_data(cluster)}"),
        ("lost", "everything committed since the restore; only that old data still has it"),
        *suspension(cluster.is_strict_by_default),
    ]
    return [title, *fields(rows)]


@operation("Cancel the restore")
def cancel(node: Node) -> Commands:
    """Start Patroni where the restore has stopped it, and remove the files of the restore."""
    # The plan is removed last. Without it, the same command again would ask for a finished restore.
    yield StringCommand(START, "&&", remove_plan(node.cluster))


def _has_primary(cluster: Cluster) -> bool:
    first = cluster.postgres_members[0].name
    members = read(PatroniStatus, on=first, fresh=True, urls=cluster.rest_urls) or []
    return leader(members) is not None
