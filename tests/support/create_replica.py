"""Runs pgha-create-replica in a folder."""

import json
import os
import subprocess
from pathlib import Path

from pgha.agents.common import origin
from pgha.operations.util import files

RUNNING = "7712443352580702735"
PATRONI = (
    "--scope=pgha",
    "--role=replica",
    "--connstring=dbname=postgres user=replicator host=10.0.0.11",
    "--keep_data=True",
)


class Member:
    """The script with a fake psql and a fake pgbackrest that log their calls."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.log = folder, folder / "log"
        self.set_source("0/5000028")
        self.set_archived(RUNNING)
        self.fake("curl", '{"ttl": 20}')
        text = files.render(
            "pgbackrest/pgha-create-replica.j2",
            wal_script="",
            psql=folder / "psql",
            stanza="pgha",
            socket_dir=folder,
            other=None,
            goal=origin.GOAL,
            curl="curl",
            rest_url="https://10.0.0.12:8008",
        )
        (folder / "create").write_text(text)

    def fake(self, name: str, output: str, status: int = 0) -> None:
        program = self.folder / name
        program.write_text(
            f"#!/bin/sh\necho \"{name} $*\" >>{self.log}\necho '{output}'\nexit {status}\n"
        )
        program.chmod(0o755)

    def set_source(self, position: str, is_in_recovery: bool = False) -> None:
        """Let psql answer for the member that holds the lock."""
        (self.folder / "psql").write_text(f"""#!/bin/sh
echo "psql $*" >>{self.log}
for argument; do case $argument in
    IDENTIFY_SYSTEM) echo '{RUNNING}|1|{position}|' ;;
    'SHOW in_hot_standby') echo {"on" if is_in_recovery else "off"} ;;
esac; done
""")
        (self.folder / "psql").chmod(0o755)

    def set_archived(self, *systems: str) -> None:
        """Let the repository hold these database systems, from old to new."""
        databases = [{"id": n, "system-id": int(system)} for n, system in enumerate(systems, 1)]
        info = [{"backup": [], "db": databases, "name": "pgha"}]
        self.fake("pgbackrest", json.dumps(info, separators=(",", ":")))

    def create(self) -> subprocess.CompletedProcess[str]:
        path = f"{self.folder}:{os.environ['PATH']}"
        return subprocess.run(
            ["/bin/sh", self.folder / "create", f"--datadir={self.folder}", *PATRONI],
            env={"PATH": path}, capture_output=True, text=True, timeout=30,
        )  # fmt: skip

    @property
    def is_restored(self) -> bool:
        return "pgbackrest --stanza=pgha --delta --type=standby restore" in self.log.read_text()
