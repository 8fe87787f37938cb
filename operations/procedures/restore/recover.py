"""Recover the restored database to its target, and promote it.

pgha-restore (pgha/agents/restore/cluster.py) does both outside the data directory. It runs in a
systemd unit, which continues if this run is interrupted.
"""

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.restore.intruder import REVIEW
from pgha.agents.restore.state import Restore
from pgha.facts.archive import ArchivedSegment, later_options
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.restorable import ArchiveListing
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.postgres import patroni_config, session
from pgha.model.procedures.restore.roles import RETURNED, SAVED
from pgha.model.procedures.restore.targets import Target, parse_target
from pgha.model.settings.databases import OWN_ROLES
from pgha.model.tasks import command
from pgha.operations import Commands, operation, postgresql
from pgha.operations.patroni import wal_directory
from pgha.operations.pgbackrest import place, restore_agent
from pgha.operations.pgbackrest.clones import SOURCE_CONFIG
from pgha.operations.procedures.restore.plan import (
    RestorePlan,
    is_restored_host,
    is_swapped,
    progress_of,
    read_plan,
    restored_dir,
    work_dir,
)
from pgha.operations.util import files, units
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say
from pgha.operations.util.wait import wait_until

ARCHIVED_SECONDS = 120.0
SCRIPT = "/usr/local/sbin/pgha-restore"
UNIT = "/etc/systemd/system/pgha-restore@.service"
# A restore brings its own copy of the agent: it needs no deploy, and leaves the deployed one alone.
MODULES = "cluster_restore"


@operation("Write the restore plan")
def write_plan(node: Node, plan: RestorePlan) -> Commands:
    """Write the plan, and on the restored host the script that follows it."""
    progress = progress_of(host.name, node)
    work = work_dir(node.cluster)
    earlier = read_plan(progress["plan"]) if progress["plan"] else None
    is_new = earlier is None or (plan.is_undo and not earlier.is_undo)
    if not is_new and earlier != plan:
        raise ClusterError(
            f"{host.name} has the plan of another restore, started at the same time",
            "Find out who started it. Only one of you can continue.",
        )
    desired: list[File | Directory] = [
        Directory(work, "postgres", "postgres", "700"),
        File(f"{work}/plan", f"{plan.text}\n", "postgres", "postgres", "600"),
    ]
    if is_restored_host(plan) and (is_new or not progress["mark"].startswith("promoted")):
        desired += script_files(node, plan, plan.timeline, plan.highest)
        if plan.backups and (is_new or not is_swapped(node.cluster, plan, progress)):
            desired.insert(1, Directory(plan.source, "postgres", "postgres", "700"))
    changed = files.differing(desired, files.read(desired))
    if is_new:
        # Remove what a finished or canceled restore left, but no former data directory. The plan of
        # a canceled restore stays until the new one replaces it: without a plan, a deploy would
        # start this member although the cluster is stopped.
        names = ("mark", "log", "now", REVIEW, SAVED, RETURNED)
        leftovers = [QuoteString(f"{work}/{name}") for name in names]
        yield StringCommand(
            f"{AS_OWNER}systemctl stop 'pgha-restore@*.service' && as_owner rm -f", *leftovers,
            *wal_directory.and_remove(node.cluster, restored_dir(node.cluster)),
            "&& as_owner rm -rf", QuoteString(restored_dir(node.cluster)),
        )  # fmt: skip
        changed = desired
    if not changed:
        host.noop("the plan is already written")
    yield from files.write(changed, "systemctl daemon-reload")


@operation("Archive all WAL")
def flush_wal(node: Node, repository: int = 1, is_same_database: bool = True) -> None:
    """Archive everything that the primary has committed, if there is a primary.

    This also commits a transaction: recovery to a point in time ends only at a later commit.

    + repository: the number of the repository that must have the WAL
    + is_same_database: whether the restore may need WAL of the running cluster
    """
    if not is_same_database:
        host.noop("the restore does not need this cluster's WAL")
        return
    segment = postgresql.switch_wal(node) if state.is_executing else None
    if segment:
        stanza = node.cluster.stanza
        wait_until(
            f"{segment} to arrive in the repository",
            lambda: bool(
                read(ArchivedSegment, stanza=stanza, segment=segment, repository=repository)
            ),
            ARCHIVED_SECONDS,
            f"Run {command('check')} to see why archiving fails.",
        )
    host.noop("all WAL is archived" if segment else "no primary answers")


