"""Services for metrics that no exporter has: a member's findings, and the disks of the cluster."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from agents.findings import model
from facts.archive import WalDisk
from facts.as_owner import AS_OWNER
from facts.host import FreeSpace
from operations import Commands, findings, operation
from operations.pgbackrest.hosts import SPOOL
from operations.pgbackrest.repositories import UNITS, local_directories
from operations.util import files, services, textfiles
from operations.util.files import File
from pgha.cluster import Node

DISKS, DISK_METRICS = "/usr/local/sbin/pgha-disks", "/run/pgha-disks/metrics"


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
    if node.cluster.monitors and node.is_postgres:
        desired = findings.program_files(node)
        yield from _run(node, "findings", desired, model.PROGRAM, model.METRICS)
    else:
        yield from _remove(node, "findings")


@operation("Export which disks the cluster uses")
def export_disks(node: Node) -> Commands:
    if node.cluster.monitors:
        command = FreeSpace().command(written_directories(node)).get_raw_value()
        script = files.render(
            "monitoring/pgha-disks.j2",
            command=command,
            metrics=DISK_METRICS,
            backlog=node.is_postgres and WalDisk().command(node.cluster.postgresql.data_dir),
        )
        yield from _run(node, "disks", [File(DISKS, script, mode="755")], DISKS, DISK_METRICS)
    else:
        yield from _remove(node, "disks")


def _run(node: Node, name: str, desired: list[File], program: str, metrics: str) -> Commands:
    unit = f"pgha-{name}.service"
    text = files.render(f"monitoring/{unit}.j2", program=program)
    desired = [*desired, File(f"{UNITS}/{unit}", text)]
    yield from services.apply(unit, desired, [file.path for file in desired])
    yield from textfiles.link(node, name, metrics)


def _remove(node: Node, name: str) -> Commands:
    unit = f"pgha-{name}.service"
    if f"{UNITS}/{unit}" not in files.read([], also=[f"{UNITS}/{unit}"])["paths"]:
        host.noop("nothing reads them")
        return
    yield StringCommand(
        f"{AS_OWNER}as_owner rm -f", QuoteString(textfiles.path(node, name)),
        f"&& systemctl disable --now {unit} && rm -f {UNITS}/{unit}",
    )  # fmt: skip
