"""Lets the product run its programs on this machine instead of over SSH."""

import subprocess
from io import StringIO
from multiprocessing.pool import ThreadPool
from unittest.mock import Mock

import pytest

from pgha.model.tasks import TASKS
from pgha.operations import guards, sessions
from pgha.operations.sessions.put_back import rows
from tests.oracle.scene import Scene
from tests.support import wal_search
from tests.support.local_postgres import running_server


def start(_, words, **streams):
    return subprocess.Popen(
        words, user="postgres", cwd="/", env={}, stdin=subprocess.PIPE, **streams
    )


@pytest.fixture(scope="module")
def scene():
    with (
        running_server(f"{wal_search.OPTIONS} -c wal_buffers=64kB -c jit=off") as server,
        pytest.MonkeyPatch.context() as patches,
        ThreadPool(2) as threads,  # gevent has not patched this process, so greenlets would block
    ):
        own = Scene(server)
        patches.setattr(sessions, "start", start)
        task = TASKS["restore-table --put-back"]
        patches.setattr(guards, "run", Mock(task=lambda: task, options=lambda: own.options))
        patches.setattr(rows, "restored", own.restored)
        patches.setattr("pgha.operations.util.screen.terminal", StringIO)
        patches.setattr(rows, "tell", own.warnings.append)
        patches.setattr(rows, "_show", rows._write_keys)
        patches.setattr("pgha.operations.sessions.psql.gevent", Mock(spawn=threads.apply_async))
        yield own
