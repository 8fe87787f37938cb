"""Up to 0.3: an access rule for a network also admits the clients of an HAProxy host in it.

The deploy that rewrites such a pg_hba.conf first names the clients that lose their access.
"""

from collections import Counter

from pgha.facts.postgresql import AdmittedLogins
from pgha.model.cluster import Node
from pgha.model.postgres import logins
from pgha.model.text import printable
from pgha.operations import run
from pgha.operations.record import applied
from pgha.operations.util.reading import read_if_up


def locked_out(node: Node) -> list[str]:
    """Return the clients that a member of this run admits only through a rule for a network."""
    cluster, clients = node.cluster, Counter[str]()
    if not (cluster.direct_client_networks and run.includes_phase("patroni")):
        return []
    for name in (member.name for member in cluster.postgres_members if member.name in applied):
        if admitted := read_if_up(AdmittedLogins, name, **node.server):
            known = (logins.Login(*fields) for fields in admitted["logins"])
            for login in logins.locked_out(cluster, admitted["lines"], known):
                clients[f"role {login.role} in database {login.database}"] += login.sessions
    return [
        printable(name) + (" (connected now)" if sessions else "")
        for name, sessions in clients.most_common()
    ]
