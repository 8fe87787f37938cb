"""shellcheck accepts every script that a deploy writes to a host."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.rendered import texts

# By path; the same script with another transport or platform counts as another one.
SCRIPTS = {text: path for _, path, text in texts() if text.startswith("#!/bin/sh")}


@pytest.mark.parametrize("script", SCRIPTS, ids=SCRIPTS.get)
def test_shellcheck(script: str) -> None:
    done = subprocess.run(
        [Path(sys.executable).with_name("shellcheck"), "--shell=sh", "-"],
        input=script, capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout
