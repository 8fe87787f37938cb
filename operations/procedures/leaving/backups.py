"""The backups of a cluster that is destroyed: they are set aside, or deleted."""

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.seals import SETTINGS as SEALS_SETTINGS
from pgha.agents.seals.store import NAME as SEALS
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.bucket import Claim
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.settings.repositories import Posix
from pgha.model.tasks import option
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import claim, hosts, passphrases, place, repositories, seals
from pgha.operations.procedures.leaving import traces
from pgha.operations.procedures.leaving.services import remove_command, rmdir_command
from pgha.operations.procedures.restore.plan import stamp

KINDS = ("archive", "backup", "passphrase-*/archive", "passphrase-*/backup")
# Runs in a repository, with the stanza and the new directory as arguments.
MOVE = (
    f'cd "$3" && for kind in {" ".join(KINDS)}; do [ -e "$kind/$1" ] || continue;'
    ' mkdir -p -m 750 "$2" "$2/$kind" && mv "$kind/$1" "$2/$kind/" || exit 1;'
    ' rmdir -p "$kind" 2>/dev/null; done; true'
)
# Runs as root, with a repository as its argument. Neither find nor rm follows a link below it.
DELETE_SEALS = (
    'cd "$0" && [ "$(stat -c %G .)" = postgres ] &&'
    f" find . -maxdepth 1 -name {SEALS} -user root -exec rm -rf {{}} +"
)


def elsewhere(cluster: Cluster) -> dict[int, str]:
    """Return the repositories that are no directories of the repository host, by number."""
    numbered = repositories.by_number(cluster).items()
    return {number: each.name for number, each in numbered if not isinstance(each, Posix)}


def _patterns(cluster: Cluster, directory: str) -> list[str]:
    return [f"{directory}/{kind}/{cluster.stanza}" for kind in KINDS]


@operation("Set the backups aside")
def set_aside(node: Node) -> Commands:
    """Move the backups to a directory that is a repository of its own, within the old one.

    A new cluster of the same name has another database, whose WAL the old stanza would refuse.
    """
    cluster, name = node.cluster, f"destroyed-{stamp()}"
    if traces.matching([SEALS_SETTINGS]):
        yield StringCommand(seals.STOP)
    for directory in repositories.local_directories(cluster):
        if traces.matching(_patterns(cluster, directory)):
            words = (MOVE, "sh", cluster.stanza, name, f"{directory}/")
            yield StringCommand(f"{AS_OWNER}as_owner sh -c", *map(QuoteString, words))
        else:
            host.noop(f"{directory} has no backups")
        kept = [f"{directory}/destroyed-*Z/{kind}" for kind in KINDS if kind.endswith("backup")]
        for path in traces.matching(kept) if state.is_executing else []:
            run.report(f"The backups stay in {path.removesuffix('/backup')} on {node.name}.")


@operation("Delete the backups")
def delete(node: Node) -> Commands:
    """Delete this cluster's backups in all repositories, also those that were set aside before."""
    cluster, directories = node.cluster, repositories.local_directories(node.cluster)
    others = elsewhere(cluster) if place.is_here(node) else {}
    if others and traces.matching([], [hosts.CONFIG]):
        if state.is_executing and claim.of_other(cluster) != Claim():
            raise ClusterError(
                f"could not verify that no other cluster uses {cluster.pgbackrest.location}",
                f"Run `pgha pgbackrest info` to see why, or leave {option('delete_backups')} out.",
            )
        if traces.matching([passphrases.EXPIRE]):
            yield StringCommand(passphrases.EXPIRE, "all")
        for number in others:
            yield hosts.pgbackrest_command(cluster, "stop --force")  # stanza-delete undoes this
            yield hosts.pgbackrest_command(cluster, f"--repo={number} --force stanza-delete")
        yield hosts.pgbackrest_command(cluster, "start")
    elif others and state.is_executing:
        names = ", ".join(others.values())
        run.report(f"{node.name} no longer has the keys of {names}: delete any backups there.")
    for path in traces.matching([f"{directory}/{SEALS}" for directory in directories]):
        yield StringCommand("sh -c", QuoteString(DELETE_SEALS), path.removesuffix(SEALS))
    places = [each for path in directories for each in (path, f"{path}/destroyed-*Z")]
    stanzas = traces.matching([path for place in places for path in _patterns(cluster, place)])
    # One of these is empty if its backups were moved back.
    aside = traces.matching([f"{path}/destroyed-*Z" for path in directories])
    if not (stanzas or aside):
        host.noop("there are no backups on this host")
        return
    kinds = [path.rpartition("/")[0] for path in stanzas]
    above = sorted({*aside, *(path.rpartition("/")[0] for path in kinds)}, reverse=True)
    yield StringCommand(remove_command(stanzas), "&&", rmdir_command([*kinds, *above]))
