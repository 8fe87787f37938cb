"""The steps of gate.py for the member that holds the leader lock, while its pre_promote waits."""

import time
from contextlib import suppress
from dataclasses import replace
from threading import Event

from ..common import origin
from ..common.etcd import EtcdError
from ..common.keys import Keys
from . import gate, pre_promote
from .dcs import Dcs
from .gate import Candidate, Position, Verdict
from .settings import Settings

# After this time without a verdict, the candidate also queries the members that stream from it.
PATIENT_SECONDS = 0.5
# If pg_waldump needs longer, PostgreSQL may know the position sooner.
WALDUMP_SECONDS = 2
RECEIVED = "greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'"
STREAMING = (
    "SELECT application_name, host(client_addr) FROM pg_stat_replication"
    " WHERE state IN ('catchup', 'streaming')"
)
READ = "encode(pg_read_binary_file('{}', 0, 8192, true), 'hex')"
# A replica begins to stream only when it has replayed all WAL on its disk, also after a crash. So
# this is at least what it has confirmed, unless its data was replaced.
CONFIRMED = f"""SELECT {RECEIVED}, {READ.format(origin.LABEL)}, {READ.format(origin.GOAL)}
    WHERE pg_is_in_recovery() AND pg_stat_file('{origin.REWINDING}', true) IS NULL"""


def observe(settings: Settings, keys: Keys, is_thorough: bool = False) -> Candidate:
    """Return this member as a candidate. A thorough look also queries it and its followers."""
    postgres, members, position = settings.postgres, len(settings.members), None
    with suppress(OSError):
        position = postgres.position(WALDUMP_SECONDS)
    received = postgres.query(f"SELECT {RECEIVED}") if is_thorough or not position else ""
    # After a crash, the received position grows while the member replays its WAL.
    if received and not position and (timeline := postgres.timeline()):
        position = Position(timeline, int(received))
    with suppress(OSError):
        position = position or postgres.position()
    if not (position and postgres.remembers(position)):
        return Candidate(settings.name, None, members)
    followers = {}
    if received:
        for name, lsn in _followers(settings, keys, position.timeline).items():
            followers[name] = position if lsn <= int(received) else position._replace(lsn=lsn)
    return Candidate(settings.name, position, members, 0, followers)


def _followers(settings: Settings, keys: Keys, timeline: int) -> dict[str, int]:
    """Return how much WAL the members have that stream from here, and have not reported."""
    followers, postgres = {}, settings.postgres
    for row in (postgres.query(STREAMING) or "").splitlines():
        name, _, address = row.rpartition("|")
        is_silent = address and address == keys.address(name) and name not in gate.reports(keys)
        if is_silent and (answer := postgres.query(CONFIRMED, address, settings.remote_login)):
            lsn, *files = answer.split("|")
            goal = origin.goal(*(bytes.fromhex(each).decode(errors="replace") for each in files))
            if goal is not None and goal.is_reached(timeline, int(lsn)):
                followers[name] = int(lsn)
    return followers


def attempt(
    settings: Settings, dcs: Dcs, keys: Keys, known: Candidate | None, waited: float
) -> str:
    """Try to pass the gate, and return the answer for pre_promote; "" if it has to wait.

    + known: an earlier observation for this revision of the lock
    """
    candidate = replace(known or observe(settings, keys), waited=waited)
    verdict = gate.verdict(keys, candidate)
    if not verdict.passes and (verdict.passes is False or waited > PATIENT_SECONDS):
        candidate = replace(observe(settings, keys, is_thorough=True), waited=waited)
        verdict = gate.verdict(keys, candidate)
    last = gate.last_primary(keys)
    is_repeated = verdict.passes and last.name == settings.name and not last.is_promoted
    if is_repeated and pre_promote.is_accepted():
        # The service and pre_promote can both get here. The second one passes only because of the
        # first one's record, so it must not report that this member has all commits.
        verdict = Verdict(True, "a loss of commits was accepted")
    is_late = verdict.passes is False or waited >= gate.REPORT_SECONDS
    if not verdict.passes and is_late and keys.leader == settings.name:
        if pre_promote.is_accepted():
            verdict = Verdict(True, f"a loss of commits was accepted, since {verdict.reason}")
        elif gate.obstacle(keys, candidate.members) != verdict.reason:
            dcs.commit(gate.refusal(verdict.reason), keys)
    if not verdict.passes:
        return "" if verdict.passes is None else pre_promote.REFUSED + verdict.reason
    passage = gate.passage(keys, settings.name, candidate.position)
    has_passed = gate.has_passed(keys) or dcs.commit(passage, keys)
    return pre_promote.PASSED + verdict.reason if has_passed else ""


def without_service(settings: Settings, began: float) -> str:
    """Return the answer for pre_promote in its own process. A candidate needs no fence."""
    woken = Event()
    dcs = Dcs(settings, woken.set)
    while (waited := time.monotonic() - began) < 2 * dcs.keys.ttl:
        woken.clear()
        with suppress(EtcdError):
            if answer := attempt(settings, dcs, dcs.current(settings), None, waited):
                return answer
        woken.wait(PATIENT_SECONDS)
    raise TimeoutError("etcd does not answer")
