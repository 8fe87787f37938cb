"""Name what a person has added to a data directory, before a task replaces that directory."""

from collections.abc import Iterable

from pgha.facts.additions import DataAdditions
from pgha.model.cluster import Cluster
from pgha.model.text import every
from pgha.operations.util.reading import read_if_up

WAL_LINK = "pg_wal -> "


def loss(cluster: Cluster, member: str, primary: str, keeps_altered: bool = False) -> str:
    """Return a sentence without its full stop, or "" if nothing was added.

    + primary: its postgresql.base.conf counts as the original; "" for none
    + keeps_altered: the task copies what ALTER SYSTEM has set
    """
    path, wal_dir = cluster.postgresql.data_dir, cluster.postgresql.wal_dir
    found = read_if_up(DataAdditions, member, data_dir=path)
    if found is None:
        return f"{member} may lose what was added to {path}, and could not list it"
    original = (read_if_up(DataAdditions, primary, data_dir=path) if primary else None) or found
    names = [
        *(name for name in found.paths if not (wal_dir and name.startswith(WAL_LINK + wal_dir))),
        *(f"{name} of ALTER SYSTEM" for name in found.altered if not keeps_altered),
        *(f"{line[0]} in postgresql.base.conf" for line in found.base if line not in original.base),
    ]
    text = f"{member} may lose what was added to {path}: {every(names)}" if names else ""
    if any(name.startswith(WAL_LINK) for name in names):
        text += ". To keep the WAL on another disk, first set postgresql_wal_dir, and deploy"
    return text


def warnings(
    cluster: Cluster, members: Iterable[str], primary: str, keeps_altered: bool = False
) -> list[str]:
    """Return the lines to add to a plan."""
    texts = (loss(cluster, name, primary, keeps_altered) for name in members)
    return [f"Warning: {text}." for text in texts if text]
