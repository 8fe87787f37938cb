"""The line that shows the current phase."""

import io
from types import SimpleNamespace

import pytest

from pgha.operations.util import screen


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


@pytest.mark.parametrize("seconds", [0, 59, 754])
def test_the_time_is_in_its_column_after_any_title(
    seconds: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(screen, "time", SimpleNamespace(monotonic=lambda: seconds))
    for length in range(1, 60):
        line = screen.Line("x" * length, io.StringIO(), "1 change", began=0)
        assert line.title in str(line)
        assert "\n" not in line.running()
        for text in (str(line).splitlines()[-1], line.running()):
            assert text.index(" s  1 change") == 31
