"""Two sites: their settings, and what their members report."""

from pgha.agents.site_guard.protocol import KEY, STANDBY, Member, Site
from tests.support.clusters import OTHER_CA, SECRETS, cluster_with

NOW, SOURCE = 1_000_000, {"host": "a,b,c"}
LOST = Site()


def site(role, position=100, follows=None, streams=True, members=3, **times):
    """Return a site whose member m1 has a role."""
    follows = role == "standby_leader" if follows is None else follows
    config = {KEY: {"source": SOURCE, "members": ["a", "b", "c"], **times}}
    roles = [role, "replica", "replica"][:members]
    return Site(
        config | ({STANDBY: SOURCE} if follows else {}),
        tuple(
            Member(f"m{n}", each, streams, position, "", position, 1)
            for n, each in enumerate(roles, 1)
        ),
    )


FIRST, SECOND = cluster_with(cluster_standby="../lyon"), cluster_with(cluster_standby_of="../lyon")
OWN, THEIRS = SECRETS.ca.certificate, OTHER_CA.certificate
