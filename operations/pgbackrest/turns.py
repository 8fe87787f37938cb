"""Without a repository host, the members take turns at the scheduled backups and checks."""

import shlex

from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.model.tls import CA_FILE, PATRONI_CURL, ServiceIdentity
from pgha.operations.util import files
from pgha.operations.util.files import File

SCRIPT, UNIT_FILE = "/usr/local/sbin/pgha-turn", "/etc/systemd/system/pgha-turn@.service"


def unit(cluster: Cluster, timer: str) -> str:
    """Return the unit that a timer starts instead of its own service, or ""."""
    job = timer.removesuffix(".timer")
    return "" if cluster.has_repository_host else f"pgha-turn@{job}.service"


def unscheduled_unit(cluster: Cluster, backup: str) -> str:
    """Return the unit that takes a backup as soon as no member takes a scheduled one."""
    return unit(cluster, f"{backup}.now") or f"{backup}.service"


def desired_files(node: Node, secrets: Secrets) -> list[File]:
    script = files.render(
        "pgbackrest/pgha-turn.j2",
        cluster=node.cluster,
        is_dedicated=node.host.is_dedicated,
        user=secrets.etcd_patroni_user,
        password=shlex.quote(secrets.etcd_patroni),
        ca_file=CA_FILE,
        identity=ServiceIdentity("postgres", node.name),
        patroni=f"{PATRONI_CURL} {node.cluster.rest_url(node.host)}",
    )
    service = files.render("pgbackrest/turn.service.j2", script=SCRIPT)
    return [File(SCRIPT, script, mode="700"), File(UNIT_FILE, service)]
