"""The repair of a member whose host stopped during pg_rewind."""

from types import SimpleNamespace
from typing import Any

import pytest

from agents.findings import rewind

MEMBER: Any = SimpleNamespace(
    name="node2", status={}, members=[{"name": "node1", "role": "leader", "state": "running"}],
    expected={"patroni_config": "config.yml"}, gate={"patroni": {"scope": "pgha"}},
)  # fmt: skip


def test_the_mark_stays_until_patroni_accepts_the_request(tmp_path, monkeypatch):
    mark, patronictl = tmp_path / "rewinding", tmp_path / "patronictl"
    mark.touch()
    patronictl.touch(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(rewind, "REWINDING", str(mark))
    monkeypatch.setattr(rewind, "Member", lambda _: MEMBER)
    patronictl.write_text("#!/bin/sh\necho Failed: reinitialize for member node2, status code=503")
    with pytest.raises(RuntimeError, match="code=503"):
        rewind.repair(MEMBER)
    assert mark.exists()
    patronictl.write_text("#!/bin/sh\necho Success: reinitialize for member node2")
    rewind.repair(MEMBER)
    assert not mark.exists()
