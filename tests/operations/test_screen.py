"""The line that shows the current phase."""

import io
from types import SimpleNamespace

import pytest

from operations.util import screen


def test_a_phase_does_not_count_the_wait_for_an_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    shown, clock = screen.Screen(io.StringIO()), SimpleNamespace(now=0.0)
    line = shown._line = screen.Line("read the hosts", shown.terminal, began=-3)

    def answer() -> str:
        clock.now += 100
        return "y"

    monkeypatch.setattr(screen, "time", SimpleNamespace(monotonic=lambda: clock.now))
    monkeypatch.setattr(screen, "current", lambda: shown)
    monkeypatch.setattr("sys.stdin", SimpleNamespace(isatty=lambda: True))
    monkeypatch.setattr("builtins.input", answer)
    assert screen.ask("Continue?") == "y"
    assert str(line).split()[-2:] == ["3", "s"]
