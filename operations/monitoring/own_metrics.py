"""Metrics that no exporter has: a member's findings, and the disks of the cluster."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.findings import model
from pgha.facts.archive import WalDisk
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.host import FreeSpace
from pgha.model.cluster import Node
from pgha.operations import Commands, operation
from pgha.operations.pgbackrest.hosts import SPOOL
from pgha.operations.pgbackrest.repositories import UNITS, local_directories
from pgha.operations.util import files, services, textfiles
from pgha.operations.util.files import File

DISKS, DISK_METRICS = "/usr/local/sbin/pgha-disks", "/run/pgha-disks/metrics"
UNIT = "pgha-disks.service"
UNIT_FILE = f"{UNITS}/{UNIT}"


def written_directories(node: Node) -> list[str]:
    """Return where the cluster's services write on a host: their data, state, logs and locks."""
    cluster = node.cluster
    paths = ["/etc", "/var/lib", "/var/log"]
    if node.is_postgres:
        paths += [*cluster.postgresql.directories.values(), SPOOL]
    if node.is_etcd:
        paths.append(cluster.etcd.data_dir)
    if node.takes_backups:
        paths += [*local_directories(cluster), cluster.pgbackrest.restore_test_path]
    if node.uses_pgbackrest:
        paths.append("/tmp")  # noqa: S108
    if node.host.is_monitoring:
        paths.append("/var/lib/prometheus")
    return paths


@operation("Export what stops applications")
def export_findings(node: Node) -> Commands:
    yield from textfiles.link(node, "findings", model.METRICS)
    if node.cluster.promotable_members[1:] and not node.host.is_dedicated:
        yield from textfiles.link(node, "readiness", model.READINESS_METRICS)


@operation("Export which disks the cluster uses")
def export_disks(node: Node) -> Commands:
    if not node.cluster.monitors:
        yield from _remove_disks(node)
        return
    script = files.render(
        "monitoring/pgha-disks.j2",
        command=FreeSpace().command(written_directories(node)).get_raw_value(),
        metrics=DISK_METRICS,
        backlog=node.is_postgres and WalDisk().command(node.cluster.postgresql.data_dir),
    )
    unit = files.render(f"monitoring/{UNIT}.j2", program=DISKS)
    desired = [File(DISKS, script, mode="755"), File(UNIT_FILE, unit)]
    yield from services.apply(UNIT, desired, [DISKS, UNIT_FILE])
    yield from textfiles.link(node, "disks", DISK_METRICS)


def _remove_disks(node: Node) -> Commands:
    if UNIT_FILE not in files.read([], also=[UNIT_FILE])["paths"]:
        host.noop("nothing reads them")
        return
    yield StringCommand(
        f"{AS_OWNER}as_owner rm -f", QuoteString(textfiles.path(node, "disks")),
        f"&& systemctl disable --now {UNIT} && rm -f {UNIT_FILE}",
    )  # fmt: skip
