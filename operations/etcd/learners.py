"""The second member of etcd joins as a learner, which has no vote.

With a vote, it would be needed for the quorum from the moment that it is added. If it then did not
start, etcd would stop, and the member could not even be removed again.
"""

from collections.abc import Sequence

from pyinfra.api import QuoteString, StringCommand

from pgha.facts.etcd import EtcdMembers
from pgha.model.cluster import ETCDCTL, Node
from pgha.model.safety import EtcdMember
from pgha.operations import Commands
from pgha.operations.util.reading import read
from pgha.operations.util.wait import retry

# etcd refuses the promotion until the learner has started, and has all data.
TRIES = 120


def option(others: Sequence[EtcdMember]) -> list[str]:
    """Return the option of `member add` for a cluster with these members."""
    return ["--learner"] if len(others) == 1 else []


def promote(node: Node) -> Commands:
    """Give this host's member its vote if it is a learner."""
    cluster = node.cluster
    # A learner answers no such request.
    endpoints = ",".join(cluster.etcd_client_url(m) for m in cluster.etcd_members if m != node.host)
    members = read(EtcdMembers, fresh=True, endpoints=endpoints) if endpoints else None
    for member in members or ():
        if member.is_learner and member.address == node.host.address:
            words = ETCDCTL, "--endpoints", QuoteString(endpoints), "member promote", member.id
            yield retry(StringCommand(*words), TRIES)
