"""Whether the primary is in its zone, the WAL on its disk, and a delayed replica on time."""

from collections.abc import Mapping, Sequence

from pgha.facts.disks import Mounts, WalMounts
from pgha.facts.postgresql import ReplayIsOverdue
from pgha.model.cluster import Cluster, Node
from pgha.model.safety import PatroniMember, leader
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.model.text import listed, size
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.patroni.dynamic_config import read_members
from pgha.operations.patroni.members import NEAR_BYTES
from pgha.operations.util.reading import read


def collect_zone(node: Node, _: Secrets) -> object:
    return (read_members(node.cluster) or [],) if node.cluster.preferred_members else NOTHING


def zone(cluster: Cluster, members: Sequence[PatroniMember]) -> CheckResult:
    """The primary is in `cluster_primary_zone`.

    It only warns.
    Do: Run `pgha switchover`.
    """
    primary, wanted = leader(members), cluster.general.primary_zone
    if primary is None:
        return CheckResult("skipped", "there is no primary")
    if cluster.host(primary.name).zone == wanted:
        return CheckResult("ok", f"the primary, {primary.name}, is in zone {wanted}")
    return CheckResult(
        "warning",
        f"the primary, {primary.name}, is not in zone {wanted}",
        f"Run `{command('switchover')}` when a member there is streaming.",
    )


def collect_delay(node: Node, _: Secrets) -> object:
    """Return the lag of a delayed replica in bytes, and whether its replay is overdue."""
    is_overdue = read(ReplayIsOverdue, **node.server) if node.host.delay_seconds else None
    if is_overdue is None:
        return NOTHING
    lags = {member.name: member.lag for member in read_members(node.cluster) or []}
    return lags.get(node.name) or 0, is_overdue


def delay(_: Cluster, replicas: Mapping[str, tuple[int, bool]]) -> CheckResult | None:
    """Each delayed replica replays WAL at most 15 minutes after its delay.

    Do: Repair the archive, or re-create the replica with `pgha reinit`.
    """
    if not replicas:
        return None
    return result(
        ", ".join(f"{name} is {size(lag)} behind" for name, (lag, _) in replicas.items()),
        [
            f"{name} is further behind than its replica_delay"
            for name, (lag, is_overdue) in replicas.items()
            if is_overdue and lag > NEAR_BYTES
        ],
        "Look at the checks of the archive, and at `pgha logs`. `pgha reinit` re-creates it.",
    )


def collect_wal_disk(node: Node, _: Secrets) -> object:
    data_dir, wal_dir = node.cluster.postgresql.data_dir, node.cluster.postgresql.wal_dir
    return (wal_dir and read(WalMounts, data_dir=data_dir, wal_dir=wal_dir)) or NOTHING


def wal_disk(cluster: Cluster, members: Mapping[str, Mounts]) -> CheckResult | None:
    """The WAL of each member is on the disk of `postgresql_wal_dir`, apart from its data.

    It only warns.
    Do: See "Disks" in docs/layout.md.
    """
    if not members:
        return None
    path = cluster.postgresql.wal_dir
    if unmoved := [name for name, on in members.items() if on["pg_wal"] != on["wal_dir"]]:
        return CheckResult(
            "warning",
            f"the WAL of {listed(unmoved)} is not in {path}",
            "Run `sudo systemctl restart patroni` there, one member at a time and on no primary.",
        )
    if shared := [name for name, on in members.items() if on["wal_dir"] in (on["data"], "/")]:
        problem = f"{path} on {listed(shared)} has no disk of its own"
        return CheckResult("warning", problem, "Look at `findmnt` and /etc/fstab there.")
    return CheckResult("ok", f"the WAL of {listed([*members])} is on the disk of {path}")
