"""`pgha why` on journals that faults have left on the test hosts.

A file in journals/ is named after its fault. Its first line has the time of the promotion, the new
primary and the one before. The others have a host, and a line of its journal.
"""

from dataclasses import replace
from itertools import combinations
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from pgha.chaos.catalogue import FAULTS
from pgha.model.diagnosis.history import Entry, Run
from pgha.model.diagnosis.why.causes import Cause, cause_of
from pgha.model.diagnosis.why.events import Kind, parse
from pgha.model.diagnosis.why.incident import Incident
from pgha.model.diagnosis.why.promotions import Promotion, merge, of_history
from pgha.model.diagnosis.why.report import Report
from pgha.operations.sessions.why import _requester, save
from tests.support.clusters import cluster_with

JOURNALS = {path.stem: path for path in sorted((Path(__file__).parent / "journals").iterdir())}
CAUSES = {name: fault.cause for name, fault in FAULTS.items()} | {
    "commits-canceled": Cause.NETWORK,  # the lock was released before the power was cut
    "switchover-overloaded": Cause.SWITCHOVER,
    "etcd-overloaded": Cause.ETCD,
    "patroni-frozen-then-reset": Cause.HUNG_AND_RESET,
    "pg-ctl-stop": Cause.POSTGRES_STOPPED,
    "systemctl-restart": Cause.PATRONI_STOPPED,
}
# The causes that each of the less exact answers is true for.
COVERS = {
    Cause.UNREACHABLE: {Cause.POWER, Cause.NETWORK, Cause.FROZEN, Cause.HUNG_AND_RESET},
    Cause.STOPPED: {
        Cause.SHUTDOWN, Cause.SWITCHOVER, Cause.PATRONI_STOPPED, Cause.POSTGRES_STOPPED, Cause.ETCD,
    },
    Cause.UNRESPONSIVE: {Cause.FROZEN, Cause.PATRONI_HUNG, Cause.HUNG_AND_RESET},
    Cause.POWER: {Cause.POWER, Cause.HUNG_AND_RESET},
    Cause.STALLED: {Cause.FROZEN, Cause.PATRONI_HUNG},
    Cause.UNKNOWN: {*Cause},
}  # fmt: skip
POSTGRES = "patroni[7]: 2026-03-01 03:12:00.000 UTC [7]"
SESSION = f"{POSTGRES} app@shop psql [local]"
DISK_FULL = 'PANIC:  could not write to file "pg_wal/xlogtemp.7": No space left on device'


def recorded(name: str) -> Incident:
    first, *lines = JOURNALS[name].read_text().splitlines()
    at, new, *previous = first.split()
    parts = (line.split(" ", 1) for line in lines)
    events = [event for host, line in parts for event in parse(host, [line])]
    return Incident(events, float(at), new, 6, *previous)


def adding(incident: Incident, message: str, seconds: float = 0.1) -> Incident:
    """Return an incident in which the old primary logs a message after its last heartbeat."""
    added = parse(incident.old, [f"{(incident.heartbeat or 0) + seconds:f} {message}"])
    return replace(incident, events=sorted([*incident.events, *added], key=lambda e: e.at))


def without(incident: Incident, *unwanted: object) -> Incident:
    events = [event for event in incident.events if not {event.host, event.kind} & {*unwanted}]
    return replace(incident, events=events)


def report(incident: Incident, *unread: str, **settings: str) -> str:
    both = Report(cluster_with(**settings), without(incident, *unread), {}, unread)
    return " ".join(f"{both.text()} {both.markdown()}".split())


def test_a_switchover_names_who_has_asked() -> None:
    incident = recorded("switchover-overloaded")
    entry = Entry(id="1", user="alice", machine="pc", task="switchover", command="pgha switchover")
    run = Run(entry.model_copy(update={"seconds": 300, "status": 0}), incident.at - 200, [])
    journals: Any = SimpleNamespace(runs=lambda: [run])
    report = Report(cluster_with(), incident, {}, requester=_requester(journals, incident))
    for text in (report.text(), report.markdown()):
        assert "`alice@pc` started `pgha switchover` at" in text
    assert _requester(journals, recorded("pg-ctl-stop")) == ""


def test_each_fault_that_changes_the_primary_has_a_cause() -> None:
    assert [name for name, f in FAULTS.items() if f.changes_primary and not f.cause] == []


@pytest.mark.parametrize("name", JOURNALS)
def test_the_true_cause_is_named(name: str) -> None:
    assert cause_of(recorded(name)) is CAUSES[name]


@pytest.mark.parametrize("name", JOURNALS)
def test_missing_journals_never_lead_to_a_wrong_cause(name: str) -> None:
    whole, hosts = recorded(name), ("node1", "node2", "node3", "haproxy")
    happened = {CAUSES[name], FAULTS[name].cause if name in FAULTS else None}
    for missing in (each for number in (1, 2, 3) for each in combinations(hosts, number)):
        part = without(whole, *missing)
        cause = cause_of(part)
        assert happened & COVERS.get(cause, {cause}), missing
        assert part.old in (whole.old, ""), missing
        assert cause.sentence.format(part.old) in report(whole, *missing)


