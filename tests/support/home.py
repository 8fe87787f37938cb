"""The home directory of a user of the command `pgha`."""

import os
import subprocess
from pathlib import Path

from tests.support import command_line


class Home:
    """A user whose home directory is empty, and where all commands run."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def pgha(self, *arguments: str, **variables: str) -> "subprocess.CompletedProcess[str]":
        environment = os.environ | {
            "HOME": str(self.path), "XDG_STATE_HOME": "", "COLUMNS": "100",
            "PGHA_SECRETS_FILE": str(self.path / "secrets.yml"),
            "PYINFRA_FAKE_DELAY": "0", "PYINFRA_FAKE_DELAY_JITTER": "0",
        }  # fmt: skip
        done = command_line.run(arguments, environment | variables, "pgha", self.path)
        return subprocess.CompletedProcess(arguments, *done)

    def refused(self, *arguments: str, **variables: str) -> str:
        """Return the error of a command, which has a hint and no traceback."""
        done = self.pgha(*arguments, **variables)
        assert done.returncode == 1
        assert done.stderr.startswith("Error: "), done.stderr
        assert "HINT: " in done.stderr
        assert "Traceback" not in done.stderr
        return done.stderr
