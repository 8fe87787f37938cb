"""After the promotion: wait for the primary, take its first backup, and report the result."""

from datetime import UTC, datetime
from shlex import quote

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.patroni import PatroniStatus
from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.facts.restorable import RestorableBackups
from pgha.facts.restore import RecoveryLog
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.safety import leader
from pgha.model.tasks import command
from pgha.model.text import fields
from pgha.operations import Commands, operation, run
from pgha.operations.patroni import dynamic_config, wal_directory
from pgha.operations.patroni.members import wait_for_member
from pgha.operations.pgbackrest import claim
from pgha.operations.pgbackrest import hosts as pgbackrest
from pgha.operations.procedures.restore import roles
from pgha.operations.procedures.restore.plan import (
    STAMP,
    RestorePlan,
    is_restored_host,
    progress_of,
    restored_dir,
    runs_restored,
    work_dir,
)
from pgha.operations.procedures.restore.recover import MODULES, SCRIPT, UNIT
from pgha.operations.util import units
from pgha.operations.util.programs import LIBRARY
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say
from pgha.operations.util.wait import retry


@operation("Wait for the primary")
def wait_for_primary(node: Node, plan: RestorePlan) -> None:
    """Wait until a member with the restored database is the primary.

    That is the restored host. If this run continues an interrupted restore, it can also be a
    replica that has taken over since then.
    """

    def has_primary() -> bool:
        primary = leader(dynamic_config.read_members(node.cluster) or [])
        return primary is not None and (
            primary.name == plan.host or runs_restored(node, plan, primary.name)
        )

    if state.is_executing and is_restored_host(plan):
        wait_for_member(node, "a primary", has_primary)
    host.noop("the restored database has a primary")


@operation("Run stanza-upgrade")
def upgrade_stanza(node: Node, plan: RestorePlan) -> Commands:
    """Make the stanza accept a database with another system identifier."""
    # An interrupted rotation of the passphrase has left an empty folder.
    main = read(RestorableBackups, fresh=True, stanza=node.cluster.stanza) if plan.overlay else None
    if not plan.replaces_database and (main is None or main["stanza"]):
        host.noop("it is the same database")
        return
    if state.is_executing:
        claim.refuse_other(node.cluster)
    info = read(PgbackrestInfo, fresh=True, stanza=node.cluster.stanza)
    # Repository 1 is new if it was lost with the database.
    command = "stanza-create" if info and not info["stanza"] else "stanza-upgrade"
    # The primary's archive-push fails until this is done, and holds the stanza's lock meanwhile.
    yield retry(pgbackrest.pgbackrest_command(node.cluster, command), tries=60)


@operation("Take a full backup")
def take_full_backup(node: Node, plan: RestorePlan) -> Commands:
    """Take a full backup of the new timeline, to re-create the replicas from.

    An older backup may have ended after the recovery target. A replica from it would have WAL that
    the new timeline does not have, and could not follow the primary.
    """
    if state.is_executing:
        repository = read(RestorableBackups, fresh=True, stanza=node.cluster.stanza)
        if repository is None:
            raise ClusterError(
                f"could not read the backups on {host.name}",
                "Run `pgbackrest info` there to see why, then run this again to continue.",
                hosts=[host.name],
            )
        timeline = _new_timeline(node.cluster, plan)
        backups = repository["backups"]
        if any(b.label.endswith("F") and b.timeline >= timeline for b in backups):
            host.noop("the new timeline already has a full backup")
            return
        say("taking a full backup of the new timeline")
    yield from units.run("pgbackrest-backup@full.service")


def _new_timeline(cluster: Cluster, plan: RestorePlan) -> int:
    """Return the timeline of the promotion, or the lowest that it can be if its log is missing."""
    log = read(RecoveryLog, on=plan.host, work_dir=work_dir(cluster))
    return int((log or {}).get("timeline") or plan.highest + 1)


@operation("Remove the restore plan")
def finish(node: Node, plan: RestorePlan) -> Commands:
    """Remove the plan and its files, and print the result on the restored host."""
    if state.is_executing and is_restored_host(plan):
        run.report("\n".join(report(node, plan)))
    yield remove_plan(node.cluster)


def remove_plan(cluster: Cluster) -> StringCommand:
    """Return a command that removes the plan of a restore and its files, but never old data."""
    work = work_dir(cluster)
    # The plan comes first. If this is interrupted, the next restore removes the other files.
    return StringCommand(
        f"{AS_OWNER}systemctl stop 'pgha-restore@*.service' && as_owner rm -f",
        QuoteString(f"{work}/plan"), "&& rm -f", UNIT, SCRIPT,
        f"&& rm -rf {LIBRARY}/{MODULES}-* && systemctl daemon-reload",
        *wal_directory.and_remove(cluster, restored_dir(cluster)),
        "&& as_owner rm -rf", QuoteString(restored_dir(cluster)), QuoteString(work),
    )  # fmt: skip


def report(node: Node, plan: RestorePlan) -> list[str]:
    """Return the lines that describe a finished restore. Runs on the restored host."""
    cluster, old_data = node.cluster, plan.old_data(node.cluster)
    log = read(RecoveryLog, work_dir=work_dir(cluster)) or {}
    members = read(PatroniStatus, fresh=True, urls=cluster.rest_urls) or []
    timelines = {member.name: member.timeline for member in members}
    began = datetime.strptime(plan.stamp, STAMP).replace(tzinfo=UTC)
    minutes, seconds = divmod(int((datetime.now(UTC) - began).total_seconds()), 60)
    rows = [
        ("backup", log.get("label")),
        ("last commit", log.get("last")),
        ("stopped", log.get("stopped")),
        ("LSN", log.get("lsn")),
        ("timeline", f"{timelines.get(plan.host) or 'unknown'}, before: {plan.highest}"),
        ("duration", f"{minutes} min {seconds} s"),
    ]
    if disabled := log.get("disabled"):
        rows.append(("disabled", f"{disabled}; docs/clone.md says why"))
    if subscriptions := log.get("subscriptions"):
        rows.append(("incomplete", f"subscriptions {subscriptions}, see docs/restore.md"))
    rows += roles.report(cluster)
    keepers = [
        member.name
        for member in cluster.postgres_members
        if old_data in progress_of(member.name, node)["directories"]
    ]
    if keepers:
        rows.append(("old data", f"{old_data} on {', '.join(keepers)}, until you remove it"))
        if cluster.postgresql.wal_dir:
            rows.append(("old WAL", "where its pg_wal links to; remove that with it"))
        rows.append(("to undo", f"{command('restore --undo', target=plan.stamp)}"))
    if plan.abandoned:
        past, database = f"--at latest --timeline {plan.abandoned}", quote(cluster.app.database)
        rows.append(("what is lost", f"pgha psql {past} {database}"))
        rows.append(("", f"pgha restore-table TABLE {past} --load"))
    target = "" if plan.is_undo else f" to {plan.target}"
    return [
        "",
        f"{plan.title(cluster)}{target} is done",
        *fields((name, value) for name, value in rows if value),
        f"  The health checks follow. If one fails, fix the cause and run {command('check')}. Do"
        " not run",
        "  this again: another restore would lose all changes since this one.",
    ]
