"""Installs an agent below a folder of this machine, with the launcher that a host gets."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from pgha.agents.restore.copy import Copy
from pgha.agents.restore.state import Restore
from pgha.model.cluster import Node
from pgha.operations.pgbackrest import restore_agent
from pgha.operations.util import programs
from pgha.operations.util.files import File
from tests.support.clusters import cluster_with
from tests.support.harness import PLATFORMS

CLUSTER = cluster_with()
# It has no Patroni, so the launchers use the system's Python, which every user can run.
NODE = Node(CLUSTER, CLUSTER.host("pgbackrest"), PLATFORMS["debian"], cores=2)


@contextmanager
def below(folder: Path) -> Iterator[list[File]]:
    """Yield a list for the files of programs, and write them afterwards."""
    files: list[File] = []
    with patch.object(programs, "LIBRARY", f"{folder}/lib"):
        yield files
    for file in files:
        path = Path(file.path)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(file.content.replace("PAUSE_SECONDS = 5, 5", "PAUSE_SECONDS = 5, 0.1"))
        path.chmod(int(file.mode, 8))


def install_restore(settings: Copy | Restore, search_path: str) -> None:
    """Write pgha-restore or pgha-restore-test, which finds programs in some folders."""
    launcher = Path(settings.program)
    name = "pgha-restore-test" if isinstance(settings, Copy) else "pgha-restore"
    with below(launcher.parent) as files:
        files += restore_agent.files(NODE, settings, f"restore/{name}.j2")
    launcher.write_text(launcher.read_text().replace(NODE.platform.postgresql_bin, search_path))