@operation("Restore a backup beside the data and recover it to the target")
def recover_to_target(node: Node, plan: RestorePlan) -> Commands:
    """Restore a backup beside the data and recover it to the target. The cluster keeps running."""
    progress = progress_of(host.name, node)
    if not is_restored_host(plan):
        host.noop(f"runs only on {plan.host}")
        return
    is_recovered = progress["mark"].startswith(("reached", "promoted"))
    if is_recovered or is_swapped(node.cluster, plan, progress):
        host.noop("already recovered to the target")
        return
    if state.is_executing:
        say(f"this may take long; watch `journalctl -fu pgha-restore@recover` on {host.name}")
    yield from _run_step(node.cluster, "recover")


@operation("Promote the restored database")
def promote(node: Node, plan: RestorePlan) -> Commands:
    """Promote the restored database to an unused timeline, and shut it down."""
    cluster, progress = node.cluster, progress_of(host.name, node)
    if not is_restored_host(plan):
        host.noop(f"runs only on {plan.host}")
        return
    if progress["mark"].startswith("promoted") or is_swapped(cluster, plan, progress):
        host.noop("already promoted")
        return
    if state.is_executing:
        # The cluster may have switched to another timeline since the plan was made. The archive
        # refuses the WAL of a second timeline with the same ID.
        archive = read(
            ArchiveListing,
            on=place.name(cluster),
            fresh=True,
            stanza=cluster.stanza,
            repository=1 if plan.origin else plan.repository,
        )
        if archive is None:
            raise ClusterError(
                f"could not read the timelines in the archive on {place.name(cluster)}",
                "Repair the repository, then run this again to continue.",
                hosts=[place.name(cluster)],
            )
        highest = max(plan.highest, archive.newest_timeline)
        is_own_latest = plan.target == "latest" and not (plan.origin or plan.as_of)
        follows_failover = is_own_latest and not plan.is_chosen and highest != plan.stray
        desired = script_files(node, plan, highest if follows_failover else plan.timeline, highest)
        changed = files.differing(desired, files.read(desired))
        yield from files.write(changed, "systemctl daemon-reload")
    yield from _run_step(cluster, "promote")


def _run_step(cluster: Cluster, step: str) -> Commands:
    """Run a step of the script, or wait for it if an interrupted run has started it."""
    unit, log = f"pgha-restore@{step}.service", f"{work_dir(cluster)}/now"
    hint = f"PostgreSQL's log is {log} there. Run this again to continue, or undo the restore."
    yield from units.run(unit, hint=hint)


def script_files(
    node: Node, plan: RestorePlan, timeline: int, highest: int
) -> list[File | Directory]:
    """Return the program for the restored host and its unit.

    + timeline: the timeline that recovery follows
    + highest: the highest timeline ID in use
    """
    cluster = node.cluster
    target = Target("latest") if plan.is_undo else parse_target(plan.target)
    # Data can follow its own timeline as `current` even if the archive lacks its history file.
    is_current = plan.is_undo or target.kind == "backup"
    stanza = plan.origin or cluster.stanza
    # A member without the keys has the repository host read the overlay.
    prefix = "--" if node.takes_backups else f"--repo{plan.repository}-host-"
    pgbackrest = [
        "pgbackrest", *([f"--config={SOURCE_CONFIG}"] if plan.origin else []), f"--stanza={stanza}",
        f"--pg1-path={plan.source}", f"--repo={plan.repository}",
        *([plan.past] if plan.past else []),
        *([f"{prefix}config-include-path={plan.overlay}"] if plan.overlay else []),
    ]  # fmt: skip
    settings = Restore(
        program=SCRIPT, work_dir=work_dir(cluster), data_dir=plan.source,
        live_dir=cluster.postgresql.data_dir,
        run_dir="/run/pgha-restore", port=cluster.postgresql.port, stanza=stanza,
        pgbackrest=pgbackrest, is_clone=bool(plan.origin), as_of=plan.as_of,
        backups=[*plan.backups],
        # The program passes this as an argument. Only postgresql.conf needs the quotes.
        target=target.recovery_setting.replace("'", ""), inclusive=target.inclusive,
        timeline=timeline, follow="current" if is_current else str(timeline), highest=highest,
        shared_buffers=patroni_config.parameters(cluster).get("shared_buffers", "128MB"),
        wal_script=cluster.wal_script,
        options=session.options_by_version(), list_databases=session.DATABASES,
        is_suspect=plan.is_suspect, own_roles=sorted(OWN_ROLES),
    )  # fmt: skip
    program = restore_agent.files(node, settings, "restore/pgha-restore.j2", MODULES)
    later = later_options(plan.repository, plan.view, plan.later, prefix)
    unit = files.render(
        "restore/pgha-restore.service.j2", cluster=cluster, script=SCRIPT, later=later
    )
    return [*program, File(UNIT, unit)]
