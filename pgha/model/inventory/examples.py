"""The addresses in this project's examples. RFC 5737 reserves them for documentation."""

import re
from collections.abc import Iterable

from pgha.model.errors import ClusterError
from pgha.model.text import listed

DATABASE = ["192.0.2.11", "192.0.2.12", "192.0.2.13"]
HAPROXY, BACKUP = "192.0.2.31", "192.0.2.41"
PUBLIC = ["203.0.113.11", "203.0.113.12", "203.0.113.13"]
# What an inventory contains if it describes a cluster, itself or by a file of Terraform.
_GROUP = r"(?=(?s:.*)^(?:[^#\n]*\b{0}\b[\w ,]*|{0}: [^=\n]+)=)"
CLUSTER = re.compile(
    rf"\A{_GROUP.format('postgres')}{_GROUP.format('etcd')}|^[^#\n]*pgha\.inventory", re.MULTILINE
)


def refuse(addresses: Iterable[str], where: str) -> None:
    """Raise ClusterError for the examples' own addresses. A lab may use the rest of the network."""
    if examples := sorted({*addresses} & {*DATABASE, HAPROXY, BACKUP, *PUBLIC}):
        raise ClusterError(
            f"{where} still has addresses of the examples: {listed(examples)}",
            "Replace them with the addresses of your hosts.",
        )
