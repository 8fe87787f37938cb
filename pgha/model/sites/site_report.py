"""The state of two sites in words, and whether their roles can change."""

from datetime import UTC, datetime
from typing import NamedTuple

from pgha.agents.site_guard.lag import Lag
from pgha.agents.site_guard.protocol import Site
from pgha.model import sites
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.text import size

# The limit is in seconds, because every WAL switch adds up to 16 MiB of lag for a moment.
MAX_LAG_SECONDS = 10
CHECK_HINT = "Look at `pgha check` at both sites."


class Names(NamedTuple):
    own: str
    other: str


def names(cluster: Cluster) -> Names:
    other = cluster.other.general.name if cluster.other else "the other site"
    return Names(cluster.general.name, other)


def role(site: Site) -> str:
    if site.primary:
        return f"accepts writes on {site.primary.name}"
    if not site.config:
        return "does not answer"
    if not site.follows:
        return "has no primary"
    if not site.leader:
        return "follows, but has no leader"
    streams = "streams" if site.leader.is_streaming else "does not stream"
    return f"follows, and {streams} on {site.leader.name}"


def lag_text(lag: Lag) -> str:
    return f"{size(lag.bytes)}, {lag.seconds:.0f} s" if lag.seen else "unknown"


def problems(cluster: Cluster, own: Site, other: Site, lag: Lag) -> list[str]:
    """Return why the following site could not take over without a loss."""
    pairs = zip(names(cluster), (own, other), strict=True)
    found = [
        f"{name} {role(site)}"
        for name, site in pairs
        if not (site.primary or (site.follows and site.leader and site.leader.is_streaming))
    ]
    if own.primary and other.primary:
        found.append("both sites accept writes")
    if own.follows and other.follows:
        found.append("no site accepts writes")
    if lag.seconds > MAX_LAG_SECONDS:
        found.append(f"the lag is {lag_text(lag)}, limit {MAX_LAG_SECONDS} s")
    return found


def outdated_trust(cluster: Cluster, own: Site, other: Site, own_ca: str) -> list[str]:
    """Return the sites that have to be deployed, since the CA of the other one has changed."""
    return [
        name
        for name, site, ca in zip(
            names(cluster), (own, other), (cluster.other_ca, own_ca), strict=True
        )
        if site.config and site.settings.get("trusts") != sites.fingerprint(ca)
    ]


def require_lost(other: Site) -> None:
    """Refuse (ClusterError) a promotion while the other site is known to write."""
    if other.primary:
        raise ClusterError(
            f"cannot promote this site: the other one {role(other)}",
            "Use `pgha site switch`, which loses no write. If that refuses, stop Patroni on all"
            " database hosts of the other site first.",
        )


def loss(own: Site, lag: Lag, now: float) -> list[str]:
    """Return what a promotion of this site loses, from the last known state."""
    if not own.follows:
        return ["This site had the primary. If the other site has been promoted since then, the"
                " writes that it has accepted are lost."]  # fmt: skip
    if not (lag.seen and lag.received):
        return ["The loss is unknown: this host has not read the positions of both sites."]
    seen = f"{datetime.fromtimestamp(lag.seen, UTC):%F %T} UTC, {now - lag.seen:.0f} s ago"
    lost = (
        f"Its last {max(lag.seconds, 1):.0f} s of writes are lost ({size(lag.bytes)} of WAL)"
        if lag.bytes
        else "This site has all its writes until then"
    )
    return [
        f"The other site was last seen with a primary at {seen}.",
        f"{lost}. Writes that it has accepted after that time may be lost, too.",
    ]
