"""The events around one promotion, and the times that follow from them."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from math import inf

from pgha.model.diagnosis.why.events import Event, Kind

BOOTS = (Kind.BOOT, Kind.KERNEL_BOOT)
# A fault is usually noticed within this time, and an election ends within it.
NOTICE_SECONDS = 10


@dataclass(frozen=True)
class Incident:
    """A change of the primary, or the lack of a primary that still lasts.

    + events: in order, from the promotion before this one to the next
    + at, new: when which member was promoted; without a primary, now and ""
    + quiet_seconds: for how long a Patroni that runs can log nothing
    + previous: the member that was promoted before, "" if unknown
    """

    events: Sequence[Event]
    at: float
    new: str
    quiet_seconds: float
    previous: str = ""

    def find(
        self,
        *kinds: Kind,
        on: str | None = None,
        about: str | None = None,
        since: float = -inf,
        until: float | None = None,
    ) -> list[Event]:
        """Return events on one host or about one member; by default, up to the promotion."""
        return [
            event
            for event in self.events
            if event.kind in kinds
            and since < event.at <= (until or self.at)
            and on in (None, event.host)
            and about in (None, *event.values[:1])
        ]

    def after(self, kind: Kind) -> list[Event]:
        """Return what the new primary has logged from its promotion on."""
        return self.find(kind, on=self.new, since=self.at - 1, until=inf)

    @cached_property
    def elected(self) -> float:
        """When the new primary took the leader lock."""
        elections = self.find(Kind.ELECTED, on=self.new)
        return elections[-1].at if elections else self.at

    @cached_property
    def old(self) -> str:
        """The primary before, "" if unknown. Replicas also follow members that are only elected."""
        candidates = {event.host for event in self.find(Kind.REFUSED)} - {self.previous}
        for event in reversed(self.find(Kind.HEARTBEAT, Kind.FOLLOWING)):
            name = event.values[0]
            is_new = name == self.new and event.at > self.elected - NOTICE_SECONDS
            if not is_new and name not in candidates:
                return name
        return self.previous

    @cached_property
    def heartbeat(self) -> float | None:
        """When Patroni on the old primary last found all in order; None without that journal."""
        last, steps_down = None, False
        kinds = (Kind.HEARTBEAT, Kind.FAILSAFE, Kind.SWITCHOVER)
        for event in self.find(*kinds, on=self.old, until=self.elected):
            if event.kind is not Kind.FAILSAFE:  # which Patroni also logs during a switchover
                steps_down = event.kind is Kind.SWITCHOVER
            last = last if steps_down else event.at
        return last

    @cached_property
    def followed(self) -> float:
        """When a member last saw that the old primary held the lock."""
        seen = self.find(Kind.HEARTBEAT, Kind.FOLLOWING, about=self.old, until=self.elected)
        return seen[-1].at if seen else self.elected

    @cached_property
    def votes(self) -> list[Event]:
        """The votes of replicas against the old primary, without those of an earlier hiccup."""
        since = (self.heartbeat or self.followed) - NOTICE_SECONDS
        return self.find(Kind.VOTE, Kind.LOCK_TAKEN, about=self.old, since=since)

    @cached_property
    def failed_check(self) -> Event | None:
        """The health check with which the last HAProxy host lost the old primary."""
        checks = self.find(Kind.CHECK_FAILS, Kind.ROUTED, about=self.old)
        last = {event.host: event for event in checks}.values()
        failed = [event for event in last if event.kind is Kind.CHECK_FAILS]
        return max(failed, key=lambda event: event.at, default=None)

    def failed_with(self, *reasons: str) -> bool:
        if self.failed_check is None:
            return False
        _, reason = self.failed_check.values
        return reason in reasons

    @cached_property
    def last_commit(self) -> float | None:
        """The time of the old primary's last commit that the new one has."""
        with suppress(IndexError, ValueError):
            return datetime.fromisoformat(self.after(Kind.LAST_COMMIT)[0].values[0]).timestamp()
        return None

    @cached_property
    def stopped(self) -> float | None:
        """When writes stopped: at the last commit, or in an idle database at the first sign."""
        since = (self.heartbeat or self.followed) - 1
        ends = self.find(Kind.STOP_REQUEST, Kind.GIVES_UP, on=self.old, since=since)
        signs = [event.at for event in (self.failed_check, *self.votes, *ends) if event]
        if self.heartbeat and self.find(*BOOTS, on=self.old, since=since) and not self.votes:
            signs.append(self.heartbeat)  # the other hosts may have lost power, too
        if self.find(Kind.REPLACED, Kind.FORCED, about=self.old, since=since):
            reports = self.find(Kind.HANGS, about=self.old)
            signs += [event.at - NOTICE_SECONDS / 2 for event in reports[-1:]]
        if not signs:
            return None
        first, commit = min(signs), self.last_commit
        if not (commit and first - NOTICE_SECONDS / 2 < commit < self.at):
            return first
        # Clients that bypass HAProxy can commit after it has ended its sessions.
        ended = self.find(Kind.SESSIONS_END, about=self.old, since=first)
        return min([commit, *(event.at for event in ended)])

    @cached_property
    def resumed(self) -> float | None:
        """When HAProxy had found the new primary, and a replica confirmed its commits."""
        routed = self.find(Kind.ROUTED, about=self.new, since=self.at - 1, until=inf)
        ready = [event.at for event in (*self.after(Kind.WRITABLE)[:1], *routed[:1])]
        if not ready:
            return None
        # Without a replica, Patroni lets the primary continue alone.
        confirmed = [e.at for e in (*self.after(Kind.CONFIRMS), *self.after(Kind.ALONE))]
        return max(*ready, min(confirmed, default=0) if self.find(Kind.PASSED) else 0)