@pytest.mark.parametrize(
    ("message", "seconds", "cause"),
    [
        ("kernel: Out of memory: Killed process 7 (postgres) total-vm:9kB", 0, Cause.OUT_OF_MEMORY),
        ("kernel: Out of memory: Killed process 7 (postgres) total-vm:9kB", -20, Cause.CRASH),
        ("kernel: Out of memory: Killed process 7 (java) total-vm:9kB", 0, Cause.CRASH),
        (f"{SESSION} {DISK_FULL}", 0, Cause.DISK_FULL),
        (f'{POSTGRES} PANIC:  could not fsync file "1": Input/output error', 0, Cause.DISK_FAILED),
        # The text of statements is no evidence.
        (f"{SESSION} LOG:  duration: 1001 ms  statement: SELECT '{DISK_FULL}'", 0, Cause.CRASH),
        (f"patroni[7]:         {DISK_FULL}", 0, Cause.CRASH),
        (f"{SESSION} LOG:  received fast shutdown request", 0, Cause.CRASH),
    ],
)
def test_what_precedes_a_crash_explains_it(message: str, seconds: int, cause: Cause) -> None:
    assert cause_of(adding(recorded("postmaster-killed"), message, seconds)) is cause


def test_dropped_messages_are_no_freeze() -> None:
    message = "systemd-journald[1]: Suppressed 9 messages from patroni.service"
    assert cause_of(adding(recorded("patroni-stays-frozen"), message, 25)) is Cause.UNRESPONSIVE


@pytest.mark.parametrize(
    ("name", "seconds"), [("primary-killed", 7.8), ("primary-isolated", 5.6), ("switchover", 12.8)]
)
def test_the_outage_is_near_what_clients_have_measured(name: str, seconds: float) -> None:
    incident = recorded(name)
    assert (incident.resumed or 0) - (incident.stopped or 0) == pytest.approx(seconds, abs=2)


def test_only_the_gate_shows_that_a_failover_has_lost_no_commit() -> None:
    incident = recorded("primary-killed")
    assert "No acknowledged commit is lost" in report(incident, incident.old)
    assert "commits Unknown" in report(incident, incident.new)
    assert "may be lost" in report(without(incident, Kind.PASSED), cluster_durability="async")
    line = f"{incident.at:f} patroni: INFO: promotion allowed: a loss of commits was accepted"
    accepted = replace(incident, events=[*incident.events, *parse(incident.new, [line])])
    assert "may be lost: a loss of commits was accepted" in report(accepted)


def later(incident: Incident, host: str, message: str) -> Incident:
    added = parse(host, [f"{incident.at + 9000:f} {message}"])
    return replace(incident, events=[*incident.events, *added])


@pytest.mark.parametrize(
    "made", ["2 commits, made from 2026-03-01 03:12:00 to", "1 commit, made at"]
)
def test_each_rewind_that_discarded_commits_is_reported(made: str) -> None:
    incident = recorded("primary-killed")
    commits = f"{made} 2026-03-01 03:12:01 UTC"
    message = f"pgha-rewind[7]: pg_rewind has discarded {commits}"
    of_old = report(later(incident, incident.old, message))
    assert f"pg_rewind on {incident.old} has discarded {commits}." in of_old
    assert "No acknowledged commit is lost" in of_old
    of_new = report(later(incident, incident.new, message))
    assert f"may be lost: {incident.new} had to be rewound" in of_new
    assert "No acknowledged commit is lost" not in of_new


def test_the_verdict_does_not_cover_an_old_primary_that_has_returned() -> None:
    incident = recorded("primary-suspended")
    message = f"patroni[7]: INFO: no action. I am ({incident.old}), the leader with the lock"
    text = report(later(incident, incident.old, message))
    assert f"may be lost: {incident.old} was the primary again" in text


def test_a_report_has_no_free_text_of_a_log() -> None:
    message = f"{SESSION} {DISK_FULL.replace('xlogtemp', 's3cret')} s3cret"
    text = report(adding(recorded("postmaster-killed"), message))
    assert ("No space left" in text, "s3cret" in text) == (True, False)


def test_the_history_adds_the_promotions_of_hosts_that_are_down() -> None:
    entries = [(11, "a"), (20, "b"), (31, "a")]
    history = [[1, 0, "", f"1970-01-01T00:00:{at}+00:00", host] for at, host in entries]
    promotions = merge([Promotion(10, "a"), Promotion(30, "a")], of_history([[1, 0, ""], *history]))
    assert promotions == [(10, "a"), (20, "b"), (30, "a")]


def test_a_file_with_another_text_is_kept(tmp_path: Path) -> None:
    names = [save(f"{tmp_path}/why", text).name for text in ("a", "a", "b")]
    assert names == ["why.md", "why.md", "why-2.md"]


def test_the_timeline_begins_with_a_hang_during_which_open_sessions_commit() -> None:
    assert "node1 cannot work" in Report(cluster_with(), recorded("shutdown-waits"), {}, []).text()
