"""A host that had the repository while it was the only database host."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from facts.as_owner import AS_OWNER
from operations import Commands, operation
from operations.pgbackrest import clones
from operations.pgbackrest.repositories import KEYS, UNITS
from operations.pgbackrest.restore_test import RESTORE_TEST_CONFIG
from operations.util import files
from operations.util.screen import say
from pgha.cluster import Node

BACKUP_UNIT = f"{UNITS}/pgbackrest-backup@.service"


@operation("Stop backups on the former repository host")
def retire(node: Node) -> Commands:
    """Remove the timers and the keys of the repositories from this host. Its backups stay."""
    if BACKUP_UNIT not in files.read([], also=[BACKUP_UNIT])["paths"]:
        host.noop("this host takes no backups")
        return
    settings = node.cluster.pgbackrest
    yield clones.REMOVE_READERS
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
    say(f"the backups in {settings.repository_path} are no longer used, and stay until deleted")
