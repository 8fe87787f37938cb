"""The end of `make test`, from the reports of real runs of pytest."""

import subprocess
import sys
from pathlib import Path

from tests.summary import summary

QUICK = """import pytest
def test_passes(): pass
@pytest.mark.skip(reason="there is no ssh")
@pytest.mark.parametrize("key", "ab")
def test_login(key): pass
def test_late(): pytest.skip("haproxy is not installed")
"""
JOURNEY = """def test_passes(): pass
def test_fails(): assert False
def test_cannot_start(missing_fixture): pass
"""


def test_skipped_tests_are_named_and_all_runs_are_added_up(tmp_path: Path) -> None:
    for name, text in {"quick": QUICK, "journey": JOURNEY}.items():
        (tmp_path / f"test_{name}.py").write_text(text)
        subprocess.run(
            [sys.executable, "-m", "pytest", f"--junitxml={name}.xml", f"test_{name}.py"],
            cwd=tmp_path, env={"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}, capture_output=True,
        )  # fmt: skip
    assert summary(tmp_path) == [
        "Skipped: there is no ssh",
        "    test_quick.test_login, 2 cases",
        "Skipped: haproxy is not installed",
        "    test_quick.test_late",
        "2 passed, 2 failed, 3 skipped",
    ]
