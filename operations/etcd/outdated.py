"""An etcd member whose data was set back, such as to a snapshot of its virtual machine.

It has acknowledged entries that it no longer has, so etcd stops at each start. Its data is
worthless then, and the member has to be replaced like one that has lost its data.
"""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.etcd import EtcdVotes
from pgha.facts.services import LastError
from pgha.model.cluster import Node
from pgha.operations import Commands, operation
from pgha.operations.etcd.members import UNIT
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say

# etcd's own words, when the leader has committed more than this member has.
SET_BACK = "Was the raft log corrupted, truncated, or lost?"


@operation("Remove outdated etcd data")
def remove(node: Node) -> Commands:
    """Remove this member's data if it was set back, so that the next step replaces the member.

    Only with a quorum of other members: their leader has every entry that the cluster has
    committed.
    """
    if not _is_dispensable(node):
        host.noop("healthy, or without a quorum of others")
        return
    was_set_back = SET_BACK in read(LastError, fresh=True, unit=UNIT).problem
    if not (was_set_back and _is_dispensable(node, fresh=True)):
        host.noop("the data was not set back")
        return
    say(f"etcd on {node.name} was set back to older data: replacing this member")
    data = QuoteString(f"{node.cluster.etcd.data_dir}/member")
    yield StringCommand(f"systemctl stop {UNIT} && {AS_OWNER}as_owner rm -rf", data)


def _is_dispensable(node: Node, fresh: bool = False) -> bool:
    """Return whether this member is down, and the others have a quorum."""
    cluster = node.cluster
    health = read(EtcdVotes, fresh=fresh, endpoints=cluster.etcd_endpoints) or {}
    healthy = [
        member for member in cluster.etcd_members if health.get(cluster.etcd_client_url(member))
    ]
    return node.host not in healthy and len(healthy) > len(cluster.etcd_members) // 2
