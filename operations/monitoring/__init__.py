"""Metrics of all services for Prometheus, over TLS, and a host that collects them.

Without a host in the group monitoring and without monitoring_networks, nothing exports metrics.
"""

from pyinfra import host

from pgha.model import metrics
from pgha.model.cluster import Node
from pgha.operations import findings
from pgha.operations.monitoring import exporters, own_metrics, server
from pgha.operations.patroni import early_failover, site


def deploy(node: Node) -> None:
    """Export this host's metrics; on a host of the group monitoring, collect those of all hosts."""
    exporters.remove_unused(node=node)
    if node.is_postgres and node.cluster.has_monitoring_role:
        exporters.create_role(node=node)
    own_metrics.export_disks(node=node)
    if not node.cluster.monitors:
        return
    if node.is_postgres and node.cluster.other:
        site.export_metrics(node=node)
    if node.is_postgres:
        early_failover.export_metrics(node=node)
        findings.start(node=node)
        own_metrics.export_findings(node=node)
    for exporter in host.loop(list(metrics.EXPORTERS)):
        if exporter in node.cluster.exporters(node.host):
            exporters.configure(node=node, exporter=exporter)
    if node.host.is_monitoring:
        server.configure_alertmanager(node=node)
        server.configure_prometheus(node=node)
        server.provide_dashboards(node=node)
