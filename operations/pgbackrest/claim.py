"""Only one cluster writes to a stanza in a bucket: see templates/pgbackrest/pgha-claim.j2."""

from uuid import uuid4

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.bucket import CLAIM, ID_FILE, Claim, ClusterId, OtherClaim
from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.model.cluster import SOCKET_DIR, Cluster, Node
from pgha.model.errors import ClusterError
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import place
from pgha.operations.pgbackrest.repositories import UNITS
from pgha.operations.pgbackrest.restore_test import RESTORE_TEST
from pgha.operations.util import files
from pgha.operations.util.files import File
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import once
from pgha.operations.util.wait import wait_until

UNIT = "pgha-claim.service"
UNIT_FILE, UNREACHABLE = f"{UNITS}/{UNIT}", f"{SOCKET_DIR}/pgha-bucket-unreachable"
EXPIRY_SECONDS = 150
SHARING_HINT = (
    "Give this cluster another path in pgbackrest_bucket, or another name. For a copy of the other"
    ' cluster, clone it. If its hosts are lost, see "Restore onto empty hosts" in'
    " docs/restore.md."
)


def script(cluster: Cluster) -> str:
    """Return the script that other scripts call before they write; "" with a repository host."""
    return "" if cluster.has_repository_host else CLAIM


def desired_files(cluster: Cluster, config: str) -> list[File]:
    """Return a member's files; `config` is a configuration with repository 1 only."""
    text = files.render(
        "pgbackrest/pgha-claim.j2", cluster=cluster, config=config, id_file=ID_FILE,
        socket_dir=SOCKET_DIR, unreachable=UNREACHABLE, seconds=EXPIRY_SECONDS,
    )  # fmt: skip
    unit = files.render(
        "pgbackrest/claim.service.j2", cluster=cluster, script=CLAIM, restore_test=RESTORE_TEST
    )
    return [
        File(ID_FILE, f"{_cluster_id(cluster)}\n"),
        File(CLAIM, text, mode="755"),
        File(UNIT_FILE, unit),
    ]


@once
def _cluster_id(cluster: Cluster) -> str:
    """Return the ID that the members have. It is in no backup, and not in the secrets."""
    members = sorted(cluster.postgres_members, key=lambda m: m.name not in run.active_hosts())
    return next(filter(None, (read_if_up(ClusterId, m.name) for m in members)), uuid4().hex)


def of_other(cluster: Cluster) -> Claim | None:
    """Return another cluster's claim, which may be empty; None if the bucket cannot be read."""
    return read(OtherClaim, place.name(cluster), fresh=True) if script(cluster) else Claim()


def refuse_other(cluster: Cluster) -> None:
    """Raise ClusterError if the stanza belongs to another cluster."""
    if (other := of_other(cluster)) and other.hosts:
        raise ClusterError(problem(cluster, other), SHARING_HINT)


def problem(cluster: Cluster, other: Claim) -> str:
    return (
        f"the backups of {cluster.stanza} in {cluster.pgbackrest.location} belong to another"
        f" cluster ({other.hosts})"
    )


@operation("Check that no other cluster has these backups")
def require_free(node: Node) -> None:
    """Refuse to start a cluster on another one's stanza, unless it is going to restore that."""
    cluster, options = node.cluster, run.options()
    if state.is_executing and not options.bootstrap:
        refuse_other(cluster)
    elif state.is_executing and not options.as_of:
        info = read(PgbackrestInfo, stanza=cluster.stanza)
        if info and "CryptoError" in info["unreadable"]:
            raise ClusterError(
                f"could not decrypt the backups in {cluster.pgbackrest.location}",
                "Use the secrets file of the cluster that took them, on newly installed hosts.",
            )
    host.noop("nothing prevents backups")


@operation("Take over the backups")
def take_over(node: Node, data: str) -> Commands:
    """Replace the claim of a lost cluster, whose database is restored in the directory `data`."""
    cluster = node.cluster
    first = of_other(cluster) if state.is_executing else None
    # If the bucket cannot be read, no member can write to it either.
    if not (first and first.hosts):
        host.noop("no other cluster has them")
        return
    ages = [first.age]

    def has_expired() -> bool:
        other = of_other(cluster)
        ages.append(other.age if other else ages[-1])
        if ages[-1] < ages[-2]:
            raise ClusterError(
                f"{problem(cluster, first)}, which is still running",
                "Shut its hosts down, then run `pgha restore` with the same target. For a copy of a"
                " running cluster, see docs/clone.md.",
            )
        return ages[-1] > EXPIRY_SECONDS

    wait_until(
        f"the claim of the former hosts to expire after {EXPIRY_SECONDS} s", has_expired,
        2 * EXPIRY_SECONDS, "Check the clock of this host, and run this again.",
    )  # fmt: skip
    yield StringCommand(f"cd / && runuser -u postgres -- {CLAIM} take", QuoteString(data))
