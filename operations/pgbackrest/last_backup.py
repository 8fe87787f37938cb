"""The newest intact backup, for the status. It must not wait for a repository during an outage."""

from datetime import UTC, datetime
from operator import itemgetter

from pgha.facts.pgbackrest import Damage, LastInspection, RepositoryDamage, RepositoryInfo
from pgha.facts.together import Request
from pgha.model.cluster import Cluster, Node
from pgha.model.settings.repositories import Posix
from pgha.model.text import size
from pgha.operations import run
from pgha.operations.pgbackrest import inspection, place, repositories
from pgha.operations.util import connection
from pgha.operations.util.reading import read

CATALOG_SECONDS = 3
INSPECTION_SECONDS = 5  # it looks at damage twice, with a pause


def requests(node: Node) -> list[Request]:
    """Return what to read of a host in advance."""
    cluster, wanted = node.cluster, list[Request]()
    if node.host.is_repository:
        catalog = {"stanza": cluster.stanza, "repository": 1, "seconds": CATALOG_SECONDS}
        wanted.append((RepositoryInfo, catalog))
    if node.takes_backups and (seconds := _inspection_seconds(cluster, 1)):
        arguments = inspection.arguments(cluster, 1)
        wanted.append((RepositoryDamage, {"arguments": arguments, "seconds": seconds}))
    elif node.takes_backups:
        wanted.append((LastInspection, {"repository": 1}))
    return wanted


def _inspection_seconds(cluster: Cluster, number: int) -> int:
    """Only a directory is inspected now. In a bucket, each backup would cost requests."""
    return INSPECTION_SECONDS if isinstance(repositories.by_number(cluster)[number], Posix) else 0


def find(cluster: Cluster) -> tuple[str, list[str]]:
    """Return the backup in one line, or why it is unknown; and why a newer one is of no use."""
    source = place.name(cluster)
    if source not in run.active_hosts():
        reason = "down" if source in connection.down() else "not part of this run"
        return f"unknown, because {source} is {reason}", []
    backups, errors, damage = [], [], dict[int, Damage]()
    for number in repositories.by_number(cluster):
        info = read(
            RepositoryInfo,
            on=source,
            stanza=cluster.stanza,
            repository=number,
            seconds=CATALOG_SECONDS,
        )
        if info and info["backups"]:
            backups += info["backups"]
            seconds = _inspection_seconds(cluster, number)
            labels = (backup["label"] for backup in info["backups"])
            damage[number] = inspection.known(cluster, number, source, seconds, labels)
        elif not info or info["unreadable"]:
            errors.append(info["unreadable"] if info else f"pgBackRest on {source} does not answer")
    problems = list[str]()
    for last in sorted(backups, key=itemgetter("stopped"), reverse=True):
        if problem := damage[last["repository"]].get(last["label"]):
            problems.append(f"{last['label']} cannot be restored: {problem}")
            continue
        stopped = f"{datetime.fromtimestamp(last['stopped'], UTC):%Y-%m-%d %H:%M} UTC"
        return f"{last['type']} {last['label']}, {stopped}, {size(last['size'])}", problems[:1]
    if errors:
        return f"unknown, because {errors[0]}", problems[:1]
    return "none that is intact" if backups else "none", problems[:1]
