"""`pgha why`: explain a change of the primary, and write a file for the post-mortem."""

from collections.abc import Iterator, Sequence
from contextlib import closing
from itertools import count
from math import inf
from pathlib import Path

import click

from pgha.model.cluster import Cluster
from pgha.model.diagnosis.history import requested_by
from pgha.model.diagnosis.why.causes import REQUESTED, cause_of
from pgha.model.diagnosis.why.events import Event, Kind
from pgha.model.diagnosis.why.incident import NOTICE_SECONDS, Incident
from pgha.model.diagnosis.why.promotions import Promotion
from pgha.model.diagnosis.why.report import Report, is_healthy, local
from pgha.model.errors import ClusterError
from pgha.model.text import listed
from pgha.operations.sessions.journals import Journals
from pgha.operations.util import manual, ssh
from pgha.operations.util.failures import ProgramError

NEAR_SECONDS = 900


def explain(cluster: Cluster, time: float | None) -> None:
    """Print the report of the last change of the primary, or of the one nearest to a time."""
    with closing(Journals(cluster)) as journals:
        promotions, members = journals.promotions, journals.members
        if not journals.shells.keys() & cluster.rest_urls:
            errors = [f"{name}: {reason}" for name, reason in journals.errors.items()]
            hint = "Try ssh to one as the deploying user, and `sudo journalctl` there."
            hint = ssh.hint(" ".join(errors), hint)
            raise ProgramError("could not read the journal of any database host", errors, hint)
        is_recent = promotions and journals.now - promotions[-1].at < cluster.patroni.ttl
        if not (is_recent or any(map(is_healthy, members.values()))):
            promotions.append(Promotion(journals.now, ""))
        if not promotions:
            click.echo("The journals and Patroni's history show no change of the primary.")
            for note in (*_gaps(journals, [], journals.unread), *_late_journals(journals, 0)):
                click.echo(note)
            return
        chosen = promotions[-1] if time is None else min(promotions, key=lambda p: abs(p.at - time))
        before = max((p for p in promotions if p < chosen), default=Promotion(0, ""))
        end = min((p.at for p in promotions if p > chosen), default=inf)
        events = journals.around(chosen.at, before.at)
        unread = journals.unread
        own = [event for event in events if before.at < event.at < end]
        incident = Incident(own, chosen.at, chosen.host, cluster.patroni.loop_wait + 3, before.host)
        requester = _requester(journals, incident)
    notes = [*_gaps(journals, events, unread), *_others(promotions, chosen)]
    notes += _late_journals(journals, min(chosen.at, time or inf))
    report = Report(cluster, incident, members, unread, notes, requester)
    if time is not None and abs(chosen.at - time) > NEAR_SECONDS:
        click.echo(f"No change is known around {local(time):%F %R %Z}. This is the nearest one.\n")
    click.echo(manual.with_commands(report.text()))
    name = f"why-{cluster.general.name}-{local(chosen.at):%Y%m%d-%H%M%S}"
    try:
        path = save(name, report.markdown())
    except OSError as error:
        raise ClusterError(
            f"could not write {name}.md: {error.strerror}", "Run this in another folder, with -c."
        ) from None
    click.echo(f"\nFor the post-mortem: {path}")


def save(name: str, text: str) -> Path:
    """Write a file. One with another text stays, since it may have a reader's additions."""
    paths = (Path(f"{name}-{number}.md" if number > 1 else f"{name}.md") for number in count(1))
    path = next(path for path in paths if not path.exists() or path.read_bytes() == text.encode())
    path.write_bytes(text.encode())
    return path


def _requester(journals: Journals, incident: Incident) -> str:
    if cause_of(incident) not in REQUESTED:
        return ""
    requests = incident.find(Kind.SWITCHOVER, Kind.FORCED, since=incident.followed - NOTICE_SECONDS)
    return requested_by(journals.runs(), requests[-1].at if requests else incident.at)


def _late_journals(journals: Journals, since: float) -> Iterator[str]:
    for name, begin in sorted(journals.begins.items()):
        if begin > since:
            yield f"The journal of {name} begins at {local(begin):%F %T %Z}."


def _gaps(journals: Journals, events: Sequence[Event], unread: Sequence[str]) -> Iterator[str]:
    if unread:
        hint = ssh.hint(" ".join(journals.errors.values()), "")
        yield f"The journal of {listed(unread)} could not be read. {hint}".rstrip()
    if cut := sorted({event.host for event in events if event.kind is Kind.CUT_OFF}):
        yield f"The journal of {listed(cut)} was read only in part, since that took too long."
    for name, seconds in sorted(journals.ahead.items()):
        offset = f"{abs(seconds):.1f} s {'ahead' if seconds > 0 else 'behind'}"
        yield f"The clock of {name} is {offset} now. Its times here are corrected by that."


def _others(promotions: Sequence[Promotion], chosen: Promotion) -> Iterator[str]:
    others = (each for each in promotions if each != chosen and each.host)
    if nearest := sorted(sorted(others, key=lambda each: abs(each.at - chosen.at))[:3]):
        times = ", ".join(f"{local(at):%F %T} ({host})" for at, host in nearest)
        yield f"Other changes, for `pgha why TIME`: {times}."
