"""Start the members' own scripts of a major upgrade, wait for them, and remove them.

While clients wait, the members need nothing from this run: pgha/agents/upgrade/ has their steps.
"""

import re

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.postgresql import OutdatedExtensions
from pgha.facts.services import LastRun
from pgha.facts.upgrades import MajorProgress
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade.major import UNIT, WORK, MajorPlan, UpgradeState
from pgha.model.secrets import Secrets
from pgha.model.sql import SHARED
from pgha.model.systems.extensions import STATEMENTS
from pgha.model.tasks import command, option
from pgha.model.text import printable
from pgha.operations import Commands, guards, operation, pools, postgresql, run
from pgha.operations.patroni import durability, wal_directory
from pgha.operations.postgresql import extension_scripts, unlogged
from pgha.operations.procedures.upgrade.major import scripts
from pgha.operations.util import files, units
from pgha.operations.util.reading import read
from pgha.operations.util.screen import tell
from pgha.operations.util.wait import wait_until

START = f"systemctl daemon-reload && systemctl enable {UNIT} && sync && systemctl start {UNIT}"
# The update fails if a user's view depends on the extension, and waits for a transaction that has
# read it. Neither must stop the upgrade.
UPDATE_STATEMENTS = (
    "SET lock_timeout = '5s';"
    f" DO $$BEGIN IF NOT pg_is_in_recovery() THEN ALTER EXTENSION {STATEMENTS} UPDATE; END IF;"
    " EXCEPTION WHEN dependent_objects_still_exist OR lock_not_available THEN NULL; END$$;"
)


def progress_of(name: str, node: Node) -> UpgradeState:
    """Return how far an upgrade is on a member; raises ClusterError if that cannot be read."""
    progress = read(MajorProgress, on=name, fresh=True, data_dir=node.cluster.postgresql.data_dir)
    if progress is None:
        raise ClusterError(
            f"could not read {WORK} on {name}", "Log in there with ssh.", hosts=[name]
        )
    return progress


def unaccepted_loss(node: Node, primary: str) -> str:
    """Return which unlogged tables would lose rows, or "" if none would or that is accepted."""
    return "" if run.options().lose_unlogged_rows else unlogged.loss(node, primary)


@operation("Start the upgrade on the {role}")
def start(node: Node, secrets: Secrets, plan: MajorPlan, role: str) -> Commands:
    """Start this member's script, or let an interrupted one continue.

    + role: the replicas come first, since the primary does not wait for them
    """
    progress = progress_of(node.name, node)
    if progress.version == plan.new and progress.plan is None:
        host.noop("this member is upgraded")
        return
    # This plan is left over from an upgrade that was undone.
    if progress.plan and progress.plan != plan:
        yield _remove_command(node)
    desired = scripts.of_member(node, secrets, plan)
    yield from files.write_and_run(files.differing(desired, files.read(desired)), START)
    if role == "primary":
        _wait(node, "pg_upgrade's checks", also_in="waiting")


@operation("Upgrade the primary")
def upgrade_primary(node: Node) -> Commands:
    """Let the primary's script go on if all pools are paused, and wait until it has ended."""
    if state.is_executing and progress_of(node.name, node).state == "waiting":
        with pools.paused(node.cluster) as unpaused:
            # A table that was empty in the plan may have rows by now.
            note = "open" if unpaused else "rows" if unaccepted_loss(node, node.name) else "paused"
            yield StringCommand(f"echo {note} >{WORK}/pools")
            _wait(node, "pg_upgrade")
    else:
        _wait(node, "pg_upgrade")


def _wait(node: Node, what: str, also_in: str | None = None) -> None:
    """Wait until this member's script has ended, or has reached a state."""
    last: UpgradeState | None = None

    def is_done() -> bool:
        nonlocal last
        last = read(MajorProgress, data_dir=node.cluster.postgresql.data_dir)
        return last is not None and (not last.is_running or last.state == also_in)

    wait_until(
        what, is_done, units.UNREACHABLE_SECONDS,
        f"When that host is back, run this again. If it is lost, run {command('upgrade --undo')}.",
        busy=lambda: last is not None,
    )  # fmt: skip


@operation("Check the result on the {role}")
def require_started(node: Node, plan: MajorPlan, role: str) -> Commands:
    """Wait for this member's script. If the primary has taken the upgrade back, end this run.

    + role: the replicas come first, since the error of the primary ends the run
    """
    if not state.is_executing:
        return
    primary = progress_of(plan.primary, node)
    if role == "primary" and primary.code:
        heading = f"Warning: {option('anyway', 'yes')} has accepted this code of other roles:"
        tell("\n    ".join([heading, *map(printable, primary.code)]))
    if primary.state == "failed":
        log = _log()
        yield _remove_command(node)
        if role == "primary":
            yield from durability.end_suspension(node)
            raise ClusterError(
                f"could not upgrade; the cluster runs PostgreSQL {plan.old}, with all writes",
                "The lines above say why. Correct that, and run this again.",
                log,
            )
    elif primary.version == plan.new:
        _wait(node, "this member's upgrade")
    own = progress_of(node.name, node)
    is_due = role == "primary" or primary.version == plan.new
    if is_due and own.plan and own.state not in ("started", "kept", "finished"):
        raise ClusterError(
            f"the upgrade has stopped on {node.name}",
            f"Correct that and run this again, or run {command('upgrade --undo')}.",
            _log(),
        )


def _log() -> list[str]:
    last = read(LastRun, fresh=True, unit=UNIT)
    return last["log"][-12:] if last else []


@operation("Remove the files of the upgrade")
def remove_files(node: Node) -> Commands:
    """Remove plan and scripts, and what is left of data that no server can start with."""
    if progress_of(node.name, node).plan is None:
        host.noop("they are removed")
        return
    yield _remove_command(node)


def _remove_command(node: Node) -> StringCommand:
    cluster = node.cluster
    bundle = f"{cluster.postgresql.data_dir}/{scripts.BUNDLE}"
    paths = (scripts.old_data(cluster), scripts.new_data(cluster), bundle)
    return StringCommand(
        f"{AS_OWNER}{{ systemctl disable --now {UNIT}; systemctl reset-failed {UNIT}; true; }}",
        "2>/dev/null",
        *wal_directory.and_remove(cluster, scripts.old_data(cluster)),
        *(word for path in paths for word in ("&& as_owner rm -rf", QuoteString(path))),
        "&& rm -f", scripts.UNIT_FILE, scripts.SCRIPT, scripts.PG_UPGRADE, scripts.PASSFILE,
        f"&& systemctl daemon-reload && rm -rf {WORK} /run/pgha-upgrade",
    )  # fmt: skip


@operation("Update pg_stat_statements")
def update_statements(node: Node) -> Commands:
    """Update the extension that every deploy creates; `pgha check` would warn of its version."""
    outdated = read(OutdatedExtensions, fresh=True, **node.server) or []
    if not any(re.match(rf"{STATEMENTS} \S+ in {SHARED} ", each) for each in outdated):
        host.noop("it is up to date")
    elif extension_scripts.may_run(node, SHARED, STATEMENTS):
        lines = extension_scripts.guarded(STATEMENTS, [UPDATE_STATEMENTS], guards.is_overridden())
        yield postgresql.sql(node, lines)


@operation("Note that the upgrade is finished")
def note_finished(node: Node) -> Commands:
    if progress_of(node.name, node).state == "finished":
        host.noop("it is noted")
        return
    yield StringCommand(
        f"systemctl disable {UNIT} && echo finished >{WORK}/state && sync {WORK}/state"
    )
