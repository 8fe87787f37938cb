"""A member that took backups until the cluster got a repository host."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.model.cluster import Node
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest import claim, clones, passphrases, repositories, seals, turns
from pgha.operations.pgbackrest.repositories import KEYS, RESTORE_TEST_CONFIG, UNITS
from pgha.operations.util import files
from pgha.operations.util.screen import say

BACKUP_UNIT = f"{UNITS}/pgbackrest-backup@.service"


@operation("Stop backups on the former repository host")
def retire(node: Node) -> Commands:
    """Remove the timers and the keys of the repositories from this host. Its backups stay."""
    present = files.read([], also=[BACKUP_UNIT, claim.UNIT_FILE])["paths"]
    if BACKUP_UNIT not in present:
        host.noop("this host takes no backups")
        return
    settings = node.cluster.pgbackrest
    if claim.UNIT_FILE in present:
        yield StringCommand(
            f"systemctl disable --now {claim.UNIT} && systemctl stop 'pgha-turn@*'",
            f"&& rm -f {turns.SCRIPT} {turns.UNIT_FILE} {claim.UNIT_FILE}",
        )
    yield StringCommand(
        f"systemctl disable --now {repositories.REPEAT_UNIT} 2>/dev/null;"
        f" rm -rf {repositories.REPEAT_UNIT_FILE} {repositories.MARKS}"
    )
    yield clones.REMOVE_READERS
    yield StringCommand(passphrases.REMOVE)
    yield StringCommand(seals.REMOVE)
    yield StringCommand(
        f"{AS_OWNER}as_owner sh -c 'rm -f \"$0\"/pgha_check_*.prom'",
        QuoteString(f"{settings.metrics_path}/"),
    )
    yield StringCommand(
        f"cd {UNITS} && set -- $(ls -d pgbackrest-backup*@*.timer pgha-check@*.timer 2>/dev/null)",
        '&& { [ $# = 0 ] || systemctl disable --now "$@"; }',
        "&& systemctl stop 'pgbackrest-backup*@*.service' 'pgha-check@*.service'",
        f'&& rm -rf "$@" {KEYS} {RESTORE_TEST_CONFIG} pgha-check@.service',
        "pgbackrest-backup*@.service && systemctl daemon-reload",
    )
    if not settings.bucket:
        say(f"the backups in {settings.repository_path} are no longer used, and stay until deleted")
