"""Try the logins that backups over SSH need, before anything depends on them.

The hosts trust each other's keys by then, but sshd may have rules of its own, and a shell may print
text that pgBackRest would take for an answer.
"""

import time

from pyinfra import host, state

from pgha.facts.ssh import Login, SshdMessages, SshLogins
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.operations import operation, run
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run

OVER_TLS = "Or set pgbackrest_transport to tls: backups then need no SSH."

# In a large cluster, all hosts log in to the repository host at once, and sshd refuses some of them
# (MaxStartups).
TRIES = 4

_untried = per_run(set[str])


def require(name: str) -> None:
    """Let all hosts try their logins: the keys of this one have changed, or it is new."""
    _untried().add(name)


@operation("Try SSH logins for backups")
def try_all(node: Node, peers: list[Host]) -> None:
    """Log in to the peers of this run as pgBackRest does, unless no key has changed on any host."""
    active = run.active_hosts()
    targets = {peer.address: peer for peer in peers if peer.name in active}
    if not (_untried() and targets and state.is_executing):
        host.noop("the SSH keys have not changed")
        return
    results: dict[str, Login] = {}
    for attempt in range(TRIES):
        missing = [address for address in targets if not _succeeded(results.get(address))]
        if missing:
            time.sleep(attempt)
            found = read(SshLogins, fresh=True, addresses=missing)
            results |= found or {}
    for address, peer in targets.items():
        _require_login(node, peer, results.get(address))


def _succeeded(login: Login | None) -> bool:
    return login is not None and login["succeeded"]


def _require_login(node: Node, peer: Host, login: Login | None) -> None:
    if login is None or not login["succeeded"]:
        messages = read(SshdMessages, on=peer.name) or []
        error = login["output"] if login else "no answer"
        reason = "; ".join(filter(None, [error, *messages])) or "the connection was closed"
        raise ClusterError(
            f"postgres on {node.name} could not log in to {peer.name} over SSH, which backups need:"
            f" {reason}",
            f"Change what refuses it on {peer.name}, and deploy again. {OVER_TLS}",
        )
    if login["output"]:
        raise ClusterError(
            f"{peer.name} prints text when postgres logs in, which breaks backups:"
            f" {login['output']}",
            "Print it in interactive shells only. Their files are in /etc and in the"
            f" home directory of postgres. {OVER_TLS}",
        )
