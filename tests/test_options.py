"""Options of pytest, and their variables."""

import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from tests import options, shards
from tests.support.clusters import ROOT

CONFTEST = """import os
SEEN = [os.environ.get(f"PGHA_{name}") for name in ("SEED", "ROUNDS", "OUTAGE_MINUTES", "KEEP")]
def pytest_report_header(): return str(SEEN)
"""


def test_an_option_replaces_its_variable_before_any_module_reads_it(tmp_path: Path) -> None:
    (tmp_path / "conftest.py").write_text(CONFTEST)
    words = ["--seed", "7", "--rounds=", "--outage-minutes=5", "--keep"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "tests.options", *words, str(tmp_path)],
        env={"PGHA_SEED": "1", "PGHA_ROUNDS": "2", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        cwd=ROOT, capture_output=True, text=True,
    )  # fmt: skip
    assert "['7', '2', '5', '1']" in done.stdout, done.stderr


def test_three_turns_run_each_test_once(monkeypatch) -> None:
    every = [SimpleNamespace(nodeid=f"test_{number}") for number in range(30)]
    monkeypatch.setenv("PGHA_THIRD", "1")
    chosen = []
    for counter in (20, 21, 22):
        monkeypatch.setattr(shards, "read", lambda n=counter: SimpleNamespace(counter=n))
        items: list[Any] = [*every]
        options.pytest_collection_modifyitems(items)
        assert 0 < len(items) < len(every) / 2
        chosen += [item.nodeid for item in items]
    assert sorted(chosen) == sorted(item.nodeid for item in every)
