"""Install and call pgha/agents/inspection, which finds the backups that cannot be restored."""

import shlex
from collections.abc import Iterable
from itertools import pairwise
from operator import itemgetter

from pgha.agents import inspection as agent
from pgha.facts.pgbackrest import INSPECT, WHOLE, Damage, LastInspection, RepositoryDamage
from pgha.facts.pgbackrest import Repository as Catalog
from pgha.facts.together import Request
from pgha.model.cluster import Cluster, Node
from pgha.model.settings.repositories import MAIN, Posix
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import repositories
from pgha.operations.util import files, programs
from pgha.operations.util.reading import read, read_if_up


@operation("Install the inspection of backups")
def install(node: Node) -> Commands:
    desired = programs.of(agent, INSPECT, has_patroni=node.is_postgres)
    yield from files.update(desired, "already installed", programs.remove_others(agent))


def arguments(cluster: Cluster, number: int) -> str:
    """Return the program's arguments for a repository."""
    repository = repositories.by_number(cluster)[number]
    directory = repository.path if isinstance(repository, Posix) else ""
    job = repositories.verify_job(repository)
    verification = f"{cluster.pgbackrest.metrics_path}/pgha_check_{job}.prom"
    return shlex.join([cluster.stanza, str(number), directory, verification])


def request(cluster: Cluster) -> Request:
    """Return what to read in advance. An additional repository may be slow, or unreachable."""
    return RepositoryDamage, {"arguments": arguments(cluster, 1)}


def find(cluster: Cluster, catalog: Catalog | None) -> dict[int, Damage | None]:
    """Return the damage in each repository that has backups, by its number."""
    numbers = sorted({backup["repository"] for backup in (catalog["backups"] if catalog else ())})
    return {n: read(RepositoryDamage, arguments=arguments(cluster, n)) for n in numbers}


def known(cluster: Cluster, number: int, on: str, seconds: int, labels: Iterable[str]) -> Damage:
    """Return the damage that an inspection finds in some seconds, or else that of the last one.

    + labels: of all backups, also those that were taken since
    """
    if seconds:
        damage = read(RepositoryDamage, on, arguments=arguments(cluster, number), seconds=seconds)
        # Without a label, the inspection has not seen the backups.
        if damage is not None and damage.keys() != {WHOLE}:
            return damage
    # Without a repository host, the members take turns.
    names = (each.name for each in cluster.backup_hosts if each.name in run.active_hosts())
    reports = (read_if_up(LastInspection, name, repository=number) for name in names)
    damage = {**max(filter(None, reports), key=itemgetter(0), default=(0, {}))[1]}
    for previous, label in pairwise(sorted(labels)):
        full = label.partition("_")[0]
        base = {"D": full, "I": previous}.get(label[-1], "")
        # Damaged files are named with their backup. A later backup needs no earlier WAL.
        if full in damage.get(base, ""):
            damage.setdefault(label, damage[base])
    return damage


def hint(repository: str) -> str:
    """Return what to do about a damaged backup in the repository of this name."""
    option = "" if repository == MAIN else f" --repository {repository}"
    return f'Run `pgha backup full{option}` now. See "A backup is damaged" in docs/backups.md.'
