"""Runs pgha-archive-get in a folder."""

import os
import subprocess
from pathlib import Path

from pgha.agents import fork
from pgha.operations.util import files, programs
from tests.support import agents

SEGMENT, NEXT, HISTORY = "00000002000000000000000A", "00000002000000000000000B", "00000003.history"
UNREACHABLE = 103  # pgBackRest's exit status if it cannot connect to the repository


class Archive:
    """The script with a fake pgbackrest that logs its calls and exits with a chosen status."""

    def __init__(
        self, folder: Path, is_delayed: bool = False, has_other_site: bool = False,
        has_gate: bool = True,
    ) -> None:  # fmt: skip
        self.folder, self.log, self.status = folder, folder / "log", folder / "status"
        text = files.render(
            "pgbackrest/pgha-archive-get.j2", stanza="pgha", socket_dir=folder, unreachable="",
            controldata=folder / "pg_controldata", notice_seconds=3, voted=folder / "voted",
            other=has_other_site and {"stanza": "paris"}, site_config="site.conf",
            is_delayed=is_delayed, name="node2", curl="sh curl", rest_url="",
            has_gate=has_gate, ends_before=folder / "ends-before",
        )  # fmt: skip
        (folder / "get").write_text(text)
        with agents.below(folder) as program:
            program += programs.of(fork, f"{folder}/ends-before", has_patroni=False)
        fake = folder / "pgbackrest"
        fake.write_text(f'#!/bin/sh\necho "$*" >>{self.log}\nexit $(cat {self.status})\n')
        fake.chmod(0o755)
        self.set_status(0)

    def set_status(self, status: int) -> None:
        self.status.write_text(str(status))

    def get(self, name: str, path: str = "pg_wal/RECOVERYXLOG") -> int:
        search = f"{self.folder}:{os.environ['PATH']}"
        command = ["/bin/sh", str(self.folder / "get"), name, path]
        environment = {"PATH": search}
        return subprocess.run(command, cwd=self.folder, env=environment, timeout=30).returncode

    @property
    def queries(self) -> list[str]:
        """Return the names of the files that the repository was asked for."""
        lines = self.log.read_text().splitlines() if self.log.exists() else []
        return [line.split()[-2] for line in lines]

    def age(self, state: str, seconds: int) -> None:
        """Make one of the script's state files older."""
        path = self.folder / f"pgha-archive-{state}"
        modified = path.stat().st_mtime - seconds
        os.utime(path, (modified, modified))
