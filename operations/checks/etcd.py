"""Health of etcd: members, leader and alarms."""

from collections.abc import Mapping, Sequence
from typing import Any

from pgha.facts.etcd import EtcdAlarms, EtcdHealth, EtcdMembers, EtcdStatus
from pgha.model.cluster import Cluster, Node
from pgha.model.safety import EtcdMember
from pgha.model.secrets import Secrets
from pgha.model.tasks import command
from pgha.operations.checks.result import CheckResult, result
from pgha.operations.util.reading import read

Facts = tuple[
    Sequence[EtcdMember] | None, Mapping[str, bool], Sequence[Mapping[str, Any]], list[str] | None
]


def patience(cluster: Cluster, _: object) -> float:
    """Return the seconds of some elections: during one, etcd has no leader and commits nothing.

    An election takes one to two timeouts, unless votes are split.
    """
    return 5 * cluster.etcd.election_ms / 1000


def collect(node: Node, _: Secrets) -> Facts:
    """Return members, health, status and alarms, as the healthy members report them."""
    endpoints = node.cluster.etcd_endpoints
    health = read(EtcdHealth, endpoints=endpoints) or {}
    # Query only healthy members: each unreachable one would cost a timeout per command.
    healthy = ",".join(url for url, is_healthy in health.items() if is_healthy)
    members, status = None, []
    if healthy:
        members = read(EtcdMembers, endpoints=healthy)
        status = read(EtcdStatus, endpoints=healthy) or []
    # An active alarm makes every member unhealthy, so then all members are queried for it.
    return members, health, status, read(EtcdAlarms, endpoints=healthy or endpoints)


def evaluate(
    cluster: Cluster,
    members: Sequence[EtcdMember] | None,
    health: Mapping[str, bool],
    status: Sequence[Mapping[str, Any]],
    alarms: Sequence[str] | None,
) -> CheckResult:
    """Every etcd host is a healthy member, there is one leader, and no alarm is active.

    A member that is not in the inventory also fails it.
    Do: See "An etcd member is down" in docs/etcd.md, and the entries below it.
    """
    names = {cluster.etcd_client_url(member): member.name for member in cluster.etcd_members}
    size, quorum = len(names), len(names) // 2 + 1
    unhealthy = [name for url, name in names.items() if not health.get(url)]
    leaders = [names.get(member["endpoint"], "?") for member in status if member["is_leader"]]
    problems = [f"alarm {alarm} is active" for alarm in alarms or []]
    if unhealthy:
        healthy = size - len(unhealthy)
        problems.append(f"{', '.join(unhealthy)} unhealthy, {healthy} of {size} members healthy")
    if size - len(unhealthy) >= quorum:
        if members is None:
            problems.append("could not read the members")
        else:
            problems += membership_problems([*names.values()], [m.name for m in members])
        problems += leader_problems(leaders)
        problems += ["could not read the alarms"] if alarms is None else []
    elif not alarms:  # a member with an active alarm reports itself as unhealthy
        problems.append(f"no quorum ({quorum} members)")
    gone = [m.name for m in members or () if m.name not in ("", *names.values())]
    hint = "Look at `systemctl status etcd` and `journalctl -u etcd` there."
    if "NOSPACE" in (alarms or ()):
        hint = 'See "etcd is full" in docs/etcd.md.'
    elif gone:
        hint = f"Add it to the inventory again, or run `{command('remove', leaving=gone[0])}`."
    database = max((member["db_bytes"] for member in status), default=0)
    return result(
        f"{size} of {size} members healthy, leader {', '.join(leaders)}, quorum {quorum}, "
        f"database {database >> 10} KiB",
        problems,
        hint,
        unhealthy,
    )


def membership_problems(expected: Sequence[str], actual: Sequence[str]) -> list[str]:
    """Return the hosts that are not members, and the members that are not in the inventory."""
    missing = [f"{name} is not a member" for name in expected if name not in actual]
    return missing + [
        f"{name or 'a member without a name'} is a member but not in the inventory"
        for name in actual
        if name not in expected
    ]


def leader_problems(leaders: Sequence[str]) -> list[str]:
    if len(leaders) == 1:
        return []
    return [f"{len(leaders)} leaders: {', '.join(leaders)}" if leaders else "no leader"]
