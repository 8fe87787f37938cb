"""A switchover that does not wait for the old primary, which may hang.

The candidate gets the leader lock in etcd. The rest is a failover: the gate fences the replicas,
and lets the candidate pass only if it has every acknowledged commit.
"""

from dataclasses import replace

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.model.cluster import ETCDCTL, Cluster, Node
from pgha.model.hosts import Host
from pgha.model.safety import has_replica, leader, plan_switchover
from pgha.model.secrets import Secrets
from pgha.operations import Commands, haproxy, operation, preflight, run
from pgha.operations.findings import readiness
from pgha.operations.patroni import durability
from pgha.operations.patroni.dynamic_config import look_at_members, read_members
from pgha.operations.patroni.members import LOOK_HINT
from pgha.operations.util import connection
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import once
from pgha.operations.util.screen import warn
from pgha.operations.util.wait import wait_until

# If the gate refuses the candidate, Patroni holds an election.
PROMOTION_SECONDS = 120.0
# With its lease, the old primary's Patroni could take the lock for its own.
MOVE_LOCK = """
lease() {{ printf %x "$({etcdctl} get -w fields "$1" | sed -n 's/^"Lease" : //p')"; }}
old=$(lease {keys}leader) new=$(lease {keys}members/{new})
[ "$new" != 0 ] || {{ echo 'could not find {new} in etcd' >&2; exit 1; }}
if printf '%s\\n' 'value("{keys}leader") = "{old}"' '' "put --lease=$new {keys}leader {new}" \\
    'del {keys}failover' '' '' | {etcdctl} txn | grep -q SUCCESS
then
    echo 'moved the leader lock of {old} on request' | systemd-cat -t pgha-early-failover
    {etcdctl} lease revoke "$old" || true
fi
"""


def is_needed() -> bool:
    return bool(run.options().force) or preflight.survey().primary in connection.hanging()


def move_primary(node: Node, secrets: Secrets, candidate: str | None) -> None:
    old, new = _plan(node.cluster, candidate)
    is_first = run.first_of(_others(node.cluster, "postgres"))
    is_alone = not has_replica([m for m in preflight.survey().members if m.name != new])
    suspends = is_first and is_alone and node.cluster.is_strict_by_default
    if suspends:
        durability.suspend(node=node)
    run.barrier("switch over")
    if run.first_of(_others(node.cluster, "etcd")):
        move_lock(node=node, old=old, new=new)
    run.barrier("check the cluster")
    if is_first:
        wait_promoted(node=node)
    if suspends:
        durability.enforce(node=node)
    if node.is_haproxy:
        haproxy.check_writes(node=node, secrets=secrets)


@operation("Give the leader lock to the candidate")
def move_lock(node: Node, old: str, new: str) -> Commands:
    """Move the lock, unless a failover has been faster."""
    keys = node.cluster.key_prefix
    etcdctl = f"{ETCDCTL} --endpoints {node.cluster.etcd_client_url(node.host)}"
    yield StringCommand(MOVE_LOCK.format(etcdctl=etcdctl, keys=keys, old=old, new=new))


@operation("Wait for the new primary")
def wait_promoted(node: Node) -> None:
    wait_until(
        "another primary", lambda: leader(read_members(node.cluster) or []) is not None,
        PROMOTION_SECONDS, LOOK_HINT, look=lambda: look_at_members(node.cluster),
    )  # fmt: skip
    host.noop("another member is the primary")


@once
@report_errors()
def _plan(cluster: Cluster, candidate: str | None) -> tuple[str, str]:
    """Return the old and the new primary. The run continues without the old one."""
    members = [m for m in preflight.survey().members if m.is_leader or m.is_healthy]
    # A primary that hangs during its shutdown is "stopping".
    members = [replace(m, state="running") if m.is_leader else m for m in members]
    old, new = plan_switchover(members, candidate)
    readiness.require_caught_up(cluster, new)
    run.absent.add(old.name)
    is_safe = readiness.passes_gate(cluster, new)
    commits = "No acknowledged commit is" if is_safe else "Its last commits may be"
    warn(
        f"{new.name} takes over without waiting for {old.name}, whose sessions end, also the pooled"
        f" ones. {commits} lost"
    )
    return old.name, new.name


def _others(cluster: Cluster, group: str) -> tuple[Host, ...]:
    """Return the hosts of a group, that of the old primary last."""
    return tuple(sorted(cluster.group(group), key=lambda each: each.name in run.absent))
