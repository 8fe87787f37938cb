"""The files of pgha/agents/restore. A launcher has its settings, so both change in one step."""

import json
import shlex
from dataclasses import asdict

from pgha.agents import restore
from pgha.agents.restore.copy import Copy
from pgha.agents.restore.fetch import NOT_FOUND
from pgha.agents.restore.state import Restore
from pgha.model.cluster import Node
from pgha.operations.util import programs
from pgha.operations.util.files import File


def files(node: Node, settings: Copy | Restore, template: str, name: str = "") -> list[File]:
    """Return the modules, and last the launcher."""
    return programs.of(
        restore, settings.program, node.is_postgres, template, name,
        bin=node.platform.postgresql_bin, work=shlex.quote(settings.work_dir), not_found=NOT_FOUND,
        pgbackrest=shlex.join(settings.pgbackrest),
        settings=shlex.quote(json.dumps(asdict(settings), indent=2)),
    )  # fmt: skip
