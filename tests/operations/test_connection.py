"""A wait survives a lost connection and a host that no longer answers."""

from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import gevent
import pytest
from pyinfra.context import ctx_host

from pgha.operations.util import connection


class Transport:
    """An SSH connection that is open until it is closed."""

    def __init__(self) -> None:
        self.is_open = True

    def is_active(self) -> bool:
        return self.is_open

    def close(self) -> None:
        self.is_open = False


class Host:
    """A host with an SSH connection; `is_up` decides whether it accepts another one."""

    def __init__(self) -> None:
        self.connected, self.is_up, self.reconnected = True, True, 0
        self.current_op_global_arguments: dict[str, Any] = {"_sudo": True}
        self.connector = SimpleNamespace(client=SimpleNamespace(get_transport=self.transport))
        self.current = Transport()

    def transport(self) -> Transport:
        return self.current

    def connect(self, *_: str, **__: bool) -> None:
        if self.is_up:
            self.connected, self.current = True, Transport()
            self.reconnected += 1


@pytest.fixture
def host(monkeypatch: pytest.MonkeyPatch) -> Iterator[Host]:
    monkeypatch.setattr(connection, "ANSWER_SECONDS", 0.01)
    host = Host()
    with ctx_host.use(host):
        yield host


def test_an_answer_is_returned(host: Host) -> None:
    assert connection.read(lambda: "answer", "unknown") == "answer"
    assert not host.reconnected


def test_a_failed_fact_does_not_end_the_run(host: Host) -> None:
    arguments = host.current_op_global_arguments
    assert connection.read(lambda: arguments["_ignore_errors"], default=False)
    assert not arguments["_ignore_errors"]


def test_a_read_that_never_returns_is_replaced_by_a_new_connection(host: Host) -> None:
    assert connection.read(lambda: gevent.sleep(60), "unknown") == "unknown"
    assert connection.read(lambda: "answer", "unknown") == "answer"
    assert host.reconnected == 1


def test_a_new_connection_is_only_used_once_it_has_the_lock(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    results = [False, True]
    monkeypatch.setattr(connection, "_after_reconnect", [lambda: results.pop(0)])
    assert connection.read(lambda: "answer", "unknown") == "answer"
    host.current.close()
    assert connection.read(lambda: "answer", "unknown") == "unknown"
    assert connection.read(lambda: "answer", "unknown") == "answer"
    assert (results, host.reconnected) == ([], 2)


def test_an_unreachable_host_is_tried_again(host: Host) -> None:
    host.current.close()
    host.is_up = False
    assert connection.read(lambda: "answer", "unknown") == "unknown"
    host.is_up = True
    assert connection.read(lambda: "answer", "unknown") == "answer"
