"""This member's steps of votes.py: it watches the primary, votes, and moves the lock."""

import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from threading import Event

from ..common.etcd import Etcd
from ..common.keys import LOCK, Keys
from . import blockers, health_checks, patroni, probes, pulse, status, votes
from .hangs import REPORTED_PART, Cause, Hang
from .selftest import SelfTest
from .settings import TIMELINES, Settings, split

WAIT_SECONDS = 0.5


class Voting:
    """Observes this member and the primary, and takes a step after each read of the gate.

    + wake: lets the gate read etcd at once
    """

    def __init__(
        self, settings: Callable[[], Settings], etcd: Etcd, shown: status.Status,
        wake: Callable[[], object], is_early: bool, replaces_hanging: bool,
    ) -> None:  # fmt: skip
        self._settings, self._etcd, self._status, self._wake = settings, etcd, shown, wake
        self._is_early, self._replaces_hanging = is_early, replaces_hanging
        self._keys, self._lock_since, self._beaten = Keys(), time.monotonic(), 0.0
        self._newest, self._is_new, self._read = Keys(), Event(), 0.0
        self._lookup: subprocess.Popen[bytes] | None = None
        etcd_port = split(settings().etcd_endpoints[0])[1]
        self._prober = probes.Prober(settings().api_port, settings().port, etcd_port, wake)
        self._own = SelfTest(lambda: (settings(), self._newest), shown, replaces_hanging)
        self._primary, self._checks = pulse.Listener(settings), health_checks.HealthChecks(settings)

    def start(self) -> None:
        self._status.repeat(status.VOTES, self._follow_gate)
        self._status.repeat("the probes", self._prober.step)
        self._status.repeat("the self-test", self._own.step)
        self._status.repeat("the test of the primary", self._primary.step)
        self._status.repeat("the count of health checks", self._checks.step, health_checks.SECONDS)
        ending = blockers.Blockers(lambda: (self._settings(), self._newest))
        self._status.repeat("the search for blockers", ending.step, blockers.POLL_SECONDS)

    def update(self, keys: Keys) -> None:
        self._newest, self._read = keys, time.monotonic()
        self._is_new.set()

    @property
    def is_in_doubt(self) -> bool:
        """Return whether the primary's host has stopped answering, but does not count as lost."""
        seconds = votes.PART_OF_TTL * self._keys.ttl
        return 0 < self._prober.unanswered < seconds and time.monotonic() - self._read < seconds + 1

    def _follow_gate(self) -> None:
        self._status.set_hanging(self.hanging)
        if self._is_new.wait(WAIT_SECONDS):
            self._is_new.clear()
            keys = self._newest
            self._status.set(status.VOTES, self._step(keys))
            if self._hand_over(keys, WAIT_SECONDS):
                self._wake()

    @property
    def hanging(self) -> dict[str, Cause]:
        """Return the causes by member, of this one and of the primary."""
        keys = self._keys
        of_primary = {keys.primary: self._primary.hang} if self._etcd.is_connected else {}
        hangs = (of_primary | {self._settings().name: self._own.hang}).items()
        return {n: cause for n, h in hangs if (cause := h.cause_after(REPORTED_PART * keys.ttl))}

    def _step(self, keys: Keys) -> str:
        """Take a step, and return the state of the early failover."""
        voter, etcd = self._observe(keys), self._etcd
        step = votes.next_step(keys, voter)
        if step is votes.Step.VOTE:
            if votes.is_lost(keys, voter):
                self._prober.give_up(keys.leader_address)
            self._note_vote()
            etcd.commit(votes.vote(keys, voter), keys)
            self._look_up_timelines()
        elif step is votes.Step.WITHDRAW:
            etcd.commit(votes.withdrawal(voter.name), keys)
        elif step is votes.Step.RELEASE and etcd.commit(votes.release(keys, voter), keys):
            reason = "no replica reaches it" if votes.is_lost(keys, voter) else "it hangs"
            if voter.hang.cause is Cause.UNCHECKED:
                print(f"{keys.leader} cannot work: {Cause.UNCHECKED.value}")
            print(f"released the leader lock of {keys.leader}: {reason}")
            # Otherwise, the old primary's Patroni would mistake its live lease for the lock.
            etcd.revoke(keys[LOCK].lease)
        elif step is votes.Step.CANCEL_SWITCHOVER and etcd.commit(votes.cancellation(), keys):
            print("canceled the switchover: its candidate has not taken the leader lock")
        elif keys.primary == voter.name:
            self._beat(keys)
        elif not keys.leader and keys.primary in self.hanging and self._primary.address:
            # Patroni holds no election while the REST API of a member still reports a primary.
            self._prober.give_up(self._primary.address)
        return self._state(keys, voter)

    def _hand_over(self, keys: Keys, seconds: float) -> bool:
        """During a switchover, wait for PostgreSQL to stop, and give the lock to the candidate.

        Patroni would release it two seconds later, and its replicas would wait for two more.
        Returns whether this has waited.
        """
        settings = self._settings()
        if not (name := votes.requested_successor(keys)):
            return False
        if keys.leader != settings.name:
            self._note_vote()
            if name == settings.name:
                self._look_up_timelines()
            return False
        is_due = settings.postgres.wait_shut_down(seconds)
        if is_due and self._etcd.commit(votes.handover(keys, name), keys):
            print(f"passed the leader lock to {name}: PostgreSQL has shut down for a switchover")
        return True

    def _note_vote(self) -> None:
        with suppress(OSError):  # the note only saves time, so the vote must not depend on it
            Path(status.VOTED).touch()

    def _look_up_timelines(self) -> None:
        """Start the query that the promotion of this member would have to wait for."""
        with suppress(OSError):
            if not self._lookup or self._lookup.poll() is not None:
                self._lookup = subprocess.Popen([TIMELINES, "look"])

    def _observe(self, keys: Keys) -> votes.Voter:
        settings = self._settings()
        if keys[LOCK] != self._keys[LOCK]:
            self._lock_since = time.monotonic()
        self._keys = keys
        is_watched = self._is_early and keys.leader != settings.name
        self._prober.watch(keys.leader_address if is_watched else "", keys[LOCK].revision)
        self._primary.update(keys)
        voter = votes.Voter(
            settings.name, len(settings.members) - len(settings.dedicated) - 1,
            time.monotonic() - self._lock_since, self._prober.unreachable,
            self._is_early and settings.has_gate, self._hang_of_primary(keys),
            self._replaces_hanging and settings.has_gate, now=time.time(),
        )  # fmt: skip
        is_voting = votes.is_lost(keys, voter) or votes.is_hanging(keys, voter)
        is_fit = is_voting and self._own.is_steady
        return replace(voter, rank=patroni.rank(settings)) if is_fit else voter

    def _hang_of_primary(self, keys: Keys) -> Hang:
        # If this replica gets no health checks either, another primary would not help. Within the
        # TTL, the primary's Patroni may just be restarting.
        seconds = min(self._primary.unchecked, self._checks.reached)
        return Hang(Cause.UNCHECKED, seconds) if seconds >= keys.ttl else self._primary.hang

    def _beat(self, keys: Keys) -> None:
        hang, has_failed = self._own.hang, self._primary.hang.cause
        is_urgent = hang.cause or has_failed or abs(self._checks.missed - keys.ttl) < pulse.SECONDS
        if is_urgent or time.monotonic() - self._beaten >= pulse.SECONDS:
            self._beaten = time.monotonic()
            self._etcd.commit(pulse.beat(keys.primary, hang, self._checks.missed), keys)

    def _state(self, keys: Keys, voter: votes.Voter) -> str:
        if votes.is_lost(keys, voter):
            return f"voted: {keys.leader} is unreachable"
        if votes.is_hanging(keys, voter):
            return f"voted: {keys.leader} hangs"
        if voter.name in self._settings().dedicated:
            return "off: a dedicated replica does not vote"
        is_hanging = keys.leader in self.hanging
        obstacle = (votes.hang_obstacle if is_hanging else votes.obstacle)(keys, voter)
        return f"off: {obstacle}" if obstacle else f"on: watching {keys.leader}"
