"""What `make demo` and `make test` say on a machine where they can install nothing."""

import subprocess
import sys
from pathlib import Path

from tests.support.clusters import ROOT


def test_one_command_installs_all_that_is_missing(tmp_path: Path) -> None:
    (tmp_path / "git").touch(0o755)
    # With -S, as before .venv exists, Python has only its standard library.
    done = subprocess.run(
        [sys.executable, "-S", "-m", "tests.testbed.machine", "git", "ssh", "docker"],
        cwd=ROOT, env={"PATH": str(tmp_path)}, capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 1
    assert done.stderr.splitlines() == [
        "error: this machine lacks ssh, docker",
        "    HINT: On Debian or Ubuntu, run: sudo apt-get install openssh-client docker.io",
    ]
