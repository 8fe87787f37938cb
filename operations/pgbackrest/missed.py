"""Catch up on the scheduled jobs that were due while the cluster was stopped."""

from pyinfra.api import StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.model.cluster import Cluster, Node
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest import repositories, turns
from pgha.operations.pgbackrest.restore_test import first_checks

ARCHIVE_CHECK = "pgha-check@archive.service"  # the other checks need no running cluster


@operation("Start missed backups and checks")
def start(node: Node) -> Commands:
    """Repeat failed backups and a failed archive check, and start checks that have never run."""
    yield StringCommand(
        f"! systemctl -q is-failed {ARCHIVE_CHECK} || systemctl start {ARCHIVE_CHECK};"
        f" {_repeat_backups(node.cluster)}"
    )
    yield StringCommand(f"{AS_OWNER}{first_checks(node.cluster)}")


def _repeat_backups(cluster: Cluster) -> str:
    """Return a command that starts each failed backup as its timer would, and does not wait."""
    return (
        f"for timer in {' '.join(repositories.backup_timers(cluster))}; do job=${{timer%.timer}};"
        " systemctl -q is-failed $job || continue; systemctl reset-failed $job &&"
        f" systemctl start --no-block {turns.unit(cluster, '$job') or '$job'} || exit; done"
    )
