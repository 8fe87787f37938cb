"""Hosts that leave a cluster: what remains of the inventory, and whether they may leave."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.hosts import REQUIRED_GROUPS
from pgha.model.inventory.names import InventoryHost
from pgha.model.safety import EtcdMember, PatroniMember, leader
from pgha.model.tasks import command

# The groups that a host can leave.
GROUPS = ("postgres", "etcd", "haproxy", "pgbackrest")


def names_in(option: Any) -> list[str]:
    """Return the hosts that the option `leaving` names."""
    words = (word.strip() for word in str(option or "").split(","))
    return [*dict.fromkeys(filter(None, words))]


def remaining(hosts: Iterable[InventoryHost]) -> list[InventoryHost]:
    """Return the inventory without what the options `leaving` and `leaving_group` name.

    Raises ClusterError if the rest is no cluster.
    """
    before = list(hosts)
    options = before[0].data if before else {}
    names, group = names_in(options.get("leaving")), options.get("leaving_group")
    after = []
    for host in before:
        if host.name not in names:
            after.append(host)
        elif group and (host.groups - {group}) & {*GROUPS, "monitoring"}:
            after.append(replace(host, groups=host.groups - {group}))
    if names:
        _require_groups(" and ".join(names), before, after)
        _require_odd_etcd(" and ".join(names), after)
    return after


def _members(hosts: Sequence[InventoryHost], group: str) -> list[str]:
    return [host.name for host in hosts if group in host.groups]


def _require_groups(
    leaving: str, before: Sequence[InventoryHost], after: Sequence[InventoryHost]
) -> None:
    repositories = {*_members(before, "pgbackrest")} - {*_members(after, "pgbackrest")}
    if repositories and not before[0].data.get("pgbackrest_bucket"):
        raise ClusterError(
            f"cannot remove {min(repositories)}: it is the repository host",
            'See "Replace a host, keeping its name" in docs/hosts.md, or'
            ' "Move from a repository host" in docs/bucket.md.'
            f" To remove the whole cluster, run {command('destroy')}.",
        )
    for group in (each for each in GROUPS if each in REQUIRED_GROUPS):
        if _members(before, group) and not _members(after, group):
            raise ClusterError(
                f"cannot remove {leaving}: no host would be left in the group {group}",
                "Add another host, and deploy first. To remove the whole cluster, run"
                f" {command('destroy')}.",
            )


def _require_odd_etcd(leaving: str, after: Sequence[InventoryHost]) -> None:
    etcd = _members(after, "etcd")
    if len(etcd) % 2:
        return
    hint = "Add another host to the group etcd first, or take one more out of it."
    for name in {*_members(after, "pgbackrest")} - {*etcd}:
        hint += f" For {name}, append the line `etcd = etcd + pgbackrest` to the inventory."
    raise ClusterError(
        f"cannot remove {leaving}: etcd would have {len(etcd)} members, an even number", hint
    )


def primary_to_move(members: Sequence[PatroniMember], staying: Collection[str]) -> str:
    """Return the primary if it leaves, otherwise "". Raises ClusterError if no member may leave.

    The data of a leaving member is deleted. So there has to be a primary, which has every commit,
    and each member that stays has to stream from it.

    + members: those that stay, and those that leave, as each one reports itself
    """
    primary = leader(members)
    if primary is None:
        raise ClusterError(
            "cannot remove a host: no primary is running",
            "If the primary was just lost, wait until a replica has taken over. Otherwise see"
            f" {command('check')}.",
        )
    for member in members:
        if member.name in staying and not member.is_healthy:
            raise ClusterError(
                f"cannot remove a host while {member.name} is {member.state}",
                f"Repair {member.name} first. If it is lost, remove it in the same command.",
            )
    if not any(member.name in staying for member in members):
        raise ClusterError(
            "cannot remove the last database host that has the data",
            "Keep it in the inventory, and deploy the new hosts first.",
        )
    return "" if primary.name in staying else primary.name


def etcd_order(
    members: Sequence[EtcdMember], staying: Collection[str], healthy: Collection[str]
) -> list[EtcdMember]:
    """Return the etcd members to remove, one after the other; raises ClusterError if none may go.

    Each member that stays has to be healthy, and those that are down go first. Then no removal
    loses the quorum: one of a member that is down takes no vote away, and after these, all members
    are healthy.

    + staying, healthy: addresses
    """
    leaving = [member for member in members if member.address not in staying]
    for member in members:
        if leaving and member.address in staying and member.address not in healthy:
            raise ClusterError(
                f"cannot remove an etcd member while etcd on {member.name or member.address} is"
                " not healthy",
                "Repair it first: a deploy does that. If its host is lost, remove it in the same"
                " command.",
            )
    if len(leaving) == len(members):
        raise ClusterError(
            "cannot remove all etcd members at once",
            "Keep one of them in the group etcd until the new members have joined.",
        )
    return sorted(leaving, key=lambda member: member.address in healthy)
