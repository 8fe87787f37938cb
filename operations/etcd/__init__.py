"""etcd: members that form a cluster once and then change one at a time."""

from pyinfra import host

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.model.tls import ETCD_PEER_NAME
from pgha.operations import run
from pgha.operations.etcd import auth, members, outdated
from pgha.operations.migrations import etcd_peers


def deploy(node: Node, secrets: Secrets) -> None:
    """Make this host a healthy member of an etcd cluster that requires authentication."""
    auth.update_credentials(node=node, secrets=secrets, may_wait=True)
    outdated.remove(node=node)
    peer_name = ETCD_PEER_NAME if node.name in etcd_peers.decide(node).strict else ""
    members.start(node=node, peer_name=peer_name)
    for member in host.loop(list(node.cluster.etcd_members)):
        if member.name == node.name:
            members.join_or_restart(node=node, peer_name=peer_name)
    members.wait_healthy(node=node)
    # Again: a member that was down before could not create users.
    auth.update_credentials(node=node, secrets=secrets)
    if run.first_of(node.cluster.etcd_members):
        auth.enable(node=node, secrets=secrets)


def delete_old_users(node: Node, secrets: Secrets) -> None:
    """Delete the etcd users of old passwords. Call this when every host has the new ones."""
    if run.first_of(node.cluster.etcd_members):
        auth.delete_old_users(node=node, secrets=secrets)
