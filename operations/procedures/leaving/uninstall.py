"""Remove the cluster from a host. Each step skips what an interrupted run has done."""

from collections.abc import Sequence
from dataclasses import replace

from pgha.facts.footprint import MentionsPort
from pgha.model.cluster import SSH_PORT, Node
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.tls import DIRECTORY
from pgha.operations import firewall, packages, ssh_trust
from pgha.operations.firewall.firewalld import POLICY
from pgha.operations.packages import footprint
from pgha.operations.preflight import changes
from pgha.operations.procedures.leaving import services, software, traces
from pgha.operations.procedures.leaving.traces import HOST, PARTS
from pgha.operations.util.reading import read


def is_installed(node: Node) -> bool:
    """Return whether a deploy has left anything on this host.

    Raises ClusterError if that is not this cluster's, or cannot be removed safely.
    """
    fact, arguments = changes.request(node)
    applied = read(fact, **arguments)
    if applied is None:
        raise ClusterError(
            f"could not read the state of {node.name}", "Connect with ssh.", hosts=[node.name]
        )
    if not traces.matching([DIRECTORY, POLICY]):
        return False
    wanted = Record(node.name, settings=record.settings(node.cluster), version=record.version())
    record.check(replace(applied, secrets=0), wanted)
    if applied.name not in ("", node.name):
        raise ClusterError(
            f"{node.name} ({node.host.address}) is {applied.name} in the running cluster",
            "Correct its name or its address in the inventory.",
        )
    _refuse_lockout(node)
    return True


def _refuse_lockout(node: Node) -> None:
    """Refuse to remove the only rule that lets SSH through a firewall that keeps running."""
    # firewalld's default zone has the usual port.
    if node.ssh_port == SSH_PORT or not firewall.has_only_firewalld():
        return
    origins = software.read_origins()
    stays = software.keeps_firewall(origins["footprint"] or footprint.guess(node, [], origins))
    if stays and not read(MentionsPort, port=node.ssh_port):
        raise ClusterError(
            f"cannot remove the firewall rules of {node.name}: no other rule of firewalld opens"
            f" port {node.ssh_port} for SSH",
            f"Run `sudo firewall-cmd --permanent --add-port={node.ssh_port}/tcp` there first.",
        )


def prepare(node: Node) -> None:
    """Write a footprint if the first deploy has not, while the host's groups are still known."""
    footprint.note(node, packages.needed(node), missing=[], is_leaving=True)


def remove(node: Node, parts: Sequence[str] = PARTS) -> None:
    """Remove some parts of this host with their data; with HOST, also everything else."""
    services.stop(node, parts, "the remaining services")
    services.delete_data(node, parts)
    if "postgres" in parts or "pgbackrest" in parts:
        ssh_trust.revoke(node)
    if HOST in parts:
        # This needs the firewall's script, which the next step removes.
        software.remove_firewall()
    services.remove_files(node, parts)
    if HOST in parts:
        software.remove_packages(node)
        software.remove_accounts(node)
        software.restore_originals(node)
