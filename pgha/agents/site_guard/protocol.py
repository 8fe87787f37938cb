"""Which site may write, and what a site changes next. All functions are pure.

Each site reads the other one's dynamic configuration, and changes only its own. A site follows
while its own has `standby_cluster`: `patronictl demote-cluster` and `promote-cluster` make the same
changes. These values below KEY are terms, which grow with each promotion:

+ term: of this site's last promotion. If both sites are set to write, the higher one wins.
+ seen: the term of the other site, as this one has copied it while it followed
+ request: the term for which this site asks for a planned change
+ granted: the request for which this site has stopped writing; `by` names its primary then

`promoted` and `requested` are the times of `term` and `request`, in seconds since the epoch. They
only let these expire. Version 0.2.0 has no such values: its terms are times.

A planned change has three steps. The follower sets `request`. The writing site follows, and sets
`granted`. The follower promotes itself when it has all WAL. Each step is one write to etcd, and
depends only on what both sites report, so any member can continue after a crash.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ..common.keys import is_true, names_a_source

KEY, STANDBY = "pgha_site", "standby_cluster"
# A request that was not granted in this time never will be, since its command has given up.
REQUEST_SECONDS = 30.0
# How long a promotion by command needs no answer of the other site.
PROMOTION_SECONDS = 120.0

Patch = dict[str, Any]


@dataclass(frozen=True)
class Member:
    """What a member reports.

    + role: "primary", "standby_leader" or "replica"; "" unless PostgreSQL answers
    + position: the end of its WAL, in bytes
    + replayed: how far a standby has replayed it
    """

    name: str
    role: str = ""
    is_streaming: bool = False
    position: int = 0
    address: str = ""
    replayed: int = 0
    timeline: int = 0


@dataclass(frozen=True)
class Site:
    """What the members of a site report. If its leader answers, the others may be left out.

    + config: its dynamic configuration, {} if no member has answered with one
    """

    config: Mapping[str, Any] = field(default_factory=dict)
    members: tuple[Member, ...] = ()

    @property
    def settings(self) -> Mapping[str, Any]:
        """Return what deploys and this service have stored in the configuration."""
        return stored if isinstance(stored := self.config.get(KEY), dict) else {}

    def number(self, name: str) -> float:
        return float(self.settings.get(name) or 0)

    @property
    def follows(self) -> bool:
        return names_a_source(self.config.get(STANDBY))

    @property
    def is_paused(self) -> bool:
        return is_true(self.config.get("pause"))

    @property
    def is_set_to_write(self) -> bool:
        return bool(self.config) and not self.follows

    @property
    def primary(self) -> Member | None:
        return next((member for member in self.members if member.role == "primary"), None)

    @property
    def leader(self) -> Member | None:
        return self.primary or next((m for m in self.members if m.role == "standby_leader"), None)

    @property
    def position(self) -> int:
        return max((member.position for member in self.members), default=0)


def is_replaced(own: Site, other: Site) -> bool:
    """Return whether the other site was promoted later, or this one by hand while that writes."""
    ranks = [(site.number("term"), bool(site.primary)) for site in (own, other)]
    return other.is_set_to_write and ranks[0] < ranks[1]


def next_change(own: Site, other: Site, name: str, now: float) -> Patch | None:
    """Return what the member `name` changes in the configuration of its site.

    Any member may stop the writes of its site. Only the leader makes other changes.
    """
    if not own.settings.get("source"):
        return None
    source = _source(own, other)
    if own.is_set_to_write and is_replaced(own, other):
        return {STANDBY: source, KEY: {"request": None, "granted": None}}
    if not own.leader or own.leader.name != name:
        return None
    if own.is_set_to_write:
        if own.primary and _is_requested(own, other, now):
            grant = {"request": None, "granted": other.number("request"), "by": name}
            return {STANDBY: source, KEY: grant}
    elif is_granted(own, other):
        return promotion(own.number("request"), now) if _has_all_wal(own, other) else None
    elif other.number("term") > own.number("seen"):
        # Record the other site's term now: that site may be lost when this one is promoted.
        return {KEY: {"seen": other.number("term")}}
    elif own.config[STANDBY] != source:  # the other site has another primary, or other hosts
        return {STANDBY: source}
    return None


def _source(own: Site, other: Site) -> Patch:
    """Return standby_cluster, with the other site's primary as its first host.

    PostgreSQL tries the hosts in turn, and would wait for two minutes at a lost one.
    """
    source, current = own.settings["source"], own.config[STANDBY] if own.follows else {}
    first = other.primary.address if other.primary else current.get("host", "").split(",")[0]
    hosts = sorted(source["host"].split(","), key=lambda host: host != first)
    return {**source, "host": ",".join(hosts)}


def _is_requested(own: Site, other: Site, now: float) -> bool:
    request = other.number("request")
    requested = other.number("requested") or request
    is_current = request > own.number("term") and abs(now - requested) < REQUEST_SECONDS
    return is_current and other.follows and bool(other.leader and other.leader.is_streaming)


def is_granted(own: Site, other: Site) -> bool:
    """Return whether the other site stops writing, or has stopped, for this site's request."""
    return other.follows and 0 < own.number("request") == other.number("granted")


def _has_all_wal(own: Site, other: Site) -> bool:
    """Return whether the other site has stopped writing, and this one has all its commits.

    Its last primary has to be back as a standby. No replica can replace it if its host is lost:
    Patroni turns off synchronous commits a moment before it stops the primary.
    """
    last = next((m for m in other.members if m.name == other.settings.get("by") and m.role), None)
    if last is None or other.primary or own.leader is None:
        return False
    # WAL that is only received may not fit the history of this site.
    return own.leader.timeline >= last.timeline and own.leader.replayed >= other.position


def request(term: float, now: float) -> Patch:
    return {KEY: {"request": term, "requested": int(now)}}


def promotion(term: float, now: float) -> Patch:
    values = {"term": term, "promoted": int(now), "request": None, "granted": None}
    return {STANDBY: None, KEY: values}


def next_term(own: Site, other: Site, now: float) -> float:
    """Return a term above all known ones, and no lower than the time, as version 0.2.0 expects."""
    return max(int(now), own.number("term") + 1, own.number("seen") + 1, other.number("term") + 1)


def must_stop(own: Site, other: Site, name: str, has_changed: bool) -> bool:
    """Return whether `name` is the primary of a replaced site whose Patroni does not demote it.

    + has_changed: etcd has accepted this site's last change, if there was one
    """
    is_primary = own.primary is not None and own.primary.name == name
    return is_primary and is_replaced(own, other) and (own.is_paused or not has_changed)


def refusal(own: Site, other: Site, now: float) -> str:
    """Return why a site that has had no primary for a while must not promote a member, or "".

    It may be the lost site that returns. Its own etcd would not know that it has been replaced.
    """
    if not own.config:
        return "this site's configuration could not be read"
    if not own.settings.get("source"):
        return ""
    if other.primary:
        return "the other site accepts writes"
    if is_replaced(own, other):
        return "the other site has been promoted"
    promoted = own.number("promoted") or own.number("term")
    if other.follows or abs(now - promoted) < PROMOTION_SECONDS:
        return ""
    return "the other site has not confirmed that it follows"
