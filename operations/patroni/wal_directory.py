"""WAL on a disk of its own: templates/patroni/pgha-wal-directory.j2 explains the layout."""

from pgha.model.cluster import WAL_DIRECTORY, Cluster, Node
from pgha.operations.util import files
from pgha.operations.util.files import Directory, File

PREFIX = "pg_wal-"


def wrappers(cluster: Cluster) -> dict[str, str]:
    """Return what Patroni runs instead of the programs that create a data directory."""
    names = ("initdb", "pg_basebackup") if cluster.postgresql.wal_dir else ()
    return {name: f"/usr/local/bin/pgha-{name.replace('_', '-')}" for name in names}


def desired_files(node: Node) -> list[File | Directory]:
    wal_dir = node.cluster.postgresql.wal_dir
    if not wal_dir:
        return []
    content = files.render("patroni/pgha-wal-directory.j2", wal_dir=wal_dir, prefix=PREFIX)
    desired: list[File | Directory] = [
        Directory(wal_dir, "postgres", "postgres", "700"),
        File(WAL_DIRECTORY, content, mode="755"),
    ]
    for name, path in wrappers(node.cluster).items():
        values = {"program": f"{node.platform.postgresql_bin}/{name}", "script": WAL_DIRECTORY}
        content = files.render("patroni/with-wal-directory.j2", **values)
        desired.append(File(path, content, mode="755"))
    return desired


def and_remove(cluster: Cluster, data: str) -> list[str]:
    """Return a suffix for a shell command that also deletes the separate WAL directory."""
    command = f"&& runuser -u postgres -- {WAL_DIRECTORY} remove {data}"
    return [command] if cluster.postgresql.wal_dir else []
