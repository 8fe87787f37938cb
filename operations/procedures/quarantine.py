"""Make the repository host safe to read after a break-in.

The members are hostile or gone, and so is the account postgres there. Nothing here connects to a
member, runs as that account, or reads one of its files.
"""

from pyinfra import state
from pyinfra.api import StringCommand

from pgha.agents.seals import SETTINGS
from pgha.agents.seals.store import NAME
from pgha.facts.seals import SCRIPT
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.text import fields
from pgha.operations import Commands, operation, preflight, run
from pgha.operations.pgbackrest import clones
from pgha.operations.preflight import changes, secrets_id
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.secrets import require_secrets
from pgha.operations.util import files
from pgha.operations.util.errors import report_errors
from pgha.operations.util.screen import say

# What could start a process as postgres. The seals provide the views, so their timer stays.
DISABLE_UNITS = (
    "systemctl list-units --all --plain --no-legend 'pgbackrest*' 'pgha-*' 'patroni*' 'postgresql*'"
    " | awk '$2 == \"loaded\" && $1 !~ /^pgha-(seals|firewall)/ { print $1 }'"
    " | xargs -r systemctl disable --now --no-block --quiet"
)
NOT_SEALED = (
    "no deploy has sealed the backups on this host: copy them to a new repository host, and see"
    ' "Restore onto empty hosts" in docs/restore.md'
)
END_PROCESSES = "{ pkill -KILL -u postgres || [ $? = 1 ]; }"


@report_errors()
def check() -> tuple[Node, Secrets]:
    """Return the repository host and the secrets, after the user has confirmed."""
    cluster, secrets = run.cluster(), require_secrets("readers need the backups' passphrase")
    if not cluster.pgbackrest.sealed:
        raise ClusterError(
            "this cluster has no sealed repository",
            "For a bucket, delete the cluster's keys instead: see docs/break-in.md.",
        )
    node = preflight.enter()
    secrets_id.refuse(node)
    changes.require_cluster(node, node.name)
    rows = [
        ("ends", "all archiving, backups and expiry, and all processes and logins of postgres"),
        ("undo", "none"),
        ("readers", ", ".join(each.name for each in cluster.clone.readers) or "none"),
    ]
    require_confirmation(cluster.general.name, ["", f"Quarantine of {node.name}", *fields(rows)])
    return node, secrets


@operation("Lock out the account postgres")
def lock_out(node: Node) -> Commands:
    """End all that postgres and earlier readers run, and give the repositories to root."""
    yield StringCommand(f"[ -e {SETTINGS} ] || {{ echo '{NOT_SEALED}' >&2; exit 1; }}")
    yield StringCommand(f"{DISABLE_UNITS} && {END_PROCESSES}")
    # This also frees some space, which the next commands need if the disk is full.
    yield StringCommand(f"{SCRIPT} quarantine")
    yield clones.REMOVE_READERS
    # sshd, cron and systemd's user manager all refuse an account that has expired.
    yield StringCommand(f"usermod --expiredate 1 postgres && {END_PROCESSES}")
    if state.is_executing:
        stores = {f"{each.path}/{NAME}": each for each in node.cluster.pgbackrest.sealed.values()}
        paths = files.read([], also=[*stores])["paths"]
        for path, each in stores.items():
            if path not in paths or paths[path]["user"] != "root":
                say(f"the repository {each.name} cannot be used: see `sudo pgha-seals list` there")
