"""An incident in words: for the terminal, and as a file for a post-mortem."""

import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from math import inf
from textwrap import wrap
from typing import Any

from pgha.model.cluster import Cluster
from pgha.model.diagnosis.why.causes import ASK_AGAIN, Cause, cause_of
from pgha.model.diagnosis.why.events import Event, Kind
from pgha.model.diagnosis.why.incident import NOTICE_SECONDS, Incident
from pgha.model.text import bullets, duration, fields, listed, table

SCREEN_EVENTS = 24
# From the first report of a hang until the election, with the slowest timing.
HANG_SECONDS = 45
# What still belongs to an incident after writes have resumed.
RECOVERY = (Kind.BOOT, Kind.LOCK_LOST, Kind.DEMOTED, Kind.FENCED, Kind.REWOUND, Kind.REWIND_FAILS)
# What the terminal leaves out if a timeline is long.
DETAILS = (
    Kind.ETCD_TIMEOUT, Kind.ETCD_LEADERLESS, Kind.ETCD_LEADER, Kind.STREAM_BREAKS, Kind.BLOCKED,
    Kind.COMMITS_WAIT, Kind.PATRONI_STARTS, Kind.KERNEL_BOOT,
)  # fmt: skip


def local(at: float) -> datetime:
    return datetime.fromtimestamp(at).astimezone()


