"""Metrics that a service writes to a file of its own, and that node_exporter reads by a link."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.model.cluster import Node
from pgha.operations import Commands
from pgha.operations.util import files


def path(node: Node, name: str) -> str:
    return f"{node.cluster.pgbackrest.metrics_path}/pgha_{name}.prom"


def link(node: Node, name: str, source: str) -> Commands:
    if path(node, name) in files.read([], also=[path(node, name)])["paths"]:
        host.noop("already exported")
        return
    yield StringCommand(f"{AS_OWNER}as_owner ln -sf {source}", QuoteString(path(node, name)))
