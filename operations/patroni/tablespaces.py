"""The directories of tablespaces, which PostgreSQL needs on every member but never creates."""

from pgha.facts.postgresql import MissingDirectories, TablespaceDirectories
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.operations.util.reading import read_if_up


def directories(node: Node) -> list[str]:
    """Return the directories of all tablespaces.

    This queries every member. A replica without the directory stops before it creates the
    tablespace. When Patroni starts it again, it answers for a moment, but does not list this
    tablespace yet.
    """
    paths: set[str] = set()
    for member in node.cluster.postgres_members:
        paths |= {*(read_if_up(TablespaceDirectories, member.name, **node.server) or [])}
    return sorted(paths)


def missing(host: str, paths: list[str]) -> list[str]:
    """Return the directories that a host does not have."""
    return (read_if_up(MissingDirectories, host, paths=paths) or []) if paths else []


def require_directories(node: Node) -> None:
    """Refuse to create a replica on a host that lacks the directory of a tablespace."""
    if paths := missing(node.name, directories(node)):
        raise ClusterError(
            f"{node.name} does not have {paths[0]}, the directory of a tablespace",
            "Create it there for the user postgres, on the same kind of disk as on the other"
            " members.",
        )