@dataclass(frozen=True)
class Report:
    """An incident, and the cluster as it is now.

    + members: what each Patroni that answers reports about itself
    + unread: the hosts whose journal could not be read
    + notes: what else a reader has to know
    + requester: who has asked for this change, if it was requested
    """

    cluster: Cluster
    incident: Incident
    members: Mapping[str, Mapping[str, Any]]
    unread: Sequence[str] = ()
    notes: Sequence[str] = ()
    requester: str = ""

    def text(self) -> str:
        width = max(min(shutil.get_terminal_size((200, 0)).columns, 200) - 16, 40)
        summary = [
            ("" if number else name, line)
            for name, value in self._summary()
            for number, line in enumerate(wrap(value, width))
        ]
        events = self._timeline()
        if events[SCREEN_EVENTS:]:
            events = [event for event in events if event.kind not in DETAILS]
        rows = [self._row(event) for event in events]
        if rows[SCREEN_EVENTS:]:
            rows[SCREEN_EVENTS // 2 : -SCREEN_EVENTS // 2] = [("…", "", "the file has all events")]
        return "\n".join([
            self._title(), "", *fields(summary), *(["", "Timeline", *table(rows)] if rows else []),
            *bullets("Left to do", [*self._to_do()] or ["Nothing: all members are healthy."]),
            *bullets("Notes", self.notes),
        ])  # fmt: skip

    def markdown(self) -> str:
        rows = [
            f"| {' | '.join(self._row(event))} | `{event.quote.strip()}` |"
            for event in self._timeline(with_repeats=True)
        ]
        return "\n".join([
            f"# {self._title()}", "",
            f"Cluster {self.cluster.general.name}, durability `{self.cluster.general.durability}`,"
            f" leader lock TTL {self.cluster.patroni.ttl} s.", "",
            *(f"- **{name.capitalize()}:** {value}" for name, value in self._summary()), "",
            "## Timeline", "", "| Time | Host | Event | In the journal |", "|---|---|---|---|",
            *rows, "", "## Left to do", "",
            *([f"- [ ] {item}" for item in self._to_do()] or ["Nothing."]), "",
            *(["## Notes", "", *(f"- {note}" for note in self.notes), ""] if self.notes else []),
        ])  # fmt: skip

    def _title(self) -> str:
        old, new, time = self.incident.old, self.incident.new, local(self.incident.at)
        if not new:
            last = f"; the last one was {old}" if old else ""
            return f"No member that answers is the primary at {time:%F %T %Z}{last}"
        if old in ("", new):
            return f"{new} became the primary{' again' if old else ''} at {time:%F %T %Z}"
        return f"The primary changed from {old} to {new} at {time:%F %T %Z}"

    def _summary(self) -> list[tuple[str, str]]:
        cause = cause_of(self.incident)
        return [
            ("cause", cause.sentence.format(self.incident.old)),
            *([("request", self.requester)] if self.requester else []),
            ("writes", self._writes()),
            ("commits", self._commits(cause)),
            *(
                ("rewind", f"pg_rewind on {event.host} has discarded {event.values[0]}.")
                for event in self.incident.find(Kind.DISCARDED, until=inf)
            ),
        ]

    def _writes(self) -> str:
        stopped, resumed = self.incident.stopped, self.incident.resumed
        if stopped and not self.incident.new:
            return f"Stopped at {local(stopped):%T}, {duration(self.incident.at - stopped)} ago."
        if not (stopped and resumed):
            return "How long they stopped is unknown."
        span = f"from {local(stopped):%T} to {local(resumed):%T}"
        return f"Stopped for about {duration(max(resumed - stopped, 1))}, {span}."

    def _commits(self, cause: Cause) -> str:
        incident, new = self.incident, self.incident.new
        if cause is Cause.RESTORE:
            return "Those after the target of the restore are not in the restored database."
        if cause is Cause.SITE:
            return "Unknown: `pgha site switch` loses none, but `pgha site promote` can."
        if not new:
            blocked = incident.find(Kind.BLOCKED, since=incident.followed)
            return "Unknown until a member is promoted" + (
                f": {blocked[-1].values[0]}." if blocked else "."
            )
        verdicts = incident.find(Kind.PASSED, Kind.UNCHECKED, on=new)
        is_accepted = verdicts and "accepted" in verdicts[-1].values[0]
        if not is_accepted and (doubt := self._doubt()):
            return f"Acknowledged commits may be lost: {doubt}."
        if verdicts and verdicts[-1].kind is Kind.PASSED:
            return f"No acknowledged commit is lost: the gate found that {verdicts[-1].values[0]}."
        if incident.old == new and not is_accepted:
            return f"No acknowledged commit is lost: {new} has continued with its own WAL."
        if cause is Cause.SWITCHOVER and incident.find(
            Kind.WAL_ENDS, on=new, since=incident.heartbeat or 0
        ):
            return f"No acknowledged commit is lost: {new} received all WAL before its promotion."
        if not verdicts and self.cluster.general.durability != "async":
            return f"Unknown: the verdict of the gate on {new} could not be read."
        reason = verdicts[-1].values[0] if verdicts else "replication is asynchronous"
        which = f" after {_clock(incident.last_commit)}" if incident.last_commit else ""
        return f"Commits{which} may be lost: {reason}."

    def _doubt(self) -> str:
        """Return what has happened since the promotion that its verdict does not cover, or "".

        The verdict shows that the old primary has acknowledged no commit that its rewind discards.
        """
        incident, old, new = self.incident, self.incident.old, self.incident.new
        since = incident.at + 1
        if old != new and incident.find(Kind.HEARTBEAT, on=old, since=since, until=inf):
            return f"{old} was the primary again afterwards, without a promotion"
        rewinds = incident.find(Kind.DISCARDED, since=incident.at, until=inf)
        rewinds += incident.find(Kind.REWOUND, on=new, since=since, until=inf)
        others = sorted({event.host for event in rewinds if event.host != old or old == new})
        return f"{listed(others)} had to be rewound afterwards" if others else ""

    def _to_do(self) -> Iterator[str]:
        old = self.incident.old
        if not self.incident.new:
            yield 'Run `pgha status`, and see "No member is promoted" in docs/failover.md.'
        if self.unread:
            yield f"Bring back {listed(self.unread)}, or check ssh and sudo there."
        if old in self.unread and self.incident.new:
            yield f"If {old} stays down, run `pgha backup`: its last WAL may not be in the archive."
        for name in self.cluster.rest_urls:
            state = self.members.get(name, {})
            if name not in self.unread and not state:
                yield f"Patroni on {name} does not answer. If that lasts, read `pgha logs {name}`."
            elif state and self.incident.new and not is_healthy(state):
                yield f"{name} is not streaming. If that lasts, read `pgha logs {name}`."
        cause = cause_of(self.incident)
        if advice := ASK_AGAIN if cause is Cause.UNKNOWN and old in self.unread else cause.advice:
            yield advice.format(old)

    def _timeline(self, with_repeats: bool = False) -> list[Event]:
        """Return the events from shortly before the fault until the old primary is back."""
        incident = self.incident
        signs = filter(None, (incident.stopped, incident.heartbeat, incident.followed))
        # Open sessions can commit until the end of some hangs.
        hangs = incident.find(Kind.HANGS, about=incident.old, since=incident.elected - HANG_SECONDS)
        began = min([*signs, *(event.at for event in hangs)])
        first = began - NOTICE_SECONDS * (3 if with_repeats else 0.5)
        resumed = incident.resumed or incident.at + NOTICE_SECONDS
        events: dict[object, Event] = {}
        for event in incident.events:
            is_back = event.kind is Kind.CONFIRMS and event.values == (incident.old,)
            is_recovery = is_back or (event.kind in RECOVERY and event.host == incident.old)
            if event.words and first < event.at and (event.at <= resumed or is_recovery):
                # All HAProxy hosts log the same.
                host = "" if event.kind.source == "haproxy" else event.host
                repeat = (event.host, event.at // 60) if with_repeats else host
                events.setdefault((repeat, event.words), event)
            if is_back and event.at > resumed:
                break
        return [*events.values()]

    def _row(self, event: Event) -> tuple[str, str, str]:
        day = local(event.at).date()
        date = "" if day == local(self.incident.at).date() else f"{day} "
        return date + _clock(event.at), event.host, event.words


def is_healthy(state: Mapping[str, Any]) -> bool:
    """Return whether Patroni's /patroni shows a running leader, or a replica that streams."""
    is_delayed = state.get("tags", {}).get("nostream")
    if state.get("replication_state") == ("in archive recovery" if is_delayed else "streaming"):
        return True
    return state.get("role") in ("primary", "standby_leader") and state.get("state") == "running"


def _clock(at: float) -> str:
    return f"{local(at):%T.%f}"[:-5]
