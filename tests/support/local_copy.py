"""Lets `pgha try` measure on the PostgreSQL of this machine, instead of a restored copy."""

import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from typing import Any
from unittest.mock import Mock, patch

from pgha.model.diagnosis.migration.report import Report
from pgha.operations import sessions
from pgha.operations.sessions.copies import migration, server
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.psql import Tools
from tests.support.local_postgres import Server

# As in the sandbox.conf of pgha/agents/restore/lending.py.
OPTIONS = (
    "-c logging_collector=on -c log_destination=jsonlog -c log_directory=pgha-log"
    " -c log_filename=copy -c log_rotation_size=0 -c log_rotation_age=0 -c autovacuum=off"
    " -c jit=off"
)
DROP = """SELECT format('DROP DATABASE %I (FORCE)', datname) FROM pg_database
WHERE NOT datistemplate \\gexec"""


def reset(local: Server, templates: Mapping[str, str]) -> None:
    """Replace all databases by these, and by an empty `postgres`."""
    creates = (
        f"CREATE DATABASE {name} OWNER app TEMPLATE {template};"
        for name, template in {"postgres": "template0", **templates}.items()
    )
    local.sql("\n".join([DROP, *creates]), database="template1")


def measure(local: Server, migrate: Callable[[], int]) -> Report:
    """Return the report on the database app, for a function that returns an exit status."""

    @contextmanager
    def running(*_: object) -> Iterator[Database]:
        tools = Tools("local", str(local.bin))
        copy = Database(tools, "the copy", str(local.home), local.port, "app")
        with closing(copy.session):
            copy.session.run(server.OWN)
            yield copy

    (local.data / "pgha-end").unlink(missing_ok=True)
    (local.data / "pgha-log/copy.json").write_text("")
    with patch.object(server, "running", running), patch.object(sessions, "start", _start):
        return migration.measure(Mock(), "app", lambda *_: migrate(), is_confined=True)


def _start(_: str, words: list[str], **streams: Any) -> sessions.Process:
    return subprocess.Popen(
        words, user="postgres", cwd="/", env={}, stdin=subprocess.PIPE, **streams
    )
