"""The plan of a restore, and how far it is.

Every database host keeps the plan until the restore is finished. If a run is interrupted, the next
one follows the same plan, and deploys refuse to start Patroni meanwhile.
"""

import json
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from typing import Any

from pyinfra import host

from pgha.facts.archive import past_option
from pgha.facts.restore import RestoreProgress, RestoreState
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.operations import run
from pgha.operations.util.reading import read

UNDO = "undo"
REPLACED = "replaced"  # the mark of a host that has moved its old data aside
STAMP = "%Y%m%dT%H%M%SZ"


@dataclass(frozen=True)
class RestorePlan:
    """The plan of a restore, a clone or an undo.

    + target: the value of `--data target=`, or `UNDO`
    + stamp: when the restore began; the names of old data directories end with it
    + host: the host that restores the database and becomes the primary
    + source: the restored database's directory there, until it replaces the data directory
    + backups: the backups to try, see `pitr.backup_arguments`; none for an undo
    + timeline: the timeline that recovery follows
    + highest: the highest timeline ID that any member or the archive has
    + repository: the number that pgBackRest's options have for the repository
    + origin: the stanza of the cluster that is cloned, or ""
    + is_other_database: the running cluster has another database system identifier
    + stray: the newest timeline in the archive, if the cluster has not written it
    + as_of: the repository is read as it was at this time, or ""
    + view: the folder that has this state, if the repository is a directory
    + overlay, later: the passphrases of the backups and of later WAL, as in `BackupSource`
    + is_chosen: the user has named the timeline
    + abandoned: the cluster's timeline so far, if the archive keeps commits that the restore drops
    """

    target: str
    stamp: str
    host: str
    source: str
    backups: tuple[str, ...]
    timeline: int
    highest: int
    repository: int = 1
    origin: str = ""
    is_other_database: bool = False
    as_of: str = ""
    stray: int = 0
    is_chosen: bool = False
    abandoned: int = 0
    view: str = ""
    overlay: str = ""
    later: tuple[str, ...] = ()

    @property
    def past(self) -> str:
        return past_option(self.repository, self.as_of, self.view, self.overlay)

    @property
    def is_undo(self) -> bool:
        return self.target == UNDO

    @property
    def replaces_database(self) -> bool:
        """Return whether the archive of this cluster has to switch to the restored database."""
        return self.is_other_database or bool(self.origin or self.as_of)

    @property
    def is_suspect(self) -> bool:
        """Return whether this is the way back from a break-in: a clone of an earlier state."""
        return bool(self.origin and self.as_of)

    @property
    def text(self) -> str:
        return json.dumps(asdict(self), sort_keys=True)

    def title(self, cluster: Cluster) -> str:
        name = cluster.general.name
        if self.is_undo:
            return f"Undo of a restore of {name}"
        return f"Clone of {self.origin} into {name}" if self.origin else f"Restore of {name}"

    def old_data(self, cluster: Cluster) -> str:
        """Return the directory that each host keeps its old data in."""
        return f"{cluster.postgresql.data_dir}.before-{self.stamp}"


def work_dir(cluster: Cluster) -> str:
    """Return the directory for the plan and files of a restore, beside the data directory."""
    return f"{cluster.postgresql.data_dir}.restore"


def restored_dir(cluster: Cluster) -> str:
    """Return the directory for the restored database, until it replaces the data directory.

    It is not in the work directory: postgres owns that, and could replace it with a link that this
    run would then move into the data directory's place.
    """
    return f"{cluster.postgresql.data_dir}.restored"


def read_plan(document: Mapping[str, Any]) -> RestorePlan:
    lists = {name: tuple(document.get(name, ())) for name in ("backups", "later")}
    return RestorePlan(**{**document, **lists})


def stamp() -> str:
    """Return the current time as the names of old data directories have it."""
    return datetime.fromtimestamp(time.time(), UTC).strftime(STAMP)


def progress_of(name: str, node: Node) -> RestoreState:
    """Return how far a restore is on a host; raises ClusterError if that cannot be read."""
    progress = read(
        RestoreProgress,
        on=name,
        fresh=True,
        data_dir=node.cluster.postgresql.data_dir,
        bin_dir=node.platform.postgresql_bin,
    )
    if progress is None:
        raise ClusterError(
            f"could not read {work_dir(node.cluster)} on {name}",
            "Log in there with ssh, and check its disks with `df`.",
            hosts=[name],
        )
    return progress


def all_progress(node: Node) -> dict[str, RestoreState]:
    """Return how far a restore is on each database host."""
    names = (member.name for member in node.cluster.postgres_members)
    return {name: progress_of(name, node) for name in names if name not in run.absent}


def unfinished_plan(hosts: Mapping[str, RestoreState]) -> RestorePlan | None:
    """Return the plan of a restore that is not finished, or None.

    An undo replaces the plan host by host. If it was interrupted there, this is the undo's plan.
    """
    plans = [read_plan(progress["plan"]) for progress in hosts.values() if progress["plan"]]
    return min(plans, key=lambda plan: not plan.is_undo, default=None)


def is_restored_host(plan: RestorePlan) -> bool:
    return bool(host.name == plan.host)


def is_swapped(cluster: Cluster, plan: RestorePlan, progress: RestoreState) -> bool:
    """Return whether a host has moved its old data aside, and any restored data into its place.

    The old data may have been deleted since then. The mark stays until the restore is finished.
    """
    directories, mark = progress["directories"], progress["mark"]
    was_moved = plan.old_data(cluster) in directories or mark.startswith(("promoted", REPLACED))
    return was_moved and plan.source not in directories


def runs_restored(node: Node, plan: RestorePlan, name: str) -> bool:
    """Return whether a member has the restored database, or a replica of it, as its data."""
    if plan.source != node.cluster.postgresql.data_dir:
        return is_swapped(node.cluster, plan, progress_of(name, node))
    # An undo that moves no data: the other members start only after the restored host.
    progress = progress_of(plan.host, node)
    return progress["mark"].startswith("promoted") and progress["patroni"] == "active"
