"""A major upgrade of PostgreSQL: its plan, and how far the members are."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace

from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.tasks import command

WORK = "/var/lib/pgha-upgrade"
UNIT = "pgha-upgrade.service"
# The states of pgha/agents/upgrade/ from which only the way back leads to the old version.
COMMITTED = ("committed", "unpacked", "started", "kept", "finished")


@dataclass(frozen=True)
class MajorPlan:
    """The plan of an upgrade. Each member has it until its own part is finished.

    + keeper: the replica that keeps the old data as the way back; "" without any replica
    + system: the system identifier of the old data
    + began: in UTC
    """

    old: int
    new: int
    primary: str
    keeper: str
    system: str
    began: str

    @property
    def text(self) -> str:
        return json.dumps(asdict(self), sort_keys=True) + "\n"


@dataclass(frozen=True)
class UpgradeState:
    """How far an upgrade is on a member.

    + state: of its script, "" before the first step
    + is_undo: an undo has begun
    + version: the major version of the data directory, 0 without data
    + obstacle: why the data directory cannot be upgraded, "" if it can
    + code: that of other roles, which the last scan has found and --anyway has accepted
    """

    plan: MajorPlan | None = None
    state: str = ""
    is_undo: bool = False
    is_running: bool = False
    has_patroni: bool = True
    version: int = 0
    obstacle: str = ""
    code: tuple[str, ...] = ()

    @property
    def is_open(self) -> bool:
        """Return whether this member takes part in an upgrade that has not been taken back."""
        return self.plan is not None and (self.is_running or self.state not in ("", "failed"))


def open_plan(members: Mapping[str, UpgradeState]) -> MajorPlan | None:
    """Return the plan of an upgrade that has begun on the primary, and was not taken back there.

    Raises ClusterError during an undo.
    """
    for name, progress in members.items():
        if progress.is_undo:
            raise ClusterError(
                f"the return from a major upgrade is not finished on {name}",
                f"Continue it with `{command('upgrade --undo')}`.",
            )
    for name, progress in members.items():
        plan = progress.plan
        if plan and (progress.state in COMMITTED or (name == plan.primary and progress.is_open)):
            return plan
    return None


def at_version(node: Node, version: int) -> Node:
    """Return a host as it would be with another postgresql_version in the settings."""
    settings = node.cluster.postgresql
    names = [
        re.sub(rf"(?<!\d){settings.version}(?!\d)", str(version), n) for n in settings.packages
    ]
    changed = settings.model_copy(update={"version": version, "packages": tuple(names)})
    return replace(
        node,
        cluster=replace(node.cluster, postgresql=changed),
        platform=replace(node.platform, postgresql_version=version),
    )


def choose_keeper(cluster: Cluster, primary: str) -> str:
    """Return the replica that stays on the old version; raises ClusterError if none can."""
    replicas: Sequence[str] = [m.name for m in cluster.promotable_members if m.name != primary]
    if len(replicas) == 1 and cluster.general.durability == "strict":
        raise ClusterError(
            f"cannot upgrade: {replicas[0]} would stay on the old version, and with"
            ' cluster_durability = "strict", no commit would complete without it',
            'Add a database host first, or deploy with "quorum" until the upgrade is finished.',
        )
    return replicas[-1] if replicas else ""
