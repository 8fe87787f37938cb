"""Disks of their own for the data and the WAL.

Restores and major upgrades rename the data directory, and need room beside it on its file system.
So if postgresql_data_dir is a mount point, the data is in a directory there, as PostgreSQL's manual
advises. The first deploy decides this for all members, and later runs find it in the records.
"""

from dataclasses import replace

from pgha.facts.disks import DirectoryListing, WalMounts
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.tasks import option
from pgha.model.text import some
from pgha.operations import run
from pgha.operations.patroni.wal_directory import PREFIX
from pgha.operations.preflight import changes
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read, read_if_up

SUBDIRECTORY = "pgdata"


def needs_subdirectory(node: Node) -> bool:
    """Return whether the data of this cluster is, or will be, one level below the setting."""
    path = node.cluster.postgresql.data_dir
    if applied := changes.applied_setting(node, "postgresql_data_dir"):
        return applied == f"{path}/{SUBDIRECTORY}"
    members = node.cluster.postgres_members if run.task().locks else ()
    listings = [*filter(None, (read_if_up(DirectoryListing, m.name, path=path) for m in members))]
    is_unused = all({*listing["names"]} <= {SUBDIRECTORY} for listing in listings)
    return is_unused and any(listing["is_mount"] for listing in listings)


def in_subdirectory(node: Node) -> Node:
    """Return a host as if the settings named the subdirectory (ClusterError)."""
    cluster = node.cluster
    path = f"{cluster.postgresql.data_dir}/{SUBDIRECTORY}"
    # The other site's runs read this site's settings, but cannot see its mount points.
    if cluster.other:
        raise ClusterError(
            "postgresql_data_dir is a mount point, and the other site needs the data's own path",
            f'Set postgresql_data_dir = "{path}", and deploy both sites. No data moves.',
        )
    postgresql = cluster.postgresql.model_copy(update={"data_dir": path})
    return replace(node, cluster=replace(cluster, postgresql=postgresql))


def refuse_wal_dir(node: Node, has_data: bool) -> None:
    """Refuse a directory that something else uses, and a member without its WAL (ClusterError)."""
    data_dir, wal_dir = node.cluster.postgresql.data_dir, node.cluster.postgresql.wal_dir
    if not wal_dir:
        return
    names = readable(read(DirectoryListing, path=wal_dir), wal_dir)["names"]
    if others := [name for name in names if not name.startswith(PREFIX)]:
        raise ClusterError(
            f"{wal_dir} on {node.name} holds other files: {some(others, 3)}",
            "Set postgresql_wal_dir to a new or empty directory on that disk.",
        )
    mounts = readable(read(WalMounts, data_dir=data_dir, wal_dir=wal_dir), wal_dir)
    if has_data and not (names or mounts["pg_wal"]):
        raise ClusterError(
            f"the WAL of {node.name} is missing in {wal_dir}",
            f"Mount its disk. If it is lost, stop Patroni there, move {data_dir} away, and add"
            f" {option('new_data', node.name)}.",
        )
