"""The runner of `make test-all`, with small modules in place of the end-to-end tests."""

from pathlib import Path

import pytest

from tests import suites

MODULE = """from pathlib import Path
def test_it():
    with Path(__file__).with_name("runs").open("a") as runs:
        runs.write("{name} ")
    assert {passes}
"""


def test_a_failure_stops_nothing_and_only_it_runs_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def write(name: str, passes: bool) -> suites.Suite:
        module = tmp_path / f"test_{name}.py"
        module.write_text(MODULE.format(name=name, passes=passes))
        return suites.Suite(name, [module], "not e2e")

    both = [write("first", False), write("second", True)]
    monkeypatch.setattr(suites, "suites", lambda: both)
    monkeypatch.setattr(suites, "RESULTS", tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    assert suites.main([]) == 1
    rows = [line.split()[:2] for line in capsys.readouterr().out.splitlines()[-5:-2]]
    assert rows == [["first", "FAILED"], ["second", "passed"], ["all", "FAILED"]]
    write("first", True)
    assert suites.main([]) == 0
    assert (tmp_path / "runs").read_text() == "first second first "


def test_every_module_is_a_suite() -> None:
    alone = [suite.modules[0] for suite in suites.suites() if len(suite.modules) == 1]
    assert alone[1:] == sorted((suites.ROOT / "tests/e2e").rglob("test_*.py"))


def test_the_parts_have_each_suite_once() -> None:
    parts = [suites.choose([f"{number}/8"]) for number in range(1, 9)]
    assert max(map(len, parts)) - min(map(len, parts)) <= 1
    assert sorted(s.name for part in parts for s in part) == sorted(s.name for s in suites.suites())
