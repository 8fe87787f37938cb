"""The runner of `make test-all`, with small modules in place of the end-to-end tests."""

from pathlib import Path

import pytest

from tests import shards, suites
from tests.shards import Row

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
        return suites.Suite(name, module)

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

    assert suites.main(["second"]) == 0  # after a complete success, all begins again
    both.append(write("third", True))
    capsys.readouterr()
    assert suites.main(["--table"]) == 1
    first, second, third, _ = (line.split() for line in capsys.readouterr().out.splitlines())
    assert [(row[1], row[3]) for row in (first, second)] == [("passed", suites.commit())] * 2
    assert third[-3:] == ["has", "not", "run"]
    assert (tmp_path / "runs").read_text() == "first second first second "


def test_a_suite_that_skips_all_tests_has_not_passed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    module = tmp_path / "test_skipped.py"
    module.write_text("import pytest\ndef test_it():\n    pytest.skip('it needs root')\n")
    monkeypatch.setattr(suites, "RESULTS", tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    result = suites.run(suites.Suite("skipped", module))
    assert (result.passed, result.summary) == (False, "1 skipped")


def test_every_module_is_a_suite() -> None:
    modules = {suite.module for suite in suites.suites()}
    assert all(module.exists() for module in modules)
    missing = {*(suites.ROOT / "tests/e2e").rglob("test_*.py")} - modules
    assert missing == set(), "declare it in tests/suites.toml"


def test_the_parts_have_each_suite_once() -> None:
    parts = [suites.choose([f"{number}/8"]) for number in range(1, 9)]
    assert max(map(len, parts)) - min(map(len, parts)) <= 1
    assert sorted(s.name for part in parts for s in part) == sorted(s.name for s in suites.suites())


def test_each_suite_is_in_exactly_one_shard() -> None:
    table = shards.read()
    names = sorted(suite.name for suite in suites.suites())
    assert sorted([*table.rotation, *table.others]) == names
    assert sorted(s.name for shard in table.shards for s in suites.choose([shard])) == names


def test_the_rotation_fits_into_shards() -> None:
    table = shards.read()
    for shard in shards.pack(table.rotation):
        assert shards.duration(shard, table.rotation) <= 30
    assert all(name in table.rotation and reason for name, reason in table.waiting.items())
    assert {suite.name for suite in suites.choose(["next"])} == {*table.next_shard}


def test_a_shard_counts_the_snapshot_with_monitoring_once() -> None:
    both = ("deployed", "monitored")
    rows = {"access": Row(12), "alerts": Row(7, snapshots=both), "queries": Row(8, snapshots=both)}
    assert shards.pack(rows) == [["access"], ["alerts", "queries"]]


def test_two_sites_have_a_snapshot_of_their_own() -> None:
    own = ("two-sites",)
    rows = {"sites/a": Row(7, snapshots=own), "access": Row(5), "sites/b": Row(8, snapshots=own)}
    assert shards.pack(rows) == [["sites/a", "sites/b"], ["access"]]


def test_the_counter_reaches_each_suite_that_does_not_wait() -> None:
    rows = {"a": Row(15), "b": Row(15), "c": Row(5), "d": Row(20), "e": Row(1)}
    turns = [shards.Table(n, rows, {"d": "hangs"}, {"f": Row(1)}).next_shard for n in range(3)]
    assert turns == [["a", "c"], ["b", "e"], ["a", "c"]]
