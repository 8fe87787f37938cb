"""What `pgha` reads on hosts over SSH."""

import subprocess
from types import SimpleNamespace

import pytest

from operations import sessions
from tests.support.clusters import cluster_with


def test_reads_the_primary_although_the_shell_prints_a_banner(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    output = 'Authorized use only\n{"members": [{"name": "node2", "role": "leader"}]}\n'
    answer = SimpleNamespace(returncode=0, stdout=output)
    monkeypatch.setattr(sessions, "_ssh", lambda *_: [])
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: answer)
    assert sessions.primary(cluster_with()) == "node2"


def test_patronictl_needs_no_primary_and_no_patroni(monkeypatch: pytest.MonkeyPatch) -> None:
    def run(words: list[str], **_: object) -> SimpleNamespace:
        return SimpleNamespace(returncode=255 if words == ["node1"] else 0)

    monkeypatch.setattr(sessions, "_ssh", lambda name, _: [name])
    monkeypatch.setattr(subprocess, "run", run)
    assert sessions.database_host(cluster_with()) == "node2"
