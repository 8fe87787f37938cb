"""Taking the lock: right after another run, beside one, and where its command fails."""

from types import SimpleNamespace

import pytest

from pgha.facts.lock import TAKEN
from pgha.model.errors import ClusterError
from pgha.operations.preflight import lock
from pgha.operations.util import connection

EARLIER = "pgha deploy, started by root"


@pytest.fixture
def take(cluster, monkeypatch):
    def take_while(held_until, failing=()):
        """Take the lock, which an earlier run holds on node2 until this second."""
        pauses: list[float] = []
        monkeypatch.setenv(lock.VARIABLE, "this run")
        monkeypatch.setattr(lock, "_describe", str)
        monkeypatch.setattr(lock, "_locked", set())
        monkeypatch.setattr(lock, "time", SimpleNamespace(sleep=pauses.append))
        monkeypatch.setattr(connection, "_after_reconnect", [])
        run = SimpleNamespace(is_preview=bool, active_hosts=list, cluster=lambda: cluster)
        monkeypatch.setattr(lock, "run", run)

        def read(_fact, on, **_):
            if on in failing:
                return None
            return EARLIER if on == "node2" and sum(pauses) < held_until else TAKEN

        monkeypatch.setattr(lock, "read", read)
        lock.take(())
        return sum(pauses)

    return take_while


@pytest.mark.parametrize("seconds", [0, 1, 3])
def test_a_run_waits_for_the_lock_of_one_that_has_just_ended(take, seconds):
    assert take(held_until=seconds) == seconds
    assert lock._locked == {"node1", "node2"}


def test_a_run_that_is_still_active_is_named(take):
    with pytest.raises(ClusterError, match=f"another run is changing this cluster: {EARLIER}"):
        take(held_until=60)


def test_a_failed_command_is_no_lock(take):
    take(held_until=0, failing=["node1"])
    assert lock._locked == {"node2", "node3"}


@pytest.mark.parametrize("failing", [[], [None]])
def test_the_lock_after_a_reconnect_needs_an_answer(take, monkeypatch, failing):
    take(held_until=0, failing=failing)  # a host reads its own facts without a name
    monkeypatch.setattr(lock, "host", SimpleNamespace(name="node1"))
    assert [action() for action in connection._after_reconnect] == [not failing]
